#!/usr/bin/env python3
"""Commands with large records, many partitions, and records that readers must not see."""

import base64
import json
import random

import cases
import cluster as c
import kafka_wire as wire
import web
from cluster import same
from kafka_programs import begin_with, new_producer


def test_large_records_pass_through_every_command():
    large = base64.b64encode(random.Random(1).randbytes(15_000_000))
    with c.Cluster(1) as k:
        for name in ("source", "copy"):
            k.on_cluster("topic", "create", name, "--config=max.message.bytes=30000000")
        for codec in ("gzip", "snappy"):
            web.produce(k, "source", large, f"--compression={codec}")
        k.on_cluster("replay", "source", "--into=copy")
        c.require(k.on_cluster("cat", "copy").stdout.split() == [large] * 2, "the copy differs")


def test_replay_pauses_partitions_that_are_ahead():
    """Each partition is older than the one before it, and together they exceed the read-ahead."""
    count, partitions = 12_000, 40
    lines = (
        json.dumps(
            {"partition": (count - 1 - n) * partitions // count, "timestamp": n + 1, "value": f"{n:<10000}"}
        )
        for n in range(count)
    )
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "-p", str(partitions), "--config=retention.ms=-1")
        web.produce(k, "t", "\n".join(lines).encode(), "--format=jsonl")
        c.require(
            [int(n) for n in k.on_cluster("replay", "t").stdout.split()] == list(range(count)), "disorder"
        )


def test_log_cat_prints_what_consumers_could_read():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t")
        web.produce(k, "t", b"deleted\nkept")
        with wire.Connection(k, 1) as connection:
            same(connection.delete_records("t", 1), (1, 0))
        producer = new_producer(k, "open")
        begin_with(producer, "open")
        k.dev("stop", 1)
        same(k.run("log", "cat", k.data(1), "t").stdout, b"kept\n")
        same(k.run("log", "cat", k.data(1), "t", "--all").stdout, b"deleted\nkept\nopen\n")


def test_a_move_shows_who_asked_for_it():
    with c.Cluster(3, {"restore.max.bytes.per.second": "1MiB"}) as k:
        k.on_cluster("topic", "create", "t", "-r", "1")
        web.produce(k, "t", base64.encodebytes(random.Random(1).randbytes(40_000_000)))
        source = k.partitions("t")[0]["leader"]
        k.on_cluster("partition", "move", "t/0", f"--from={source}", f"--to={source % 3 + 1}", "--yes")
        (move,) = k.json("restore", "status")
        c.require(move["started"] and move["by"].startswith("user"), move)
        k.on_cluster("partition", "cancel", "t/0", "--timeout=60s")
        same(k.json("restore", "status"), [])


if __name__ == "__main__":
    cases.main(__file__)
