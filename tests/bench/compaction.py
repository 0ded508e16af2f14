"""What one compaction pass costs: disk space, memory, and the latency of a producer beside it."""

import argparse
import json
import pathlib
import shutil
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import processes
from daemons import Daemons
from sample_data import KEY_BYTES, load

BROKERS = (1, 2, 3)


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
        k.on_cluster("topic", "set", "t", "cleanup.policy=compact", "--yes")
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


def restart_with_free_space(k, size):
    """The brokers share a disk. Their reserve takes all of it but `size` for each of them."""
    for broker in BROKERS:
        k.stop(broker)
    reserve = shutil.disk_usage(k.dir).free - len(BROKERS) * size
    for broker in BROKERS:
        k.start(broker, "--balance.enable=false", f"--disk.reserve.bytes={reserve}")
    k.wait_healthy()


def measure_under_pressure(keys, records, value_bytes, leader_seconds):
    """A fifth of the space is free, and the leader changes."""
    with Daemons(len(BROKERS)) as k:
        for broker in BROKERS:
            k.start(broker, "--balance.enable=false")
        k.initialize()
        k.on_cluster("topic", "create", "t")
        k.on_cluster("topic", "create", "bench", "--config=retention.bytes=16000000")
        load(k, keys, records, value_bytes)
        stored = disk_bytes(k, 1)
        restart_with_free_space(k, stored // 4)
        before = [p99_us(k) for _ in range(5)]
        k.on_cluster("topic", "set", "t", "cleanup.policy=compact", "max.compaction.lag.ms=1000", "--yes")
        began, during, changes, largest = time.monotonic(), [], 0, stored
        while not any(k.counters(broker).get("compactions_total") for broker in BROKERS):
            c.require(time.monotonic() < began + 1800, "the pass does not end")
            if time.monotonic() > began + (changes + 1) * leader_seconds:
                changes += 1
                k.on_cluster("partition", "transfer-leader", "t/0", "--to", str(k.leader("t") % 3 + 1))
            read = sum(k.counters(broker).get("compaction_read_bytes_total", 0) for broker in BROKERS)
            if read > 0:
                during.append(p99_us(k))
            largest = max(largest, *(disk_bytes(k, broker) for broker in BROKERS))
        seconds = time.monotonic() - began
        after = [p99_us(k) for _ in range(5)]
        count = k.on_cluster("cat", "t", "-f", ".").stdout.count(b".")
        c.require(count == keys, f"{count} records are left of {keys} keys")
        usual = statistics.median(before + after)
        within = sum(one <= 2 * usual for one in during)
        print(f"{stored / 1e9:.2f} GB to {disk_bytes(k, 1) / 1e9:.2f} GB with {stored / 4e9:.2f} GB free")
        print(f"   {seconds:.0f} s, {changes} leader changes, at most {(largest - stored) >> 20} MiB more")
        print(f"   p99 in us, per 4 s: before {before}, during {during}, after {after}")
        print(f"   at most twice the usual {usual:.0f} us in {within} of {len(during)} windows", flush=True)


def main():
    parser = argparse.ArgumentParser(prog="tools/bench --compaction", description=__doc__)
    parser.add_argument("--compaction", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--keys", type=int, default=1_000_000, help="default 1000000")
    parser.add_argument("--records", type=int, default=5_000_000, help="default 5000000")
    parser.add_argument("--value-bytes", type=int, default=1000, help="default 1000")
    parser.add_argument(
        "--leader-seconds", type=int, help="changes the leader so often, on disks that are 80%% full"
    )
    options = parser.parse_args()
    if options.leader_seconds:
        measure_under_pressure(options.keys, options.records, options.value_bytes, options.leader_seconds)
    else:
        measure(options.keys, options.records, options.value_bytes)


if __name__ == "__main__":
    main()
