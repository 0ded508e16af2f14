#!/usr/bin/env python3
"""Random replays of random logs against a model, while runs and leaders are killed.

REPLAY_SEEDS=FIRST:END chooses other seeds.
"""

import dataclasses
import itertools
import json
import os
import pathlib
import random
import subprocess
import time

import cases
import cluster as c
import confluent_kafka
import pytest
from cluster import same

PARTITIONS = 3
KEYS = [f"k{n}" for n in range(12)]
BASE_MS = 1_700_000_000_000
SEEDS = range(*map(int, os.environ.get("REPLAY_SEEDS", "0:2").split(":")))


@dataclasses.dataclass(frozen=True)
class Record:
    number: int
    partition: int
    offset: int
    key: str
    timestamp: int
    phase: int


class History:
    """A topic, and the records that it has committed. Phase n begins at the append time times[n]."""

    def __init__(self, k, seed):
        self.k, self.name, self.random = k, f"t{seed}", random.Random(seed)
        self.is_compacted = seed % 2 == 1
        self.records, self.deleted, self.times = [], [], []
        self.numbers = itertools.count()
        k.on_cluster("topic", "create", self.name, "-p", str(PARTITIONS), "-r", "3")
        servers = {"bootstrap.servers": k.kafka_servers, "enable.idempotence": True}
        self.plain = confluent_kafka.Producer(servers)
        self.atomic = confluent_kafka.Producer(servers | {"transactional.id": self.name})
        self.atomic.init_transactions(c.DEADLINE)
        for phase in range(8):
            self.mark_time()
            self.write(phase, ("plain", "commit", "abort", "commit")[(phase + seed) % 4])
            if phase == 0:
                self.delete()
        self.mark_time()
        if self.is_compacted:
            self.compact()

    def mark_time(self):
        self.k.on_cluster("cat", self.name)  # it waits for the markers
        time.sleep(0.002)
        self.times.append(int(time.time() * 1000))

    def write(self, phase, how):
        producer = self.plain if how == "plain" else self.atomic
        if how != "plain":
            producer.begin_transaction()

        def confirmed(error, sent):
            same(error, None)
            place = (sent.partition(), sent.offset(), sent.key().decode(), sent.timestamp()[1])
            if how != "abort":
                self.records.append(Record(json.loads(sent.value())["n"], *place, phase))

        for _ in range(self.random.randrange(20, 60)):
            number, key = next(self.numbers), self.random.choice(KEYS)
            value = json.dumps({"n": number, "third": number % 3})
            timestamp = BASE_MS + 10 * number + self.random.randrange(-300, 300)
            partition = KEYS.index(key) % PARTITIONS
            producer.produce(self.name, value, key, partition, confirmed, timestamp=timestamp)
        same(producer.flush(c.DEADLINE), 0)
        if how != "plain":
            (producer.commit_transaction if how == "commit" else producer.abort_transaction)(c.DEADLINE)

    def delete(self):
        def is_empty():
            return all(one["start"] == one["end"] for one in self.k.partitions(self.name))

        self.k.on_cluster("topic", "set", self.name, "retention.ms=100ms", "--yes")
        c.wait_for("retention", is_empty, quietly=True)
        self.k.on_cluster("topic", "set", self.name, "retention.ms=7d")
        self.records, self.deleted = [], self.records

    def compact(self):
        self.k.on_cluster("topic", "set", self.name, "cleanup.policy=compact", "--yes")
        self.k.on_cluster("topic", "compact", self.name)
        self.records = list({one.key: one for one in sorted(self.records, key=lambda r: r.offset)}.values())

    def bound(self, kind):
        """A position, and whether a record lies at or after it."""
        if kind == "append":
            phase = self.random.randrange(len(self.times))
            return phase, f"@{self.times[phase]}", lambda one: one.phase >= phase
        if kind == "record":
            ms = BASE_MS + self.random.randrange(-400, 4000)
            return ms, f"record-time:{ms}", lambda one: one.timestamp >= ms
        count = self.random.randrange(3 if self.is_compacted else 90)

        def rank(one):
            own = [other.offset for other in self.records if other.partition == one.partition]
            return sum(offset < one.offset for offset in own) - (len(own) if kind == "back" else 0)

        if kind == "back":
            return -count, f"-{count}", lambda one: rank(one) >= -count
        return count, f"+{count}", lambda one: rank(one) >= count

    def filter(self):
        keys, third = self.random.sample(KEYS, 5), self.random.randrange(3)
        by_keys = [f"--key={key}" for key in keys]
        return self.random.choice(
            [
                ([], lambda _: True),
                (by_keys, lambda one: one.key in keys),
                ([*by_keys, "--invert-match"], lambda one: one.key not in keys),
                ([f"--field=third={third}"], lambda one: one.number % 3 == third),
                ([f'--grep="third": [^{third}]'], lambda one: one.number % 3 != third),
            ]
        )

    def replay(self, *flags, code=0):
        path = self.k.path("receipt")
        done = self.k.on_cluster("replay", self.name, *flags, "--receipt", path, code=code)
        return done, json.loads(pathlib.Path(path).read_text())


