#!/usr/bin/python3
"""Runs every feature at once on five secure brokers under faults, and then restores their backups."""

import argparse
import collections
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

sys.path.insert(1, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import load
import model
import netns
import processes
from probe import Probe
from schedule import Schedule
from standby import Standby
from testbed import SURVIVOR, Testbed
from workloads import Workloads

MIN_MINUTES, LEVEL_MINUTES = 3, 30  # until retention has run, and until the caches are full
EXPIRY_MINUTES = 10
STEADY = "MiB of memory, the broker that never restarts"  # it has little noise, and so a tighter limit
MAX_QUARANTINED = 3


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
        self.samples["MiB of disk"].append(sum(map(self.disk_bytes, k.members)) >> 20)
        print("   usage:", *(values[-1] for values in self.samples.values()))

    def disk_bytes(self, broker):
        """Quarantined stores depend on which faults are drawn, so their number is checked instead."""
        lost, used = pathlib.Path(self.k.data(broker), "lost"), shutil.disk_usage(self.k.data(broker)).used
        c.require(len(list(lost.glob("*"))) <= MAX_QUARANTINED, f"{lost} has too many stores")
        words = subprocess.run(["du", "-sB1", lost], capture_output=True, check=False).stdout.split()
        return used - (int(words[0]) if words else 0)

    def check(self):
        for name, values in self.samples.items():
            print("   {}: {:.0f}, then {:.0f}".format(name, *model.levels(values)))
        growing = [name for name, values in self.samples.items() if not model.levels_off(values)]
        c.require(not growing, f"these do not level off: {growing}")
        c.require(model.levels_off(self.samples[STEADY], 1.05), f"this does not level off: {STEADY}")


def run_faults(k, clients, standby, usage, options):
    def sleep(seconds):
        until = time.monotonic() + seconds
        while (left := until - time.monotonic()) > 0:
            time.sleep(min(left, 0.5))
            clients.poll()

    probe = Probe(k)
    schedule, until = Schedule(k, options.seed, sleep, probe), time.monotonic() + 60 * options.minutes
    while time.monotonic() < until:
        committed = clients.commit_idle_group()
        schedule.step()
        probe.write_and_read()
        clients.await_progress()
        standby.await_progress(clients)
        k.await_health()
        clients.check_idle_group(committed)
        usage.sample()
        clients.kill_workers()
    print("   faults:", ", ".join(f"{count} {name}" for name, count in sorted(schedule.counts.items())))


def native_records(k):
    return set(k.on_cluster("cat", load.TOPIC, "-f", r"%p %o %v\n").stdout.splitlines())


def soak(options):
    with Testbed() as k, Standby(k) as standby:
        clients, usage = Workloads(k, options.seed), Usage(k)
        standby.start_links()
        with load.Load(k, 3, clients=2, rate=10) as native:
            k.on_cluster("topic", "set", load.TOPIC, *model.TIERED)
            native.flows()
            first_point = k.json("backup", "create")["time"]
            run_faults(k, clients, standby, usage, options)
            if options.minutes >= EXPIRY_MINUTES:
                c.require(k.points()[0]["time"] > first_point, "restore points do not expire")
            k.keep_restore_points()
            native.flows()
            native_early = native_records(k)
            with clients.jobs_waiting():
                under_load = clients.back_up()
            if options.plant:
                k.on_cluster("topic", "trim", "events", "-p0", "--before=1", "--yes")
        clients.finish()
        standby.finish(clients)
        last = clients.back_up()
        native_all = native_records(k)
        k.dev("stop", *k.members)
        for broker in k.members:
            k.run("log", "verify", k.data(broker))
        archive = k.verify_archive()
        for backup, confirmed in ((under_load, native_early), (last, native_all)):
            k.restore(archive, backup.point)
            clients.check_restored(backup)
            c.require(confirmed <= native_records(k) <= native_all, "the restore has other native records")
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
