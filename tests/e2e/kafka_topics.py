#!/usr/bin/env python3
"""Topics as Kafka applications define them: configs, names and placement."""

import time

import cases
import cluster as c
import kafka_table as table
import kafka_wire as wire
import web
from cluster import same
from kafka.record.default_records import DefaultRecordBatchBuilder
from kafka_requests import (
    APPEND,
    BROKER,
    DEFAULT,
    DELETE,
    OWN,
    STATIC,
    SUBTRACT,
    TOPIC,
    batch,
    create,
    described,
    produce,
)


def alter(connection, name, operation, key, value=None):
    configs = [{"name": key, "operation": operation, "value": value}]
    resources = [{"type": TOPIC, "name": name, "configs": configs}]
    return table.call(connection, "IncrementalAlterConfigs", resources=resources)["resources"][0]["error"]


def test_configs_read_back_with_their_source():
    with c.Cluster(1, {"retention.ms": "1d"}) as k, wire.Connection(k, 1) as connection:
        same(create(connection, "plain"), 0)
        defaults = {key: one["value"].decode() for key, one in described(connection, "plain").items()}
        same(defaults["max.message.bytes"], "1048588")
        wanted = defaults | {"compression.type": "lz4", "retention.ms": str(2**63 - 1)}
        same(create(connection, "t", wanted), 0)
        read = described(connection, "t")
        same({key: one["value"].decode() for key, one in read.items() if one["source"] == OWN}, wanted)
        same(
            [(one["name"], one["source"]) for one in read["retention.ms"]["synonyms"]],
            [(b"retention.ms", OWN), (b"log.retention.ms", STATIC), (b"log.retention.ms", DEFAULT)],
        )
        same(alter(connection, "t", APPEND, "cleanup.policy", "compact"), 0)
        same(alter(connection, "t", SUBTRACT, "cleanup.policy", "delete"), 0)
        same(alter(connection, "t", DELETE, "compression.type"), 0)
        read = described(connection, "t")
        same((read["cleanup.policy"]["value"], read["compression.type"]["source"]), (b"compact", DEFAULT))
        same(alter(connection, "t", APPEND, "retention.ms", "1"), 40)
        same(create(connection, "u", {"min.compaction.lag.ms": "2", "max.compaction.lag.ms": "1"}), 40)
        broker = described(connection, "1", BROKER)
        same(
            (broker["default.replication.factor"]["value"], broker["log.retention.hours"]["value"]),
            (b"1", b"24"),
        )


def test_min_insync_replicas_above_a_majority():
    with c.Cluster(3, {"balance.enable": "false"}) as k:
        k.on_cluster("topic", "create", "t", "-r", "3", "--config=min.insync.replicas=3")
        c.wait_for("all three acknowledge", lambda: produce(k, "t", batch(b"a"))["error"] == 0)
        follower = k.leader("t") % 3 + 1
        k.dev("kill", follower)
        c.wait_for("the leader refuses", lambda: produce(k, "t", batch(b"b"))["error"] == 19)
        same(produce(k, "t", batch(b"c"), acks=1)["error"], 0)
        k.on_cluster("topic", "create", "late", "--config=min.insync.replicas=3")
        same(produce(k, "late", batch(b"a"))["error"], 19)
        k.dev("start", follower)
        c.wait_for("it accepts again", lambda: produce(k, "t", batch(b"d"))["error"] == 0)


def test_a_refusal_names_the_bad_records():
    def outcome(topic, *records, codec=0):
        builder = DefaultRecordBatchBuilder(2, codec, 0, -1, -1, -1, 1 << 20)
        for index, (key, minutes) in enumerate(records):
            builder.append(index, int(time.time() + minutes * 60) * 1000, key, b"v" * 100, [])
        response = produce(k, topic, bytes(builder.build()))
        return response["error"], [one["batch_index"] for one in response["record_errors"]]

    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        create(connection, "plain")
        create(
            connection, "strict", {"cleanup.policy": "compact", "message.timestamp.before.max.ms": "600000"}
        )
        create(connection, "stamped", {"message.timestamp.type": "LogAppendTime"})
        same(outcome("plain", (None, -99_999), (None, 50)), (0, []))
        same(outcome("plain", (None, 0), (None, 70), codec=1), (32, [1]))
        same(outcome("stamped", (None, 70)), (0, []))
        same(outcome("strict", (None, 0), (b"k", 0), (None, 0)), (87, [0, 2]))
        same(outcome("strict", (b"k", -5), (b"k", -15)), (32, [1]))
        same(k.partitions("strict")[0]["end"], 0)


