#!/usr/bin/env python3
"""What crashes, outages, retention and growth do to the jobs of a queue with its default settings."""

import contextlib
import datetime
import os
import pathlib
import signal
import subprocess
import time

import cases
import cluster as c
import pytest
import web
from archive_steps import FAST, TIERED, await_eviction
from cluster import same
from queue_steps import await_condition, counts, create, work


def start_worker(k, name, script, *flags):
    """$job is the first line of the value. The script runs in the cluster's scratch directory."""
    script = f"cd {k.work}; read -r job; {script}"
    return k.launch("-s", k.servers, "queue", "work", name, "-q", *flags, "--", "sh", "-c", script)


def lines(k, name):
    path = pathlib.Path(k.path(name))
    return path.read_text().split() if path.exists() else []


def test_an_outage_delays_the_backlog_and_kills_none_of_it():
    with c.Cluster(1) as k:
        create(k, "q")
        web.produce(k, "q", b"job\n" * 50)
        start_worker(k, "q", "echo x >> attempts; [ -e up ] && echo x >> done", "--jobs=4")
        c.wait_for("every job has failed twice", lambda: len(lines(k, "attempts")) >= 100)
        pathlib.Path(k.path("up")).touch()
        c.wait_for("all are done", lambda: len(lines(k, "done")) == 50, deadline=300)
        same(counts(k)["dead"], 0)


@pytest.mark.long
def test_a_job_that_kills_its_worker_dies_alone():
    with c.Cluster() as k:
        create(k, "q", "--lock-timeout=3s", "--max-deliveries=2", partitions=3)
        for number in range(9):
            web.produce(k, "q", b"poison" if number == 4 else b"job%d" % number, "-p", str(number % 3))
        # Until the jobs are suspects, no other job ends before the poison acts.
        script = """if [ $job = poison ]; then sleep 0.5; echo x >> crashes; kill -9 $PPID; exec sleep 60; fi
            if [ $(cat crashes 2>/dev/null | wc -l) -lt 3 ]; then sleep 60; fi
            sleep 0.7; echo $job >> done"""

        def has_finished():
            return start_worker(k, "q", script, "--jobs=9", "--until-empty").wait(c.DEADLINE) == 0

        c.wait_for("the worker stops crashing", has_finished)
        same(len(set(lines(k, "done"))), 8)
        same(k.on_cluster("queue", "jobs", "q", "-o", "names").stdout, b"q/1@1\n")
        await_condition(k, 'has given up on jobs of queue "q" in q/1')
        c.wait_for(
            "a broker may stop", lambda: k.on_cluster("health", "--if-stop=1", code=None).returncode == 0
        )


def test_a_long_suspect_idles_its_worker_only_for_a_while():
    with c.Cluster(1) as k:
        create(k, "q", "--max-deliveries=1")
        web.produce(k, "q", b"long")
        script = "[ $job = long ] && echo $$ >> pids && exec sleep 600; echo $job >> done"
        for stop in range(3):  # as systemd does it, with a signal to each process
            worker = start_worker(k, "q", script)
            c.wait_for("the job runs", lambda stop=stop: len(lines(k, "pids")) > stop)
            worker.terminate()
            time.sleep(0.2)
            os.kill(int(lines(k, "pids")[-1]), signal.SIGTERM)
            worker.wait(c.DEADLINE)
        start_worker(k, "q", script, "--jobs=2")
        c.wait_for("the suspect runs", lambda: len(lines(k, "pids")) == 4)
        web.produce(k, "q", b"short")
        c.wait_for("the other slot is used", lambda: lines(k, "done") == ["short"])
        same(counts(k)["dead"], 0)


def has_ended(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].startswith("Z")
    return True


def test_a_job_ends_with_its_worker_or_its_time_limit():
    with c.Cluster(1) as k:
        create(k, "q", "--max-deliveries=1", "--lock-timeout=2s")
        web.produce(k, "q", b"job")
        worker = start_worker(k, "q", "sleep 600 & echo $! >> pids; wait")
        c.wait_for("the job runs", lambda: lines(k, "pids"))
        worker.send_signal(signal.SIGKILL)
        c.wait_for("its processes have ended", lambda: has_ended(lines(k, "pids")[0]))

        k.on_cluster("queue", "set", "q", "--lock-timeout=30s")
        script = "trap 'exit 0' TERM; sleep 600 & wait"
        words = ("queue", "work", "q", "--until-empty", "--job-timeout=1s", "--", "sh", "-c", script)
        c.require(b"failed with a timeout" in k.on_cluster(*words).stderr, "the job has not timed out")
        same(counts(k)["revivable"], 1)


def test_unfinished_jobs_hold_retention_by_age_but_not_by_size():
    with c.Cluster(1, {"retention.ms": "1000", "retention.check.interval": "200ms"}) as k:
        create(k, "q")
        k.on_cluster(
            "topic", "create", "table", "--config=cleanup.policy=compact,delete", "--config=segment.ms=500"
        )
        k.on_cluster("queue", "create", "other", "--topic=table")
        web.produce(k, "table", b"k:row", "-K", ":")
        web.produce(k, "q", b"reminder", "--delay=6s")
        await_condition(k, "for more than twice their retention")
        same(k.json("partition", "describe", "q/0")["holds"], [{"name": "queue q", "from": 0}])
        k.dev("kill", 1)
        k.dev("start", 1)
        same(work(k, "q"), [b"reminder"])
        same(work(k, "other"), [b"row"])
        c.wait_for("the finished job has expired", lambda: not k.on_cluster("cat", "q").stdout)

        k.on_cluster("topic", "set", "q", "retention.bytes=300000", "--yes")
        for _ in range(8):
            web.produce(k, "q", os.urandom(100_000).hex().encode(), "-z", "none")
        await_condition(k, 'has deleted unfinished jobs of queue "q"')


