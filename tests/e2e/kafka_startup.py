#!/usr/bin/env python3
"""What Kafka clients meet on a new cluster, with a new topic, and in a rolling restart."""

import collections

import cases
import cluster as c
import group_requests as groups
import kafka_wire as wire
from kafka_table import Codec, call

INVALID_GROUP_ID = 24


def test_a_new_cluster_serves_its_first_requests():
    for _ in range(4):
        with c.Cluster() as k, wire.Connection(k, 1) as creator, wire.Connection(k, 2) as asker:
            k.on_cluster("topic", "create", "t", "--config", "max.message.bytes=10000000")
            creator.socket.sendall(Codec("FindCoordinator", 2).frame({"key": "first"}))
            while len(call(asker, "Metadata")["topics"]) < 2:  # until __groups exists
                pass
            named = {name: call(asker, "FindCoordinator", 2, key=name)["node_id"] for name in "abcdef"}
            for name, broker in named.items():
                actual = groups.request(asker, "FindCoordinator", 3, key=name)["node_id"]
                c.require(broker == actual, f"group {name} was sent to broker {broker}, not {actual}")


def test_a_stopped_broker_leaves_metadata_before_a_killed_one():
    with c.Cluster(5) as k, wire.Connection(k, 1) as connection:

        def listed():
            return sorted(broker["id"] for broker in call(connection, "Metadata")["brokers"])

        k.dev("kill", 4)
        k.dev("stop", 5)
        c.wait_for("the stopped broker is gone", lambda: 5 not in listed())
        c.require(listed() == [1, 2, 3, 4], f"listed: {listed()}")
        call(connection, "ApiVersions", 3, software_name="apache-kafka-java", software_version="4.4.0")
        c.require(listed() == [1, 2, 3], f"listed for Java: {listed()}")


def test_errors_lead_to_the_remedy():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        errors = collections.Counter(
            call(connection, name, 2, group="", session_timeout_ms=1)["error"]
            for name in ("JoinGroup", "SyncGroup", "Heartbeat", "LeaveGroup")
        )
        c.require(errors == {INVALID_GROUP_ID: 4}, f"an empty group ID got {errors}")
        k.on_cluster("topic", "create", "t")
        topics = [{"name": "t", "partitions": [{"metadata": "x" * 9000}]}]
        commit = call(connection, "TxnOffsetCommit", 3, group="", generation=3, topics=topics)
        responses = [call(connection, f"{verb}ShareGroupOffsets", group="") for verb in ("Alter", "Delete")]
        responses += commit["topics"][0]["partitions"]
        c.require([one["error"] for one in responses] == [INVALID_GROUP_ID] * 3, responses)
        for name, exists in {"max.connections": True, "sasl.kerberos.kinit.cmd": False}.items():
            resource = {"type": 4, "name": "1", "configs": [{"name": name, "value": "5"}]}
            refusal = str(call(connection, "IncrementalAlterConfigs", resources=[resource]))
            c.require(name in refusal and ("file" in refusal) == exists, refusal)


if __name__ == "__main__":
    cases.main(__file__)
