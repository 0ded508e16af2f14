#!/usr/bin/python3
"""The requests behind Kafka's administration tools."""

import cluster as c
import kafka_table as table
import kafka_wire as wire
from kafka_clients import same


def the_quorum_and_the_features_are_described():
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


if __name__ == "__main__":
    c.main({row.__name__: row for row in (the_quorum_and_the_features_are_described,)})
