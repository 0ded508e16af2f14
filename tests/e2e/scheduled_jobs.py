#!/usr/bin/env python3
"""What scheduled jobs cost, and what becomes of their index."""

import os
import pathlib
import random
import shutil
import time

import cases
import cluster as c
import confluent_kafka
import processes
import pytest
import web
from archive_steps import FAST, TIERED, await_eviction
from cluster import same
from queue_steps import counts, create, work_until

DAY_MS = 86_400_000
IDEMPOTENT = {"enable.idempotence": True}


def now_ms():
    return time.time_ns() // 10**6


def send(k, jobs, **configs):
    """Each job is a key, a value and a time."""
    producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "log_level": 0, **configs})
    for number, (key, value, due_ms) in enumerate(jobs):
        producer.produce("q", value, key, headers={"strandlog-not-before": str(due_ms)})
        if number % 20_000 == 0:
            producer.flush(c.DEADLINE)
    same(producer.flush(c.DEADLINE), 0)


def await_counts(k, **wanted):
    c.wait_for(f"the queue has {wanted}", lambda: counts(k).items() >= wanted.items(), quietly=True)


def send_due_and_parked(k, batch_bytes, batches, due):
    """Each batch has four jobs, and at most one of them is due."""
    # Without a worker, the second of these stays parked. So does every job with a later time.
    web.produce(k, "q", b"first\nsecond\n", "--delay=3s")
    await_counts(k, waiting=2)
    earliest, chance = now_ms(), random.Random(1)
    chosen = set(chance.sample(range(0, 4 * batches, 4), due))
    jobs = (
        (
            None,
            os.urandom(batch_bytes // 4 - 100),
            earliest + chance.randrange(100) + DAY_MS * (job not in chosen),
        )
        for job in range(4 * batches)
    )
    send(k, jobs, **{"batch.num.messages": 4, "linger.ms": 100})
    await_counts(k, waiting=due + 2, delayed=4 * batches - due)


def run_waiting_jobs(k):
    worker = k.launch("-s", k.servers, "queue", "work", "q", "-q", "--jobs=4", "--", "true")
    await_counts(k, waiting=0, in_flight=0)
    worker.terminate()
    worker.wait(c.DEADLINE)


@pytest.mark.parametrize("batch_bytes", [16_000, 100_000])
def test_a_local_job_reads_at_most_twice_its_batch(batch_bytes):
    with c.Cluster(1, {"tail.cache.bytes": "1MiB", "scrub.interval": "0"}) as k:
        create(k, "q")
        send_due_and_parked(k, batch_bytes, 60_000_000 // batch_bytes, 100)
        k.dev("stop", 1)
        k.dev("start", 1)
        await_counts(k, waiting=102)
        before = processes.bytes_read(k.pid(1))
        run_waiting_jobs(k)
        batches = (processes.bytes_read(k.pid(1)) - before) / 100 / batch_bytes
        print(f"   a due job has read {batches:.2f} times its batch")
        c.require(0.5 < batches <= 2, batches)


@pytest.mark.parametrize("batch_bytes", [16_000, 100_000])
def test_an_archived_job_downloads_at_most_twice_its_batch_at_a_new_leader(archive, batch_bytes):
    with c.Cluster(3, archive | FAST | {"balance.enable": "false"}) as k:
        k.on_cluster("topic", "create", "q", *(f"--config={one}" for one in TIERED))
        k.on_cluster("queue", "create", "q", "--topic=q")
        send_due_and_parked(k, batch_bytes, 30_000_000 // batch_bytes, 100)
        await_eviction(k, "q")
        old = k.leader("q")
        others = {1, 2, 3} - {old}
        k.dev("kill", old)
        await_counts(k, waiting=102)

        def downloaded():
            return sum(k.counters(one).get("tiered_downloaded_bytes_total", 0) for one in others)

        before = downloaded()
        run_waiting_jobs(k)
        batches = (downloaded() - before) / 100 / batch_bytes
        print(f"   a due job has downloaded {batches:.2f} times its batch")
        c.require(0.5 < batches <= 2, batches)


def test_a_new_leader_reads_the_archived_retries_of_an_ordered_queue_together(archive):
    with c.Cluster(1, archive | FAST) as k:
        k.on_cluster("topic", "create", "q", *(f"--config={one}" for one in TIERED))
        k.on_cluster("queue", "create", "q", "--topic=q", "--ordered", "--retry-delays=1h")
        send(k, ((b"%d" % key, b"%d" % (key % 2), 0) for key in range(600)), **{"batch.num.messages": 1})
        worker = k.launch("-s", k.servers, "queue", "work", "q", "-q", "--jobs=8", "--", "grep", "-q", "0")
        await_counts(k, delayed=300, waiting=0, in_flight=0)
        worker.terminate()
        await_eviction(k, "q")
        k.dev("stop", 1)
        k.dev("start", 1)
        expect_only_a_new_key_runs(k, b"new")
        downloads = k.counters(1)["archive_get_requests_total"]
        c.require(downloads < 150, f"{downloads} downloads")


def send_reminders(k, keys):
    """Each key has a job for tomorrow, and one for now behind it."""
    tomorrow = now_ms() + DAY_MS
    send(k, ((b"%d" % key, b"waits", due) for key in range(keys) for due in (tomorrow, 0)), **IDEMPOTENT)


def expect_only_a_new_key_runs(k, name):
    send(k, [(b"7", b"waits", 0), (name, name, 0)], **IDEMPOTENT)
    same(work_until(k, "q", name), [name])


@pytest.mark.sanitizers
def test_waiting_keys_outlive_their_leader_and_their_index():
    with c.Cluster(3, {"balance.enable": "false"}) as k:
        create(k, "q", "--ordered")
        send_reminders(k, 60_000)
        expect_only_a_new_key_runs(k, b"first")
        old = k.leader("q")
        k.dev("kill", old)
        expect_only_a_new_key_runs(k, b"second")
        k.dev("stop", *({1, 2, 3} - {old}))
        for broker in (1, 2, 3):
            shutil.rmtree(f"{k.data(broker)}/state")
        k.dev("start", 1, 2, 3)
        expect_only_a_new_key_runs(k, b"third")
        await_counts(k, delayed=60_000, waiting=60_003)
        leader = k.leader("q")
        c.wait_for("no job takes memory", lambda: k.counters(leader)["queue_window_records"] == 0)


def test_a_job_runs_when_compaction_has_removed_the_one_before_it():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "q", "--config=cleanup.policy=compact")
        k.on_cluster("queue", "create", "q", "--topic=q", "--ordered")
        send(k, [(b"a", b"superseded", now_ms() + DAY_MS), (b"a", b"now", 0)])
        await_counts(k, delayed=1, waiting=1)
        k.on_cluster("topic", "compact", "q")
        same(work_until(k, "q", b"now"), [b"now"])
        await_counts(k, delayed=0, waiting=0)


def size_of(file):
    try:
        return file.stat().st_size
    except FileNotFoundError:  # a compaction has removed it
        return 0


@pytest.mark.long
@pytest.mark.parametrize(
    "words", [("queue", "purge"), ("queue", "delete"), ("topic", "delete")], ids="-".join
)
def test_every_replica_frees_the_index(words):
    def sizes():
        rows = [file for broker in (1, 2, 3) for file in pathlib.Path(k.data(broker), "state").glob("*.sst")]
        indexes = [k.counters(broker).get("queue_index_bytes", 0) for broker in (1, 2, 3)]
        return sum(map(size_of, rows)), indexes

    with c.Cluster(3, FAST) as k:
        create(k, "q", "--ordered")
        send_reminders(k, 60_000)
        c.wait_for("every replica has its index", lambda: min(sizes()[1]) > 2_000_000, quietly=True)
        k.on_cluster(*words, "q", *["--yes"] * ("queue" in words))
        c.wait_for("they are gone", lambda: sizes()[0] < 500_000 and max(sizes()[1]) < 10_000, quietly=True)


if __name__ == "__main__":
    cases.main(__file__)
