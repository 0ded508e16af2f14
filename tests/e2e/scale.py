#!/usr/bin/env python3
"""What a broker writes and holds with much data and many partitions."""

import glob
import os
import statistics
import time

import cases
import cluster as c
import processes
import pytest

BROKERS = (1, 2, 3)
MIB = 1 << 20
PARTITIONS = int(os.environ.get("E2E_PARTITIONS", "10500"))
TOPIC_PARTITIONS = 5000


def load(k, topic, seconds, batch_bytes=16384, inflight=256):
    sizes = ("--size", "1024", "--batch-bytes", str(batch_bytes), "--inflight", str(inflight))
    figures = k.json("bench", "produce", "-t", topic, *sizes, "--duration", f"{seconds}s")
    c.require(figures["failed"] == 0, figures)


def stored_bytes(k, topic):
    return sum(partition["end"] for partition in k.partitions(topic)) * 1024


def fill(k, topic, megabytes):
    while stored_bytes(k, topic) < megabytes * 1e6:
        load(k, topic, 1, batch_bytes=131072, inflight=64)


def is_healthy(k):
    return k.on_cluster("health", code=None).returncode == 0


def test_large_appends_are_written_once():
    with c.Cluster(settings={"direct.write.bytes": "64KiB"}) as k:
        k.on_cluster("topic", "create", "t", "-p", "6")
        load(k, "t", 1, batch_bytes=131072, inflight=64)
        stored = stored_bytes(k, "t")
        written = sum(processes.bytes_written(k.pid(broker)) for broker in BROKERS)
        c.report("bytes written per payload byte and replica", written / stored / 3, "", limit=1.2)
        for broker in BROKERS:
            c.require(k.counter(broker, "direct_bytes_written_total") > stored / 2, k.counters(broker))
        k.dev("kill", *BROKERS)
        k.dev("start", *BROKERS)
        c.wait_for("healthy", lambda: is_healthy(k))
        read = k.json("bench", "consume", "-t", "t", "--duration", "600s")
        c.require(read["bytes"] == stored, f"read {read['bytes']} of {stored} bytes")


def report_idle_cost(k, when):
    pids = [k.pid(broker) for broker in BROKERS]
    time.sleep(c.SECONDS / 6)
    before = [processes.cpu_seconds(pid) for pid in pids]
    time.sleep(c.SECONDS / 3)
    used = max(processes.cpu_seconds(pid) - then for pid, then in zip(pids, before, strict=True))
    c.report(f"{when}: CPU of the busiest broker", 100 * used / (c.SECONDS / 3), "%", limit=3)
    resident = max(map(processes.resident_bytes, pids))
    c.report(f"{when}: memory of the largest broker", resident / MIB, "MiB", limit=400)


@pytest.mark.long
def test_idle_partitions_are_cheap():
    with c.Cluster(settings={"max.partitions": str(PARTITIONS)}) as k:
        for first in range(0, PARTITIONS, TOPIC_PARTITIONS):
            count = min(TOPIC_PARTITIONS, PARTITIONS - first)
            k.on_cluster("topic", "create", f"t{first}", "-p", str(count), "--timeout", "60s")
        refused = k.on_cluster("topic", "create", "more", "--timeout", "2s", code=None)
        c.require(refused.returncode != 0 and b"max.partitions" in refused.stderr, refused)
        c.wait_for("healthy", lambda: is_healthy(k))
        report_idle_cost(k, f"{PARTITIONS} new partitions")
        k.dev("kill", *BROKERS)
        began = time.monotonic()
        k.dev("start", *BROKERS)
        c.wait_for("healthy after kill -9 of all", lambda: is_healthy(k), began=began, limit=15)
        listed = sum(topic["partitions"] for topic in k.json("topic", "list"))
        c.require(listed == PARTITIONS, f"{listed} partitions are listed")
        report_idle_cost(k, "after the restart")


@pytest.mark.long
def test_memory_budget_holds():
    """Under load on few and on many partitions, while a broker catches up, and while it is rebuilt."""

    def report_peak(when):
        peak = max(processes.peak_resident_bytes(k.pid(broker)) for broker in BROKERS)
        c.report(f"peak memory {when}", peak / MIB, "MiB", limit=320)
        c.require(peak < 512 * MIB, "a broker takes twice its budget")

    with c.Cluster(settings={"memory.budget": "256MiB"}) as k:
        k.on_cluster("topic", "create", "few", "-p", "6")
        k.on_cluster("topic", "create", "many", "-p", "100")
        fill(k, "few", 4 * c.MEGABYTES)
        load(k, "many", 1, inflight=4096)
        report_peak("under load")
        k.dev("kill", 3)
        fill(k, "few", 8 * c.MEGABYTES)
        k.dev("start", 3)
        c.wait_for("caught up", lambda: k.has_whole_log("few", 3))
        report_peak("after catching up")
        k.dev("kill", 3)
        k.dev("wipe", 3)
        began = time.monotonic()
        k.dev("start", 3)
        c.wait_for("rebuilt", lambda: k.has_whole_log("few", 3) and k.in_sync("many", 3), began=began)
        report_peak("after the rebuild")
        read = k.json("bench", "consume", "-t", "few", "--duration", "600s")
        c.require(read["bytes"] == stored_bytes(k, "few"), read)
        report_peak("after reading")


def drop_from_page_cache(paths):
    for path in paths:
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def seconds_to_read(paths):
    began, buffer = time.monotonic(), bytearray(MIB)
    for path in paths:
        with open(path, "rb", buffering=0) as file:
            while file.readinto(buffer):
                pass
    return time.monotonic() - began


@pytest.mark.long
def test_cold_read_keeps_up_with_the_disk():
    """A consumer against a plain read of the same segments, in turns."""
    with c.Cluster(settings={"tail.cache.bytes": "1MiB"}) as k:
        k.on_cluster("topic", "create", "t", "-p", "6", "-r", "1")
        fill(k, "t", 10 * c.MEGABYTES if c.MEGABYTES >= 500 else c.MEGABYTES)
        segments = sorted(glob.glob(os.path.join(k.dir, "broker-*/partitions/*/*.seg")))
        ratios = []
        for _ in range(3):
            drop_from_page_cache(segments)
            plain = seconds_to_read(segments)
            drop_from_page_cache(segments)
            read = k.json("bench", "consume", "-t", "t", "--duration", "600s")
            c.require(read["bytes"] == stored_bytes(k, "t"), read)
            print(f"   {read['bytes'] / 1e6:.0f} MB: plain {plain:.2f} s, consumer {read['seconds']:.2f} s")
            ratios.append(read["seconds"] / plain)
        c.report("time of a consumer over that of a plain read", statistics.median(ratios), "", limit=1 / 0.7)


if __name__ == "__main__":
    cases.main(__file__)
