#!/usr/bin/env python3
"""The queue commands, and what the HTTP port shows of a queue."""

import base64
import datetime
import json
import os
import pathlib
import signal
import subprocess
import time

import cases
import cluster as c
import pytest
import web
from cluster import same
from queue_steps import create, work

pytestmark = pytest.mark.sanitizers


def test_failed_jobs_are_retried_and_die_and_return():
    with c.Cluster() as k:
        create(
            k, "q", "--max-deliveries=3", "--retry-delays=100ms,1s", "--dead-letter-topic=dead", partitions=3
        )
        k.on_cluster("queue", "create", "other", "--topic=q")
        for partition in range(3):
            web.produce(k, "q", b"k:good\nk:bad\n", "-K", ":", "-H", "h=v", "-p", str(partition))
        began = time.monotonic()
        tried = work(k, "q", "job=$(cat); echo $job$STRANDLOG_JOB_DELIVERIES; [ $job = good ]", "--jobs=4")
        same(sorted(tried), sorted([b"good1", b"bad1", b"bad2", b"bad3"] * 3))
        c.require(time.monotonic() - began > 1.1, "the retries were not delayed")
        letters = k.on_cluster("cat", "dead", "-f", r"%k %v %h\n").stdout.decode().splitlines()
        parts = (
            "k bad h=v",
            "errors.topic=q",
            "errors.offset=1",
            "errors.group=q",
            "errors.delivery.count=3",
        )
        c.require(len(letters) == 3 and all(part in letters[0] for part in parts), letters)

        for listed in (k.json("queue", "list"), web.api(k, 2, "queues")["queues"]):
            same(
                [(one["queue"], one["waiting"], one["dead"]) for one in listed],
                [("other", 6, 0), ("q", 0, 3)],
            )
            c.require(listed[0]["oldest_ms"] > 1000, listed)
        series = 'strandlog_queue_records{queue="q",state="dead"}'
        c.wait_for(
            "the metrics count them", lambda: sum(web.metrics(k, n).get(series, 0) for n in (1, 2, 3)) == 3
        )

        same([k.json("queue", "redrive", "q")["redriven"] for _ in range(2)], [3, 0])
        same(work(k, "q"), [b"bad"] * 3)
        same(len(k.on_cluster("cat", "q").stdout.split()), 6)
        same(len(work(k, "other")), 6)


def test_a_command_gets_headers_only_on_request():
    with c.Cluster(1) as k:
        create(k, "q")
        headers = ("trace-id=old", "Trace.ID=$(a)=b", "big=" + "x" * 4097, "größe=7")
        for options, wanted in (((), b"|||"), (("--headers",), b"$(a)=b|7||1")):
            web.produce(k, "q", b"job\n", *(word for one in headers for word in ("-H", one)))
            names = ("HEADER_TRACE_ID", "HEADER_GR____E", "HEADER_BIG", "OMITTED_HEADERS")
            script = 'echo "' + "|".join(f"$STRANDLOG_JOB_{name}" for name in names) + '"'
            same(work(k, "q", script, *options), [wanted])


def test_a_command_rejects_its_job_only_on_request():
    with c.Cluster(1) as k:
        create(k, "q", "--max-deliveries=2", "--retry-delays=0")
        for options, wanted in (((), b"64 64 65 65"), (("--reject-status=65",), b"64 64 65")):
            web.produce(k, "q", b"64\n65\n")
            same(sorted(work(k, "q", "code=$(cat); echo $code; exit $code", *options)), wanted.split())
        same(k.json("queue", "describe", "q")["dead"], 4)


def test_a_command_chooses_a_delay_that_outlives_the_leader():
    with c.Cluster(1) as k:
        create(k, "q", "--retry-delays=1h")
        web.produce(k, "q", b"0\n30d\nsoon\n")
        script = "[ $STRANDLOG_JOB_DELIVERIES = 2 ] || { echo $(cat) >&3; exit 1; }"
        worker = k.launch("-s", k.servers, "queue", "work", "q", "--delay-from-fd3", "--", "sh", "-c", script)

        def hours():
            times = [one["until"] for one in k.json("queue", "jobs", "q") if one["until"]]
            seconds = [datetime.datetime.fromisoformat(one).timestamp() for one in times]
            return [round((one - time.time()) / 3600) for one in seconds]

        c.wait_for("two jobs wait for their delays", lambda: hours() == [720, 1])
        worker.terminate()
        worker.wait(c.DEADLINE)
        k.dev("kill", 1)
        k.dev("start", 1)
        same(hours(), [720, 1])


