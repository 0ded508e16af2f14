"""The bank workload through a restore, and on tiered topics. Each takes any kind of archive."""

import random
import time

import bank_workload
import cluster as c
from archive_steps import FAST, TIERED, await_eviction, restore
from cluster import await_health, same


def restore_the_bank(settings):
    settings = settings | {"backup.interval": "1s", "backup.retention": "2s", "log.cleaner.backoff.ms": "500"}
    with c.Cluster(settings=settings) as k:
        transfers = bank_workload.create_bank(k, random.Random(1))
        workers = bank_workload.Workers(k)
        for broker in (1, 2):
            workers.run_until(len(transfers) * broker // 10)
            k.dev("kill", broker)
            k.dev("start", broker)
        workers.run_until(len(transfers) * 3 // 10)
        k.on_cluster("backup", "create")
        k.dev("kill", "all")
    with c.Cluster(4, settings) as k:
        flags = [f"--{name}={value}" for name, value in settings.items() if name.startswith("archive.s3")]
        k.run("backup", "verify", "--url", settings["archive.url"], *flags)
        restore(k, settings)
        offsets = {one["partition"]: one["offset"] for one in k.json("offsets", "get", "bank")}
        done = sorted(
            one[0] for n, end in offsets.items() for one in transfers[n :: bank_workload.WORKERS][:end]
        )
        c.report("transfers in the restore point", len(done), "")
        c.require(len(done) >= len(transfers) * 3 // 10, "it lacks committed transfers")
        ledger = [line.split() for line in k.on_cluster("cat", "ledger").stdout.splitlines()]
        same(sorted(int(line[0]) for line in ledger), sorted(2 * done))
        bank_workload.Workers(k).run_until(len(transfers))
        bank_workload.check(k, transfers)


def tier_the_bank(settings, outages):
    """`outages` are context managers. The workers read their input from the archive."""
    settings = settings | FAST | {"backup.interval": "1s", "backup.retention": "2s"}
    with c.Cluster(settings=settings) as k:
        transfers = bank_workload.create_bank(k, random.Random(1))
        for topic in ("transfers", "ledger"):
            k.on_cluster("topic", "set", topic, *TIERED)
        await_eviction(k, "transfers")
        k.run("dev", "backup", "2", k.path("stale"), "--dir", k.dir)
        workers = bank_workload.Workers(k)
        for broker, outage in enumerate(outages, 1):
            workers.run_until(len(transfers) * broker // 5)
            with outage():
                workers.kill(broker)
                k.dev("kill", broker)
                if broker == 1:
                    k.dev("wipe", broker)
                else:
                    k.run("dev", "restore-backup", "2", k.path("stale"), "--dir", k.dir)
                k.dev("start", broker)
                k.on_cluster("topic", "set", "ledger", f"local.retention.ms={200 * broker}")
                time.sleep(3)
            await_health(k)
        workers.run_until(len(transfers))
        await_eviction(k, "ledger")
        k.on_cluster("backup", "create")
        bank_workload.check(k, transfers)
        k.dev("kill", "all")
    with c.Cluster(1, settings) as k:
        flags = [f"--{name}={value}" for name, value in settings.items() if name.startswith("archive.s3")]
        k.run("backup", "verify", "--url", settings["archive.url"], *flags)
        restore(k, settings)
        c.require(all(one["bytes"] < one["remote_bytes"] for one in k.partitions("ledger")), "it was copied")
        bank_workload.check(k, transfers)
