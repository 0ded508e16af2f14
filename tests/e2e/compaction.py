#!/usr/bin/env python3
"""Compacted topics on real brokers: through both protocols, and through a wipe and corruption."""

import pathlib
import signal
import struct
import subprocess

import cases
import cluster as c
import confluent_kafka
import confluent_kafka.admin
import damage
import kafka_wire as wire
import web

KEYS = 2000
EXIT_CORRUPT = 8
FORMAT = r"%o %k %v\n"


def create(k, *settings):
    k.on_cluster(
        "topic", "create", "t", *(f"--config={one}" for one in ("cleanup.policy=compact", *settings))
    )


def value(key, version):
    return f"{version}-{key}-" + "x" * 500


def write(k, version, keys=range(KEYS)):
    web.produce(k, "t", "".join(f"k{key}:{value(key, version)}\n" for key in keys).encode(), "-K:", "-znone")


def delete(k, keys):
    producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "log_level": 0})
    for key in keys:
        producer.produce("t", None, f"k{key}")
    c.require(producer.flush(c.DEADLINE) == 0, "the tombstones were not delivered")


def read(k, *options, command="cat"):
    done = k.on_cluster(command, "t", "-f", FORMAT, *options)
    c.require(b"gap" not in done.stderr and b"lost" not in done.stderr, done.stderr[:500])
    return done.stdout.decode().splitlines()


def read_with_kcat(k):
    words = ["kcat", "-Ceq", "-Xcheck.crcs=true", "-b", k.kafka_servers, "-tt", r"-f%o %k %s\n"]
    done = subprocess.run(words, check=False, capture_output=True, text=True, timeout=c.DEADLINE)
    c.require(done.returncode == 0, f"kcat: {done.stderr}")
    return done.stdout.splitlines()


def read_from(k, broker):
    c.wait_for(f"broker {broker} is in sync", lambda: k.in_sync("t", broker))

    def leads():
        k.on_cluster("partition", "transfer-leader", "t/0", "--to", str(broker), code=None)
        return k.leader("t") == broker

    c.wait_for(f"broker {broker} leads", leads, quietly=True)
    return read(k)


def test_both_protocols_read_the_latest_records():
    with c.Cluster(1) as k:
        create(k)
        for version in range(3):
            write(k, version)
        latest = [f"{2 * KEYS + key} k{key} {value(key, 2)}" for key in range(KEYS)]
        c.require(sorted(read(k, "--latest")) == sorted(latest), "cat --latest differs before compaction")
        k.on_cluster("topic", "compact", "t")
        c.require(read(k) == latest, "the native consumer differs")
        c.require(read_with_kcat(k) == latest, "kcat differs")
        for start, first in ((5, 0), (2 * KEYS + 700, 700)):
            rest = read(k, "--from", str(start), "--to", "end", command="consume")
            c.require(rest == latest[first:], f"a read from {start} differs")
        delete(k, [0])
        c.require(sorted(read(k, "--latest")) == sorted(latest[1:]), "cat --latest shows a deleted key")
        removed = web.metrics(k, 1)["strandlog_compaction_removed_records_total"]
        c.require(removed == 2 * KEYS, f"the metrics count {removed} removed records")
        k.dev("kill", 1)
        stored = k.run("log", "cat", k.data(1), "t").stdout.decode().split()
        c.require(stored == [value(key, 2) for key in range(KEYS)], "log cat differs")
        k.dev("start", 1)
        c.require(read(k)[:-1] == latest, "the records differ after a restart")


