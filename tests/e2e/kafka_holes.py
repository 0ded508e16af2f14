#!/usr/bin/env python3
"""What the Kafka port sends where a log has no records. tests/compat/holes.py has the real clients."""

import itertools
import re
import struct
import time

import cases
import cluster as c
import confluent_kafka
import hole_histories as holes
import hole_links
import kafka_table as table
import kafka_wire as wire
import pytest
from daemons import Daemons
from kafka.record import MemoryRecords
from link_steps import add_source, with_sources

OLD_FETCH, NEW_FETCH = 10, 12
CORRUPT_MESSAGE = 2


def fetch(connection, version, topic, offset, partition=0, **limits):
    asked = [{"name": topic, "partitions": [{"index": partition, "offset": offset, "max_bytes": 1}]}]
    codec = table.Codec("Fetch", version, {})
    codec.data = connection.call(codec.frame({"topics": asked, "max_bytes": 1 << 20, **limits}))
    codec.at = codec.is_flexible
    return codec.read("")["topics"][0]["partitions"][0]


def read_to_end(connection, version, history, offset):
    """Returns the records, and the offsets of the control batches."""
    records, markers = [], []
    for _ in range(8):
        response = fetch(connection, version, history.topic, offset)
        assert response["error"] == 0
        if response["high_watermark"] == offset:
            return records, markers
        stored = MemoryRecords(response["records"])
        batches = list(iter(stored.next_batch, None))
        is_empty = [batch.records_count == 0 for batch in batches]
        assert not any(map(all, itertools.pairwise(is_empty))), "empty batches follow each other"
        assert version == NEW_FETCH or not any(is_empty)
        assert batches and batches[0].last_offset >= offset
        for batch in batches:
            if batch.is_control_batch:
                markers.append(batch.base_offset)
            else:
                records += [(one.offset, one.value.decode()) for one in batch if one.offset >= offset]
        offset = batches[-1].last_offset + 1
    raise c.Failed(f"the fetches have reached only {offset}")


@pytest.mark.parametrize(
    "kind", ["compacted-transactions", "link", "forced-recovery", "copied-jump-month", "failover-hours"]
)
def test_a_fetch_gets_only_what_was_written(kind):
    with holes.KINDS[kind]() as (k, histories):
        for history in histories:
            has_marker = (kind, history.topic) == ("compacted-transactions", "end")
            with wire.Connection(k, k.leader(history.topic)) as connection:
                for version, start in itertools.product((OLD_FETCH, NEW_FETCH), history.starts()):
                    markers = [history.hole[-1]] if has_marker and start < history.hole.stop else []
                    got = read_to_end(connection, version, history, start)
                    assert got == (history.records_from(start), markers), (history, version, start)


def test_a_client_that_stays_in_a_final_hole_waits_for_records():
    with holes.copied_jump(holes.AGES["hours"]) as (k, (_, _, history)):
        for _ in ("from memory", "from the disk"):
            with wire.Connection(k, k.leader("end")) as connection:
                for version, offset in itertools.product((OLD_FETCH, NEW_FETCH), history.hole[:2]):
                    began = time.monotonic()
                    fetch(connection, version, "end", offset, max_wait_ms=300, min_bytes=1)
                    assert time.monotonic() - began > 0.25
            for _ in range(3):
                holes.push_into_segments(k, "filler", "--create", "-z", "none")
            k.stop()
            holes.start(k, "--journal.file.bytes=1MiB", "--journal.max.bytes=20MiB")
            assert k.lines("end") == [b"one", b"two"]  # the new leader knows its end


def test_a_jump_before_an_open_transaction_is_the_end_for_committed_reads():
    with holes.restore(holes.AGES["month"]) as (k, (_, _, history)), wire.Connection(k, 1) as connection:
        producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "transactional.id": "app"})
        producer.init_transactions(c.DEADLINE)
        producer.begin_transaction()
        producer.produce("end", "open")
        assert producer.flush(c.DEADLINE) == 0
        offset = history.hole.start
        for _ in range(2):
            response = fetch(connection, NEW_FETCH, "end", offset, isolation_level=1)
            (batch,) = iter(MemoryRecords(response["records"]).next_batch, None)
            assert batch.records_count == 0
            offset = batch.last_offset + 1
        assert offset == response["last_stable_offset"] > 2**41


