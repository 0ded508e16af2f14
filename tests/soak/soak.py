#!/usr/bin/env python3
"""Runs every feature at once on five secure brokers under faults, and then restores their backups."""

import argparse
import pathlib
import signal
import sys
import time

sys.path.insert(1, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import load
import model
import netns
from probe import Probe
from schedule import Schedule
from standby import Standby
from state import State, require_same
from testbed import Testbed
from usage import Usage
from workloads import Workloads

MIN_MINUTES, LEVEL_MINUTES = 3, 30  # until retention has run, and until the caches are full
EXPIRY_MINUTES = 10


def run_faults(k, clients, standby, state, usage, options):
    def sleep(seconds):
        until = time.monotonic() + seconds
        while (left := until - time.monotonic()) > 0:
            time.sleep(min(left, 0.5))
            clients.poll()

    probe = Probe(k)
    schedule, until = Schedule(k, options.seed, sleep, probe), time.monotonic() + 60 * options.minutes
    while time.monotonic() < until:
        committed, expected = clients.commit_idle_group(), state.change()
        schedule.step()
        probe.write_and_read()
        clients.await_progress()
        standby.await_progress(clients)
        k.await_health()
        clients.check_idle_group(committed)
        require_same(state.read(), expected, "after the fault")
        usage.sample()
        clients.kill_workers()
    print("   faults:", ", ".join(f"{count} {name}" for name, count in sorted(schedule.counts.items())))
    if options.minutes >= LEVEL_MINUTES:
        c.require(not schedule.omitted_faults(), f"these faults never ran: {schedule.omitted_faults()}")


def native_records(k):
    return set(k.on_cluster("cat", load.TOPIC, "-f", r"%p %o %v\n").stdout.splitlines())


def soak(options):
    with Testbed() as k, Standby(k) as standby:
        clients, usage = Workloads(k, options.seed), Usage(k)
        state = State(k)
        standby.start_links()
        with load.Load(k, 3, clients=2, rate=10) as native:
            k.on_cluster("topic", "set", load.TOPIC, *model.TIERED, "--yes")
            native.flows()
            first_point = k.json("backup", "create")["time"]
            run_faults(k, clients, standby, state, usage, options)
            if options.minutes >= EXPIRY_MINUTES:
                c.require(k.points()[0]["time"] > first_point, "restore points do not expire")
            k.keep_restore_points()
            native.flows()
            native_early, early_state = native_records(k), state.read()
            with clients.jobs_waiting():
                under_load = clients.back_up()
            if options.plant:
                k.on_cluster("topic", "trim", "events", "-p0", "--before=1", "--yes")
        clients.finish()
        standby.finish(clients)
        last = clients.back_up()
        native_all, last_state = native_records(k), state.read_at_rest()
        k.dev("stop", *k.members)
        for broker in k.members:
            k.run("log", "verify", k.data(broker))
        archive = k.verify_archive()
        restores = ((under_load, native_early, early_state), (last, native_all, last_state))
        for backup, confirmed, expected in restores:
            k.restore(archive, backup.point)
            require_same(state.read_at_rest(), expected, f"after the restore of {backup.point['time']}")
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
