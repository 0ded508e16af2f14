#!/usr/bin/env python3
"""A job for now, behind jobs that are scheduled at random times over a month in one partition.

It compares E2E_JOBS scheduled jobs with a tenth of them. In an ordered queue, it takes a tenth of
both, and each job has a key of its own. It fails if a figure exceeds its limit,
so run it on an idle machine.
"""

import os
import random
import time

import cases
import cluster as c
import confluent_kafka
import processes
import pytest
from queue_workload import Workers

pytestmark = pytest.mark.standalone

JOBS = int(os.environ.get("E2E_JOBS", "10000000"))
MONTH_MS = 30 * 86_400_000


def schedule(producer, count, is_ordered):
    chance, now_ms = random.Random(1), time.time_ns() // 10**6
    for number in range(count):
        due_ms = now_ms + chance.randrange(MONTH_MS)
        key = b"customer-%d" % number if is_ordered else None
        producer.produce("t", b"0", key, headers={"strandlog-not-before": str(due_ms)})
        if number % 50_000 == 0:
            producer.flush()
    c.require(producer.flush(c.DEADLINE) == 0, "the scheduled jobs are not stored")


def seconds_until_it_runs(producer, workers, job):
    sent = time.monotonic_ns()
    producer.produce("t", b"%d" % job, b"new-%d" % job)
    producer.poll(0)

    def received():
        return next((at for _, at, *jobs in workers.lines("got") if job in jobs), None)

    return (c.wait_for("the job for now runs", received, quietly=True) - sent) / 1e9


def measure(count, is_ordered):
    """The longest start, the start after the leader's death, and that leader's peak memory.

    For an ordered queue, the memory is without the tail cache. Its smaller run fills only a tenth of
    that cache, which any records fill up to its fixed size.
    """
    with c.Cluster(settings={"balance.enable": "false"}) as k:
        k.on_cluster("topic", "create", "t")
        k.on_cluster("queue", "create", "q", "--topic=t", *["--ordered"] * is_ordered)
        producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "log_level": 0})
        schedule(producer, count, is_ordered)
        workers = Workers(k, 1, 10)
        longest = max(seconds_until_it_runs(producer, workers, job) for job in range(1, 21))
        delayed = k.json("queue", "describe", "q")["delayed"]
        c.require(count * 0.999 < delayed <= count, f"{delayed} of {count} jobs are delayed")
        leader = k.leader("t")
        peak = processes.peak_resident_bytes(k.pid(leader)) / 2**20
        cached = k.counters(leader)["tail_cache_bytes"] >> 20
        print(f"   {count} jobs: {peak:.0f} MiB, of which {cached} tail cache")
        began = time.monotonic()
        k.dev("kill", leader)
        after_death = time.monotonic() - began + seconds_until_it_runs(producer, workers, 21)
        return longest, after_death, peak - cached * is_ordered


@pytest.mark.parametrize("is_ordered", [False, True], ids=["unordered", "ordered"])
def test_a_job_for_now_passes_the_scheduled_ones(is_ordered):
    count = JOBS // 10 if is_ordered else JOBS
    *_, small = measure(count // 10, is_ordered)
    start, after_death, large = measure(count, is_ordered)
    figures = (
        ("the longest start of a job for now", start, "s", 1),
        ("its start after the leader's death", after_death, "s", 5),
        ("peak memory, against a tenth of the jobs", large / small, "times", 1.5),
    )
    for figure in figures:
        c.report(*figure)
    c.require(all(value <= limit for _, value, _, limit in figures), "a figure exceeds its limit")


if __name__ == "__main__":
    cases.main(__file__)
