"""What backups cost producers and transactions, and how fast a restore is. Medians of alternating runs."""

import argparse
import os
import pathlib
import random
import statistics
import subprocess
import sys
import time
import urllib.parse
from xml.etree import ElementTree

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import archive_steps
import bank_workload
import cluster as c
import s3_servers
import web


def fill(k, seconds):
    sizes = ("--size=1024", "--batch-bytes=16384", "--inflight=256")
    return k.json("bench", "produce", "-t", "t", *sizes, "--duration", str(seconds))["mb_per_s"]


def counted(k, name):
    return [k.counters(broker + 1).get(name, 0) for broker in range(k.brokers)]


def compare(what, turns, **ways):
    runs = [[way() for way in ways.values()] for _ in range(turns)]
    rates = dict(zip(ways, zip(*runs, strict=True), strict=True))
    base = statistics.median(next(iter(rates.values())))
    for name, own in rates.items():
        print(
            f"{what}, {name}: {[round(one) for one in own]} MB/s, ratio {statistics.median(own) / base:.2f}"
        )


def produce(turns):
    def rate(settings):
        with c.Cluster(settings=settings) as k:
            k.on_cluster("topic", "create", "t", "-p", "6")
            time.sleep(1)
            result = fill(k, 5)
            sent = sum(counted(k, "archive_sent_bytes_total")) / 1e6
            c.require(not settings or sent > 0.9 * 5 * result, f"only {sent} MB were archived")
            return result

    compare(
        "produce", turns, plain=lambda: rate({}), archiving=lambda: rate({"archive.url": "discard://all"})
    )


def create_topics(k, count):
    """Of 1,000 partitions each, with records in all."""
    for topic in (f"t{number}" for number in range(count)):
        k.on_cluster("topic", "create", topic, "-p", "1000", "--timeout=120s")
        web.produce(k, topic, b"".join(b"%d:v\n" % key for key in range(20_000)), "-K", ":")


def pause(turns):
    with archive_steps.directory() as (_, settings), c.Cluster(settings=settings) as k:
        create_topics(k, 1)
        bank_workload.create_bank(k, random.Random(1), 200_000)
        bank_workload.Workers(k).run_until(500)
        pauses = []
        for _ in range(5 * turns):
            time.sleep(1)
            k.on_cluster("backup", "create")
            pauses.append(max(counted(k, "backup_last_pause_us")) / 1000)
        print(f"pause: median {statistics.median(pauses):.0f} ms, longest {max(pauses):.0f} ms")


def idle(turns):
    with archive_steps.directory() as (path, settings), c.Cluster(settings=settings) as k:
        create_topics(k, 10)
        k.on_cluster("backup", "create")
        before = sum(counted(k, "archive_uploads_total"))
        for _ in range(turns):
            k.on_cluster("backup", "create")
        uploads = sum(counted(k, "archive_uploads_total")) - before
        size = max(path.glob("points/*/*")).stat().st_size
        print(f"idle: {uploads} uploads after the first {before}; a restore point has {size} bytes")


def objects_in(settings):
    """The URLs of at most 1,000, and their megabytes."""
    bucket = settings["archive.s3.endpoint"] + "/backups"
    listing = ElementTree.fromstring(subprocess.check_output([*s3_servers.CURL, bucket]))
    urls = [f"{bucket}/{urllib.parse.quote(key.text)}" for key in listing.iterfind(".//{*}Key")]
    return urls, sum(int(size.text) for size in listing.iterfind(".//{*}Size")) / 1e6


def restore(turns):
    os.environ["PATH"] += f":{c.ROOT}/build-compat/s3/bin"  # from tools/test-s3
    with s3_servers.serving(s3_servers.minio) as (settings, _):
        with c.Cluster(settings=settings) as k:
            k.on_cluster("topic", "create", "t", "-p", "6")
            while sum(one["end"] for one in k.partitions("t")) < 2_000_000:
                fill(k, 2)
            k.on_cluster("backup", "create")
        urls, megabytes = objects_in(settings)

        def download(copies):
            with archive_steps.directory() as (path, _):
                began = time.monotonic()
                for copy in range(copies):
                    saving = (
                        "--no-progress-meter",
                        "-Z",
                        "--parallel-max",
                        "8",
                        "--remote-name-all",
                        "--create-dirs",
                        "--output-dir",
                    )
                    subprocess.check_call([*s3_servers.CURL, *saving, path / str(copy), *urls])
                subprocess.check_call(["sync", "-f", path])
                return megabytes / (time.monotonic() - began)

        def restore_to(brokers):
            with c.Cluster(brokers, settings | {"archive.url": ""}) as k:
                began = time.monotonic()
                archive_steps.restore(k, settings)
                return megabytes / (time.monotonic() - began)

        compare("one copy", turns, download=lambda: download(1), restore=lambda: restore_to(1))
        compare(
            "three copies",
            turns,
            download=lambda: download(3),
            restore=lambda: restore_to(3),
        )


if __name__ == "__main__":
    parts = {part.__name__: part for part in (produce, pause, idle, restore)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--backups", nargs="*", choices=parts, help="the parts to run (default: all)")
    parser.add_argument("--turns", type=int, default=3)
    options = parser.parse_args()
    for name in options.backups or parts:
        parts[name](options.turns)
