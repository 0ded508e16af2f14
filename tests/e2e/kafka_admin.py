#!/usr/bin/env python3
"""The requests behind Kafka's administration tools."""

import cases
import cluster as c
import kafka_table as table
import kafka_wire as wire
from cluster import same
from kafka_programs import kcat


def test_the_quorum_and_the_features_are_described():
    def quorum():
        topics = [{"name": "__cluster_metadata", "partitions": [{"index": 0}]}]
        return table.call(connection, "DescribeQuorum", topics=topics)["topics"][0]["partitions"][0]

    def update(level):
        return table.call(
            connection, "UpdateFeatures", updates=[{"feature": "group.version", "level": level}]
        )

    with c.Cluster(3) as k, wire.Connection(k, 2) as connection:
        described = c.wait_for("a quorum", lambda: (one := quorum())["error"] == 0 and one, quietly=True)
        same(sorted(one["id"] for one in described["voters"]), [1, 2, 3])
        same(described["leader"], table.call(connection, "DescribeCluster")["controller_id"])
        k.on_cluster("topic", "create", "t")
        c.require(quorum()["high_watermark"] > described["high_watermark"], "the catalog has not grown")
        same(update(1)["error"], 0)
        c.require(b"feature.level.max" in update(0)["message"], "the refusal names no other way")


def test_pages_hold_every_partition_once():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        sizes = {"A": 3, "a": 7, "b": 2, "c": 1}
        for name, count in sizes.items():
            k.on_cluster("topic", "create", name, "-p", str(count))
        wanted = [(name.encode(), index) for name, count in sizes.items() for index in range(count)]
        for limit in (1, 3, 5, 2000):
            listed, cursor = [], None
            while not listed or cursor:
                page = table.call(connection, "DescribeTopicPartitions", partition_limit=limit, cursor=cursor)
                items = [
                    (topic["name"], one["index"]) for topic in page["topics"] for one in topic["partitions"]
                ]
                c.require(0 < len(items) <= limit, page)
                listed, cursor = listed + items, page["next"]
            same(listed, wanted)
        resources = table.call(connection, "ListConfigResources")["resources"]
        same([one["name"].decode() for one in resources], [*sizes, "1"])


def test_the_newest_versions_report_more():
    def offset(timestamp, version=None):
        topics = [{"name": "t", "partitions": [{"timestamp": timestamp}]}]
        one = table.call(connection, "ListOffsets", version, topics=topics)["topics"][0]["partitions"][0]
        return one["error"], one["offset"]

    def transactions(pattern):
        response = table.call(connection, "ListTransactions", id_pattern=pattern)
        return response["error"] or [one["id"] for one in response["transactions"]]

    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t")
        c.wait_for("a leader", lambda: offset(-2) == (0, 0), quietly=True)
        same([offset(-4), offset(-5), offset(-6), offset(-4, 7)], [(0, 0), (0, -1), (0, -1), (35, -1)])
        cluster = table.call(connection, "DescribeCluster", include_fenced=True)
        same([one["is_fenced"] for one in cluster["brokers"]], [False])
        versions = [
            table.call(connection, "ApiVersions", cluster_id=cluster["cluster_id"], node_id=n) for n in (1, 2)
        ]
        same([one["error"] for one in versions], [0, 129])
        directory = table.call(connection, "DescribeLogDirs")["directories"][0]
        c.require(0 < directory["usable_bytes"] <= directory["total_bytes"], directory)
        table.call(connection, "FindCoordinator", keys=["g"])
        init = {"transactional_id": "sink-1", "transaction_timeout_ms": 1000}
        c.wait_for(
            "a producer", lambda: table.call(connection, "InitProducerId", **init)["error"] == 0, quietly=True
        )
        same([transactions(one) for one in ("sink-.*", "sink", "(")], [[b"sink-1"], [], 128])
        same(
            [table.call(connection, "DescribeGroups", v, groups=["g"])["groups"][0]["error"] for v in (5, 6)],
            [0, 69],
        )


def test_every_replica_describes_its_producers():
    def producers(broker):
        with wire.Connection(k, broker) as connection:
            response = table.call(connection, "DescribeProducers", topics=[{"name": "t", "partitions": [0]}])
        return response["topics"][0]["partitions"][0]["producers"]

    with c.Cluster(3) as k:
        k.on_cluster("topic", "create", "t")
        kcat(k, "-P", "-t", "t", "-X", "enable.idempotence=true", stdin=b"a\n")
        c.wait_for("all have the producer", lambda: all(map(producers, (1, 2, 3))))


if __name__ == "__main__":
    cases.main(__file__)
