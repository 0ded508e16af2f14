#!/usr/bin/env python3
"""Share groups, request by request. tests/compat/share.py has the real clients."""

import cases
import cluster as c
import kafka_table as table
import kafka_wire as wire
import pytest
import web
from cluster import same
from kafka.record import MemoryRecords

pytestmark = pytest.mark.sanitizers

ACCEPT, RELEASE, REJECT, RENEW = 1, 2, 3, 4
TOPIC_DENIED = 29
INVALID_CONFIG, INVALID_REQUEST, NON_EMPTY, INVALID_STATE, NO_SESSION, BAD_EPOCH = 40, 42, 68, 121, 122, 123


class Member:
    def __init__(self, connection, name, joins=True):
        self.connection, self.ids, self.epoch = connection, {"group": "g", "member_id": name}, -1
        if not joins:  # only the coordinator takes a join, and fetches do not need one
            self.topic = table.call(connection, "Metadata", topics=[{"name": "t"}])["topics"][0]["id"]
            return
        table.call(connection, "FindCoordinator", keys=["g"])
        self.topic = c.wait_for("assigned", self.join, quietly=True)[0]["id"]

    def call(self, api, **values):
        return table.call(self.connection, api, **self.ids, **values)

    def join(self):
        return (self.call("ShareGroupHeartbeat", topic_names=["t"])["assignment"] or {}).get("topics")

    def in_session(self, api, acknowledgements=(), index=0, **values):
        self.epoch += 1
        listed = [{"first": first, "last": last, "types": types} for first, last, types in acknowledgements]
        topics = [{"id": self.topic, "partitions": [{"index": index, "acknowledgements": listed}]}]
        return self.call(api, session_epoch=self.epoch, topics=topics, **values)["topics"][0]["partitions"][0]

    def fetch(self, count, index=0, wait_ms=20_000):
        got = self.in_session(
            "ShareFetch", index=index, max_records=count, max_bytes=1 << 20, max_wait_ms=wait_ms
        )
        batches, self.offsets = MemoryRecords(got["records"]), []
        while batch := batches.next_batch():
            c.require(batch.validate_crc(), "a batch is corrupt")
            self.offsets += [record.offset for record in batch]
        return [(one["first"], one["last"], one["deliveries"]) for one in got["acquired"]]

    def acknowledge(self, *acknowledgements, renews=False):
        return self.in_session("ShareAcknowledge", acknowledgements, renews=renews)["acknowledge_error"]


def configure(connection, name, value):
    resources = [{"type": 32, "name": "g", "configs": [{"name": name, "value": value}]}]
    return table.call(connection, "IncrementalAlterConfigs", resources=resources)["resources"][0]["error"]


def progress(connection):
    group = table.call(connection, "DescribeShareGroupOffsets", groups=[{"group": "g"}])["groups"][0]
    return [(one["start"], one["lag"]) for topic in group["topics"] for one in topic["partitions"]]


def test_records_are_acquired_acknowledged_and_released():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t")
        web.produce(k, "t", b"job\n" * 10, "--compression=none")
        for name in ("auto.offset.reset", "isolation.level", "retry.delays.ms", "key.order.enable"):
            same(configure(connection, f"share.{name}", "-1"), INVALID_CONFIG)
        same(configure(connection, "share.auto.offset.reset", "by_duration:PT1H"), 0)
        first = Member(connection, "first")
        same(first.call("ShareFetch", session_epoch=1)["error"], NO_SESSION)
        same(first.fetch(4), [(0, 3, 1)])
        same(first.call("ShareFetch", session_epoch=7)["error"], BAD_EPOCH)
        for bad in ((0, 1, [ACCEPT] * 3), (1, 0, [ACCEPT]), (0, 0, [9]), (0, 0, [RENEW])):
            same(first.acknowledge(bad), INVALID_REQUEST)
        same(first.acknowledge((0, 4, [ACCEPT])), INVALID_STATE)
        same(first.acknowledge((0, 3, [ACCEPT, RELEASE, REJECT, RENEW]), renews=True), 0)
        with wire.Connection(k, 1) as other:
            second = Member(other, "second")
            same(second.fetch(100), [(1, 1, 2), (4, 9, 1)])
            same(second.offsets, [1, 4, 5, 6, 7, 8, 9])
            same(second.acknowledge((3, 3, [ACCEPT])), INVALID_STATE)
        same(first.fetch(2), [(1, 1, 3), (4, 4, 2)])
        same(progress(connection), [(1, 8)])


def test_offsets_are_administered_while_the_group_is_empty():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t")
        web.produce(k, "t", b"job\n" * 10)
        member = Member(connection, "only")
        same(progress(connection), [(10, 0)])
        table.call(connection, "CreatePartitions", topics=[{"name": "t", "count": 2}], timeout_ms=20_000)
        web.produce(k, "t", b"job\n", "-p", "1")
        same(member.fetch(5, index=1), [(0, 0, 1)])
        same(
            [(one["group"], one["type"]) for one in table.call(connection, "ListGroups")["groups"]],
            [(b"g", b"share")],
        )

        reset = {"group": "g", "topics": [{"name": "t", "partitions": [{"index": 0, "start": 4}]}]}
        same(table.call(connection, "AlterShareGroupOffsets", **reset)["error"], NON_EMPTY)
        member.call("ShareGroupHeartbeat", member_epoch=-1)
        same(table.call(connection, "AlterShareGroupOffsets", **reset)["error"], 0)
        same(progress(connection), [(4, 6), (0, 1)])
        same(table.call(connection, "DeleteShareGroupOffsets", group="g", topics=[{"name": "t"}])["error"], 0)
        same(progress(connection), [])
        same(table.call(connection, "DeleteGroups", groups=["g"])["groups"][0]["error"], 0)
        same(k.json("queue", "list"), [])