def test_a_slow_job_keeps_its_lock_and_its_key():
    with c.Cluster(1) as k:
        create(k, "q", "--ordered", "--lock-timeout=12s")
        web.produce(k, "q", b"a:13\na:0\nb:0\nb:0\n", "-K", ":")
        # The slow job outlasts its lock's timeout, and the last job of the other key.
        script = f"""cd {k.work}; seconds=$(cat); sleep $seconds
            [ $seconds = 0 ] || until [ -e done.3 ]; do sleep 0.1; done
            echo $STRANDLOG_JOB_KEY$STRANDLOG_JOB_OFFSET; touch done.$STRANDLOG_JOB_OFFSET"""
        same(work(k, "q", script, "--jobs=4"), [b"b2", b"b3", b"a0", b"a1"])

        due_ms = time.time_ns() // 10**6 + 2000
        web.produce(k, "q", b"late\n", "-H", f"strandlog-not-before={due_ms}")
        c.require(int(work(k, "q", "date +%s%3N")[0]) >= due_ms, "it came too early")

        web.produce(k, "q", b"first\nsecond\n")
        command = ("sh", "-c", "cat; echo; sleep 2")
        worker = k.launch("-s", k.servers, "queue", "work", "q", "--", *command, stdout=subprocess.PIPE)
        same(worker.stdout.readline(), b"first\n")
        worker.send_signal(signal.SIGTERM)
        same(worker.wait(c.DEADLINE), 130)
        same(work(k, "q"), [b"second"])


def test_a_dead_job_waits_for_its_topic_and_needs_no_room_for_its_copy():
    with c.Cluster(1) as k:
        create(k, "q", "--max-deliveries=1", "--dead-letter-topic=dead")
        k.on_cluster("topic", "delete", "dead")
        large = base64.b64encode(os.urandom(200_000))
        web.produce(k, "q", large + b"\nsmall\n")
        worker = k.launch("-s", k.servers, "queue", "work", "q", "-q", "--until-empty", "--", "false")
        k.tells(1, "dead-letter-failed")
        k.on_cluster("queue", "delete", "q", "--yes", code=6)
        k.on_cluster("topic", "create", "dead", "--config=max.message.bytes=10000")
        same(worker.wait(c.DEADLINE), 0)
        same(k.on_cluster("cat", "dead").stdout.split(), [b"small"])
        k.tells(1, "dead-letter-too-large")
        k.on_cluster("topic", "set", "q", "cleanup.policy=compact,delete", "max.message.bytes=10000", "--yes")
        k.on_cluster("queue", "redrive", "q")
        same(work(k, "q"), [large, b"small"])


def test_expired_jobs_return_from_their_letters_one_by_one():
    with c.Cluster(1) as k:
        create(k, "q", "--max-deliveries=1", "--dead-letter-topic=dead")
        k.on_cluster("queue", "create", "letterless", "--topic=q", "--max-deliveries=1")
        large = base64.b64encode(os.urandom(200_000))
        for job in (b"chosen", b"first", large, b"last"):
            web.produce(k, "q", b"k:" + job, "-K", ":")
        work(k, "q", "false")
        work(k, "letterless", "false")
        k.on_cluster("queue", "redrive", "q", "q/0@0")
        same(work(k, "q"), [b"chosen"])
        k.on_cluster("topic", "trim", "q", "--before=4", "--yes")

        def redrive(name, code):
            done = k.on_cluster("queue", "redrive", name, "-o", "json", code=code)
            return list(json.loads(done.stdout).values())

        same([redrive("letterless", 7), redrive("letterless", 0)], [[0, 4, 0], [0, 0, 0]])
        k.on_cluster("topic", "set", "q", "cleanup.policy=compact", "--yes")
        k.on_cluster("queue", "redrive", "q", code=6)
        k.on_cluster("topic", "set", "q", "cleanup.policy=delete", "max.message.bytes=10000")
        same(redrive("q", 7), [2, 0, 1])
        k.on_cluster("topic", "set", "q", "max.message.bytes=1000000")
        same([redrive("q", 0), redrive("q", 0)], [[1, 0, 0], [0, 0, 0]])
        same(work(k, "q"), [b"first", b"last", large])
        same(k.json("queue", "describe", "q")["revivable"], 0)


