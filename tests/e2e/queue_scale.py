#!/usr/bin/env python3
"""Scattered retries, scattered dead jobs and a backlog with priorities, each in one partition.

It compares E2E_JOBS failed jobs with a tenth of them. It fails if a figure exceeds its limit, so run it on
an idle machine.
"""

import os
import time

import cases
import cluster as c
import processes
import pytest
import web
from queue_steps import await_counts, counts, create, has_urgent_job
from queue_workload import Workers, first_deliveries

pytestmark = pytest.mark.standalone

JOBS = int(os.environ.get("E2E_JOBS", "5000000"))


def stop(workers):
    for worker in workers.running:
        worker.kill()
        worker.wait()


def seconds_until_it_runs(k, workers, job):
    sent = time.monotonic_ns()
    web.produce(k, "q", b"%d" % job)

    def received():
        return next((at for _, at, *jobs in workers.lines("got") if job in jobs), None)

    return (c.wait_for("the fresh job runs", received, quietly=True) - sent) / 1e9


def peak_mib(k, broker):
    cached = k.counters(broker)["tail_cache_bytes"]
    return (processes.peak_resident_bytes(k.pid(broker)) - cached) / 2**20


def measure(count, state):
    """The longest start, the start after the leader's death, and the most memory of either leader."""
    with c.Cluster(settings={"balance.enable": "false"}) as k:
        create(k, "q", "--retry-delays=1h" if state == "delayed" else "--max-deliveries=1")
        web.produce(k, "q", b"1\n99\n" * count)
        workers = Workers(k, 2, 1000)
        await_counts(k, deadline=900, waiting=0, in_flight=0, **{state: count})
        stop(workers)
        workers = Workers(k, 1, 10)
        longest = max(seconds_until_it_runs(k, workers, job) for job in range(2, 22))
        leader = k.leader("q")
        peak = peak_mib(k, leader)
        began = time.monotonic()
        k.dev("kill", leader)
        after_death = time.monotonic() - began + seconds_until_it_runs(k, workers, 22)
        await_counts(k, waiting=0, in_flight=0, **{state: count})
        stop(workers)
        peak = max(peak, peak_mib(k, k.leader("q")))
        print(f"   {count} {state} jobs: {peak:.0f} MiB")
        if state == "dead":
            began = time.monotonic()
            k.on_cluster("queue", "redrive", "q")
            print(f"   the redrive took {time.monotonic() - began:.1f} s")
            c.same(counts(k)["waiting"], count, "jobs after the redrive")
        return longest, after_death, peak


@pytest.mark.parametrize("state", ["delayed", "dead"])
def test_a_fresh_job_passes_the_failed_ones(state):
    *_, small = measure(JOBS // 10, state)
    start, after_death, large = measure(JOBS, state)
    figures = (
        ("the longest start of a fresh job", start, "s", 1),
        ("its start after the leader's death", after_death, "s", 5),
        ("peak memory, against a tenth of the jobs", large / small, "times", 1.5),
    )
    for figure in figures:
        c.report(*figure)
    c.require(all(value <= limit for _, value, _, limit in figures), "a figure exceeds its limit")


def test_an_urgent_job_passes_a_million_others():
    with c.Cluster() as k:
        create(k, "q", "--priorities")
        web.produce(k, "q", b"1\n" * 1_000_000)
        began = time.monotonic()
        web.produce(k, "q", b"2", "--priority=3")
        c.wait_for("the leader has indexed it", lambda: has_urgent_job(k), quietly=True)
        print(f"   it was indexed after {time.monotonic() - began:.1f} s")
        first = first_deliveries(k, 100)
        c.require(2 in first, "the urgent job is not among them")
        print(f"   it was delivery {first.index(2) + 1}")


if __name__ == "__main__":
    cases.main(__file__)
