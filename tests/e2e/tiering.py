#!/usr/bin/env python3
"""Tiered topics with a directory as their archive."""

import contextlib
import time

import cases
import cluster as c
import confluent_kafka
import kafka_table as table
import kafka_wire as wire
import pytest
import web
from archive_steps import FAST, TIERED, await_eviction, create_tiered, directory, kcat, restore
from bank_archives import tier_the_bank
from cluster import same
from kafka_requests import create
from queue_steps import work

pytestmark = pytest.mark.sanitizers

INVALID_CONFIG = 40


@pytest.mark.long
def test_the_bank_runs_from_the_archive(archive_path):
    (archive_path / "real").mkdir()
    link = archive_path / "archive"
    link.symlink_to("real")

    def point_to(target):
        (archive_path / "next").symlink_to(target)
        (archive_path / "next").replace(link)

    @contextlib.contextmanager
    def outage():
        point_to("/dev/null")
        yield
        point_to("real")

    tier_the_bank({"archive.url": f"file://{link}"}, (outage, outage))


def offset_at(k, timestamp):
    topics = [{"name": "t", "partitions": [{"timestamp": timestamp}]}]
    with wire.Connection(k, 1) as connection:
        return table.call(connection, "ListOffsets", topics=topics)["topics"][0]["partitions"][0]["offset"]


def test_every_reader_crosses_the_boundary(archive):
    times = [500, 100, 900, 300, 700, 200, 800, 400]
    values = [b"%d" % one for one in times]
    with c.Cluster(1, archive | FAST) as k:
        create_tiered(k, "t")
        producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers})
        appended = []
        for offset, value in enumerate(values):
            if offset == 6:
                k.on_cluster("topic", "set", "t", "local.retention.ms=1h")
            appended.append(int(time.time()) + 1)
            time.sleep(max(0, appended[-1] - time.time() + 0.05) if offset in (3, 7) else 0)
            producer.produce("t", value, timestamp=int(value))
            producer.flush()
            if offset in (1, 5):
                await_eviction(k, "t")
        same(
            [
                one["value"]["data"].encode()
                for one in web.api(k, 1, "topics/t/records?partition=0&offset=0")["records"]
            ],
            values,
        )
        k.dev("kill", 1)
        k.dev("start", 1)
        for offset in (3, 7):
            found = k.on_cluster("consume", "t", f"--from=@{appended[offset]}", "--to=end").stdout.split()
            same(found, values[offset:])
        wanted = {-2: 0, -3: 2, -4: 6, -5: 5, -6: 6, 100: 0, 600: 2, 901: -1}
        same({timestamp: offset_at(k, timestamp) for timestamp in wanted}, wanted)
        same(kcat(k, "t"), values)
        k.on_cluster("queue", "create", "q", "--topic=t", "--from=start")
        same(work(k, "q"), values)
        with wire.Connection(k, 1) as connection:
            same(connection.delete_records("t", 3), (3, 0))
        same([offset_at(k, timestamp) for timestamp in (-2, -3, 600, 750)], [3, 6, 4, 6])
        same(k.on_cluster("cat", "t").stdout.split(), values[3:])
        c.require(b"REMOTE-SIZE" in k.on_cluster("topic", "describe", "t", "-o", "table").stdout, "no size")
        c.wait_for("the metric", lambda: any("topic_remote_bytes" in name for name in web.metrics(k, 1)))


def test_a_half_configured_archive_frees_nothing(archive, archive_path):
    with c.Cluster(settings=archive | FAST) as k:
        create_tiered(k, "t")
        k.on_cluster("backup", "create")
        for broker, url in ((2, f"file://{archive_path}/other"), (3, "")):
            k.dev("stop", broker)
            k.env["STRANDLOG_ARCHIVE_URL"] = url
            k.dev("start", broker)
        web.produce(k, "t", b"a")
        c.wait_for("it is reported", lambda: b"cannot tier" in k.on_cluster("health", code=None).stdout)
        same(k.partitions("t")[0]["local_start"], 0)
        k.dev("stop", "all")
        k.env["STRANDLOG_ARCHIVE_URL"] = archive["archive.url"]
        k.dev("start", "all")
        await_eviction(k, "t")
        same(kcat(k, "t"), [b"a"])


def test_a_moved_archive_can_be_restored():
    with directory() as (old, settings), directory() as (new, moved):
        with c.Cluster(1, settings | FAST) as k:
            create_tiered(k, "t")
            web.produce(k, "t", b"a\nb")
            await_eviction(k, "t")
            k.dev("stop", 1)
            for entry in old.iterdir():
                entry.rename(new / entry.name)
            k.env["STRANDLOG_ARCHIVE_URL"] = moved["archive.url"]
            k.dev("start", 1)
            k.on_cluster("backup", "create")
        with c.Cluster(1) as k:
            restore(k, moved)
            same(kcat(k, "t"), [b"a", b"b"])


def test_unsafe_configs_are_refused(archive):
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", f"--config={TIERED[0]}", code=2)
    with c.Cluster(1, archive) as k, wire.Connection(k, 1) as connection:
        create_tiered(k, "t")
        k.on_cluster("topic", "set", "t", "remote.storage.enable=false", code=2)
        for config in (
            "cleanup.policy=compact",
            "archive.enable=false",
            "local.retention.ms=-1",
            "remote.log.copy.disable=true",
        ):
            k.on_cluster("topic", "set", "t", config, code=2)
            same(create(connection, "u", dict(one.split("=") for one in (*TIERED, config))), INVALID_CONFIG)


if __name__ == "__main__":
    cases.main(__file__)
