"""What one compaction pass costs: disk space, memory, and the latency of a producer beside it."""

import argparse
import json
import os
import pathlib
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import processes

BROKERS = (1, 2, 3)
KEY_BYTES = 9


def load(k, keys, records, value_bytes):
    """The keys come in a scattered order, so that every batch has superseded records."""
    words = ("-s", k.servers, "produce", "t", "-K", ":", "-z", "none", "-q")
    producer = k.launch(*words, stdin=subprocess.PIPE)
    value = os.urandom(value_bytes // 2).hex().encode()
    for first in range(0, records, 10_000):
        numbers = (n if n < keys else n * n // 7 % keys for n in range(first, first + 10_000))
        producer.stdin.write(b"".join(b"%09d:%s\n" % (n * 7919 % keys, value) for n in numbers))
    producer.stdin.close()
    c.require(producer.wait() == 0, "the producer failed")


def p99_us(k):
    words = (
        "bench",
        "produce",
        "--inflight",
        "1",
        "--batch-bytes",
        "16384",
        "--duration",
        "4s",
        "-o",
        "json",
    )
    return json.loads(k.on_cluster(*words).stdout)["p99_us"]


def disk_bytes(k, broker):
    folder = pathlib.Path(k.data(broker), "partitions", str(k.uids("t")[broker, 0]))
    return int(subprocess.run(["du", "-sB1", folder], check=False, capture_output=True).stdout.split()[0])


def measure(keys, records, value_bytes):
    with c.Cluster(settings={"memory.budget": "256MiB", "balance.enable": "false"}) as k:
        for topic in ("t", "bench"):
            k.on_cluster("topic", "create", topic)
        load(k, keys, records, value_bytes)
        before = [p99_us(k) for _ in range(3)]
        stored, began = disk_bytes(k, 1), time.monotonic()
        k.on_cluster("topic", "set", "t", "cleanup.policy=compact")
        compaction = k.launch("-s", k.servers, "topic", "compact", "t", stdout=subprocess.DEVNULL)
        during = []
        while compaction.poll() is None:
            during.append(p99_us(k))
        c.require(compaction.returncode == 0, "topic compact failed")
        seconds = time.monotonic() - began
        peak = max(processes.peak_resident_bytes(k.pid(broker)) for broker in BROKERS)
        after = [p99_us(k) for _ in range(3)]
        left = max(disk_bytes(k, broker) for broker in BROKERS)
        count = k.on_cluster("cat", "t", "-f", ".").stdout.count(b".")
        c.require(count == keys, f"{count} records are left of {keys} keys")
        live = keys * (KEY_BYTES + value_bytes)
        print(
            f"{keys} keys: {stored / 1e9:.2f} GB to {left / 1e9:.2f} GB, {left / live:.2f} of the live size"
        )
        print(f"   {seconds:.0f} s; peak resident memory of a broker: {peak >> 20} MiB")
        print(f"   p99 in us, per 4 s: before {before}, during {during}, after {after}", flush=True)


def main():
    parser = argparse.ArgumentParser(prog="tools/bench --compaction", description=__doc__)
    parser.add_argument("--compaction", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--keys", type=int, default=1_000_000, help="default 1000000")
    parser.add_argument("--records", type=int, default=5_000_000, help="default 5000000")
    parser.add_argument("--value-bytes", type=int, default=1000, help="default 1000")
    options = parser.parse_args()
    measure(options.keys, options.records, options.value_bytes)


if __name__ == "__main__":
    main()