def test_new_partitions_and_topics_are_counted_without_a_worker():
    with c.Cluster(1) as k:
        create(k, "q")

        def await_waiting(count):
            series = 'strandlog_queue_records{queue="q",state="waiting"}'
            c.wait_for(f"{count} jobs wait", lambda: web.metrics(k, 1).get(series) == count)

        k.on_cluster("topic", "add-partitions", "q", "-p", "2")
        web.produce(k, "q", b"job\n" * 5, "-p", "1")
        await_waiting(5)
        k.on_cluster("topic", "delete", "q")
        k.on_cluster("topic", "create", "q")
        web.produce(k, "q", b"job\n" * 7)
        await_waiting(7)


@pytest.mark.long
def test_waiting_jobs_hold_up_no_others():
    with c.Cluster(1) as k:
        create(k, "q")
        create(k, "keyed", "--ordered")
        web.produce(k, "q", b"tomorrow\n" * 120_000, "--delay=1d")
        web.produce(k, "q", b"now")
        web.produce(k, "keyed", b"hot:bulk\n" * 120_000 + b"other:single\n", "-K", ":")
        start_worker(k, "q", "echo $job >> done")
        start_worker(k, "keyed", "[ $job = single ] || exec sleep 600; echo $job >> done", "--jobs=2")
        c.wait_for("both jobs have run", lambda: sorted(lines(k, "done")) == ["now", "single"])
        k.dev("kill", 1)
        k.dev("start", 1)
        web.produce(k, "q", b"again")
        c.wait_for("the next job has run", lambda: "again" in lines(k, "done"))
        same((counts(k)["delayed"], counts(k, "keyed")["dead"]), (120_000, 0))
        c.require(k.counters(1)["queue_window_records"] < 15_000, "the waiting jobs take memory")


def test_an_archive_outage_holds_up_no_local_job(archive, archive_path):
    with c.Cluster(1, archive | FAST) as k:
        k.on_cluster("topic", "create", "q", *(f"--config={one}" for one in TIERED))
        k.on_cluster("queue", "create", "q", "--topic=q", "--max-deliveries=1")
        web.produce(k, "q", b"archived")
        work(k, "q", "false")
        await_eviction(k, "q")
        k.dev("stop", 1)
        subprocess.run(["cp", "-a", archive_path, k.path("copy")], check=True)
        for file in archive_path.rglob("*"):
            if file.is_file():
                file.write_bytes(b"")
        k.dev("start", 1)
        k.on_cluster("queue", "redrive", "q", "--timeout=30s")
        web.produce(k, "q", b"local")
        start_worker(k, "q", "echo $job >> done")
        c.wait_for("the local job has run", lambda: lines(k, "done") == ["local"])
        subprocess.run(["cp", "-a", k.path("copy") + "/.", archive_path], check=True)
        c.wait_for("the archived job has run", lambda: lines(k, "done") == ["local", "archived"])


def test_a_restored_backlog_is_parked_like_any_other(archive):
    with c.Cluster(1, archive) as k:
        create(k, "q", "--ordered")
        web.produce(k, "q", b"hot:tomorrow", "-K", ":", "--delay=1d")
        web.produce(k, "q", b"hot:behind\n" * 20_000 + b"a:first\n" + b"hot:unread\n" * 60_000, "-K", ":")
        c.wait_for("the leader has stopped at the first due job", lambda: counts(k)["oldest_ms"] > 0)
        k.on_cluster("backup", "create")
        k.on_cluster("topic", "delete", "q")
        k.on_cluster("backup", "restore-topic", "q")
        web.produce(k, "q", b"b:second", "-K", ":")
        start_worker(k, "q", "echo $job >> done")
        c.wait_for("the other keys have run", lambda: lines(k, "done") == ["first", "second"])
        same(counts(k)["waiting"], 80_000)


def test_keys_stay_in_order_when_partitions_are_added():
    with c.Cluster() as k:
        create(k, "q", "--ordered", partitions=2)
        k.on_cluster("queue", "set", "q", "share.partition.growth.enable=true")
        for step, partitions in enumerate((3, 5, None)):
            web.produce(k, "q", b"".join(b"%d:%d-%d\n" % (key, key, step) for key in range(30)), "-K", ":")
            if partitions:
                k.on_cluster("topic", "add-partitions", "q", "-p", str(partitions))
                c.wait_for("leaders", lambda: k.all_led("q"), quietly=True)
                counts(k)  # every leader has seen the growth
        start_worker(k, "q", "echo $job >> done", "--jobs=4", "--until-empty").wait(c.DEADLINE)
        for key in range(30):
            same(
                [job for job in lines(k, "done") if job.startswith(f"{key}-")],
                [f"{key}-{n}" for n in range(3)],
            )


def test_no_spelling_of_a_time_runs_early():
    with c.Cluster(1) as k:
        create(k, "q", "--dead-letter-topic=dead")
        due = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
        for text in (due.isoformat(), str(due.timestamp() * 1000), str(int(due.timestamp())), "tomorrow"):
            web.produce(k, "q", b"job", "-H", f"strandlog-not-before={text}")
        c.wait_for("three wait", lambda: counts(k).items() >= {"delayed": 3, "dead": 1}.items())
        letter = k.on_cluster("cat", "dead", "-f", "%h").stdout
        c.require(b"ISO 8601" in letter, letter)


if __name__ == "__main__":
    cases.main(__file__)
