"""The memory of a named replay into a topic, and its time with many partitions."""

import argparse
import os
import pathlib
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
from sample_data import write_lines


def fill(k, path, times=1):
    k.on_cluster("topic", "create", "source", "ours", "-p", "6")
    for _ in range(times):
        with open(path) as lines:
            k.on_cluster("produce", "source", "-K", "|", stdin=lines)
    os.sync()


def replay(k, target="ours"):
    """Its seconds, and its peak memory in MB."""
    began = time.monotonic()
    words = ("replay", "source", "--into", target, "--name", target, "-q")
    process = k.launch("-s", k.servers, *words)
    _, status, usage = os.wait4(process.pid, 0)
    c.same(status, 0)
    return time.monotonic() - began, usage.ru_maxrss / 1024


def memory(path):
    write_lines(path, 10_000, 10_000)
    for gigabytes in (1, 10):
        with c.Cluster(1) as k:
            fill(k, path, times=10 * gigabytes)
            print(f"{gigabytes} GB: %.1f s, %.0f MB of memory" % replay(k))


def width(path):
    write_lines(path, 200, 300_000)
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "source", "ours", "-p", "10000", "--timeout", "10m")
        k.on_cluster("topic", "create", "narrow", "-p", "6")
        with open(path) as lines:
            k.on_cluster("produce", "source", "-K", "|", stdin=lines)
        for target in ("ours", "narrow"):
            print(f"10,000 partitions into {target}: %.1f s, %.0f MB of memory" % replay(k, target))
            c.same(k.on_cluster("cat", target).stdout.count(b"\n"), 300_000)


if __name__ == "__main__":
    PARTS = {"memory": memory, "width": width}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--replay", dest="part", required=True, choices=PARTS)
    arguments = parser.parse_args()
    with tempfile.NamedTemporaryFile(dir="/var/tmp") as scratch:
        PARTS[arguments.part](scratch.name)
