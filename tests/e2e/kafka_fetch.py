#!/usr/bin/env python3
"""What a Kafka fetch waits for, what it reads, and how it passes ranges without records."""

import os
import random
import time

import cases
import cluster as c
import kafka_table as table
import kafka_wire as wire
import web
from kafka.record.memory_records import MemoryRecords
from kafka_requests import batch, fetch_request

LONG_WAIT_MS = 60_000


def produce(connection, partitions, data):
    topics = [{"name": "t", "partitions": [{"index": index, "records": data} for index in partitions]}]
    response = table.call(connection, "Produce", acks=-1, timeout_ms=10_000, topics=topics)
    c.require(not any(one["error"] for one in response["topics"][0]["partitions"]), response)


def test_a_full_response_does_not_wait_for_min_bytes():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t")
        for _ in range(3):
            produce(connection, [0], batch(bytes(600_000)))
        began = time.monotonic()
        table.call(connection, "Fetch", **fetch_request([0], min_bytes=1 << 20, max_wait_ms=LONG_WAIT_MS))
        c.require(time.monotonic() - began < LONG_WAIT_MS / 2000, "the fetch waited")


def test_any_partition_wakes_a_wide_fetch():
    with c.Cluster(1) as k, wire.Connection(k, 1) as consumer, wire.Connection(k, 1) as producer:
        k.on_cluster("topic", "create", "t", "-p", "4100")
        consumer.socket.sendall(
            table.Codec("Fetch").frame(fetch_request(range(4100), max_wait_ms=LONG_WAIT_MS))
        )
        c.wait_for("the fetch waits", lambda: k.counters(1)["pending_fetches"] == 1, quietly=True)
        produce(producer, [0], batch(b"wake up"))
        c.require(b"wake up" in consumer.response()[1], "the fetch missed the record")


def test_a_small_limit_reads_one_large_batch():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t", "-p", "10")
        produce(connection, range(10), batch(os.urandom(500_000)))
        table.call(connection, "Fetch", **fetch_request(range(10), limit=1024))
        c.require(k.counters(1)["fetch_bytes_total"] < 600_000, "the broker read batches that it discarded")


def test_a_response_in_a_hole_has_the_next_record():
    with c.Cluster(1, {"log.cleaner.backoff.ms": "200ms"}) as k, wire.Connection(k, 1) as connection:
        k.on_cluster(
            "topic", "create", "t", "--config=cleanup.policy=compact", "--config=delete.retention.ms=0"
        )
        web.produce(k, "t", b"first:1\n" + b"dead:1\n" * 1000, "-K:", "-znone")
        produce(connection, [0], batch(None, key=b"dead"))
        k.on_cluster("topic", "compact", "t")
        web.produce(k, "t", b"next:1\n", "-K:", "-znone")
        c.wait_for("the tombstone is gone", lambda: k.on_cluster("cat", "t", "-f%k").stdout == b"firstnext")
        fetched = table.call(connection, "Fetch", **fetch_request([0], offset=1, limit=1))
        records, keys = MemoryRecords(fetched["topics"][0]["partitions"][0]["records"]), []
        while records.has_next():
            keys += [record.key for record in records.next_batch()]
        c.require(keys[-1] == b"next", f"the response has only {keys}")


def test_a_topic_id_does_not_reach_a_recreated_topic():
    def outcomes(topic_id):
        def first(api, version, fields, **more):
            topics = [{"name": topic_id, "partitions": [fields]}]
            topic = table.call(connection, api, version, topics=topics, **more)["topics"][0]
            c.require(topic["name"] == topic_id, topic)
            return topic["partitions"][0]

        produced = first("Produce", 13, {"records": batch(b"by ID")}, acks=-1, timeout_ms=10_000)
        fetched = first(
            "Fetch", 18, {"max_bytes": 9999}, max_bytes=9999, min_bytes=1, max_wait_ms=LONG_WAIT_MS
        )
        committed = first("OffsetCommit", 10, {"offset": 1}, group="g")
        return produced["error"], fetched["error"], committed["error"], b"by ID" in fetched["records"]

    def create():
        k.on_cluster("topic", "create", "t")
        return table.call(connection, "Metadata", topics=[{"name": "t"}])["topics"][0]["id"]

    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        table.call(connection, "FindCoordinator", keys=["g"])
        old = create()
        k.on_cluster("topic", "delete", "t")
        new = create()
        c.wait_for("the new ID works", lambda: outcomes(new) == (0, 0, 0, True), quietly=True)
        c.require(outcomes(old) == (100, 100, 100, False), "the old ID still works")
        group = table.call(connection, "OffsetFetch", 10, groups=[{"group": "g"}])["groups"][0]
        c.require([one["name"] for one in group["topics"]] == [new], group)


