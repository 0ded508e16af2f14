"""kcat, kafka-python and librdkafka against three brokers, beside the native command."""

import os
import time

import cases
import cluster as c
import confluent_kafka
import kafka
import kafka.admin
import kafka_wire
from cluster import same
from kafka_programs import kcat


def native_produce(k, topic, lines, *words):
    with open(k.path("lines"), "w+b") as source:
        source.write(lines)
        source.seek(0)
        k.on_cluster("produce", topic, *words, stdin=source)


def native_read(k, topic, pattern, *words):
    return k.on_cluster("consume", topic, "--to", "end", "-f", pattern, *words).stdout.decode()


def test_both_protocols_read_the_same():
    with c.Cluster() as k:
        status = k.run("dev", "status", "--dir", k.dir, "-o", "json").stdout.decode()
        c.require(all(address in status for address in k.kafka_servers.split(",")), status)
        wanted = []
        for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
            value = codec * 200
            kcat(
                k,
                "-P",
                "-t",
                "t",
                "-K:",
                "-z",
                codec,
                "-H",
                "by=kcat",
                "-X",
                "enable.idempotence=true",
                stdin=f"a:{value}\n".encode(),
            )
            native_produce(
                k,
                "t",
                f"b:{value}\n".encode(),
                "-K",
                ":",
                "-H",
                "by=native",
                "-z",
                "none" if codec in ("gzip", "snappy") else codec,
            )
            wanted += [f"{len(wanted)} a {value} by=kcat", f"{len(wanted) + 1} b {value} by=native"]
        same(kcat(k, "-C", "-t", "t", "-e", "-f", "%o %k %s %h\n").splitlines(), wanted)
        same(native_read(k, "t", "%o %k %v %h\n").splitlines(), wanted)


def test_a_large_batch_replicates_and_is_restored():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-r", "3")
        k.on_cluster("topic", "set", "t", f"max.message.bytes={12 << 20}")
        value = os.urandom(6_000_000).hex()
        producer = kafka.KafkaProducer(
            bootstrap_servers=k.kafka_servers, acks="all", max_request_size=16 << 20
        )
        for offset in range(3):
            same(producer.send("t", value.encode()).get(c.DEADLINE).offset, offset)
        producer.close()
        wiped = k.leader("t")
        old = k.uids("t")[wiped, 0]
        for verb in ("kill", "wipe", "start"):
            k.dev(verb, wiped)
        c.wait_for("the replica is back", lambda: k.is_rebuilt("t", wiped, old))
        c.require(
            native_read(k, "t", "%v", "--copy-on", str(wiped), "-p", "0") == value * 3, "the copy differs"
        )
        c.require(kcat(k, "-C", "-t", "t", "-e", "-f", "%s") == value * 3, "kcat read something else")


def test_any_broker_administers_topics():
    with c.Cluster() as k:
        for number, address in enumerate(k.kafka_servers.split(",")):
            name = f"t{number}"
            body = (
                kafka_wire.array([kafka_wire.string(name) + b"\0\0\0\2\0\3" + bytes(8)]) + b"\0\0\x27\x10\0"
            )
            with kafka_wire.Connection(k, number + 1) as connection:
                same(
                    (address, connection.call(kafka_wire.frame(19, 2, body))[-4:]), (address, b"\0\0\xff\xff")
                )
            same(len(k.partitions(name)), 2)
        with kafka_wire.Connection(k, 1) as connection:  # before its first election has ended
            create = kafka_wire.array([kafka_wire.string("new") + b"\0\0\0\x20\0\3" + bytes(8)]) + bytes(5)
            connection.call(kafka_wire.frame(19, 2, create))
            listed = c.wait_for("the topic is listed", lambda: '"new"' in (text := kcat(k, "-L")) and text)
        c.require("leader -1" not in listed, listed)
        k.on_cluster("topic", "delete", "new")
        admin = kafka.KafkaAdminClient(bootstrap_servers=k.kafka_servers)
        configs = {"retention.ms": "7200000", "min.insync.replicas": "2"}
        resource = kafka.admin.ConfigResource("topic", "t0", dict(configs))
        same(admin.alter_configs([resource], incremental=False), {"topic": {"t0": "OK"}})
        same(k.json("topic", "describe", "t0")["settings"], configs)
        for refused in ({"cleanup.policy": "keep"}, {"min.insync.replicas": "0"}):
            result = admin.alter_configs([kafka.admin.ConfigResource("topic", "t0", refused)])
            assert "[Error 40]" in str(result["topic"]["t0"])
        admin.create_partitions({"t1": kafka.admin.NewPartitions(5)})
        same(len(k.partitions("t1")), 5)
        admin.delete_topics(["t2"])
        c.wait_for("the topic is gone", lambda: sorted(admin.list_topics()) == ["t0", "t1"])
        admin.close()


