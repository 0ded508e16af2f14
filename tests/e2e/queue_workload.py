"""Many workers on one queue, and the check of what they did. E2E_JOBS sets the number of jobs."""

import json
import os
import pathlib
import subprocess
import time

import cluster as c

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


def first_deliveries(k, count):
    """Of a new worker that takes ten jobs at a time."""
    workers = Workers(k, 1, 10)

    def first():
        delivered = [job for _, _, *jobs in workers.lines("got") for job in jobs]
        return len(delivered) >= count and delivered[:count]

    return c.wait_for(f"{count} jobs have run", first, quietly=True)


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
