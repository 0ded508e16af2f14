"""Throughput and CPU time of a secure cluster against a plaintext one, in alternating runs."""

import argparse
import json
import os
import pathlib
import resource
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import processes

RECORD_BYTES = 1024
BATCH_BYTES = 128 << 10


def cpu_seconds(pids):
    """Of the brokers, and of the clients that have ended."""
    clients = resource.getrusage(resource.RUSAGE_CHILDREN)
    return sum(map(processes.cpu_seconds, pids)), clients.ru_utime + clients.ru_stime


def measure(k, topic, work):
    """MB/s, and the CPU seconds per GB of the brokers and of the client. `work` may return its own rate."""
    pids = [k.pid(broker) for broker in (1, 2, 3)]
    before, began = cpu_seconds(pids), time.monotonic()
    rate = work()
    seconds, after = time.monotonic() - began, cpu_seconds(pids)
    gigabytes = sum(partition["end"] for partition in k.partitions(topic)) * RECORD_BYTES / 1e9
    return (
        rate or gigabytes * 1000 / seconds,
        (after[0] - before[0]) / gigabytes,
        (after[1] - before[1]) / gigabytes,
    )


def run_once(secure, seconds, megabytes):
    with c.Cluster(secure=secure) as k:
        for topic in ("native", "kafka"):
            k.on_cluster("topic", "create", topic, "-p", "6")
        lines = pathlib.Path(k.path("lines"))
        lines.write_text("".join(os.urandom(RECORD_BYTES // 2).hex() + "\n" for _ in range(1000)) * megabytes)
        config = os.path.join(k.dir, "admin.kcat.conf") if secure else os.devnull

        def kcat(*words):
            subprocess.run(
                ["kcat", "-F", config, "-b", k.kafka_servers, "-q", "-t", "kafka", *words],
                check=True,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
            )

        def bench(*words):
            return json.loads(k.on_cluster("bench", *words, "-t", "native", "-o", "json").stdout)["mb_per_s"]

        size = ["--size", str(RECORD_BYTES), "--batch-bytes", str(BATCH_BYTES), "--inflight", "64"]
        return {
            "native produce": measure(
                k, "native", lambda: bench("produce", *size, "--duration", str(seconds))
            ),
            "native consume": measure(k, "native", lambda: bench("consume")),
            # Without idempotence: with it, librdkafka polls in a busy loop and limits both runs.
            "Kafka produce": measure(
                k,
                "kafka",
                lambda: kcat("-P", "-l", "-X", "acks=all", "-X", f"batch.size={BATCH_BYTES}", lines),
            ),
            "Kafka consume": measure(
                k,
                "kafka",
                lambda: kcat(
                    "-C",
                    "-e",
                    "-f",
                    "%S",
                    "-X",
                    "fetch.wait.max.ms=10",
                    "-X",
                    "queued.max.messages.kbytes=2000000",
                    "-X",
                    "queued.min.messages=10000000",
                ),
            ),
        }


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--security", action="store_true", help="selects this benchmark")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=4, help="of the native producer")
    parser.add_argument("--megabytes", type=int, default=600, help="of the Kafka producer")
    options = parser.parse_args()
    runs = {False: [], True: []}
    for _ in range(options.runs):
        for secure, results in runs.items():
            results.append(run_once(secure, options.seconds, options.megabytes))
    print("| Load | Plaintext, MB/s | Secure, MB/s | Ratio | Brokers' CPU, s/GB | Client's CPU, s/GB |")
    print("|---|---|---|---|---|---|")
    for load in runs[False][0]:
        plain, secure = (
            [statistics.median(column) for column in zip(*(run[load] for run in results), strict=True)]
            for results in runs.values()
        )
        print(
            f"| {load} | {plain[0]:.0f} | {secure[0]:.0f} | {secure[0] / plain[0]:.2f} "
            f"| {plain[1]:.1f} and {secure[1]:.1f} | {plain[2]:.1f} and {secure[2]:.1f} |"
        )


if __name__ == "__main__":
    main()
