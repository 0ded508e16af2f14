#!/usr/bin/env python3
"""What a standby shows to real clients, and what it keeps in a failover. The simulator has the faults."""

import contextlib
import json
import os
import pathlib
import time

import cases
import cluster as c
import confluent_kafka
import web
from archive_steps import FAST, TIERED, directory, restore
from kafka_programs import new_producer
from link_steps import add_source, await_copy, dump, says, with_sources
from queue_steps import counts

SMALL_DISK = {"disk.budget": "16MiB", "segment.bytes": "1MiB"}


def link(standby, source, name="east"):
    add_source(standby, name, source.kafka_servers)
    return standby.on_cluster("link", "create", name).stdout.decode()


def transfer(bank, value):
    bank.begin_transaction()
    for topic in ("debits", "credits"):
        bank.produce(topic, value)
    bank.commit_transaction(c.DEADLINE)


def values(k, topic):
    """Both ports must show the same."""
    native = k.on_cluster("cat", topic).stdout.split()
    assert [line.split()[4] for line in dump(k.kafka_servers, topic)] == native
    return native


def test_a_transfer_behind_an_open_transaction_is_absent_also_after_a_restore():
    with directory() as (_, archive), c.Cluster(1) as east, with_sources(1, archive) as west:
        east.on_cluster("topic", "create", "debits", "credits")
        link(west, east)
        bank, other = new_producer(east, "bank"), new_producer(east, "other")
        for value in ("1", "2"):
            transfer(bank, value)
            await_copy(east, west, "debits")
        other.begin_transaction()
        other.produce("credits", "open")
        other.flush(c.DEADLINE)
        transfer(bank, "3")
        read_all = ("cat", "debits", "--read-uncommitted")
        c.wait_for("the debit is copied", lambda: b"3" in west.on_cluster(*read_all).stdout)
        assert west.json("txn", "list") == []

        east.dev("kill", 1)
        says(west, "each transaction is whole or absent", "link", "failover", "east", "--yes")
        transfer(new_producer(west, "bank"), "4")
        await_copy(west, west, "debits")
        west.on_cluster("backup", "create")
        with c.Cluster(1) as restored:
            restore(restored, archive)
            for k in (west, restored):
                assert values(k, "debits") == values(k, "credits") == [b"1", b"2", b"4"]


def test_a_tiered_copy_with_transactions_can_outgrow_its_disk():
    small = FAST | SMALL_DISK
    with directory() as (_, archive), c.Cluster(1) as east, with_sources(1, archive | small) as west:
        for k in (east, west):
            k.on_cluster("topic", "create", "debits", "credits")
        west.on_cluster("topic", "set", "debits", *TIERED)
        bank, other = new_producer(east, "bank"), new_producer(east, "other")
        other.begin_transaction()
        other.produce("credits", "open")
        other.flush(c.DEADLINE)
        for _ in range(40):
            transfer(bank, os.urandom(500_000))
        add_source(west, "east", east.kafka_servers)
        west.on_cluster("link", "create", "east", "--adopt=*")

        c.wait_for("records go to the archive", lambda: west.partitions("debits")[0]["local_start"] > 0)
        says(west, "transactions can be split", "link", "failover", "east")


def test_transactions_pass_through_a_chain_of_standbys():
    with c.Cluster(1) as east, with_sources(1) as middle, with_sources(1) as west:
        east.on_cluster("topic", "create", "debits", "credits")
        link(middle, east)
        link(west, middle, "middle")
        transfer(new_producer(east, "bank"), "1")
        for topic in ("debits", "credits"):
            await_copy(east, west, topic)
        west.on_cluster("link", "verify", "middle")


def test_a_copy_has_the_append_times_of_its_source():
    def times(k):
        lines = k.on_cluster("cat", "t", "-o", "jsonl").stdout.splitlines()
        return [json.loads(line)["append_time"] for line in lines]

    with c.Cluster(1) as east, with_sources(1) as west:
        east.on_cluster("topic", "create", "t")
        for value in (b"trimmed\n", b"1\n", b"2\n"):
            web.produce(east, "t", value)
            time.sleep(0.01)
        east.on_cluster("topic", "trim", "t", "--before=1", "--yes")
        link(west, east)
        await_copy(east, west, "t")
        assert times(west) == times(east)