def test_a_session_returns_only_what_has_changed():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t", "-p", "3")
        produce(connection, range(3), batch(b"old"))
        session = table.call(connection, "Fetch", **fetch_request(range(3), offset=1, session_epoch=0))[
            "session_id"
        ]
        produce(connection, [2], batch(b"new"))
        changed = table.call(connection, "Fetch", **fetch_request([], session_id=session, session_epoch=1))
        (partition,) = changed["topics"][0]["partitions"]
        c.require(partition["index"] == 2 and b"new" in partition["records"], partition)


def test_a_session_agrees_with_complete_fetches():
    """Through records, seeks, pauses and changes of the catalog, while most partitions are parked."""

    def fetch(connection, offsets, **session):
        items = [{"index": index, "offset": at, "max_bytes": 1 << 20} for index, at in offsets.items()]
        asked = fetch_request([], topics=[{"name": name, "partitions": items}], **session)
        response = table.call(connection, "Fetch", version, **asked)
        c.require(response["error"] == 0, response)
        partitions = [one for topic in response["topics"] for one in topic["partitions"]]
        return response["session_id"], {one["index"]: one for one in partitions}

    def fetch_singly(offsets):
        """Such small requests get no implicit session."""
        return {index: fetch(other, {index: at}, session_epoch=-1)[1][index] for index, at in offsets.items()}

    with (
        c.Cluster(1) as k,
        wire.Connection(k, 1) as consumer,
        wire.Connection(k, 1) as sessionless,
        wire.Connection(k, 1) as other,
    ):
        k.on_cluster("topic", "create", "t", "-p", "12")
        produce(other, range(12), batch(b"first"))
        topic_id = table.call(other, "Metadata", topics=[{"name": "t"}])["topics"][0]["id"]
        for version, name in ((12, "t"), (13, topic_id)):
            dice, session, positions, known = random.Random(version), 0, {}, {}
            changed = dict.fromkeys(range(12), 0)
            for epoch in range(200):
                index, action, forgotten = dice.randrange(1, 12), dice.random(), []
                if action < 0.6:
                    produce(other, dice.sample(range(12), 2), batch(b"%d" % epoch))
                elif action < 0.7:
                    changed[index] = dice.randrange(positions.get(index, 0) + 1)
                elif action < 0.75 and index in positions:
                    forgotten = [{"name": name, "partitions": [index]}]
                    changed.pop(index, None)
                    del positions[index], known[index]
                elif action < 0.77:
                    k.on_cluster("topic", "create", f"other-{version}-{epoch}")
                positions |= changed
                session, news = fetch(
                    consumer, changed, session_id=session, session_epoch=epoch, forgotten=forgotten
                )
                known |= news
                c.require(known == fetch_singly(positions), (version, epoch, news))
                shuffled = dict(dice.sample(list(positions.items()), len(positions)))
                complete = fetch(sessionless, shuffled, session_epoch=-1)[1]
                c.require(complete == known and list(complete) == list(shuffled), (version, epoch, complete))
                changed = {index: one["high_watermark"] for index, one in news.items() if one["records"]}
                for one in news.values():
                    one["records"] = b""
            parked = k.counters(1)["fetch_parked_partitions"]
            c.require(parked >= 2 * (len(positions) - len(changed)), f"{parked} partitions are parked")


if __name__ == "__main__":
    cases.main(__file__)
