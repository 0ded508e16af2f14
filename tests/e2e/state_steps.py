"""Three applications that lose two disks or all three, and must then do what the plan has said."""

import collections
import json
import subprocess

import cluster as c
import confluent_kafka
import web
from archive_steps import FAST, directory, restore
from cluster import await_health, same
from queue_steps import counts

INPUTS = 90
# The outputs of the last third fill more than one object of the archive.
OUTPUT_BYTES = 400_000


def read_as_group(k):
    """Returns the numbers that the librdkafka group had not committed yet."""
    config = {"bootstrap.servers": k.kafka_servers, "group.id": "reader", "log_level": 0}
    consumer = confluent_kafka.Consumer(
        config | {"auto.offset.reset": "earliest", "enable.auto.commit": False, "enable.partition.eof": True}
    )
    consumer.subscribe(["events"])
    numbers = []
    while not (message := consumer.poll(c.DEADLINE)).error():
        numbers.append(int(message.value()))
    if numbers:
        consumer.commit(asynchronous=False)
    consumer.close()
    return numbers


def lines(numbers):
    return b"".join(b"%d\n" % number for number in numbers)


def work(k, script="cat; echo"):
    """Runs the jobs that are due, and returns the words of their output."""
    words = [k.tool, "-s", k.servers, "queue", "work", "q", "--", "sh", "-c", script]
    with subprocess.Popen(words, env=k.env, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as worker:
        try:
            c.wait_for(
                "no job is due",
                lambda: counts(k).items() >= {"waiting": 0, "in_flight": 0, "dying": 0}.items(),
                quietly=True,
            )
        finally:
            worker.terminate()
        return worker.stdout.read().split()


def work_a_round(k, pipeline, number):
    """Of its three jobs, one succeeds, one dies and one is scheduled."""
    pipeline(k, (number + 1) * INPUTS // 3, OUTPUT_BYTES if number == 2 else 10)
    same(read_as_group(k), list(range(10 * number, 10 * number + 10)))
    if number == 2:
        return
    web.produce(k, "events", lines(range(10 * number + 10, 10 * number + 20)))
    web.produce(k, "jobs", b"later\n", "-H", "strandlog-not-before=99999999999999")
    web.produce(k, "jobs", b"good%d\nbad%d\n" % (number, number))
    same(work(k, "grep good"), [b"good%d" % number])


def prepare(k, pipeline, works_after_the_point):
    """Broker 3 has the first round, and the restore point has the second."""
    for topic in ("in", "out", "events", "jobs"):
        k.on_cluster("topic", "create", topic)
    k.on_cluster("queue", "create", "q", "--topic=jobs", "--max-deliveries=1", "--dead-letter-topic=dead")
    web.produce(k, "in", lines(range(INPUTS)))
    web.produce(k, "events", lines(range(10)))
    work_a_round(k, pipeline, 0)
    k.on_cluster("backup", "create")
    await_health(k)
    k.dev("stop", 3)
    work_a_round(k, pipeline, 1)
    web.produce(k, "jobs", b"good waiting\n")
    k.on_cluster("backup", "create")
    if works_after_the_point:
        work_a_round(k, pipeline, 2)


def archived_outputs(root):
    return sum(path.stat().st_size for path in root.rglob("*") if path.is_file()) // OUTPUT_BYTES


def recover(k):
    """Returns the plan's verdict and its effects."""

    def ready_plan():
        rows = json.loads(k.on_cluster("restore", "plan", "-o", "json", code=None).stdout or "[]")
        return rows if any(row["state"] == "ready" and row["exact"] is not None for row in rows) else None

    starting = k.launch("dev", "start", "all", "--dir", k.dir)
    rows = c.wait_for("the plan is ready", ready_plan)
    k.on_cluster("restore", "force", "--yes")
    starting.wait(c.DEADLINE)
    return rows[0]["exact"], [effect for row in rows for effect in row["effects"]]


def predicted(effects, effect, group):
    named = [one for one in effects if (one["effect"], one["name"]) == (effect, group)]
    return {offset for one in named for part in one["ranges"] for offset in range(part["begin"], part["end"])}


def check_applications(k, pipeline, effects):
    """Returns the inputs whose output is there twice."""
    await_health(k)
    pipeline(k, INPUTS, 10)
    kcat = ["kcat", "-C", "-e", "-q", "-b", k.kafka_servers, "-t", "out", "-f", r"%k\n"]
    outputs = collections.Counter(map(int, subprocess.check_output(kcat, timeout=c.DEADLINE).split()))
    repeated = {number for number, count in outputs.items() if count > 1}
    c.require(repeated <= predicted(effects, "repeated", "pipeline"), f"{repeated} are not in {effects}")
    same(sorted(outputs), list(range(INPUTS)))
    same(read_as_group(k), list(range(20, 30)))
    c.wait_for("the jobs are counted", lambda: counts(k)["delayed"] == 2)
    same(work(k), [b"good", b"waiting"])
    k.on_cluster("queue", "redrive", "q")
    same(sorted(work(k)), [b"bad0", b"bad1"])
    return repeated


def lose_two_disks(pipeline, works_after_the_point):
    with directory() as (root, archive), c.Cluster(3, archive | FAST) as k:
        prepare(k, pipeline, works_after_the_point)
        if works_after_the_point:
            c.wait_for("later outputs are uploaded", lambda: archived_outputs(root) >= 15)
        for action in ("kill", "wipe"):
            for broker in (1, 2):
                k.dev(action, broker)
        is_exact, effects = recover(k)
        repeated = check_applications(k, pipeline, effects)
        same(is_exact, not works_after_the_point)
        same(bool(repeated), works_after_the_point)
        same(predicted(effects, "repeated", "reader"), set(range(20, 30)) if works_after_the_point else set())


def lose_all_disks(pipeline):
    with directory() as (_, archive):
        with c.Cluster(3, archive | FAST) as k:
            prepare(k, pipeline, True)
            for broker in (1, 2):
                k.dev("kill", broker)
        with c.Cluster(3, archive | FAST) as k:
            plan = k.json("backup", "plan", "--url", archive["archive.url"])
            same((plan["exact"], plan["effects"]), (True, []))
            restore(k, archive)
            same(check_applications(k, pipeline, []), set())
