"""Damages one file of each broker, and requires that this costs only the records that it held."""

import collections
import json
import pathlib
import random
import re
import shutil

import cases
import cluster as c
import confluent_kafka
import pytest
from daemons import Daemons
from damage_model import VALUE, Damage, entries_in, newest_commit, values_in

SETTINGS = ["--journal.file.bytes=1MiB", "--journal.max.bytes=20MiB", "--accept-copied-directory"]
GAP = re.compile(rb"gap: \S+ offsets (\d+) to (\d+) ")
TOPICS = ("plain", "compacted", "transactional", "jobs")


class Directories:
    """The data directories of a stopped cluster, and the records that it had acknowledged."""

    def __init__(self, k, dice, crashes):
        self.k, self.dice = k, dice
        self.brokers = range(1, k.brokers + 1)
        self.offsets = {topic: {} for topic in TOPICS}
        self.aborted, self.newest_of_key, self.finished = set(), {}, set()
        self.start()
        k.initialize() if k.brokers > 1 else k.wait_healthy()
        for topic in TOPICS:
            policy = "compact" if topic == "compacted" else "delete"
            k.on_cluster("topic", "create", topic, "-p", "1", f"--config=cleanup.policy={policy}")
        k.on_cluster("queue", "create", "jobs", "--topic", "jobs")
        self.write()
        c.wait_for(
            "all replicas are complete",
            lambda: all(k.has_whole_log(topic, *self.brokers) for topic in TOPICS),
            quietly=True,
        )
        if crashes:
            c.wait_for("the journal's end is recorded", self.is_end_recorded, quietly=True)
            self.kill()
        else:
            for broker in self.brokers:
                k.stop(broker)
        self.saved = {
            one: pathlib.Path(shutil.move(k.data(one), k.path(f"saved-{one}"))) for one in self.brokers
        }
        self.entries = {broker: entries_in(path) for broker, path in self.saved.items()}

    def is_end_recorded(self):
        """Brokers keep writing what they know of each other, so it is enough to cover the records."""

        def covers_records(directory):
            number = int.from_bytes((directory / "END").read_bytes()[24:32], "little")
            return number >= self.last_numbers.setdefault(directory, last_number(directory))

        return all(covers_records(pathlib.Path(self.k.data(broker))) for broker in self.brokers)

    def start(self):
        for broker in self.brokers:
            self.k.start(broker, *SETTINGS, f"--listen.kafka=127.0.0.1:{self.k.port(broker) + 1}")

    def kill(self):
        for process in self.k.processes.values():
            process.kill()
            process.wait()

    def write(self):
        k = self.k
        self.last_numbers = {}
        plain = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "linger.ms": 0})
        atomic = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "transactional.id": "a"})
        atomic.init_transactions(c.DEADLINE)

        def send(producer, topic, name, key=None, padding=0):
            def confirmed(error, record):
                c.same(error, None)
                self.offsets[topic][name] = record.offset()

            producer.produce(topic, f"<{name}>" + "." * padding, key, callback=confirmed)
            c.same(producer.flush(c.DEADLINE), 0)

        # The larger records fill segments and bring checkpoints.
        paddings = self.dice.choice([[0, 0, 9_000], [0, 9_000, 100_000, 100_000, 400_000]])
        for n in range(40):
            send(plain, "plain", f"plain-{n}", padding=self.dice.choice(paddings))
            if n % 2 == 0:
                send(plain, "jobs", f"job-{n}")
                send(plain, "compacted", f"state-{n}", key=str(n % 14))
                self.newest_of_key[n % 14] = f"state-{n}"
            if n % 5 == 0:
                atomic.begin_transaction()
                for name in (f"first-{n}", f"second-{n}"):
                    send(atomic, "transactional", name)
                if n % 15 == 5:
                    atomic.abort_transaction(c.DEADLINE)
                    self.aborted |= {f"first-{n}", f"second-{n}"}
                else:
                    atomic.commit_transaction(c.DEADLINE)
            if n == 25:
                k.on_cluster("topic", "compact", "compacted")
                self.finished = self.work()
                k.on_cluster("consume", "plain", "-g", "readers", "-n", "5")

    def work(self):
        done = self.k.on_cluster("queue", "work", "jobs", "--until-empty", "--", "cat")
        return values_in([done.stdout])

    def expected(self, topic):
        names = self.newest_of_key.values() if topic == "compacted" else self.offsets[topic]
        return set(names) - self.aborted

    def run_case(self):
        """Returns how the cluster has come back."""
        k = self.k
        damages = {broker: Damage.draw(path, self.dice) for broker, path in self.saved.items()}
        print(*damages.values(), sep="\n", end="\n\n")
        intact = set()
        for broker, damage in damages.items():
            directory = pathlib.Path(k.data(broker))
            shutil.rmtree(directory, ignore_errors=True)
            shutil.copytree(self.saved[broker], directory)
            damage.apply(directory, self.dice)
            intact |= damage.spared(self.entries[broker])
        good = values_in(intact)
        if k.brokers == 1:
            self.check_export(good)
            if damage.file.suffix == ".seg":  # a broker does not search the journal for older copies
                good -= values_in(damage.touched(self.entries[1]))
        self.start()
        is_forced = self.recover()
        must_heal = all(
            damage.leaves_last_commit(newest_commit(self.saved[broker]))
            and intact >= set(self.entries[broker])
            for broker, damage in damages.items()
        )
        c.require(not (is_forced and must_heal and k.brokers > 1), "it has needed an operator")
        is_complete = self.check_records(good)
        self.kill()
        return ("forced" if is_forced else "by itself") + (", complete" if is_complete else ", with a gap")

    def check_export(self, good):
        for topic in TOPICS:
            done = self.k.run("log", "cat", self.k.data(1), topic, "--all", code=None)
            missing = self.expected(topic) - values_in([done.stdout])
            c.same(missing & good, set())
            c.require(not missing or done.returncode != 0, f"log cat omits {missing} silently")
        done = self.k.run("log", "cat", self.k.data(1), "transactional", code=None)
        committed = values_in([done.stdout])
        c.same(committed & self.aborted, set())
        c.require(len((self.expected("transactional") & good) - committed) <= 4, f"only {committed}")

    def recover(self):
        k = self.k

        def outcome():
            for broker, process in k.processes.items():
                c.require(process.poll() is None, f"broker {broker} has exited: {k.log(broker)[-600:]}")
            done = k.on_cluster("--timeout", "1s", "health", code=None)
            if (
                b"restore force" in done.stdout
                and b"ready" in k.on_cluster("restore", "plan", code=None).stdout
            ):
                return "stranded"
            return "led" if done.returncode in (0, 11) and all(map(k.all_led, TOPICS)) else None

        is_forced = False
        while c.wait_for("leaders, or a way out", outcome, quietly=True) == "stranded":
            k.on_cluster("restore", "force", "--yes")
            is_forced = True
        return is_forced

    def check_records(self, good):
        is_complete = True
        for topic in TOPICS:
            self.k.produce(topic, b"new:<new-0>\n", "-K:")
            done = self.k.on_cluster("cat", topic, "-o", "jsonl", code=None)
            rows = [row for row in map(json.loads, done.stdout.splitlines()) if "value" in row]
            served = {VALUE.match(row["value"].encode())[1].decode(): row["offset"] for row in rows}
            c.require(served.pop("new-0", -1) > max(self.offsets[topic].values()), f"{topic}: {done.stderr}")
            c.same(served, {name: self.offsets[topic][name] for name in served.keys() - self.aborted})
            missing = self.expected(topic) - served.keys()
            c.require(not missing or done.returncode in (7, 8), f"{missing} are lost silently")
            gaps = [range(int(first), int(end)) for first, end in GAP.findall(done.stderr)]
            for name in missing:
                offset = self.offsets[topic][name]
                c.require(any(offset in one for one in gaps), f"{name} lies in no gap: {done.stderr}")
            is_complete &= not missing
            if topic == "transactional":
                # The transaction that was open at a gap may be aborted.
                c.require(len(missing & good) <= 2, f"{missing & good} had good copies")
            else:
                c.same(missing & good, set())
        c.same((self.expected("jobs") & good) - self.finished - self.work(), set())
        return is_complete


def last_number(directory):
    file, at, _ = newest_commit(directory)
    return int.from_bytes((directory / file).read_bytes()[at + 24 : at + 32], "little")


def sweep(brokers, seed, count):
    with Daemons(brokers) as k:
        directories = Directories(k, random.Random(seed), crashes=seed % 2 == 1)
        outcomes = collections.Counter(directories.run_case() for _ in range(count))
        for outcome, number in sorted(outcomes.items()):
            c.report(f"{brokers} brokers, {outcome}", number, "cases", None)


@pytest.mark.parametrize(("brokers", "seed", "count"), [(1, 1, 5), (1, 2, 5), (3, 3, 3), (3, 4, 3)])
def test_a_sample_of_damage(brokers, seed, count):
    sweep(brokers, seed, count)


@pytest.mark.long
@pytest.mark.parametrize("seed", range(10, 22))
@pytest.mark.parametrize(("brokers", "count"), [(1, 40), (3, 15)])
def test_a_dense_sample_of_damage(brokers, count, seed):
    sweep(brokers, seed, count)


if __name__ == "__main__":
    cases.main(__file__)
