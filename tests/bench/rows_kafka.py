"""The rows of tools/bench --all that set Kafka's clients on Strandlog beside a warm Kafka."""

import contextlib
import os
import pathlib
import statistics
import time
from functools import partial

from rows import Figures, Meter, Row

import cluster as c
import confluent_kafka
import everyday
import kafka_peer
import peer_systems
import queue_peers
import workload

TRANSACTIONS_WARM_SECONDS = 5


def stream(driver, traffic, seconds, pids, servers, topic):
    clocks = {everyday.BROKERS_CPU: partial(everyday.cpu_microseconds, pids)}
    found = everyday.measure(driver, everyday.Load(0, traffic), seconds, clocks, servers, topic)
    return Figures(*(found[name] for name in ("records/s", "p99 ms", *clocks, everyday.CLIENTS_CPU)))


def transact(producers, seconds, pids, servers, topic):
    source = str(pathlib.Path(__file__).with_name("Transactions.java"))
    command = peer_systems.java(source, servers, topic, producers, TRANSACTIONS_WARM_SECONDS, seconds)
    with Meter(pids) as meter:
        rate, p99_ms, commits = map(float, peer_systems.output_of(*command).split()[-3:])
    return meter.figures(commits, rate, p99_ms)


def work_off(driver, seconds, pids, servers, topic):
    with Meter(pids) as meter:
        rate = queue_peers.run_jobs(driver, "kafka", servers, topic, seconds)
    settings = {"bootstrap.servers": servers, "group.id": "bench"}
    with contextlib.closing(confluent_kafka.Consumer(settings)) as consumer:
        _, jobs = consumer.get_watermark_offsets(confluent_kafka.TopicPartition(topic, 0), c.DEADLINE)
    return meter.figures(jobs, rate)


def query_ends(partitions, seconds, pids, servers, topic):
    settings = {"bootstrap.servers": servers, "group.id": "bench"}
    ends = [confluent_kafka.TopicPartition(topic, n, confluent_kafka.OFFSET_END) for n in range(partitions)]
    with contextlib.closing(confluent_kafka.Consumer(settings)) as consumer:

        def ask_for(duration):
            times, end = [], time.monotonic() + duration
            while (began := time.monotonic()) < end:
                consumer.offsets_for_times(ends, c.DEADLINE)
                times.append(time.monotonic() - began)
            return times

        def has_leaders():
            with contextlib.suppress(confluent_kafka.KafkaException):
                return consumer.offsets_for_times(ends, c.DEADLINE)
            return None

        c.wait_for("the leaders of a new topic", has_leaders, quietly=True)
        ask_for(seconds)  # for Kafka's compiler
        with Meter(pids) as meter:
            times = ask_for(seconds)
    return meter.figures(len(times), p99_ms=1000 * statistics.quantiles(times, n=100)[-1])


def on_strandlog(partitions, work):
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "bench", "-p", str(partitions), "--timeout", "120s")
        return work([k.pid(node) for node in peer_systems.NODES], k.kafka_servers, "bench")


def on_kafka(kafka, partitions, work):
    figures = kafka_peer.on_kafka(kafka, partial(work, kafka.pids), partitions)
    time.sleep(1 + partitions / everyday.KAFKA_DELETES_PER_SECOND)
    os.sync()
    return figures


def kafka_rows(seconds, warm_seconds):
    c.require(everyday.can_run_clients(), everyday.NEEDS_JAVA)
    with workload.driver("-XX:+UseParallelGC", heap="2g") as driver, peer_systems.Kafka() as kafka:
        kafka.launch(0)
        if warm_seconds:
            everyday.warm_up(partial(everyday.on_kafka, driver, kafka), warm_seconds)

        def row(feature, size, unit, partitions, *work):
            run = partial(*work, seconds)
            ours, theirs = partial(on_strandlog, partitions, run), partial(on_kafka, kafka, partitions, run)
            return Row(feature, "Kafka", size, unit, ours, "Kafka", theirs)

        for name, (partitions, traffic, is_headline) in everyday.LOADS.items():
            if is_headline:
                yield row("produce and consume", name, "records", partitions, stream, driver, traffic)
        bulk = workload.Traffic(0, peer_systems.RECORD_BYTES, is_bulk=True)
        yield row("produce and consume", "128 KiB batches", "records", 6, stream, driver, bulk)
        for producers, size in ((1, "1 producer"), (8, "8 producers")):
            yield row("transactions", size, "commits", 3, transact, producers)
        with queue_peers.jobs_driver() as workers:
            yield row("queue", "4 workers", "jobs", 1, work_off, workers)
        for partitions, size in ((1, "1 partition"), (100, "100 partitions")):
            yield row("end offsets", size, "queries", partitions, query_ends, partitions)