def test_consumers_and_links_stop_at_corruption_until_it_is_accepted():
    with holes.corruption(is_accepted=False) as (k, histories), Daemons() as copy:
        holes.start(copy)
        add_source(copy, "source", k.kafka_servers)
        copy.on_cluster("link", "create", "source", "--topics=middle")
        history = histories[1]
        with wire.Connection(k, k.leader("middle")) as connection:
            for version in (OLD_FETCH, NEW_FETCH):
                assert fetch(connection, version, "middle", history.hole[0])["error"] == CORRUPT_MESSAGE

            def advice(cluster, pattern):
                return re.search(pattern, cluster.on_cluster("health", code=None).stdout.decode())

            c.wait_for("the link names it", lambda: advice(copy, "the source has corrupt records"))
            command = c.wait_for("health names it", lambda: advice(k, "`strandlog (topic set middle .*?)`"))
            k.on_cluster(*command[1].split())
            for version in (OLD_FETCH, NEW_FETCH):
                assert read_to_end(connection, version, history, 0) == (history.records_from(0), [])
                assert fetch(connection, version, "start", 0)["error"] == CORRUPT_MESSAGE
        copy.tells(1, "link-offsets-missed")
        c.wait_for("the copy", lambda: copy.lines("middle") == [b"one", b"two", b"three", b"four"])


def test_a_consumer_is_not_sent_to_a_follower_with_corrupt_records():
    with Daemons(3) as k:

        def start():
            for broker in (1, 2, 3):
                own = (f"--listen.kafka=127.0.0.1:{k.port(broker) + 1}", f"--broker.rack=r{broker}")
                k.start(broker, *own, "--journal.file.bytes=1MiB", "--journal.max.bytes=20MiB")

        start()
        k.initialize()
        k.produce("t", b"corrupted-value\n", "--create", "-z", "none")
        for _ in range(3):
            holes.push_into_segments(k, "filler", "--create", "-z", "none")
        for broker in (1, 2, 3):
            k.stop(broker)
            holes.corrupt(k, broker, b"corrupted-value", ("*.seg", "*.jnl"))
        start()

        def errors():
            with wire.Connection(k, k.leader("t") or 1) as connection:
                return [fetch(connection, NEW_FETCH, "t", 0, rack=f"r{rack}")["error"] for rack in (1, 2, 3)]

        c.wait_for("each rack gets the error", lambda: errors() == [CORRUPT_MESSAGE] * 3)


def test_a_link_reports_the_losses_of_its_source():
    hole_links.require_reported_losses()


def test_a_link_stops_when_its_source_jumps_over_its_records():
    with c.Cluster(3) as source:
        hole_links.require_stop_at_jump(source, source)


def test_so_does_a_link_whose_source_is_the_copy_of_a_transactional_topic():
    with c.Cluster(1) as first, with_sources(3) as source:
        hole_links.require_stop_at_jump(source, first, outcome="commit")


def test_an_old_client_waits_behind_commits_that_it_cannot_see():
    with c.Cluster(1, {"delete.grace": "0"}) as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t")
        k.on_cluster("offsets", "set", "g", "t", "--to=0", "--yes")
        k.on_cluster("topic", "delete", "t")
        k.on_cluster("topic", "create", "t")
        (log,) = [one["partition"] for one in k.partitions("__groups") if one["end"] > 0]
        began = time.monotonic()
        response = fetch(connection, OLD_FETCH, "__consumer_offsets", 0, log, max_wait_ms=300, min_bytes=1)
        assert response["records"] or time.monotonic() - began > 0.25


def test_consumer_offsets_has_only_the_commits_that_took_effect():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t")
        settings = {"bootstrap.servers": k.kafka_servers, "log_level": 0}
        consumer = confluent_kafka.Consumer(settings | {"group.id": "g", "enable.partition.eof": True})
        producer = confluent_kafka.Producer(settings | {"transactional.id": "app"})
        producer.init_transactions(c.DEADLINE)
        for offset in (1, 2, 3, 4):
            producer.begin_transaction()
            position = [confluent_kafka.TopicPartition("t", 0, offset)]
            producer.send_offsets_to_transaction(position, consumer.consumer_group_metadata(), c.DEADLINE)
            (producer.commit_transaction if offset % 2 else producer.abort_transaction)(c.DEADLINE)
        name = "__consumer_offsets"
        partitions = consumer.list_topics(name, c.DEADLINE).topics[name].partitions
        consumer.assign([confluent_kafka.TopicPartition(name, number, 0) for number in partitions])
        seen, ends = [], 0
        while ends < len(partitions):
            record = consumer.poll(c.DEADLINE)
            ends += bool(record.error())
            seen += [] if record.error() else struct.unpack_from(">q", record.value(), 2)
        consumer.close()
        assert seen == [1, 3]


if __name__ == "__main__":
    cases.main(__file__)
