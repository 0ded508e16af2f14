#!/usr/bin/python3
"""Runs every feature at once on five secure brokers under faults, and then restores their backups."""

import argparse
import collections
import os
import pathlib
import signal
import sys
import time

sys.path.insert(1, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import load
import model
import netns
import processes
from schedule import Schedule
from testbed import SURVIVOR, Testbed
from workloads import Workloads

MIN_MINUTES, LEVEL_MINUTES = 3, 30  # until retention has run, and until the caches are full


class Usage:
    """Samples of a healthy cluster."""

    def __init__(self, k):
        self.k, self.samples = k, collections.defaultdict(list)

    def sample(self):
        k = self.k
        for name, brokers in (("all brokers", k.members), ("the broker that never restarts", [SURVIVOR])):
            pids = [k.pid(broker) for broker in brokers]
            self.samples[f"MiB of memory, {name}"].append(sum(map(processes.resident_bytes, pids)) >> 20)
            self.samples[f"descriptors, {name}"].append(sum(len(os.listdir(f"/proc/{p}/fd")) for p in pids))
        disks = [os.statvfs(k.data(broker)) for broker in k.members]
        self.samples["MiB of disk"].append(sum((d.f_blocks - d.f_bfree) * d.f_frsize for d in disks) >> 20)
        print("   usage:", *(values[-1] for values in self.samples.values()))

    def check(self):
        for name, values in self.samples.items():
            print("   {}: {:.0f}, then {:.0f}".format(name, *model.levels(values)))
        growing = [name for name, values in self.samples.items() if not model.levels_off(values)]
        c.require(not growing, f"these do not level off: {growing}")


def run_faults(k, clients, usage, options):
    def sleep(seconds):
        until = time.monotonic() + seconds
        while (left := until - time.monotonic()) > 0:
            time.sleep(min(left, 0.5))
            clients.poll()

    schedule, until = Schedule(k, options.seed, sleep), time.monotonic() + 60 * options.minutes
    while time.monotonic() < until:
        schedule.step()
        clients.await_progress()
        k.await_health()
        usage.sample()
        clients.kill_workers()
    print("   faults:", ", ".join(f"{count} {name}" for name, count in sorted(schedule.counts.items())))


def soak(options):
    with Testbed() as k:
        clients, usage = Workloads(k, options.seed), Usage(k)
        with load.Load(k, 3, clients=2, rate=10) as native:
            k.on_cluster("topic", "set", load.TOPIC, *model.TIERED)
            native.flows()
            run_faults(k, clients, usage, options)
            native.flows()
            under_load = clients.back_up()
            if options.plant:
                k.on_cluster("topic", "trim", "events", "-p0", "--before=1", "--yes")
        clients.finish()
        last = clients.back_up()
        native_records = sorted(k.on_cluster("cat", load.TOPIC, "-f", r"%p %o %v\n").stdout.splitlines())
        k.dev("stop", *k.members)
        for broker in k.members:
            k.run("log", "verify", k.data(broker))
        archive = k.verify_archive()
        for backup in (under_load, last):
            k.restore(archive, backup.point)
            clients.check_restored(backup)
        restored = sorted(k.on_cluster("cat", load.TOPIC, "-f", r"%p %o %v\n").stdout.splitlines())
        c.require(restored == native_records, "the native clients' records differ after the restore")
        if options.minutes >= LEVEL_MINUTES:
            usage.check()


def main():
    parser = argparse.ArgumentParser(prog="tools/soak", description=__doc__)
    minutes = f"of faults (default 45); from {LEVEL_MINUTES}, the use of resources must level off"
    parser.add_argument("--minutes", type=float, default=45, help=minutes)
    parser.add_argument("--seed", type=int, default=1, help="decides the schedule (default 1)")
    parser.add_argument("--plant", action="store_true", help="delete one record, so that the soak must fail")
    options = parser.parse_args()
    if options.minutes < MIN_MINUTES:
        parser.error(f"--minutes must be at least {MIN_MINUTES}")
    if reason := netns.missing():
        sys.exit(f"tools/soak: needs network namespaces, and so root: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    sys.stdout.reconfigure(line_buffering=True)
    soak(options)
    print(f"tools/soak: passed ({options.minutes:g} minutes, seed {options.seed})")


if __name__ == "__main__":
    main()
