#!/usr/bin/env python3
"""A bank-transfer pipeline while workers, leaders and coordinators are killed and a disk is wiped."""

import itertools
import random
import time

import cases
import cluster as c
import pytest
from bank_workload import TRANSFERS, WORKERS, Workers, check, create_bank


@pytest.mark.parametrize(
    "count", [pytest.param(600, id="short"), pytest.param(TRANSFERS, id="full", marks=pytest.mark.long)]
)
def test_totals_hold_through_kills_and_a_wipe(count):
    chance = random.Random(1)
    with c.Cluster(settings={"log.cleaner.backoff.ms": "500"}) as k:
        transfers = create_bank(k, chance, count)
        workers = Workers(k)
        rounds = max(3, count // 4000)
        for step, broker in zip(range(rounds), itertools.cycle((1, 2, 3))):
            workers.run_until(count * (step + 1) // (rounds + 2))
            # Every broker leads partitions, and coordinates transactions in its part of __groups.
            c.wait_for("healthy", lambda: k.on_cluster("health", code=None).returncode == 0, quietly=True)
            for worker in chance.sample(range(WORKERS), 3):
                workers.kill(worker)
            k.dev("kill", broker)
            if step % 4 == 1:
                k.dev("wipe", broker)
            time.sleep(chance.uniform(0, 2))
            k.dev("start", broker)
        workers.run_until(count)
        print(f"   {rounds} brokers and {3 * rounds} workers killed; {workers.exits} workers failed")
        check(k, transfers)


if __name__ == "__main__":
    cases.main(__file__)
