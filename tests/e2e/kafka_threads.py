#!/usr/bin/env python3
"""A broker's threads, and the work that they do."""

import random
import subprocess
import time

import cases
import cluster as c
import confluent_kafka
import processes
import pytest
import web

pytestmark = pytest.mark.sanitizers


def test_threads_have_names_and_the_loop_reports_its_busy_time():
    began = time.monotonic()
    with c.Cluster(1) as k:
        web.produce(k, "t", b"x\n", "--create")
        names = {name for name, _, _ in processes.threads(k.pid(1))}
        c.require({"disk-journal", "disk-direct", "compaction", "http"} <= names, names)
        busy = web.metrics(k, 1)["strandlog_event_loop_busy_seconds_total"]
        c.require(0 < busy < time.monotonic() - began, busy)


def test_workers_keep_the_order_and_the_rules():
    numbers = random.Random(1)
    values = [numbers.randbytes(numbers.choice((4, 4, 50_000))).hex().encode() for _ in range(300)]
    # One broker, because this producer is not idempotent: an election would make it repeat batches.
    with c.Cluster(1, {"worker.threads": "3"}) as k:
        for codec in ("gzip", "snappy", "lz4", "zstd"):
            k.on_cluster("topic", "create", codec, "--config=cleanup.policy=compact")
            settings = {"compression.type": codec, "batch.num.messages": 1}
            producer = confluent_kafka.Producer(settings | {"bootstrap.servers": k.kafka_servers})
            for number, value in enumerate(values):
                producer.produce(codec, value, str(number))
            producer.produce(codec, max(values, key=len), key=None)
            c.require(producer.flush(c.DEADLINE) == 0, "records are unanswered")
            c.require(k.on_cluster("cat", codec).stdout.split() == values, f"{codec}: other records")
        threads = processes.threads(k.pid(k.leader("gzip")))
        c.require(sum(runs for name, _, runs in threads if name == "worker") > 10, "the workers never ran")


def test_network_threads_carry_tls_in_both_directions():
    numbers = random.Random(2)
    lines = b"".join(
        numbers.randbytes(numbers.choice((4, 900, 200_000))).hex().encode() + b"\n" for _ in range(99)
    )
    with c.Cluster(1, {"network.threads": "2", "worker.threads": "1"}, secure=True) as k:
        k.on_cluster("topic", "create", "t")
        kcat = ["kcat", "-q", "-F", f"{k.dir}/admin.kcat.conf", "-b", k.kafka_servers, "-tt"]
        subprocess.run([*kcat, "-P", "-zzstd"], input=lines, check=True, timeout=c.DEADLINE)
        readers = [subprocess.Popen([*kcat, "-Ce"], stdout=subprocess.PIPE) for _ in range(4)]
        for reader in readers:
            c.require(reader.communicate(timeout=c.DEADLINE)[0] == lines, "other records")
        stranger = subprocess.run(
            ["kcat", "-L", "-m1", "-b", k.kafka_servers], check=False, capture_output=True
        )
        c.require(stranger.returncode != 0, "a plaintext client got in")
        runs = [runs for name, _, runs in processes.threads(k.pid(1)) if name == "network"]
        c.require(len(runs) == 2 and min(runs) > 10, f"the threads ran {runs} times")
        c.wait_for("the connections are closed", lambda: k.counter(1, "kafka_connections") == 0)


if __name__ == "__main__":
    cases.main(__file__)
