#!/usr/bin/env python3
"""Topics with an index of keys, through the command, the Kafka port and the console's search."""

import json
import os
import subprocess

import cases
import cluster as c
import confluent_kafka
import pytest
import secure
import web
from cluster import same
from queue_steps import work

INDEXED = ("--config=key.index=true", "--config=retention.ms=-1")


def produce(k, data, *options, topic="t", code=0):
    """The summary, and the rest of stderr."""
    with open(k.path("input"), "w+b") as lines:
        lines.write(data)
        lines.seek(0)
        done = k.on_cluster("produce", topic, *options, "-o", "json", stdin=lines, code=code)
    *errors, summary = done.stderr.decode().splitlines()
    return json.loads(summary), "".join(errors)


def key_load(k, *words):
    process = subprocess.Popen([os.path.join(c.BIN, "key_load"), k.servers, "t", *map(str, words)], env=k.env)
    k.started.append(process)
    return process


def kafka_errors(k, records, **configs):
    errors = []
    settings = {"bootstrap.servers": k.kafka_servers, "log_level": 0, "enable.idempotence": False}
    producer = confluent_kafka.Producer(settings | configs)
    for key, headers in records:
        producer.produce("t", b"v", key, headers=headers, on_delivery=lambda error, _: errors.append(error))
        same(producer.flush(c.DEADLINE), 0)
    return [error and error.name() for error in errors]


def test_the_command_appends_on_a_condition_and_once():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "3", *INDEXED)
        k.on_cluster("get", "t", "a", code=3)
        same(produce(k, b"1\n2\n", "-k", "a", "--if-offset", "none", "--id", "first")[0]["offset"], 1)
        again, _ = produce(k, b"1\n2\n", "-k", "a", "--if-offset", "none", "--id", "first")
        same((again["offset"], again["duplicates"]), (1, 2))
        same(produce(k, b"3\n", "-k", "a", "--if-offset", "0", code=6)[0]["last_offset"], 1)
        produce(k, b"a:3\nb:3\n", "-K", ":", "--if-offset", "1", code=2)
        produce(k, b"3\n4\n", "-k", "a", "--id", "two", code=2)
        produce(k, b"3\n", "-k", "a", "--id", "one", "-H", "strandlog-id=two", code=2)
        produce(k, b"", "-k", "a", "--if-offset", "1", code=2)
        same(k.on_cluster("get", "t", "a").stdout, b"2\n")
        same(k.json("get", "t", "a")["offset"], 1)
        produce(k, b"\n", "-k", "a", "--tombstone", "--if-offset", "1")
        k.on_cluster("get", "t", "a", code=3)
        for _ in range(2):
            produce(k, b"keyless\n", "--id", "once")
        same(sum(one["end"] for one in k.partitions("t")), 4)
        assert b"key.expiry.allowed" in k.on_cluster("topic", "set", "t", "retention.ms=365d").stderr


def test_a_topic_that_cannot_keep_the_promise_names_its_config():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "--config=retention.ms=7d")
        for options in (("--id", "x"), ("--if-offset", "none")):
            assert "key.index=true" in produce(k, b"v\n", "-k", "a", *options, code=1)[1]
        assert b"key.index=true" in k.on_cluster("get", "t", "a", code=1).stderr
        produce(k, b"v\nv\n", "-k", "a", "-H", "strandlog-id=data")
        k.on_cluster("topic", "set", "t", "key.index=true")
        assert "key.expiry.allowed" in produce(k, b"v\n", "-k", "a", "--if-offset", "1", code=2)[1]
        k.on_cluster("topic", "set", "t", "key.expiry.allowed=true")
        same(produce(k, b"v\n", "-k", "a", "--if-offset", "1")[0]["offset"], 2)
        k.on_cluster("topic", "set", "t", "key.index=false")
        c.wait_for("the index is gone", lambda: k.counters(1)["key_index_bytes"] == 0)


@pytest.mark.sanitizers
def test_kafka_producers_feed_the_index_if_they_place_their_keys():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "-p", "5", *INDEXED)
        keyed = [(f"k{n}", None) for n in range(10)]
        assert "INVALID_RECORD" in kafka_errors(k, keyed)
        k.tells(1, "misplaced-key-refused")
        once = ("a", {"strandlog-id": "once"})
        errors = kafka_errors(k, [once, once, *keyed], partitioner="murmur2_random")
        same(errors, [None, "INVALID_RECORD"] + [None] * 10)
        k.on_cluster("topic", "set", "t", "key.partitioner=crc32", code=6)
        same(k.on_cluster("get", "t", "k7").stdout, b"v\n")


def test_misplaced_keys_have_two_ways_out():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "-p", "5", "--config=retention.ms=-1")
        kafka_errors(k, [(f"k{n}", {"strandlog-id": str(n % 15)}) for n in [*range(15), *range(5)]])
        k.on_cluster("topic", "set", "t", "key.index=true")
        assert b"replay it" in k.on_cluster("get", "t", "k1", code=2).stderr
        same(k.on_cluster("cat", "t", "--key", "k1").stdout, b"v\nv\n")

        k.on_cluster("topic", "create", "new", "lossy", "-p", "5", *INDEXED)
        assert b"to keep both" in k.on_cluster("replay", "t", "--into", "lossy", code=6).stderr
        k.on_cluster("topic", "set", "t", "key.index=false")
        k.on_cluster("replay", "t", "--into", "new", "--name", "n", "--receipt", k.path("receipt"))
        with open(k.path("receipt")) as file:
            receipt = json.load(file)
        same((receipt["written"], receipt["duplicates"], receipt["complete"]), (15, 5, True))
        same(k.on_cluster("get", "new", "k1").stdout, b"v\n")

        k.on_cluster("topic", "set", "t", "key.index=true", "key.partitioner=crc32")
        produce(k, b"placed\n", "-k", "k1")
        same(k.on_cluster("get", "t", "k1").stdout, b"placed\n")
        c.await_health(k)


