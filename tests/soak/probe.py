"""Compares what `health` says with the fault, and with what a new client can do."""

import itertools

import cluster as c
from cluster import same

TOPIC, PARTITIONS = "probe", 10


class Probe:
    def __init__(self, k):
        self.k, self.numbers = k, itertools.count()
        k.on_cluster("topic", "create", TOPIC, f"-p{PARTITIONS}")

    def write_and_read(self):
        record, path = b"%d\n" % next(self.numbers), self.k.path("probe")
        with open(path, "wb") as file:
            file.write(record)
        for partition in range(PARTITIONS):
            with open(path, "rb") as file:
                self.k.on_cluster("produce", TOPIC, f"-p{partition}", stdin=file)
        same(self.k.on_cluster("cat", TOPIC).stdout.splitlines(keepends=True).count(record), PARTITIONS)

    def check_during_fault(self, has_majority):
        done = self.k.on_cluster("health", code=None)
        c.require(done.returncode != 0, f"health hides a lasting fault: {done.stdout.decode()}")
        if has_majority:
            self.write_and_read()