def test_a_librdkafka_consumer_reaches_the_end_offset():
    """Stream processors restore their state until it does."""

    def restores(keys):
        consumer = confluent_kafka.Consumer(config | {"group.id": "g", "enable.partition.eof": True})
        where = confluent_kafka.TopicPartition("t", 0, confluent_kafka.OFFSET_BEGINNING)
        end, seen = consumer.get_watermark_offsets(where, c.DEADLINE)[1], []
        consumer.assign([where])
        while not (record := consumer.poll(c.DEADLINE)).error():
            seen.append(record.key())
        position = consumer.position([where])[0].offset
        consumer.close()
        c.require(position == end, f"the position is {position}, and the end {end}")
        return seen == keys

    with c.Cluster(1, {"log.cleaner.backoff.ms": "100"}) as k:
        config = {"bootstrap.servers": k.kafka_servers, "log_level": 0, "check.crcs": True}
        create(k, "delete.retention.ms=0")
        producer = confluent_kafka.Producer(config | {"transactional.id": "app"})
        producer.init_transactions(c.DEADLINE)
        for end in (producer.commit_transaction, producer.abort_transaction):
            producer.begin_transaction()
            producer.produce("t", "value", "a")
            c.require(producer.flush(c.DEADLINE) == 0, "the record was not delivered")
            end(c.DEADLINE)
            c.wait_for("the marker is written", lambda: not k.json("txn", "list", "--open"))
            k.on_cluster("topic", "compact", "t")
            c.require(restores([b"a"]), "the records differ")
        delete(k, [1, 2])
        k.on_cluster("topic", "compact", "t")
        c.wait_for("only the last tombstone is left", lambda: restores([b"a", b"k2"]))


def test_bad_requests_are_refused():
    with c.Cluster(1) as k:
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": k.kafka_servers, "log_level": 0})
        topic = confluent_kafka.admin.NewTopic("t", 1, 1, config={"cleanup.policy": "compact"})
        admin.create_topics([topic])["t"].result()
        write(k, 0, [0])
        with open(k.path("keyless"), "w+b") as lines:
            lines.write(b"value\n")
            lines.seek(0)
            refused = k.on_cluster("produce", "t", stdin=lines, code=None)
        c.require(refused.returncode != 0 and b"key" in refused.stderr, refused.stderr)
        k.on_cluster("topic", "create", "plain")
        for words in (("compact", "plain"), ("trim", "t", "--before", "1", "--yes")):
            refused = k.on_cluster("topic", *words, code=None)
            c.require(refused.returncode != 0 and b"cleanup.policy" in refused.stderr, refused.stderr)
        c.require(len(read(k)) == 1, "a refused request changed the topic")


def last_copy(segments, text):
    """The file and the position. Earlier copies of a record are compacted, and nobody reads them."""
    places = [(path, pathlib.Path(path).read_bytes().rfind(text)) for path in segments]
    return [place for place in places if place[1] >= 0][-1]


def test_stale_wiped_and_corrupt_replicas_heal():
    settings = {"log.cleaner.backoff.ms": "100", "segment.bytes": "1MiB", "balance.enable": "false"}
    with c.Cluster(settings=settings) as k:
        create(k, "delete.retention.ms=100", "max.compaction.lag.ms=200")
        write(k, 0)
        k.dev("kill", 3)
        write(k, 1)
        delete(k, range(0, KEYS, 2))
        write(k, 1, [KEYS])  # a tombstone at the end of the log would stay
        latest = [f"{KEYS + key} k{key} {value(key, 1)}" for key in range(1, KEYS, 2)]
        latest.append(f"{2 * KEYS + KEYS // 2} k{KEYS} {value(KEYS, 1)}")
        c.wait_for("the tombstones are gone", lambda: read(k) == latest)
        k.dev("start", 3)
        c.require(read_from(k, 3) == latest, "the stale replica differs")
        for verb in ("kill", "wipe", "start"):
            k.dev(verb, 1)
        c.require(read_from(k, 1) == latest, "the wiped replica differs")

        write(k, 2, range(KEYS, 4 * KEYS))
        k.on_cluster("topic", "compact", "t")
        latest = read_from(k, 2)
        uid = k.uids("t")[2, 0]
        k.dev("stop", 2)
        damage.zero(*last_copy(damage.segments(k.data(2), uid), value(2 * KEYS, 2).encode()), size=100)
        k.verified(2, "t", code=EXIT_CORRUPT)
        k.dev("start", 2)
        c.require(read_from(k, 2) == latest, "the corrupt replica differs")
        k.tells(2, "entries-mended")