def test_groups_share_their_offsets():
    with c.Cluster() as k:
        native_produce(k, "t", b"0\n1\n2\n3\n4\n5\n", "--create")
        consumer = kafka.KafkaConsumer(
            "t",
            bootstrap_servers=k.kafka_servers,
            group_id="g",
            client_id="py",
            auto_offset_reset="earliest",
            enable_auto_commit=False,
            consumer_timeout_ms=int(c.DEADLINE * 1000),
        )
        same([next(consumer).value for _ in range(2)], [b"0", b"1"])
        consumer.commit()
        (shown,) = k.json("group", "describe", "g")["partitions"]
        same((shown["offset"], shown["lag"], shown["member"][:3]), (2, 4, "py-"))
        k.on_cluster("offsets", "set", "g", "t", "--to", "0", "--yes", code=6)
        consumer.close(autocommit=False)
        same(native_read(k, "t", "%v", "-g", "g"), "2345")
        k.on_cluster("offsets", "set", "g", "t", "--to", "3", "--yes")
        k.dev("stop", "all")
        k.dev("start", "all")
        same(kcat(k, "-G", "g", "-c", "3", "-f", "%s", "t"), "345")
        consumer = kafka.KafkaConsumer(
            bootstrap_servers=k.kafka_servers, group_id="g", enable_auto_commit=False
        )
        consumer.commit({kafka.TopicPartition("t", 0): kafka.OffsetAndMetadata(-2, "")})
        same(consumer.committed(kafka.TopicPartition("t", 0)), None)
        consumer.close()


def test_time_and_trim_are_exact():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-r", "3")
        base = 1_700_000_000_000
        producer = confluent_kafka.Producer(
            {"bootstrap.servers": k.kafka_servers, "linger.ms": 500, "compression.type": "lz4"}
        )
        for number, seconds in enumerate((1, 2, 5, 3, 9, 7)):
            producer.produce("t", str(number), timestamp=base + 1000 * seconds)
        same(producer.flush(c.DEADLINE), 0)
        same(kcat(k, "-C", "-t", "t", "-e", "-f", "%s", "-o", f"s@{base + 3000}"), "2345")
        same(native_read(k, "t", "%v", "--from", f"record-time:{base // 1000 + 6}"), "45")
        with kafka_wire.Connection(k, k.leader("t")) as connection:
            same(connection.delete_records("t", 7), (-1, 1))
            same(connection.delete_records("t", 3), (3, 0))
        k.dev("kill", "all")
        k.dev("start", "all")
        c.wait_for("the log starts at 3", lambda: native_read(k, "t", "%v") == "345")
        same(kcat(k, "-C", "-t", "t", "-e", "-f", "%s", "-o", f"s@{base}"), "345")

        k.on_cluster("topic", "create", "stamped")
        k.on_cluster("topic", "set", "stamped", "message.timestamp.type=LogAppendTime")
        c.wait_for(
            "every broker has the setting",
            lambda: all(
                b"LogAppendTime" in k.run("-s", k.server(b), "topic", "describe", "stamped").stdout
                for b in (1, 2, 3)
            ),
        )
        before = int(time.time() * 1000)
        producer.produce("stamped", "x", timestamp=base)
        same(producer.flush(c.DEADLINE), 0)
        stamp = int(kcat(k, "-C", "-t", "stamped", "-e", "-f", "%T"))
        c.require(before - 1000 <= stamp <= time.time() * 1000, f"the record has the time {stamp}")


if __name__ == "__main__":
    cases.main(__file__)
