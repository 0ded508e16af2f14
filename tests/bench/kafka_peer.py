"""Kafka's clients against Strandlog and a warm Kafka that does not flush, in alternating runs.

Records have 1 KiB, batches up to 128 KiB, and topics six partitions. Kafka's jars must be in KAFKA_LIBS.
"""

import argparse
import contextlib
import os
import pathlib
import statistics
import sys
import time
from functools import partial
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import confluent_kafka
import confluent_kafka.admin
import peer_systems
import workload

# Each new load makes the JVMs compile again, which takes CPU time from the system under test.
WARM_UP_TURNS = 2


def run_java(driver, servers, topic, seconds, megabytes_per_second=0, consumes=False):
    rate = int(megabytes_per_second * 1e6 / peer_systems.RECORD_BYTES)
    traffic = workload.Traffic(rate, peer_systems.RECORD_BYTES, groups=int(consumes), is_bulk=True)
    records_per_s, *latencies = driver.run(servers, topic, seconds, traffic)
    figures = [records_per_s * peer_systems.RECORD_BYTES / 1e6, *latencies]
    return dict(zip(("MB/s", "p50 ms", "p99 ms", "p99.9 ms"), figures if rate else figures[:1], strict=False))


def run_librdkafka(servers, topic, seconds):
    errors, value = [], os.urandom(peer_systems.RECORD_BYTES)
    producer = confluent_kafka.Producer(
        {
            "bootstrap.servers": servers,
            "enable.idempotence": True,
            "batch.size": 128 << 10,
            "queue.buffering.max.kbytes": 8 << 10,
            "delivery.report.only.error": True,
            "on_delivery": lambda error, _: errors.append(error),
        }
    )
    producer.produce(topic, value)
    producer.flush(c.DEADLINE)
    began, sent = time.monotonic(), 0
    while sent % 100 or time.monotonic() - began < seconds:
        try:
            producer.produce(topic, value, partition=sent // 120 % 6)
            sent += 1
        except BufferError:
            time.sleep(0.002)
            producer.poll(0)
    c.require(producer.flush(c.DEADLINE) == 0 and not any(errors), f"records failed: {errors[:1]}")
    return {"MB/s": sent * len(value) / 1e6 / (time.monotonic() - began)}


def on_kafka(kafka, work, partitions=6):
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": kafka.servers})
    c.wait_for("three brokers", lambda: len(admin.list_topics().brokers) == 3, quietly=True)
    topic = f"bench-{time.time_ns()}"
    admin.create_topics([confluent_kafka.admin.NewTopic(topic, partitions, 3)])[topic].result()
    time.sleep(0.5)  # until every broker knows it
    figures = work(kafka.servers, topic)
    admin.delete_topics([topic])[topic].result()
    return figures


def on_strandlog(directory, work, partitions=6, programs=c.BIN):
    time.sleep(1)  # Kafka deletes its files in the background
    with (
        mock.patch.dict(os.environ, TMPDIR=directory),
        mock.patch.object(c, "BIN", programs),
        c.Cluster() as k,
    ):
        k.on_cluster("topic", "create", "bench", "-p", str(partitions))
        return work(k.kafka_servers, "bench")


def compare(title, systems, work, repetitions):
    """Prints the medians, and returns Kafka's throughput."""
    with contextlib.redirect_stdout(sys.stderr):
        turns = range(WARM_UP_TURNS + repetitions)
        runs = [{name: system(work) for name, system in systems.items()} for _ in turns][WARM_UP_TURNS:]
    for figure in runs[0]["Kafka"]:
        kafkas = statistics.median(run["Kafka"][figure] for run in runs)
        for name in systems:
            values = [run[name][figure] for run in runs]
            median, singles = statistics.median(values), ", ".join(f"{value:.1f}" for value in values)
            print(
                f"| {title} | {name} | {median:.1f} {figure} | {median / kafkas:.2f} | {singles} |",
                flush=True,
            )
    return statistics.median(run["Kafka"]["MB/s"] for run in runs)


def main():
    parser = argparse.ArgumentParser(prog="tools/bench --kafka", description=__doc__)
    parser.add_argument("--kafka", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--repetitions", type=int, default=3, help="default 3")
    parser.add_argument("--duration", type=int, default=5, help="seconds of each run (default 5)")
    parser.add_argument("--warm", type=int, default=300, help="least seconds of load on Kafka (default 300)")
    parser.add_argument("--also-in", nargs="+", default=[], metavar="DIR", help="more disks for Strandlog")
    parser.add_argument("--baseline", metavar="DIR", help="an earlier build, to compare its latency")
    options = parser.parse_args()
    c.require(peer_systems.kafka_jars(), "Java or Kafka's jars are missing")
    with peer_systems.Kafka() as kafka, workload.driver() as driver:
        java = partial(run_java, driver, seconds=options.duration)
        kafka.launch(0)
        # Small requests make the JVMs compile their hot paths soonest.
        on_kafka(kafka, partial(java, seconds=max(options.warm, 1), megabytes_per_second=2, consumes=True))
        peer_systems.until_steady(lambda: on_kafka(kafka, java)["MB/s"])
        systems = {"Kafka": partial(on_kafka, kafka)}
        disk = os.environ.get("TMPDIR", "/var/tmp")
        for directory in (disk, *options.also_in):
            systems[f"Strandlog in {directory}"] = partial(on_strandlog, directory)
        run = partial(compare, systems=systems, repetitions=options.repetitions)
        print("| Load | System | Median | Over Kafka | Runs |\n|---|---|---|---|---|")
        run("Java producer", work=java)
        run("Idempotent librdkafka", work=partial(run_librdkafka, seconds=options.duration))
        highest = run("Java producer and consumer", work=partial(java, consumes=True))
        if options.baseline:
            systems[f"Baseline in {disk}"] = partial(on_strandlog, disk, programs=options.baseline)
        run(
            "End to end at half of Kafka's rate",
            work=partial(java, megabytes_per_second=highest / 2, consumes=True),
        )


if __name__ == "__main__":
    main()
