#!/usr/bin/env python3
"""A queue forgets no job and no key's order, and confuses no jobs with those of an earlier queue."""

import pathlib

import cases
import cluster as c
import pytest
import web
from cluster import same
from queue_steps import await_counts, counts, create, work
from queue_workload import Workers


@pytest.mark.parametrize("state", ["delayed", "dead"])
def test_every_second_job_fails(state):
    """Before feature level 24, a queue stopped at 400,000 ranges."""
    failing = 250_000
    with c.Cluster(1) as k:
        create(k, "q", "--retry-delays=1h" if state == "delayed" else "--max-deliveries=1")
        web.produce(k, "q", b"1\n99\n" * failing)
        (worker,) = Workers(k, 1, 1000).running
        await_counts(k, waiting=0, in_flight=0, **{state: failing})
        worker.kill()

        k.dev("kill", 1)
        k.dev("start", 1)

        await_counts(k, waiting=0, in_flight=0, **{state: failing})
        if state == "dead":
            k.on_cluster("queue", "redrive", "q")
            same(counts(k)["waiting"], failing)


def test_a_running_job_holds_its_key_through_compaction_and_a_new_leader():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "q", "-c", "cleanup.policy=compact")
        k.on_cluster("queue", "create", "q", "--topic=q", "--ordered", "--lock-timeout=1h")
        ran = pathlib.Path(k.path("ran"))
        ran.touch()
        script = f"""cd {k.work}; read -r job; echo $job >> ran
            while [ $job = first ] && [ ! -e go ]; do sleep 0.05; done"""
        k.launch("-s", k.servers, "queue", "work", "q", "-q", "--jobs=3", "--", "sh", "-c", script)

        def run(line):
            web.produce(k, "q", line, "-K:")
            c.wait_for("the job runs", lambda: line.split(b":")[1] in ran.read_bytes().split())

        run(b"a:first")
        web.produce(k, "q", b"a:second", "-K:")
        k.on_cluster("topic", "compact", "q")
        k.on_cluster("partition", "transfer-leader", "q/0", "--to", str(k.leader("q") % 3 + 1))

        run(b"b:marker")
        same(ran.read_text().split(), ["first", "marker"])
        pathlib.Path(k.path("go")).touch()
        c.wait_for("the second job runs", lambda: "second" in ran.read_text())


def test_partitions_are_added_only_with_consent_and_without_a_distant_job():
    with c.Cluster(1) as k:
        create(k, "q", "--ordered")
        web.produce(k, "q", b"a:now", "-K:")
        web.produce(k, "q", b"b:distant", "-K:", "--delay=30d")

        grow = ("topic", "add-partitions", "q", "-p", "4")
        assert b"stop the producers" in k.on_cluster(*grow, code=6).stderr
        k.on_cluster("queue", "set", "q", "share.partition.growth.enable=true")
        assert b"long delay" in k.on_cluster(*grow, code=6).stderr

        k.on_cluster("queue", "make-due", "q", "q/0@1")
        k.on_cluster(*grow)
        web.produce(k, "q", b"b:later", "-K:", "-p", "3")
        same(work(k, "q")[-1], b"later")


def test_a_redrive_skips_the_letters_of_a_deleted_queue():
    flags = ("--max-deliveries=1", "--dead-letter-topic=dead")
    with c.Cluster(1) as k:
        create(k, "q", *flags)
        web.produce(k, "q", b"old")
        work(k, "q", "false")
        k.on_cluster("queue", "delete", "q", "--yes")
        k.on_cluster("queue", "create", "q", "--topic=q", "--from=end", *flags)
        web.produce(k, "q", b"new")
        work(k, "q", "false")
        same(k.on_cluster("cat", "dead").stdout.split(), [b"old", b"new"])

        k.on_cluster("queue", "redrive", "q")

        same(work(k, "q"), [b"new"])


def test_a_redrive_does_not_replace_the_newer_job_of_a_key():
    with c.Cluster(1) as k:
        create(k, "q", "--max-deliveries=1", "--dead-letter-topic=dead")
        k.on_cluster("queue", "create", "reminders", "--topic=q", "--replace-by-key")
        web.produce(k, "q", b"a:old", "-K:")
        work(k, "q", "false")
        web.produce(k, "q", b"a:new", "-K:")
        k.on_cluster("topic", "trim", "q", "--before=1", "--yes")

        assert b"index of keys" in k.on_cluster("queue", "redrive", "q", code=6).stderr

        same(work(k, "reminders"), [b"new"])


def test_a_queue_on_a_topic_with_records_must_say_where_it_starts():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t")
        web.produce(k, "t", b"early")

        assert b"--from" in k.on_cluster("queue", "create", "q", "--topic=t", code=2).stderr

        same(k.json("queue", "list"), [])
        for name, jobs in (("start", [b"early"]), ("end", [])):
            k.on_cluster("queue", "create", name, "--topic=t", f"--from={name}")
            same(work(k, name), jobs)


def test_a_delay_in_place_of_a_time_makes_the_job_dead():
    with c.Cluster(1) as k:
        create(k, "q")
        for value in (b"60000", b"0"):
            web.produce(k, "q", value, "-H", f"strandlog-not-before={value.decode()}")

        same(work(k, "q"), [b"0"])

        same(k.on_cluster("queue", "jobs", "q", "--state=dead", "-o", "names").stdout, b"q/0@0\n")


if __name__ == "__main__":
    cases.main(__file__)
