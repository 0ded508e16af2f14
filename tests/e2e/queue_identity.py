#!/usr/bin/env python3
"""Jobs that are cancelled, replaced, made due, postponed or put first, by the command and over HTTP."""

import cases
import cluster as c
import web
from cluster import same
from queue_steps import counts, create, has_urgent_job, work, work_until
from queue_workload import first_deliveries


def was(k, verb, *job):
    return k.json("queue", verb, "q", *job)["was"]


def test_an_operator_cancels_a_job_or_makes_it_due():
    with c.Cluster(1) as k:
        create(k, "q")
        web.produce(k, "q", b"cancelled\ndue\n", "--delay=1d")
        web.produce(k, "q", b"unwanted\nplain\n")

        same([was(k, "cancel", f"q/0@{offset}") for offset in (0, 2)], ["waiting", "waiting"])
        same(was(k, "make-due", "q/0@1"), "waiting")

        same(sorted(work(k, "q")), [b"due", b"plain"])
        same(was(k, "cancel", "q/0@3"), "finished")
        k.on_cluster("queue", "make-due", "q", "q/0@0", code=6)
        k.on_cluster("queue", "cancel", "q", "q/0@4", code=3)
        k.on_cluster("queue", "cancel", "other", "q/0@0", code=3)
        for wrong in ([], ["q/0@0-1"], ["q/0@0", "--key=a"]):
            k.on_cluster("queue", "cancel", "q", *wrong, code=2)
        assert b"key.index" in k.on_cluster("queue", "cancel", "q", "--key=a", code=None).stderr


def test_a_key_has_one_waiting_job_also_after_the_leaders_death():
    with c.Cluster() as k:
        create(k, "q", "--replace-by-key", partitions=3)
        web.produce(k, "q", b"a:old\nb:cancelled\nc:due\n", "-K:", "--delay=1d")
        web.produce(k, "q", b"a:new\nd:kept\n", "-K:")
        same(was(k, "cancel", "--key=b"), "waiting")
        same(was(k, "make-due", "--key=c"), "waiting")
        k.on_cluster("queue", "cancel", "q", "--key=unknown", code=3)

        k.dev("kill", k.leader("q"))

        same(sorted(work(k, "q")), [b"due", b"kept", b"new"])


def test_a_key_names_all_its_unfinished_jobs():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "q", "-c", "key.index=true")
        k.on_cluster("queue", "create", "q", "--topic=q")
        web.produce(k, "q", b"a:cancelled\nb:due\n" * 300, "-K:", "--delay=1d")
        web.produce(k, "q", b"a:finished", "-K:")
        same(work_until(k, "q", b"finished"), [b"finished"])

        same(k.json("queue", "cancel", "q", "--key=a")["offset"], 598)
        same(was(k, "make-due", "--key=b"), "waiting")

        same(work(k, "q"), [b"due"] * 300)


def test_a_topic_with_misplaced_keys_is_refused_and_stays_as_it_was():
    with c.Cluster(1) as k:
        create(k, "q", partitions=4)
        for partition in ("0", "1"):
            web.produce(k, "q", b"a:job", "-K:", "-p", partition)

        for words in (
            ("set", "q", "share.key.replace.enable=true"),
            ("create", "other", "--topic=q", "--from=start", "--replace-by-key"),
        ):
            assert b"key.partitioner" in k.on_cluster("queue", *words, code=2).stderr

        web.produce(k, "q", b"a:job\n", "-K:", "-p", "2")
        web.produce(k, "q", b"a:job\n", "-K:", "-p", "3")
        same(work(k, "q"), [b"job"] * 4)


def test_a_redrive_from_letters_skips_replaced_and_cancelled_jobs():
    with c.Cluster(1) as k:
        create(k, "q", "--replace-by-key", "--max-deliveries=1", "--dead-letter-topic=dead")
        web.produce(k, "q", b"a:old\nb:cancelled\nc:untouched\n", "-K:")
        work(k, "q", "false")
        k.on_cluster("topic", "trim", "q", "--before=end", "--yes")
        k.on_cluster("queue", "pause", "q")
        web.produce(k, "q", b"a:new\nb:\n", "-K:", "--tombstone")

        k.on_cluster("queue", "redrive", "q")

        k.on_cluster("queue", "resume", "q")
        same(work(k, "q"), [b"new", b"untouched"])


def test_urgent_jobs_pass_those_of_other_partitions():
    with c.Cluster(1) as k:
        create(k, "q", "--priorities", partitions=12)
        web.produce(k, "q", b"".join(b"%d:1\n" % key for key in range(6000)), "-K:")
        web.produce(k, "q", b"2\n" * 100, "--priority=3", "-p", "5")
        c.wait_for("they are indexed", lambda: has_urgent_job(k))

        ran = first_deliveries(k, 600)

        same(ran.count(2), 100)


def test_http_cancels_a_job_or_makes_it_due():
    with c.Cluster(1, {"http.anonymous.writes": "true"}) as k:
        create(k, "q", "--replace-by-key")
        web.produce(k, "q", b"a:cancelled\nb:due\n", "-K:", "--delay=1d")

        same(web.post(k, 1, "queues/q/cancel", {"topic": "q", "key": "a"})["was"], "waiting")
        second = {"topic": "q", "partition": 0, "offset": 1}
        same(web.post(k, 1, "queues/q/make-due", second)["was"], "waiting")

        same(work(k, "q"), [b"due"])
        web.post(k, 1, "queues/q/cancel", {"topic": "q", "key": "unknown"}, status=404)
        web.post(k, 1, "queues/q/cancel", {"topic": "q"}, status=400)


def test_priorities_count_only_in_a_queue_that_asks_for_them():
    with c.Cluster(1) as k:
        create(k, "q", "--priorities")
        k.on_cluster("queue", "create", "plain", "--topic=q")
        for value, flags in ((b"low", ["--priority=0"]), (b"usual", []), (b"urgent", ["--priority=3"])):
            web.produce(k, "q", value, *flags)
        web.produce(k, "q", b"unreadable", "-H", "strandlog-priority=high")
        c.wait_for("the last job is dead", lambda: counts(k)["dead"] == 1)

        same([job["priority"] for job in k.json("queue", "jobs", "q", "--state=waiting")], [0, 1, 3])
        same(work(k, "q"), [b"urgent", b"usual", b"low"])
        same(work(k, "plain"), [b"low", b"usual", b"urgent", b"unreadable"])
        k.on_cluster("produce", "q", "--priority=4", code=2)


def test_a_postponed_job_has_not_failed():
    with c.Cluster(1) as k:
        create(k, "q", "--max-deliveries=1")
        web.produce(k, "q", b"job")
        script = f"cd {k.work}; echo x >> tries; [ $(wc -l < tries) = 4 ] || exit 75; cat"

        same(work(k, "q", script, "--postpone-status=75", "--postpone-delay=10ms"), [b"job"])

        same(counts(k)["dead"], 0)


if __name__ == "__main__":
    cases.main(__file__)
