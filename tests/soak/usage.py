"""Samples the brokers' use of resources, and checks that it levels off."""

import collections
import os
import pathlib
import shutil
import subprocess

import cluster as c
import model
import processes
from testbed import SURVIVOR

STEADY = "MiB of memory, the broker that never restarts"  # it has little noise, and so a tighter limit
MAX_QUARANTINED = 3
LOGS = ("__catalog", "__groups", "ledger", "totals", model.INBOUND.name, *model.TOPICS)
ALLOWANCE_KIB = 1024  # a small log can take longer than the soak to fill its first segment


def kib_in(path):
    words = subprocess.run(["du", "-sk", path], capture_output=True, check=False).stdout.split()
    return int(words[0]) if words else 0


class Usage:
    """Samples of a healthy cluster."""

    def __init__(self, k):
        self.k, self.samples = k, collections.defaultdict(list)
        self.parts = collections.defaultdict(list)

    def sample(self):
        k = self.k
        for name, brokers in (("all brokers", k.members), ("the broker that never restarts", [SURVIVOR])):
            pids = [k.pid(broker) for broker in brokers]
            self.samples[f"MiB of memory, {name}"].append(sum(map(processes.resident_bytes, pids)) >> 20)
            self.samples[f"descriptors, {name}"].append(sum(len(os.listdir(f"/proc/{p}/fd")) for p in pids))
        self.samples["MiB of disk"].append(sum(map(self.disk_bytes, k.members)) >> 20)
        print("   usage:", *(values[-1] for values in self.samples.values()))
        self.sample_parts()

    def sample_parts(self):
        """The total would hide a small part that grows. The journal has a fixed limit, and never shrinks."""
        k = self.k
        for folder in ("partitions", "state"):
            self.parts[f"{folder}/"].append(sum(kib_in(f"{k.data(one)}/{folder}") for one in k.members))
        for topic in LOGS:
            partitions = k.json("topic", "describe", topic)["partitions"]
            self.parts[topic].append(max(one["bytes"] for one in partitions) >> 10)
        print("   KiB:", ", ".join(f"{name} {values[-1]}" for name, values in self.parts.items()))

    def disk_bytes(self, broker):
        """Quarantined stores depend on which faults are drawn, so their number is checked instead."""
        lost, used = pathlib.Path(self.k.data(broker), "lost"), shutil.disk_usage(self.k.data(broker)).used
        c.require(len(list(lost.glob("*"))) <= MAX_QUARANTINED, f"{lost} has too many stores")
        return used - 1024 * kib_in(lost)

    def check(self):
        for name, values in self.samples.items():
            print("   {}: {:.0f}, then {:.0f}".format(name, *model.levels(values)))
        for name, values in self.parts.items():
            print("   KiB of {}: {:.0f}, then {:.0f}".format(name, *model.levels(values)))
        growing = [name for name, values in self.samples.items() if not model.levels_off(values)]
        growing += [name for name, values in self.parts.items() if not model.returns(values, ALLOWANCE_KIB)]
        c.require(not growing, f"these do not level off: {growing}")
        c.require(model.levels_off(self.samples[STEADY], 1.05), f"this does not level off: {STEADY}")
