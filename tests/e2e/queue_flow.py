#!/usr/bin/env python3
"""Twenty workers finish a queue while workers and leaders are killed and a disk is wiped.

E2E_JOBS sets the number of jobs. The row about memory compares 3 and 30 times that backlog.
"""

import random

import cases
import cluster as c
import processes
import pytest
import web
from queue_workload import JOBS, KEYS, Workers, check


def produce(k, jobs):
    web.produce(k, "t", "".join(f"{job % KEYS}:{job}\n" for job in jobs).encode(), "-K", ":")


@pytest.mark.long
@pytest.mark.parametrize("flags", [["--ordered"], []], ids=["ordered", "unordered"])
def test_every_job_ends_through_kills_and_a_wipe(flags):
    chance, share = random.Random(1), JOBS // 4
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "3")
        retries = ("--retry-delays=10ms,100ms", "--lock-timeout=3s", "--dead-letter-topic=dead")
        k.on_cluster("queue", "create", "q", "--topic=t", *retries, *flags)
        workers = Workers(k, 20, 20)
        for step in range(4):
            c.wait_for("healthy", lambda: k.on_cluster("health", code=None).returncode == 0, quietly=True)
            leader = k.leader("t", step % 3)
            produce(k, range(step * share, JOBS if step == 3 else (step + 1) * share))
            print(f"   killing broker {leader} with {workers.run_until(share * 3 // 4)} jobs left")
            for worker in chance.sample(range(20), 5):
                workers.kill(worker)
            k.dev("kill", leader)
            if step == 1:
                k.dev("wipe", leader)
            k.dev("start", leader)
        workers.run_until(0)
        check(k, workers, "--ordered" in flags)


def peak_with_backlog(backlog):
    """Without the tail cache, which a start fills with whatever the journal holds at that moment."""
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t")
        k.on_cluster("queue", "create", "q", "--topic=t", "--ordered", "--retry-delays=10ms")
        for first in range(0, backlog, JOBS):
            produce(k, range(first, first + JOBS))
        k.dev("stop", 1)
        k.dev("start", 1)
        Workers(k, 4, 500).run_until(backlog - JOBS * 9 // 10)
        return (processes.peak_resident_bytes(k.pid(1)) - k.counters(1)["tail_cache_bytes"]) / 2**20


@pytest.mark.long
def test_memory_does_not_depend_on_the_backlog():
    jobs = 3 * JOBS  # a shorter log does not fill the leader's read-ahead
    small, large = peak_with_backlog(jobs), peak_with_backlog(10 * jobs)
    print(f"   peak resident memory: {small:.0f} MiB with {jobs} jobs, {large:.0f} MiB with {10 * jobs}")
    c.require(large < small * 1.1, "the larger backlog takes more memory")


if __name__ == "__main__":
    cases.main(__file__)