def test_only_internal_names_are_reserved():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        name = "__debezium-heartbeat.shop"
        same(create(connection, name), 0)
        same(produce(k, name, batch(b"beat"))["error"], 0)
        topics = [{"name": name, "partitions": [{"timestamp": 1}]}]
        same(table.call(connection, "ListOffsets", topics=topics)["topics"][0]["partitions"][0]["offset"], 0)
        c.require(name.encode() in k.on_cluster("topic", "list").stdout, "the topic is hidden")
        k.on_cluster("topic", "delete", name)
        same([create(connection, one) for one in ("__groups", "__catalog", "__consumer_offsets")], [17] * 3)


def test_assigned_partitions_stay_where_they_are():
    def assigned(name, *lists):
        assignments = [{"index": index, "brokers": brokers} for index, brokers in enumerate(lists)]
        return create(connection, name, partitions=-1, assignments=assignments)

    def grow(count, brokers):
        topics = [{"name": "t", "count": count, "assignments": [{"brokers": brokers}]}]
        return table.call(connection, "CreatePartitions", topics=topics, timeout_ms=20_000)["topics"][0][
            "error"
        ]

    with c.Cluster(3, {"balance.delay": "1s"}) as k, wire.Connection(k, 3) as connection:
        same([assigned("bad", *lists) for lists in ([[1, 1]], [[9]], [[1], [1, 2]], [[]])], [39] * 4)
        same(assigned("t", *[[2, 1]] * 8), 0)
        same([grow(10, [1, 2]), grow(9, [1]), grow(9, [1, 2])], [39, 39, 0])
        partitions = table.call(connection, "Metadata", topics=[{"name": "t"}])["topics"][0]["partitions"]
        same([one["replicas"] for one in partitions], [[2, 1]] * 8 + [[1, 2]])
        c.wait_for("the balancer holds them", lambda: k.json("cluster", "balance")["held_partitions"] == 9)
        c.wait_for(
            "the first brokers lead", lambda: [one["leader"] for one in k.partitions("t")] == [2] * 8 + [1]
        )


def test_an_assignment_yields_to_the_disk_budget():
    settings = {"disk.budget": "16MiB", "segment.bytes": "1MiB", "balance.delay": "1s"}
    with c.Cluster(3, settings) as k, wire.Connection(k, 1) as connection:
        assignments = [{"index": index, "brokers": [1]} for index in range(3)]
        same(create(connection, "t", partitions=-1, assignments=assignments), 0)
        records = (b"x" * 10_000 + b"\n") * 600
        for partition in "012":
            web.produce(k, "t", records, "-p", partition, "-z", "none")
        c.wait_for("a replica moves", lambda: any(one["leader"] in (2, 3) for one in k.partitions("t")))
        same(len(k.on_cluster("cat", "t").stdout), 3 * len(records))


def test_the_topics_of_a_request_change_together():
    def errors(api, topics):
        response = table.call(connection, api, topics=topics, timeout_ms=50_000)
        return {one["name"].decode(): one["error"] for one in response["topics"]}

    with c.Cluster(3) as k, wire.Connection(k, 2) as connection:
        names = [f"t{number}" for number in range(120)]
        wanted = dict.fromkeys(names, 0) | {"twice": 42}
        topics = [
            {"name": name, "partitions": 1, "replication_factor": 1} for name in [*names, "twice", "twice"]
        ]
        same(errors("CreateTopics", topics), wanted)
        same(errors("DeleteTopics", topics), wanted)
        same(table.call(connection, "Metadata")["topics"], [])


if __name__ == "__main__":
    cases.main(__file__)
