#!/usr/bin/env python3
"""Dynamic configs of brokers and groups, replication throttles, and quotas of client IDs."""

import time

import cases
import cluster as c
import kafka_table as table
import kafka_wire as wire
from cluster import same
from kafka_programs import kcat
from kafka_requests import (
    BROKER,
    DEFAULT,
    GROUP,
    TOPIC,
    alter,
    batch,
    create,
    described,
    heartbeat,
    prepare,
    produce,
)

OF_BROKER, OF_CLUSTER, OF_GROUP = 2, 3, 8


def test_broker_configs_are_defaults_for_topics():
    def limit():
        one = described(connection, "t")["max.message.bytes"]
        return int(one["value"]), [synonym["source"] for synonym in one["synonyms"]]

    with c.Cluster(1) as k:
        with wire.Connection(k, 1) as connection:
            same([create(connection, "t"), create(connection, "own", {"max.message.bytes": "9000"})], [0, 0])
            same(alter(connection, BROKER, "", "message.max.bytes", " +1000"), 0)
            same(limit(), (1000, [OF_CLUSTER, DEFAULT]))
            same([produce(k, name, batch(b"x" * 2000))["error"] for name in ("t", "own")], [10, 0])
            same(alter(connection, BROKER, "1", "message.max.bytes", "3000"), 0)
            same(produce(k, "t", batch(b"x" * 2000))["error"], 0)
            for name, key, value in (
                ("", "message.max.bytes", "many"),
                ("", "ssl.keystore.password", "secret"),
                ("", "log.retention.hours", "1"),
                ("7", "log.retention.ms", "1"),
            ):
                same(alter(connection, BROKER, name, key, value), 42)
        k.dev("kill", 1)
        k.dev("start", 1)
        c.wait_for("t has a leader", lambda: k.all_led("t"), quietly=True)
        with wire.Connection(k, 1) as connection:
            same(limit(), (3000, [OF_BROKER, OF_CLUSTER, DEFAULT]))
            same(list(described(connection, "", BROKER)), ["message.max.bytes"])
            same([alter(connection, BROKER, name, "message.max.bytes") for name in ("", "1")], [0, 0])
            same(limit(), (1048588, [DEFAULT]))
        c.require("secret" not in str(k.events(1)), "the audit log has a refused value")


def test_a_group_has_its_own_timeouts():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        prepare(k, connection)
        same(alter(connection, GROUP, "g", "consumer.heartbeat.interval.ms", "7000"), 0)
        same(alter(connection, GROUP, "g", "consumer.session.timeout.ms", "1000"), 40)
        same(alter(connection, GROUP, "g", "no.such.config", "1"), 40)
        same(heartbeat(connection, "member")["heartbeat_interval_ms"], 7000)
        read = described(connection, "g", GROUP)
        same(read["consumer.heartbeat.interval.ms"]["source"], OF_GROUP)
        same(read["consumer.session.timeout.ms"]["value"], b"45000")


def test_a_throttle_slows_a_reassignment_until_it_is_removed():
    def brokers():
        topic = table.call(connection, "Metadata", topics=[{"name": "t"}])["topics"][0]
        return topic["partitions"][0]["replicas"]

    def is_moving():
        return bool(table.call(connection, "ListPartitionReassignments", timeout_ms=5000)["topics"])

    with c.Cluster(3) as k, wire.Connection(k, 1) as connection:
        assignments = [{"index": 0, "brokers": [1]}]
        same(create(connection, "t", partitions=-1, assignments=assignments), 0)
        kcat(k, "-P", "-t", "t", "-X", "batch.size=20000", stdin=(b"x" * 999 + b"\n") * 20_000)
        same(alter(connection, TOPIC, "t", "leader.replication.throttled.replicas", "0:1"), 0)
        same(alter(connection, BROKER, "1", "leader.replication.throttled.rate", "100000"), 0)
        topics = [{"name": "t", "partitions": [{"index": 0, "replicas": [2]}]}]
        same(
            table.call(connection, "AlterPartitionReassignments", timeout_ms=5000, topics=topics)["error"], 0
        )
        time.sleep(5)  # 200 s at this rate, and about one second without it
        c.require(is_moving() and 1 in brokers(), "the throttle had no effect")
        same(alter(connection, BROKER, "1", "leader.replication.throttled.rate"), 0)
        c.wait_for("the replica has moved", lambda: brokers() == [2])


def test_a_client_id_has_its_quota():
    def set_rate(entity, rate):
        entity = [{"type": kind, "name": name} for kind, name in entity.items()]
        changes = [{"key": "producer_byte_rate", "value": rate or 0, "removes": rate is None}]
        entries = [{"entity": entity, "changes": changes}]
        return table.call(connection, "AlterClientQuotas", entries=entries)["entries"][0]["error"]

    def is_throttled(client):
        def throttled():
            return k.counters(1).get("requests_throttled_total", 0)

        before = throttled()
        kcat(k, "-P", "-t", "t", "-X", f"client.id={client}", stdin=b"x" * 150_000)
        return throttled() > before

    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        same(create(connection, "t"), 0)
        same(set_rate({"client-id": "slow"}, 100_000), 0)
        same([is_throttled("slow"), is_throttled("other")], [True, False])
        same(set_rate({"client-id": None}, 100_000), 0)
        same(set_rate({"user": "ANONYMOUS", "client-id": "slow"}, 10**9), 0)
        same([is_throttled("slow"), is_throttled("other")], [False, True])
        components = [{"type": "client-id", "match_type": 0, "name": "slow"}]
        for is_strict, rates in ((False, [1e5, 1e9]), (True, [1e5])):
            response = table.call(
                connection, "DescribeClientQuotas", components=components, is_strict=is_strict
            )
            same([entry["values"][0]["value"] for entry in response["entries"]], rates)
        same([set_rate({"client-id": "a"}, 0.5), set_rate({"ip": "127.0.0.1"}, 1)], [42, 42])
        same(set_rate({"client-id": None}, None), 0)
        same(is_throttled("other"), False)


if __name__ == "__main__":
    cases.main(__file__)