def declare(k, *flags, partitions=1):
    k.on_cluster("topic", "create", "t", "-p", str(partitions))
    k.on_cluster("queue", "create", "g", "--topic=t", *flags)


def await_in_flight(k, count):
    c.wait_for(f"{count} jobs are in flight", lambda: k.json("queue", "describe", "g")["in_flight"] == count)


def test_deploys_use_up_no_attempts():
    with c.Cluster(1) as k:
        declare(k, "--max-deliveries=1")
        web.produce(k, "t", b"job\n" * 100, "--compression=none")
        sizes = []
        for deploy in range(6):
            with wire.Connection(k, 1) as connection:
                member = Member(connection, f"deploy-{deploy}")
                [(first, last, _)] = member.fetch(100)
                sizes.append(last - first + 1)
                same(member.acknowledge((first, first, [ACCEPT])), 0)
            await_in_flight(k, 0)
        same(sizes, [100, 99, 32, 1, 1, 1])
        queue = k.json("queue", "describe", "g")
        same((queue["waiting"], queue["dead"]), (94, 0))


@pytest.mark.parametrize("api", ["ShareAcknowledge", "ShareFetch"])
def test_only_the_releases_of_a_closing_request_are_no_failures(api):
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        declare(k, "--max-deliveries=1")
        web.produce(k, "t", b"job\n" * 10, "--compression=none")
        member = Member(connection, "closing")
        same(member.fetch(10), [(0, 9, 1)])
        same(member.acknowledge((0, 0, [RELEASE])), 0)
        member.epoch = -2  # the next request closes the session
        last = [(1, 1, [ACCEPT]), (2, 2, [REJECT]), (3, 8, [RELEASE])]
        same(member.in_session(api, last)["acknowledge_error"], 0)
        queue = k.json("queue", "describe", "g")
        same((queue["waiting"], queue["dead"]), (7, 2))


def test_a_late_accept_counts_and_halves_the_next_batch():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        declare(k, "--lock-timeout=1s")
        web.produce(k, "t", b"job\n" * 30, "--compression=none")
        slow = Member(connection, "slow")
        same(slow.fetch(10), [(0, 9, 1)])
        await_in_flight(k, 0)
        same(slow.acknowledge((0, 9, [ACCEPT])), 0)
        same(slow.fetch(10), [(10, 14, 1)])


def test_a_lock_outlives_its_leader_until_its_member_fetches_again():
    with c.Cluster(settings={"balance.enable": "false"}) as k:
        declare(k, "--lock-timeout=10m")
        web.produce(k, "t", b"job")
        old = k.leader("t")
        new = old % 3 + 1

        with wire.Connection(k, old) as before, wire.Connection(k, new) as a, wire.Connection(k, new) as b:
            same(Member(before, "first", joins=False).fetch(1), [(0, 0, 1)])
            k.on_cluster("partition", "transfer-leader", "t/0", "--to", str(new))
            await_in_flight(k, 1)
            same(Member(a, "second", joins=False).fetch(1, wait_ms=500), [])
            same(Member(b, "first", joins=False).fetch(1), [(0, 0, 2)])


def test_a_declared_queue_keeps_its_topics_and_shares_all_partitions():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        declare(k, partitions=3)
        k.on_cluster("topic", "create", "audit")
        members = [Member(connection, name) for name in ("first", "second")]
        same([one.join()[0]["partitions"] for one in members], [[0, 1, 2]] * 2)
        same(members[0].call("ShareGroupHeartbeat", topic_names=["audit"])["error"], TOPIC_DENIED)
        same(k.json("queue", "describe", "g")["topics"], ["t"])


def test_a_fetch_is_filled_from_a_topic_that_is_newer_than_its_subscription():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        table.call(connection, "FindCoordinator", keys=["g"])

        def has_subscribed():
            table.call(connection, "ShareGroupHeartbeat", group="g", member_id="early", topic_names=["t"])
            return [one["topics"] for one in k.json("queue", "list")] == [["t"]]

        c.wait_for("the queue lists the topic", has_subscribed)
        table.call(connection, "ShareGroupHeartbeat", group="g", member_id="early", member_epoch=-1)
        k.on_cluster("topic", "create", "t")
        for _ in range(10):
            web.produce(k, "t", (b"x" * 1000 + b"\n") * 40, "--compression=none")
        same(Member(connection, "later").fetch(500), [(0, 399, 1)])


def test_a_parked_partition_delivers_new_and_released_jobs():
    def fetch(member, named=(), wait_ms=20_000):
        member.epoch += 1
        topics = [{"id": member.topic, "partitions": [{"index": index} for index in named]}]
        limits = {"max_records": 10, "max_bytes": 1 << 20, "max_wait_ms": wait_ms}
        response = member.call("ShareFetch", session_epoch=member.epoch, topics=topics, **limits)
        partitions = [one for topic in response["topics"] for one in topic["partitions"]]
        return [one["index"] for one in partitions if one["acquired"]]

    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        declare(k, partitions=8)
        first = Member(connection, "first")
        with wire.Connection(k, 1) as other:
            second = Member(other, "second")
            same(fetch(first, range(8), wait_ms=200), [])
            c.wait_for("all are parked", lambda: k.counters(1)["queue_parked_partitions"] == 8)
            web.produce(k, "t", b"job\n", "-p", "5")
            same(fetch(first), [5])
            web.produce(k, "t", b"job\n", "-p", "2")
            same(fetch(second, range(8)), [2])
            same(fetch(first, wait_ms=0), [])
        same(fetch(first), [2])


if __name__ == "__main__":
    cases.main(__file__)
