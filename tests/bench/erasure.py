"""A producer's latency while a broker erases deleted records, beside its latency otherwise."""

import argparse
import os
import pathlib
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import confluent_kafka

BLOCK_SECONDS = 1
BEGINS_AFTER_SECONDS = 10  # at the earliest
ERASING_BYTES = 1 << 20  # in one block; the producer alone causes a tenth of that


def written_bytes(k):
    fields = dict(line.split(": ") for line in pathlib.Path(f"/proc/{k.pid(1)}/io").read_text().splitlines())
    return int(fields["write_bytes"])


def fill(producer, mebibytes):
    """The appends are small enough to go through the journal."""
    value = os.urandom(16 << 10)
    for _ in range(mebibytes * 64):
        producer.produce("old", value)
        producer.flush()


def sample(k, producer, seconds):
    """The latencies of each block, with the bytes that the broker wrote in it."""
    blocks = []
    for _ in range(seconds // BLOCK_SECONDS):
        before, end, latencies = written_bytes(k), time.monotonic() + BLOCK_SECONDS, []
        while (began := time.monotonic()) < end:
            producer.produce("live", b"x" * 100)
            producer.flush()
            latencies.append(time.monotonic() - began)
            time.sleep(0.04)  # a faster producer makes the broker busy, which postpones the erasure
        blocks.append((written_bytes(k) - before, latencies))
    return blocks


def summary(latencies):
    return statistics.median(latencies) * 1000, statistics.quantiles(latencies, n=100)[98] * 1000


def main():
    parser = argparse.ArgumentParser(prog="tools/bench --erasure", description=__doc__)
    parser.add_argument("--erasure", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--rounds", type=int, default=4, help="default 4")
    parser.add_argument("--mebibytes", type=int, default=240, help="written before each trim; default 240")
    asked = parser.parse_args()
    quiet, erasing, erased = [], [], 0
    with c.Cluster(1) as k:
        for topic in ("old", "live"):
            k.on_cluster("topic", "create", topic)
        producer = confluent_kafka.Producer(
            {"bootstrap.servers": k.kafka_servers, "linger.ms": 0, "log_level": 0}
        )
        for _ in range(asked.rounds):
            fill(producer, asked.mebibytes)
            time.sleep(3)
            # The cut lies inside a segment, whose rest must be copied.
            before = k.partitions("old")[0]["end"] - 3500
            k.on_cluster("topic", "trim", "old", "--before", str(before), "--yes")
            quiet += [one for _, block in sample(k, producer, BEGINS_AFTER_SECONDS) for one in block]
            for size, block in sample(k, producer, 40):
                (erasing if size >= ERASING_BYTES else quiet).extend(block)
                erased += size if size >= ERASING_BYTES else 0
            # Without a producer, the rest goes faster, and ends before the next round.
            time.sleep(20)
    for name, latencies in (("quiet", quiet), ("erasing", erasing)):
        print(
            "{}: {} records, median {:.2f} ms, p99 {:.2f} ms".format(
                name, len(latencies), *summary(latencies)
            )
        )
    print(
        f"{erased >> 20} MiB written while erasing; p99 ratio {summary(erasing)[1] / summary(quiet)[1]:.2f}"
    )


if __name__ == "__main__":
    main()