def test_operators_pause_list_change_and_purge():
    with c.Cluster() as k:
        create(k, "q", "--max-deliveries=1")
        web.produce(k, "q", b"bad\nbad\nbad\n")
        work(k, "q", "false")
        k.on_cluster("queue", "set", "q", "--max-deliveries=3", "--retry-delays=1h")
        web.produce(k, "q", b"fails\nruns\nwaits\n")
        web.produce(k, "q", b"later\n", "--delay=1d")
        script = f"grep -q runs && until [ -e {k.path('go')} ]; do sleep 0.1; done"
        worker = k.launch("-s", k.servers, "queue", "work", "q", "-q", "--", "sh", "-c", script)

        def jobs(*flags):
            rows = k.json("queue", "jobs", "q", *flags)
            return [(one["offset"], one["count"], one["state"], one["failures"]) for one in rows]

        running = [(0, 3, "dead", None), (3, 1, "delayed", 1), (4, 1, "in_flight", 0)]
        c.wait_for("the second job runs", lambda: jobs()[:3] == running)
        same(k.json("queue", "jobs", "q", "--state=in_flight")[0]["client"].split("@")[0], str(worker.pid))
        same(jobs("--from=q/0@3", "--limit=1"), running[1:2])
        same(k.json("queue", "pause", "q")["paused"], True)
        pathlib.Path(k.path("go")).touch()
        c.wait_for("it has ended", lambda: k.json("queue", "describe", "q")["in_flight"] == 0)
        same(jobs("--state=waiting"), [(5, 1, "waiting", 0)])

        k.on_cluster("queue", "purge", "q", code=2)
        same(k.json("queue", "purge", "q", "--yes")["purged"], 3)
        k.on_cluster("queue", "redrive", "q", "q/0@1", "q/0@5", code=7)
        same(k.json("queue", "purge", "q", "--dead", "--yes")["purged"], 2)
        worker.kill()
        k.dev("kill", k.leader("q"))
        c.wait_for("a new leader", lambda: k.on_cluster("queue", "resume", "q", code=None).returncode == 0)
        same(work(k, "q"), [b"bad"])
        same(jobs(), [])


def test_the_json_api_does_the_same():
    with c.Cluster(1, {"http.anonymous.writes": "true"}) as k:
        create(k, "q", "--max-deliveries=1")
        web.produce(k, "q", b"a\nb\nc\n")
        work(k, "q", "false")
        same([(one["offset"], one["count"]) for one in web.api(k, 1, "queues/q/jobs/dead")["jobs"]], [(0, 3)])
        chosen = {"topic": "q", "partition": 0, "offset": 1}
        same(web.post(k, 1, "queues/q/redrive", chosen)["redriven"], 1)
        same(web.post(k, 1, "queues/q/purge", {})["purged"], 1)
        same(web.post(k, 1, "queues/q/redrive", {})["redriven"], 2)
        web.post(k, 1, "queues/q/configs", {"configs": {"share.delivery.count.limit": 7}})
        same(web.api(k, 1, "queues/q")["configs"]["share.delivery.count.limit"], "7")
        for status, path, body in (
            (404, "queues/none/purge", {}),
            (404, "queues/q/redrive", chosen | {"partition": 1}),
            (400, "queues/q/redrive", {"offset": 1}),
            (400, "queues/q/configs", {"configs": {"share.paused": "maybe"}}),
        ):
            web.post(k, 1, path, body, status)
        same(work(k, "q"), [b"a", b"c"])


def test_the_redrive_position_outlives_other_groups():
    with c.Cluster(1, {"offsets.retention": "1s"}) as k:
        create(k, "q", "--max-deliveries=1", "--dead-letter-topic=dead")
        web.produce(k, "q", b"job")
        work(k, "q", "false")
        same(k.json("queue", "redrive", "q")["redriven"], 1)
        k.on_cluster("offsets", "set", "younger", "q", "--to=end", "--yes")

        def groups():
            return k.on_cluster("group", "list", "-o", "names").stdout.split()

        c.wait_for("a younger group has expired", lambda: b"younger" not in groups())
        same(k.json("queue", "redrive", "q")["redriven"], 0)
        k.on_cluster("queue", "delete", "q", "--yes")
        c.wait_for("the position has expired", lambda: b"q.redrive" not in groups())


def test_redrive_waits_for_a_deleted_topic():
    with c.Cluster(1) as k:
        create(k, "q", "--max-deliveries=1", "--dead-letter-topic=dead", partitions=2)
        web.produce(k, "q", b"job", "-p", "1")
        work(k, "q", "false")
        k.on_cluster("topic", "delete", "q")
        k.on_cluster("queue", "redrive", "q", code=6)
        k.on_cluster("topic", "create", "q")
        same(k.json("queue", "redrive", "q")["redriven"], 1)
        same(work(k, "q", "cat; false"), [b"job"])
        k.on_cluster("topic", "delete", "q")
        k.on_cluster("queue", "redrive", "q", "--force", code=7)


