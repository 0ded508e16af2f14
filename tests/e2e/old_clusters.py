#!/usr/bin/python3
"""Writes the fixtures of upgrade_clusters.py with released programs.

old_clusters.py PROGRAMS NAME [SETTING...]   writes fixtures/NAME.tar.xz; a name is cluster-* or link-*
"""

import contextlib
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
import threading
import time

import cluster as c
from daemons import Daemons
from queue_steps import counts
from upgrade_steps import begin_link, start_linked

BROKERS = (1, 2, 3)
FIXTURES = pathlib.Path(__file__).with_name("fixtures")
SMALL = ("--journal.file.bytes=1MiB", "--journal.max.bytes=20MiB", "--segment.bytes=1MiB")
LASTING = ("--retention.ms=-1", "--offsets.retention=3650d")
NEVER = 99999999999999


class Released(Daemons):
    """The catalog keeps these addresses, so they are below the ports that tests lease."""

    def __init__(self, programs, brokers, base):
        super().__init__(brokers)
        self.programs, self.base = programs, base

    @property
    def tool(self):
        return os.path.join(self.programs, "strandlog")

    def kill(self, *brokers):
        for broker in brokers:
            self.processes[broker].kill()
        for broker in brokers:
            self.processes.pop(broker).wait()


def pack(name, directory):
    words = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--exclude=*.log"]
    subprocess.run(["tar", "-cJf", FIXTURES / f"{name}.tar.xz", *words, "-C", directory, "."], check=True)


def numbered(first, count, keys=False):
    return b"".join(b"%d:%d\n" % (i % 30, i) if keys else b"%d\n" % i for i in range(first, first + count))


def schedule_jobs(k, queue, *flags):
    """Returns the jobs that come due. Most of them do so after the cluster's end."""
    k.on_cluster("topic", "create", queue, "-r", "3")
    k.on_cluster("queue", "create", queue, f"--topic={queue}", *flags)
    chance, due = random.Random(1), []
    for batch in range(40):
        delay = chance.choice([0, 3000, 5000, 120_000, 150_000, NEVER])
        jobs = range(10 * batch, 10 * batch + 10)
        lines = b"".join(b"%d:%d\n" % (job, job) if batch % 2 else b"%d\n" % job for job in jobs)
        when = min(int(time.time() * 1000) + delay, NEVER)
        k.produce(queue, lines, "-H", f"strandlog-not-before={when}", *(("-K", ":") if batch % 2 else ()))
        due += jobs if delay != NEVER else []
    return due


def run_due_jobs(k, queue):
    words = ("queue", "work", queue, "--", "sh", "-c", "cat; echo")
    worker = k.launch("-s", k.servers, *words, stdout=subprocess.PIPE)
    time.sleep(8)
    c.wait_for("no job waits", lambda: counts(k, queue)["waiting"] + counts(k, queue)["in_flight"] == 0)
    worker.terminate()
    return set(map(int, worker.communicate(timeout=c.DEADLINE)[0].split()))


def make_cluster(programs, name, *settings):
    level = int(name.split("-")[1])
    with Released(programs, 3, 17_600) as k:

        def start(*brokers, more=()):
            for broker in brokers:
                k.start(broker, *SMALL, *LASTING, *settings, *more, programs=programs, before=("env", "-C", k.dir))

        start(*BROKERS)
        c.wait_for("all brokers respond", lambda: all(map(k.state, BROKERS)))
        k.on_cluster("cluster", "found")
        k.wait_healthy()
        c.wait_for("the level", lambda: all(k.counters(b).get("feature_level", 1) == level for b in BROKERS))
        k.on_cluster("topic", "create", "early", "-r", "3")
        k.produce("early", numbered(0, 100))
        c.wait_for("all have the records", lambda: k.has_whole_log("early", *BROKERS))
        k.kill(2, 3)
        for broker in (2, 3):
            shutil.rmtree(k.data(broker))
        start(2, 3)
        time.sleep(5)
        k.on_cluster("restore", "force", "--yes")
        k.wait_healthy()
        archive = ["--archive.url=file:///proc/self/cwd/archive"] if level >= 12 else []
        for broker in BROKERS:
            k.stop(broker)
            start(broker, more=archive)
            k.wait_healthy()
        k.produce("early", numbered(100, 100))
        k.on_cluster("topic", "create", "t", "-p", "3", "-r", "3")
        k.produce("t", numbered(0, 3000, keys=True), "-K", ":")
        k.on_cluster("offsets", "set", "readers", "t", "--to", "40", "--yes")
        jobs = {}
        if level >= 11:
            jobs = {"plain": schedule_jobs(k, "plain"), "ordered": schedule_jobs(k, "ordered", "--ordered")}
        queues = {queue: {"never": 400 - len(due)} for queue, due in jobs.items()}
        for queue, due in jobs.items():
            queues[queue]["open"] = sorted(set(due) - run_due_jobs(k, queue))
        if archive:
            k.on_cluster("backup", "create")
        k.wait_healthy()
        k.kill(3)
        k.on_cluster("topic", "set", "t", "max.message.bytes=500000")
        acknowledged = 3000
        for _ in range(5):
            k.produce("t", numbered(acknowledged, 300, keys=True), "-K", ":")
            acknowledged += 300
        producer = k.launch("-s", k.servers, "produce", "t", "-K", ":", stdin=subprocess.PIPE)

        def write():
            with contextlib.suppress(BrokenPipeError):
                for first in range(acknowledged, 100_000, 10):
                    producer.stdin.write(numbered(first, 10, keys=True))
                    producer.stdin.flush()
                    time.sleep(0.002)

        threading.Thread(target=write, daemon=True).start()
        time.sleep(0.7)
        k.kill(1, 2)
        facts = {"level": level, "archived": 3000, "acknowledged": acknowledged, "queues": queues}
        pathlib.Path(k.dir, "facts.json").write_text(json.dumps(facts))
        pack(name, k.dir)


def make_link(programs, name):
    with Released(programs, 1, 17_600) as source, Released(programs, 1, 17_800) as standby:
        for k in (source, standby):
            start_linked(k, *SMALL, *LASTING, programs=programs)
        begin_link(source, standby)
        standby.kill(1)
        source.kill(1)
        shutil.move(source.data(1), f"{standby.dir}/source")
        pack(name, standby.dir)


if __name__ == "__main__":
    (make_link if sys.argv[2].startswith("link") else make_cluster)(*sys.argv[1:])
