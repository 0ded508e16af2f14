#!/usr/bin/env python3
"""Consumer groups in the requests that current Kafka clients send, and Debian's do not."""

import struct

import cases
import cluster as c
import confluent_kafka
import kafka_table as table
import kafka_wire as wire
from cluster import same
from kafka.record import MemoryRecords
from kafka_requests import fetch_offsets, heartbeat, prepare

OFFSETS = "__consumer_offsets"


def commit(connection, member, **offset):
    topics = [{"name": "t", "partitions": [offset]}]
    response = table.call(connection, "OffsetCommit", group="g", member_id=member, topics=topics)
    return response["topics"][0]["partitions"][0]["error"]


def test_a_consumer_that_has_not_joined_commits_to_an_empty_group():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        prepare(k, connection)
        same(commit(connection, "assigned", offset=5), 0)
        same(heartbeat(connection, "member")["error"], 0)
        same([commit(connection, "assigned", offset=6), commit(connection, "assigned", offset=-1)], [25, 25])
        same(fetch_offsets(connection)["topics"][0]["partitions"][0]["offset"], 5)


def test_an_instance_id_is_free_after_its_member_has_left():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        prepare(k, connection)
        first = heartbeat(connection, "first", instance_id="one")
        same(heartbeat(connection, "second", instance_id="one")["error"], 111)
        same(heartbeat(connection, "first", first["member_epoch"])["error"], 0)
        same(heartbeat(connection, "first", -2, instance_id="one")["error"], 0)
        same(heartbeat(connection, "second", instance_id="one")["assignment"], first["assignment"])


def test_a_commit_keeps_its_leader_epoch():
    def stored():
        group = fetch_offsets(connection)
        return group["error"] == 0 and group["topics"][0]["partitions"][0]

    with c.Cluster(1) as k:
        with wire.Connection(k, 1) as connection:
            prepare(k, connection)
            same(commit(connection, "", offset=5, leader_epoch=3, metadata="note"), 0)
        k.dev("stop", 1)
        k.dev("start", 1)
        with wire.Connection(k, 1) as connection:
            offset = c.wait_for("the group is loaded", stored, quietly=True)
            same((offset["offset"], offset["leader_epoch"], offset["metadata"]), (5, 3, b"note"))


def test_commits_are_records_of_consumer_offsets():
    def records():
        """With the key and value versions that Burrow and Kafka's formatter read."""
        found = {}
        for one in table.call(connection, "Metadata", topics=[{"name": OFFSETS}])["topics"][0]["partitions"]:
            asked = [{"name": OFFSETS, "partitions": [{"index": one["index"], "timestamp": -2}]}]
            offset = table.call(connection, "ListOffsets", topics=asked)["topics"][0]["partitions"][0][
                "offset"
            ]
            asked[0]["partitions"][0] |= {"offset": offset, "max_bytes": 1 << 20}
            fetched = table.call(connection, "Fetch", topics=asked, max_bytes=1 << 20)
            batches = MemoryRecords(fetched["topics"][0]["partitions"][0]["records"])
            while batches.has_next():
                batch = batches.next_batch()
                c.require(batch.validate_crc(), "a batch has a wrong CRC")
                found |= {record.key: record.value for record in batch}
        return found

    def key(group):
        return b"\0\1" + wire.string(group) + wire.string("t") + b"\0\0\0\0"

    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        prepare(k, connection)
        same(commit(connection, "", offset=5, leader_epoch=3, metadata="m"), 0)
        same(records()[key("g")][:-8], struct.pack(">hqi", 3, 5, 3) + wire.string("m"))
        table.call(connection, "DeleteGroups", groups=["g"])
        same(records()[b"\0\2" + wire.string("g")], None)
        same(k.on_cluster("cat", "__groups").stdout, b"")


class Consumer:
    """A KIP-848 member, as far as it is needed to say what it reads."""

    def __init__(self, connection):
        self.connection, self.epoch, self.owned = connection, 0, []

    def poll(self):
        """The partitions that it reads now."""
        response = heartbeat(
            self.connection, "new", self.epoch, **({"owned": self.owned} if self.epoch else {})
        )
        if response["error"] in (25, 110):
            c.require(not self.owned, "the member was fenced while it had partitions")
            self.epoch = 0
        elif response["error"] != 14:
            same(response["error"], 0)
            self.epoch = response["member_epoch"]
            self.owned = response["assignment"]["topics"] if response["assignment"] else self.owned
        return {index for topic in self.owned for index in topic["partitions"]}


def test_a_group_changes_its_protocol_in_a_rolling_restart():
    def reads(count):
        reading = new.poll()
        if count < 4:
            old.poll(0.1)
            c.require(
                not reading & {one.partition for one in old.assignment()}, "a partition has two readers"
            )
        return len(reading) == count

    for assignor in ("range", "cooperative-sticky"):
        with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
            k.on_cluster("topic", "create", "t", "-p", "4")
            settings = {"partition.assignment.strategy": assignor, "heartbeat.interval.ms": 200}
            old = confluent_kafka.Consumer({"bootstrap.servers": k.kafka_servers, "group.id": "g"} | settings)
            old.subscribe(["t"])
            c.wait_for(
                "the classic member reads", lambda old=old: old.poll(0.1) or len(old.assignment()) == 4
            )
            new = Consumer(connection)
            c.wait_for("both members read", lambda: reads(2))
            topics = [{"name": "t", "partitions": [{"index": min(new.poll()), "offset": 7}]}]
            response = table.call(
                connection, "OffsetCommit", group="g", member_id="new", generation=new.epoch, topics=topics
            )
            same(response["topics"][0]["partitions"][0]["error"], 0)
            same(heartbeat(connection, "static", instance_id="s")["error"], 0)
            same(heartbeat(connection, "static", -2, instance_id="s")["error"], 0)
            members = table.call(connection, "DescribeGroups", groups=["g"])["groups"][0]["members"]
            same(len(members), 2)
            old.close()
            c.wait_for("the new member reads alone", lambda: reads(4))
            same(table.call(connection, "ConsumerGroupDescribe", groups=["g"])["groups"][0]["error"], 0)


if __name__ == "__main__":
    cases.main(__file__)