def test_the_disk_budget_keeps_live_keys():
    with c.Cluster(1, settings={"disk.budget": "16MiB", "segment.bytes": "1MiB"}) as k:
        create(k)
        write(k, 0, range(4 * KEYS))
        k.on_cluster("topic", "compact", "t")
        k.on_cluster("topic", "create", "plain")
        k.produced(k.start_produce("plain", k.corpus(24), "-z", "none"))
        c.wait_for("the budget deletes records", lambda: k.partitions("plain")[0]["start"] > 0)
        c.require(len(read(k)) == 4 * KEYS, "the budget deleted live keys")


def test_a_pass_hides_no_key_from_a_running_table():
    with c.Cluster(1) as k:
        create(k)
        keys = range(100 * KEYS)
        write(k, 0, keys)
        # The reader may be suspended in a request, for longer than the default timeout.
        words = ("-s", k.servers, "--timeout=120s", "cat", "t", "--latest", "-v", "-f", r"%k\n")
        reader = k.launch(*words, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        c.require(any(b"from 0" in line for line in reader.stderr), "the reader did not begin")
        reader.send_signal(signal.SIGSTOP)
        write(k, 1, keys[-KEYS:])
        k.on_cluster("topic", "compact", "t")
        reader.send_signal(signal.SIGCONT)
        table, errors = reader.communicate(timeout=c.DEADLINE)
        c.require(len(table.split()) == len(keys), f"the table has {len(table.split())} keys: {errors}")


def test_a_deleted_topic_keeps_its_records_for_the_grace_period():
    with c.Cluster(1) as k:
        create(k)
        write(k, 0)
        k.on_cluster("topic", "compact", "t")
        k.on_cluster("topic", "delete", "t")
        k.on_cluster("topic", "create", "later")  # the broker has then applied the deletion
        k.dev("stop", 1)
        c.require(len(k.run("log", "cat", k.data(1), "t").stdout.split()) == KEYS, "the records are gone")


def test_retention_bytes_shrinks_a_quiet_partition():
    with c.Cluster(1, settings={"log.cleaner.backoff.ms": "100", "segment.bytes": "1MiB"}) as k:
        create(k)
        write(k, 0, range(10 * KEYS))
        k.on_cluster("topic", "compact", "t")
        k.on_cluster("topic", "set", "t", "cleanup.policy=compact,delete", "retention.bytes=1100000", "--yes")
        c.wait_for("the partition is small", lambda: k.partitions("t")[0]["bytes"] < 4e6)
        newest = [f"{key} k{key} {value(key, 0)}" for key in range(9 * KEYS, 10 * KEYS)]
        c.require(read(k)[-KEYS:] == newest, "retention deleted too much")


def test_the_policy_is_a_list_for_kafka_clients():
    append, subtract = b"\2", b"\3"
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t")
        for operation, item, expected in (
            (append, "compact", "delete,compact"),
            (append, "compact", "delete,compact"),
            (subtract, "delete", "compact"),
            (append, "shred", None),
            (subtract, "compact", ""),
        ):
            configs = wire.array([wire.string("cleanup.policy") + operation + wire.string(item)])
            body = wire.array([b"\2" + wire.string("t") + configs]) + b"\0"
            (error,) = struct.unpack(">h", connection.call(wire.frame(44, 0, body))[8:10])
            policy = k.json("topic", "describe", "t")["settings"].get("cleanup.policy")
            wanted = (40, "compact") if expected is None else (0, expected)
            c.require((error, policy) == wanted, (error, policy))


def test_frequent_passes_let_a_rebuild_finish():
    settings = {"log.cleaner.backoff.ms": "1000", "restore.max.bytes.per.second": "4MiB"}
    with c.Cluster(settings=settings) as k:
        create(k, "max.compaction.lag.ms=1")
        write(k, 0, range(25 * KEYS))
        k.on_cluster("topic", "compact", "t")
        old = k.uids("t")[3, 0]
        for verb in ("kill", "wipe", "start"):
            k.dev(verb, 3)

        def is_rebuilt():
            write(k, 1, [0])
            return k.in_sync("t", 3) and k.uids("t")[3, 0] != old

        c.wait_for("the replica is rebuilt", is_rebuilt)
        c.wait_for("compaction continues", lambda: len(read(k)) == 25 * KEYS)


if __name__ == "__main__":
    cases.main(__file__)