def test_redrive_takes_no_original_from_a_recreated_topic():
    with c.Cluster(1) as k:
        create(k, "q", "--max-deliveries=1", "--dead-letter-topic=dead")
        k.on_cluster("topic", "set", "dead", "max.message.bytes=10000")
        web.produce(k, "q", base64.b64encode(os.urandom(20_000)))  # its letter has no copy
        work(k, "q", "false")
        k.on_cluster("topic", "delete", "q")
        k.on_cluster("topic", "create", "q")
        web.produce(k, "q", b"unrelated")
        k.on_cluster("queue", "redrive", "q", code=7)
        same(work(k, "q"), [b"unrelated"])


def test_a_running_job_outlives_its_leader():
    with c.Cluster() as k:
        create(k, "q", "--ordered", "--lock-timeout=10m")
        web.produce(k, "q", b"k:first\nk:second\n", "-K", ":")
        script = f"cat; echo; until [ -e {k.path('go')} ]; do sleep 0.1; done; echo done"
        words = ("-s", k.servers, "queue", "work", "q", "--until-empty", "--", "sh", "-c", script)
        worker = k.launch(*words, stdout=subprocess.PIPE)
        same(worker.stdout.readline(), b"first\n")
        try:
            time.sleep(0.5)
            same(k.json("queue", "describe", "q")["in_flight"], 1)  # which waits until the lock is stored
            k.dev("kill", k.leader("q"))
            c.wait_for(
                "the new leader has the lock",
                lambda: k.json("queue", "describe", "q", "--timeout=30s")["in_flight"],
            )
        finally:
            pathlib.Path(k.path("go")).touch()
        same(worker.communicate(timeout=c.DEADLINE)[0].split(), [b"done", b"second", b"done"])


def test_an_undeleted_topic_keeps_its_progress():
    with c.Cluster(1) as k:
        create(k, "q")
        web.produce(k, "q", b"done\n")
        same(work(k, "q"), [b"done"])
        web.produce(k, "q", b"left\n")
        old = k.json("topic", "list")[-1]["id"]
        c.wait_for("the job is in memory", lambda: k.counters(1).get("queue_window_records") == 1)
        k.on_cluster("topic", "delete", "q")
        c.wait_for("the memory is freed", lambda: k.counters(1)["queue_window_records"] == 0)
        k.on_cluster("topic", "create", "q")
        web.produce(k, "q", b"new\n")
        same(work(k, "q"), [b"new"])
        k.on_cluster("topic", "delete", "q")
        k.on_cluster("topic", "undelete", "q", "--id", old)
        same(work(k, "q"), [b"left"])


def test_mistakes_change_nothing():
    with c.Cluster(1) as k:
        k.on_cluster("queue", "work", "q", "--", "cat", code=3)
        create(k, "q")
        web.produce(k, "q", b"$(job)\n")
        k.on_cluster("offsets", "set", "group", "q", "--to", "0", "--yes")
        for code, words in (
            (6, "create q --topic q --dead-letter-topic dead"),
            (6, "create group --topic q --from end"),
            (3, "create new --topic missing"),
            (2, "create new"),
            (2, "create new --topic q --retry-delays soon"),
            (2, "create new --topic q --max-deliveries 0"),
            (2, "create new --topic q --dead-letter-topic q"),
            (2, "create new --topic q --dead-letter-topic __groups"),
            (2, "work q -- no-such-program"),
            (3, "redrive new"),
            (2, "redrive q 7"),
            (3, "redrive q q/1@0"),
            (2, "set q"),
            (2, "set q share.paused=maybe"),
            (3, "set new --max-deliveries 2"),
            (3, "pause new"),
            (3, "purge new --yes"),
            (3, "delete new"),
        ):
            k.on_cluster("queue", *words.split(), code=code)
        same(k.on_cluster("queue", "list", "-o", "names").stdout, b"q\n")
        same(work(k, "q"), [b"$(job)"])
        k.on_cluster("queue", "delete", "q", "--yes")
        same(k.json("queue", "create", "q", "--topic=q", "--from=start")["waiting"], 1)
        same(work(k, "q", "true", "-o", "jsonl"), [b'{"succeeded":1,"failed":0,"postponed":0}'])


if __name__ == "__main__":
    cases.main(__file__)
