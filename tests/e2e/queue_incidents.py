#!/usr/bin/env python3
"""What the queue commands do during incidents and after mistakes."""

import base64
import json
import os
import pathlib
import subprocess

import cases
import cluster as c
import confluent_kafka
import web
from cluster import same
from queue_steps import await_condition, counts, create, work


def test_a_purge_ends_the_jobs_behind_an_open_transaction():
    with c.Cluster(1) as k:
        create(k, "q")
        producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "transactional.id": "t"})
        producer.init_transactions(c.DEADLINE)
        producer.begin_transaction()
        producer.produce("q", b"open")
        same(producer.flush(c.DEADLINE), 0)
        web.produce(k, "q", b"a\nb\n")
        same(k.json("queue", "purge", "q", "--yes")["purged"], 3)
        producer.produce("q", b"aborted")
        same(producer.flush(c.DEADLINE), 0)
        producer.abort_transaction(c.DEADLINE)
        web.produce(k, "q", b"new")
        same(work(k, "q"), [b"new"])


def test_a_pause_shows_while_a_partition_has_no_leader():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "q", "-r1")
        k.on_cluster("queue", "create", "q", "--topic=q")
        k.dev("stop", k.leader("q"))
        said = k.on_cluster("queue", "pause", "q", code=4).stderr
        c.require(b"the change is stored" in said and b"q/0 has no leader" in said, said)
        (listed,) = json.loads(k.on_cluster("queue", "list", "-o", "json", code=7).stdout)
        same((listed["paused"], listed["complete"]), (True, False))


def test_a_letter_without_its_record_shows_in_health():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "dead", "--config=max.message.bytes=10000")
        create(k, "q", "--max-deliveries=1", "--dead-letter-topic=dead")
        web.produce(k, "q", base64.b64encode(os.urandom(50_000)))
        work(k, "q", "false")
        await_condition(k, "without the oversized job")


def test_a_letter_does_not_die_of_its_jobs_unreadable_time():
    with c.Cluster(1) as k:
        create(k, "dead")
        create(k, "q", "--dead-letter-topic=dead")
        web.produce(k, "q", b"job", "-H", "strandlog-not-before=tomorrow")
        c.wait_for("the job is dead", lambda: counts(k)["dead"] == 1)
        same(work(k, "dead"), [b"job"])


def test_a_script_without_its_interpreter_takes_no_job():
    with c.Cluster(1) as k:
        create(k, "q")
        web.produce(k, "q", b"job")
        script = pathlib.Path(k.path("script"))
        script.touch(0o755)
        words = ("queue", "work", "q", "--until-empty", "--", str(script))
        for first_line in (b"#!/no/python\n", b"#!/bin/sh\r\n"):
            script.write_bytes(first_line)
            said = k.on_cluster(*words, code=1).stderr
            c.require(b"interpreter" in said, said)
        script.write_bytes(b"#! /bin/sh -e\necho $STRANDLOG_JOB_DELIVERIES\n")
        same(k.on_cluster(*words).stdout, b"1\n")


def test_a_closed_output_fails_no_job():
    with c.Cluster(1) as k:
        create(k, "q", "--max-deliveries=1")
        worker = k.launch("-s", k.servers, "queue", "work", "q", "--", "cat", stdout=subprocess.PIPE)
        worker.stdout.close()
        web.produce(k, "q", b"a\nb\n")
        c.wait_for("the worker exits, or a job dies", lambda: worker.poll() is not None or counts(k)["dead"])
        same(sorted(work(k, "q")), [b"a", b"b"])


if __name__ == "__main__":
    cases.main(__file__)