@pytest.mark.sanitizers
def test_readers_of_one_key_skip_the_others_and_a_restart_keeps_the_index():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "-p", "2", "--config=retention.ms=-1")
        produce(k, b"42:text\n\0\0\0*:integer\n", "-K", ":")
        same(key_load(k, "fill", 0, 400_000).wait(c.DEADLINE), 0)
        produce(k, b"42:last\n", "-K", ":")
        k.on_cluster("topic", "set", "t", "key.index=true")
        same(k.on_cluster("get", "t", "42").stdout, b"last\n")
        k.dev("stop", 1)
        k.dev("start", 1)

        for command in ("cat", "replay"):
            values = k.on_cluster(command, "t", "--key", "42").stdout.split()
            same(sorted(values), [b"integer", b"last", b"text"])
        same(k.on_cluster("cat", "t", "--latest", "--key", "key-7", "-f", "%k").stdout.strip(), b"key-7")
        found = web.post(k, 1, "topics/t/search", {"key": "42", "exact": True})
        same((len(found["records"]), found["cursor"]), (3, None))
        counters = k.counters(1)
        assert counters["fetch_bytes_total"] < 3_000_000
        same(counters.get("key_index_records_total", 0), 0)


def test_a_dead_job_with_an_id_can_be_sent_again():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "indexed", *INDEXED)
        k.on_cluster("topic", "create", "dead")
        k.on_cluster("queue", "create", "no", "--topic=t", "--dead-letter-topic=indexed", code=2)
        k.on_cluster("queue", "create", "q", "--topic=t", "--dead-letter-topic=dead", "--max-deliveries=2",
                     "--retry-delays=10ms")  # fmt: skip
        k.on_cluster("topic", "set", "dead", "key.index=true", code=2)
        produce(k, b"job\n", "--id", "once")
        k.on_cluster("queue", "work", "q", "--until-empty", "--", "false", code=None)
        c.wait_for("a dead letter", lambda: k.partitions("dead")[0]["end"] == 1)
        headers = {one["key"]: one["value"] for one in k.json("cat", "dead")[0]["headers"]}
        same((headers.get("strandlog-id"), headers["strandlog-original-id"]), (None, "once"))
        k.on_cluster("queue", "redrive", "q")
        same(work(k, "q"), [b"job"])


def test_a_second_replay_skips_a_whole_append():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "copy", *INDEXED)
        produce(k, b"placed\npaid\nshipped\n", "-k", "a", "--if-offset", "none", "--id", "once")
        for _ in range(2):
            k.on_cluster("replay", "t", "--into", "copy")
        same(k.on_cluster("cat", "copy").stdout, b"placed\npaid\nshipped\n")


def test_compaction_names_the_ids_that_hold_it():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", *INDEXED, "--config=cleanup.policy=compact")
        for number in range(2):
            produce(k, b"v\n", "-k", "a", "--id", str(number))
        assert b"message.id.window.ms" in k.on_cluster("topic", "compact", "t").stderr
        assert "message IDs" in [hold["name"] for hold in k.json("partition", "describe", "t/0")["holds"]]


def test_a_lookup_needs_the_right_to_read():
    with c.Cluster(1, secure=True) as k:
        k.on_cluster("topic", "create", "t", *INDEXED)
        produce(k, b"secret\n", "-k", "a")
        k.env["STRANDLOG_KEY_FILE"] = secure.create_user(k, "writer", "write --topic=t")
        k.on_cluster("get", "t", "a", code=5)
        summary, errors = produce(k, b"v\n", "-k", "a", "--if-offset", "none", code=6)
        same((summary["last_offset"], "secret" in errors), (0, False))


@pytest.mark.parametrize(
    "times", [pytest.param(40, marks=pytest.mark.sanitizers), pytest.param(1000, marks=pytest.mark.long)]
)
def test_sixteen_processes_count_through_kills_and_a_wiped_disk(times):
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", *INDEXED)
        processes = [key_load(k, "counter", times) for _ in range(16)]
        for fault in range(1, 5):
            enough = 2 * times * fault
            c.wait_for("it counts", lambda n=enough: k.partitions("t")[0]["end"] >= n, 10 * c.DEADLINE)
            leader = k.leader("t")
            k.dev("kill", leader)
            if fault == 2:
                k.dev("wipe", leader)
            k.dev("start", leader)
            c.wait_for("it is back", lambda broker=leader: k.in_sync("t", broker))
        same([process.wait(20 * c.DEADLINE) for process in processes], [0] * 16)
        same(int(k.on_cluster("get", "t", "counter").stdout), 16 * times)
        same(list(map(int, k.on_cluster("cat", "t").stdout.split())), list(range(1, 16 * times + 1)))


if __name__ == "__main__":
    cases.main(__file__)
