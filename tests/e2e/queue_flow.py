#!/usr/bin/env python3
"""Twenty workers finish a queue while workers and leaders are killed and a disk is wiped.

E2E_JOBS sets the number of jobs. The row about memory compares that backlog with ten times as much.
"""

import json
import os
import pathlib
import random
import subprocess
import time
from functools import partial

import cluster as c
import processes
import web

JOBS = int(os.environ.get("E2E_JOBS", "100000"))
KEYS = 5003


class Workers:
    def __init__(self, k, count, batch):
        self.k, self.batch, self.logs = k, batch, []
        self.running = [self.start() for _ in range(count)]

    def start(self):
        self.logs.append(pathlib.Path(self.k.path(f"worker-{len(self.logs)}")))
        words = [os.path.join(c.BIN, "queue_worker"), self.k.servers, "q", str(self.batch)]
        with self.logs[-1].open("w") as log:
            self.k.started.append(subprocess.Popen(words, stdout=log, env=self.k.env))
        return self.k.started[-1]

    def kill(self, worker):
        self.running[worker].kill()
        self.running[worker] = self.start()

    def run_until(self, left):
        least, changed = float("inf"), time.monotonic()
        while True:
            c.require(all(one.poll() is None for one in self.running), "a worker has exited")
            done = self.k.on_cluster("queue", "describe", "q", "-o", "json", code=None)
            if done.returncode == 0:
                queue = json.loads(done.stdout)
                now = sum(queue[state] for state in ("waiting", "in_flight", "delayed", "dying"))
                if now <= left:
                    return now
                if now < least:
                    least, changed = now, time.monotonic()
            c.require(time.monotonic() - changed < c.DEADLINE, f"no progress: {done.stdout or done.stderr}")
            time.sleep(0.05)

    def lines(self, kind):
        for log in self.logs:
            for line in log.read_text().split("\n")[:-1]:  # a kill may cut the last one
                if line.startswith(kind):
                    yield list(map(int, line.split()[1:]))


def produce(k, jobs):
    web.produce(k, "t", "".join(f"{job % KEYS}:{job}\n" for job in jobs).encode(), "-K", ":")


def check(k, workers, is_ordered, count=JOBS, keys=KEYS):
    never = float("inf")
    last_asked, first_received, deliveries = [0] * count, [never] * (count + keys), 0
    for asked, received, *jobs in workers.lines("got"):
        deliveries += len(jobs)
        for job in jobs:
            last_asked[job] = max(last_asked[job], asked)
            first_received[job] = min(first_received[job], received)
    dead = set(map(int, k.on_cluster("cat", "dead").stdout.split()))
    c.require(all(last_asked), "a job was never delivered")
    c.require(dead == set(range(99, count, 100)), f"{len(dead)} jobs are dead")
    confirmed = set()
    for at, *jobs in workers.lines("done"):
        c.require(confirmed.isdisjoint(jobs), "an accept was confirmed twice")
        c.require(all(last_asked[job] < at for job in jobs), "a job returned after its confirmed accept")
        confirmed.update(jobs)
    overtaken = sum(first_received[job + keys] < last_asked[job] for job in range(count))
    c.require((overtaken == 0) == is_ordered, f"{overtaken} jobs came after a later one of their key")
    print(
        f"   {count} jobs in {deliveries} deliveries: {len(confirmed)} confirmed, {len(dead)} dead,"
        f" {count - len(confirmed) - len(dead)} accepted without a response; {overtaken} out of order"
    )


def every_job_ends_through_kills_and_a_wipe(*flags):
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


def memory_does_not_depend_on_the_backlog():
    small, large = peak_with_backlog(JOBS), peak_with_backlog(10 * JOBS)
    print(f"   peak resident memory: {small:.0f} MiB with {JOBS} jobs, {large:.0f} MiB with {10 * JOBS}")
    c.require(large < small * 1.1, "the larger backlog takes more memory")


if __name__ == "__main__":
    rows = {"ordered": partial(every_job_ends_through_kills_and_a_wipe, "--ordered")}
    if "E2E_JOBS" in os.environ:
        rows |= {
            "unordered": every_job_ends_through_kills_and_a_wipe,
            "memory": memory_does_not_depend_on_the_backlog,
        }
    c.main(rows)