def by_partition(pairs):
    return [[number for partition, number in pairs if partition == p] for p in range(PARTITIONS)]


def expected(records):
    return by_partition([(one.partition, one.number) for one in sorted(records, key=lambda r: r.offset)])


def printed(output):
    rows = [json.loads(line) for line in output.splitlines()]
    return by_partition([(row["partition"], json.loads(row["value"])["n"]) for row in rows])


def check_windows(history):
    kinds = ["record", "forward", "back"] + ([] if history.is_compacted else ["append"])
    for kind in kinds * 2:
        bounds = sorted((history.bound(kind) for _ in range(2)), key=lambda bound: bound[0])
        edges = [("start", lambda _: True), *(bound[1:] for bound in bounds), ("end", lambda _: False)]
        flags, matches = history.filter()
        whole = []
        for (begin, has_begun), (end, has_ended) in itertools.pairwise(edges):
            window = [f"--from={begin}", f"--to={end}", *flags, "-o", "jsonl"]
            done, receipt = history.replay(*window, code=None)
            if begin != "start" and kind in ("append", "record") and any(map(has_begun, history.deleted)):
                same((done.returncode, done.stdout, receipt["complete"]), (3, b"", False), window)
                done, receipt = history.replay(*window, "--skip-deleted")
            elif done.returncode == 3 and not history.deleted:  # it has deleted only aborted records
                done, receipt = history.replay(*window, "--skip-deleted")
            read = [one for one in history.records if has_begun(one) and not has_ended(one)]
            matched = list(filter(matches, read))
            same((done.returncode, printed(done.stdout)), (0, expected(matched)), (window, done.stderr))
            counts = [receipt[name] for name in ("read", "matched", "written", "gaps", "complete")]
            same(counts, [len(read), len(matched), len(matched), [], True], window)
            whole += itertools.chain(*printed(done.stdout))
        same(sorted(whole), sorted(one.number for one in history.records if matches(one)), edges)


def check_killed_copies(history):
    k, target = history.k, f"{history.name}-copy"
    k.on_cluster("topic", "create", target, "-p", str(PARTITIONS), "-r", "3")
    flags, matches = history.filter()
    wanted = list(filter(matches, history.records))
    flags += ["--into", target, "--name", target]
    slowly = ["-s", k.servers, "replay", history.name, *flags, f"--rate={max(len(wanted) // 4, 1)}/s"]
    for victim in history.random.sample([None, history.random.choice([history.name, target])], 2):
        run = k.launch(*slowly, stderr=subprocess.DEVNULL)
        time.sleep(history.random.uniform(0.1, 1.6))  # any moment will do
        if victim:
            leader = c.wait_for("a leader", lambda victim=victim: k.leader(victim), quietly=True)
            k.dev("kill", leader)
            time.sleep(history.random.uniform(0, 1.5))
            k.dev("start", leader)
        run.kill()
        run.wait()
    c.await_health(k)
    history.replay(*flags, "-n", "0")  # it ends the transaction of the killed run
    before = len(k.on_cluster("cat", target).stdout.splitlines())
    _, receipt = history.replay(*flags)
    same(printed(k.on_cluster("cat", target, "-o", "jsonl").stdout), expected(wanted))
    same((receipt["written"], receipt["complete"]), (len(wanted) - before, True))


@pytest.fixture(scope="module")
def k():
    with c.Cluster(3, {"retention.check.interval": "200ms"}) as cluster:
        yield cluster


@pytest.mark.parametrize("seed", SEEDS)
def test_replays_agree_with_the_model(k, seed):
    history = History(k, seed)
    check_windows(history)
    check_killed_copies(history)


if __name__ == "__main__":
    cases.main(__file__)