def test_a_group_that_reads_other_topics_here_gets_its_offsets():
    with c.Cluster(1) as east, with_sources(1) as west:
        for k, topic in ((east, "theirs"), (west, "ours")):
            k.on_cluster("topic", "create", topic)
            web.produce(k, topic, b"1\n2\n")
        east.on_cluster("offsets", "set", "billing", "theirs", "--to=1", "--yes")
        settings = {"bootstrap.servers": west.kafka_servers, "group.id": "billing"}
        settings["auto.offset.reset"] = "earliest"
        with contextlib.closing(confluent_kafka.Consumer(settings)) as member:
            member.subscribe(["ours"])
            assert member.poll(c.DEADLINE).value() == b"1"
            link(west, east)
            copied = [confluent_kafka.TopicPartition("theirs", 0)]
            c.wait_for("the offset is copied", lambda: member.committed(copied, c.DEADLINE)[0].offset == 1)


def test_an_unchanged_file_of_topics_keeps_the_defaults_of_the_source():
    with c.Cluster(1, {"retention.ms": "30d"}) as east, with_sources(1) as west:
        east.on_cluster("topic", "create", "t")
        web.produce(east, "t", b"1\n")
        path = pathlib.Path(west.work, "topics.yaml")
        path.write_bytes(east.on_cluster("topic", "export").stdout)
        assert "retention.ms=2592000000 (here 604800000)" in link(west, east)
        await_copy(east, west, "t")
        says(west, "1 unchanged", "topic", "apply", str(path), "--yes")

        west.on_cluster("link", "failover", "east", "--yes")
        says(west, "1 unchanged", "topic", "apply", str(path), "--yes")
        assert west.json("topic", "describe", "t")["settings"]["retention.ms"] == "2592000000"

        path.write_text("topics:\n  - name: t\n    settings:\n      retention.ms: 30d\n")
        says(west, "1 to change", "topic", "apply", str(path), "--yes")
        says(west, "1 unchanged", "topic", "apply", str(path), "--yes")


def test_a_topic_that_is_copied_again_keeps_its_local_settings():
    with with_sources(1) as east, with_sources(1) as west:
        east.on_cluster("topic", "create", "t", "--config=archive.enable=false")
        web.produce(east, "t", b"1\n")
        link(west, east)
        await_copy(east, west, "t")
        west.on_cluster("link", "failover", "east", "--topics=t", "--yes")
        west.on_cluster("link", "failover", "east", "--yes")
        web.produce(east, "t", b"lost\n")
        web.produce(west, "t", b"2\n")

        add_source(east, "west", west.kafka_servers)
        says(east, "archive.enable=false", "link", "reverse", "west", code=6)
        east.on_cluster("topic", "delete", "t")
        east.on_cluster("link", "reverse", "west", "--yes")
        await_copy(west, east, "t")
        assert east.json("topic", "describe", "t")["settings"]["archive.enable"] == "false"


def test_a_standby_counts_due_jobs_as_waiting():
    with c.Cluster(1) as east, with_sources(1) as west:
        east.on_cluster("topic", "create", "t")
        east.on_cluster("queue", "create", "q", "--topic=t")
        for delay in ("1d", "15s"):
            web.produce(east, "t", b"job\n", "--delay", delay)
        c.wait_for("the jobs are scheduled", lambda: counts(east)["delayed"] == 2)
        link(west, east)
        c.wait_for("the queue is copied", lambda: west.json("queue", "list"))
        east.dev("kill", 1)
        c.wait_for("one job is due", lambda: counts(west).items() >= {"waiting": 1, "delayed": 1}.items())


if __name__ == "__main__":
    cases.main(__file__)
