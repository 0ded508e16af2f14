"""Rebuilds, reads and memory with tiered topics. Medians of alternating runs."""

import argparse
import ctypes
import os
import pathlib
import re
import statistics
import subprocess
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import archive_steps
import archiving
import cluster
import cluster as c
import s3_servers

PARTITIONS, LOCAL_BYTES, SEGMENT_BYTES = 6, 500_000_000, 16 << 20
CLONE_NEWNET = 0x40000000


def total(k, field):
    return sum(one[field] for one in k.partitions("t"))


def fill_to(k, size):
    while (left := size - total(k, "end") * 1024) > 0:
        archiving.fill(k, 5 if left > 1e9 else "100ms")


def rebuild_seconds(k):
    k.dev("kill", 2)
    k.dev("wipe", 2)
    began = time.monotonic()
    k.dev("start", 2)
    c.wait_for("in sync", lambda: k.in_sync("t", 2), quietly=True)
    cluster.await_health(k)
    return time.monotonic() - began


def settle(k):
    c.wait_for("the tail is short", lambda: total(k, "bytes") < 1.15 * LOCAL_BYTES, deadline=600)


def print_memory(k, objects):
    """The peak of a new process that serves all records."""
    k.dev("stop", "all")
    k.dev("start", "all")
    cluster.await_health(k)
    read = k.json("bench", "consume", "-t", "t", "--duration=600")["records"]
    c.require(read == total(k, "end"), "records are missing")
    statuses = [pathlib.Path(f"/proc/{k.pid(broker)}/status").read_text() for broker in (1, 2, 3)]
    peaks = [int(re.search(r"VmHWM:\s*(\d+)", one)[1]) >> 10 for one in statuses]
    print(f"memory with {len(list(objects.glob('logs/*/*/*')))} objects: {peaks} MiB")


def rebuild(turns):
    kept = LOCAL_BYTES // PARTITIONS - SEGMENT_BYTES // 2
    create = ("topic", "create", "t", f"-p{PARTITIONS}", f"--config=segment.bytes={SEGMENT_BYTES}")
    with (
        archive_steps.directory() as (path, settings),
        c.Cluster() as small,
        c.Cluster(settings=settings) as large,
    ):
        small.on_cluster(*create, f"--config=retention.bytes={kept}")
        fill_to(small, LOCAL_BYTES)
        settle(small)
        large.on_cluster(
            *create, "--config=remote.storage.enable=true", f"--config=local.retention.bytes={kept}"
        )
        for size in (1e9, 11e9):
            fill_to(large, size)
            settle(large)
            print_memory(large, path)
        runs = [(rebuild_seconds(small), rebuild_seconds(large)) for _ in range(turns)]
        base = statistics.median(run[0] for run in runs)
        for k, own in zip((small, large), zip(*runs, strict=True), strict=True):
            seconds = [round(one, 1) for one in own]
            sizes = f"{total(k, 'bytes') / 1e6:.0f} MB local, {total(k, 'remote_bytes') / 1e6:.0f} MB remote"
            print(f"rebuild, {sizes}: {seconds} s, ratio {statistics.median(own) / base:.2f}")


def producer_p99_ms(k):
    return k.json("bench", "produce", "-t", "local", "--inflight=1", "--duration=5")["p99_us"] / 1000


def p99_beside(k, load):
    stop = threading.Event()

    def repeat():
        while not stop.is_set():
            load()

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        return producer_p99_ms(k)
    finally:
        stop.set()
        thread.join()


def tc(words):
    subprocess.check_call(["/sbin/tc", *words.split()])


def enter_own_network():
    """What MinIO sends goes through class 1:1, once that exists. Needs root."""
    c.require(ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0, "a network namespace needs root")
    subprocess.check_call(["/sbin/ip", "link", "set", "lo", "up"])
    tc("qdisc add dev lo root handle 1: htb")
    tc(f"filter add dev lo parent 1: protocol ip u32 match ip sport {s3_servers.PORT} 0xffff flowid 1:1")


def compare_reads(k, settings, link, turns):
    urls, megabytes = archiving.objects_in(settings)

    def download():
        began = time.monotonic()
        parallel = ("--no-progress-meter", "-Z", "--parallel-max", "8")
        subprocess.check_call([*s3_servers.CURL, *parallel, *urls], stdout=subprocess.DEVNULL)
        return megabytes / (time.monotonic() - began)

    def consume():
        before = sum(archiving.counted(k, "tiered_downloaded_bytes_total"))
        rate = k.json("bench", "consume", "-t", "t")["mb_per_s"]
        downloaded = sum(archiving.counted(k, "tiered_downloaded_bytes_total")) - before
        c.require(downloaded > 0.95e6 * megabytes, "the records came from the cache")
        return rate

    archiving.compare(link, turns, download=download, consume=consume)
    runs = [(producer_p99_ms(k), p99_beside(k, consume), p99_beside(k, download)) for _ in range(turns)]
    base = statistics.median(run[0] for run in runs)
    names = ("alone", "beside the consumer", "beside the download")
    for name, own in zip(names, zip(*runs, strict=True), strict=True):
        print(f"{link}, a producer's p99 {name}: {own} ms, ratio {statistics.median(own) / base:.2f}")


def read(turns):
    enter_own_network()
    os.environ["PATH"] += f":{c.ROOT}/build-compat/s3/bin"  # from tools/test-s3
    with s3_servers.serving(s3_servers.minio) as (settings, _), c.Cluster(settings=settings) as k:
        archive_steps.create_tiered(k, "t", f"-p{PARTITIONS}")
        k.on_cluster("topic", "create", "local", "--config=archive.enable=false")
        fill_to(k, 1.3e9)
        archive_steps.await_eviction(k, "t")
        compare_reads(k, settings, "loopback", turns)
        tc("class add dev lo parent 1: classid 1:1 htb rate 2gbit burst 1m cburst 1m quantum 65536")
        compare_reads(k, settings, "2 Gbit/s", turns)


if __name__ == "__main__":
    parts = {part.__name__: part for part in (rebuild, read)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tiering", nargs="*", choices=parts, help="the parts to run (default: all)")
    parser.add_argument("--turns", type=int, default=3)
    options = parser.parse_args()
    for name in options.tiering or parts:
        parts[name](options.turns)
