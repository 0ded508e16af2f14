#!/usr/bin/env python3
"""What forced recoveries and restores take from the archive."""

import json
import shutil
import time

import cases
import cluster as c
import confluent_kafka
import secure
import web
from archive_steps import FAST, await_eviction, create_tiered, directory, kcat, read, restore
from cluster import await_health, same
from daemons import Daemons
from queue_steps import work

TOPICS = ("plain", "tiered", "compacted")


def create_topics(k, *flags):
    k.on_cluster("topic", "create", "plain", *flags)
    create_tiered(k, "tiered", *flags)
    k.on_cluster("topic", "create", "compacted", "--config=cleanup.policy=compact", *flags)


def write_and_back_up(k, value):
    for topic in TOPICS:
        web.produce(k, topic, value + b":" + value, "-K", ":")
    await_eviction(k, "tiered")
    k.on_cluster("topic", "compact", "compacted")
    k.on_cluster("backup", "create")


def lose_disks(k, *brokers):
    for action in ("kill", "wipe"):
        for broker in brokers:
            k.dev(action, broker)


def await_plan(k, topic, end):
    def shows_it():
        plan = json.loads(k.on_cluster("restore", "plan", "-o", "json", code=None).stdout or "[]")
        ends = {one["topic"]: one["archive_end"] for one in plan if one["state"] != "broker_silent"}
        return ends.get(topic) == end

    c.wait_for("the plan shows the archive's end", shows_it)


def expect_whole(k):
    await_health(k)
    write_and_back_up(k, b"new")
    for topic in TOPICS:
        same(kcat(k, topic), [b"a", b"b", b"new"])
    k.on_cluster("backup", "verify")


def test_a_stale_survivor_is_extended(archive):
    with c.Cluster(3, archive | FAST) as k:
        create_topics(k)
        write_and_back_up(k, b"a")
        await_health(k)
        k.dev("stop", 3)
        write_and_back_up(k, b"b")
        lose_disks(k, 1, 2)
        starting = k.launch("dev", "start", "all", "--dir", k.dir)
        await_plan(k, "plain", 2)
        k.on_cluster("restore", "force", "--yes")
        starting.wait(c.DEADLINE)
        expect_whole(k)


def test_an_only_replica_comes_back(archive):
    with c.Cluster(3, archive | FAST) as k:
        create_topics(k, "-r", "1")
        write_and_back_up(k, b"a")
        write_and_back_up(k, b"b")
        for broker, topic in {k.partitions(topic)[0]["leader"]: topic for topic in TOPICS}.items():
            lose_disks(k, broker)
            k.dev("start", broker)
            await_plan(k, topic, 2)
            c.require(topic.encode() in k.on_cluster("backup", "create", code=7).stderr, "it is not old")
            k.on_cluster("restore", "force", "--yes")
            await_health(k)
        expect_whole(k)


def test_recoveries_of_a_restored_topic_use_no_offset_twice(archive):
    with c.Cluster(3, archive) as k:
        k.on_cluster("topic", "create", "source", "-r", "1")
        web.produce(k, "source", b"a")
        k.on_cluster("backup", "create")
        k.on_cluster("backup", "restore-topic", "source", "--as=t")
        k.on_cluster("backup", "create")
        web.produce(k, "t", b"lost")
        for archived in (1, 2_000_000_000):
            before = k.partitions("t")[0]
            lose_disks(k, before["leader"])
            k.dev("start", before["leader"])
            await_plan(k, "t", archived)
            k.on_cluster("restore", "force", "--yes")
            await_health(k)
            web.produce(k, "t", b"lost")
            c.require(k.partitions("t")[0]["end"] > before["end"], "an offset is used twice")


def commits(producer):
    try:
        producer.commit_transaction(c.DEADLINE)
    except confluent_kafka.KafkaException:
        producer.abort_transaction(c.DEADLINE)
        return False
    return True


def test_a_lost_abort_marker_exposes_no_records(archive):
    with c.Cluster(3, archive) as k:
        k.on_cluster("topic", "create", "t", "-r", "1")
        config = {"bootstrap.servers": k.kafka_servers, "log_level": 0}
        idle, busy = (confluent_kafka.Producer(config | {"transactional.id": name}) for name in "ab")
        for producer in (idle, busy):
            producer.init_transactions(c.DEADLINE)
            producer.begin_transaction()
            producer.produce("t", b"aborted")
            same(producer.flush(c.DEADLINE), 0)
        k.on_cluster("backup", "create")
        for producer in (idle, busy):
            producer.abort_transaction(c.DEADLINE)
        c.wait_for("the markers are written", lambda: not k.json("txn", "list", "--open"))
        leader = k.partitions("t")[0]["leader"]
        lose_disks(k, leader)
        k.dev("start", leader)
        await_plan(k, "t", 2)
        busy.begin_transaction()
        busy.produce("t", b"refused")
        c.wait_for("the next transaction is open", lambda: k.json("txn", "list", "--open"))
        k.on_cluster("restore", "force", "--yes")
        c.require(not commits(busy), "the old transaction was continued")

        def commits_another():
            busy.begin_transaction()
            busy.produce("t", b"committed")
            return commits(busy)

        # librdkafka takes a new epoch only after it has found the gap in its sequence numbers.
        c.wait_for("the producer continues", commits_another)
        c.wait_for("no transaction is open", lambda: not k.json("txn", "list", "--topic=t"))
        same(kcat(k, "t"), [b"committed"])


def test_commits_after_a_recovery_from_a_lagging_survivor_are_stored(archive):
    def application(*values):
        config = {"bootstrap.servers": k.kafka_servers, "log_level": 0, "transactional.id": "app"}
        producer = confluent_kafka.Producer(config)
        producer.init_transactions(c.DEADLINE)
        for value in values:
            producer.begin_transaction()
            producer.produce("t", value)
            producer.commit_transaction(c.DEADLINE)

    with c.Cluster(3, archive) as k:
        k.on_cluster("topic", "create", "t")
        application(b"0")
        await_health(k)
        c.wait_for("broker 3 has the logs", lambda: all(k.has_whole_log(t, 3) for t in ("t", "__groups")))
        k.dev("stop", 3)  # after a kill, its catalog could lack a topic from the last second
        application(b"1", b"2", b"3")
        k.on_cluster("backup", "create")
        lose_disks(k, 1, 2)
        starting = k.launch("dev", "start", "all", "--dir", k.dir)
        await_plan(k, "t", 8)
        k.on_cluster("restore", "force", "--yes")
        starting.wait(c.DEADLINE)
        application(b"4", b"5", b"6", b"7")
        same(kcat(k, "t"), [b"%d" % number for number in range(8)])


def test_a_transaction_that_its_coordinator_has_lost_is_aborted_in_a_live_partition():
    """Broker 4 has only the topic, and broker 3 has old replicas of everything else."""
    with Daemons(4) as k:

        def start(broker):
            kafka = k.kafka_servers.split(",")[broker - 1]
            k.start(broker, f"--listen.kafka={kafka}", "--balance.enable=false")

        for broker in (1, 2, 3):
            start(broker)
        c.wait_for("the brokers respond", lambda: all(map(k.state, (1, 2, 3))))
        k.run("-s", ",".join(map(k.server, (1, 2, 3))), "cluster", "init")
        k.wait_healthy()
        k.on_cluster("topic", "create", "live", "-r", "1")
        k.on_cluster("offsets", "set", "creates-the-coordinators", "live", "--to=0", "--yes")
        start(4)
        c.wait_for("broker 4 has joined", lambda: k.state(4) == "ready")
        config = {"bootstrap.servers": k.kafka_servers, "log_level": 0, "transaction.timeout.ms": 900_000}
        producer = confluent_kafka.Producer(config | {"transactional.id": "app"})
        producer.init_transactions(c.DEADLINE)
        k.on_cluster("partition", "move", "live/0", f"--from={k.leader('live')}", "--to=4", "--yes")
        c.wait_for("broker 4 has the topic", lambda: set(k.uids("live")) == {(4, 0)} and k.leader("live"))
        k.wait_healthy()
        k.stop(3)
        producer.begin_transaction()
        producer.produce("live", b"aborted")
        same(producer.flush(c.DEADLINE), 0)
        web.produce(k, "live", b"after")
        for broker in (1, 2):
            k.processes[broker].kill()
        for broker in (1, 2):
            k.processes.pop(broker).wait()
            shutil.rmtree(k.data(broker))
        for broker in (1, 2, 3):
            start(broker)

        def is_ready():
            plan = json.loads(k.on_cluster("restore", "plan", "-o", "json", code=None).stdout or "[]")
            return any(one["state"] == "ready" for one in plan)

        c.wait_for("the plan is ready", is_ready)
        k.on_cluster("restore", "force", "--yes")
        same(kcat(k, "live"), [b"after"])


def test_a_user_who_cannot_see_a_live_transaction_does_not_abort_it():
    with c.Cluster(1, secure=True) as k:
        k.on_cluster("topic", "create", "t")
        key = secure.create_user(k, "operator", "all --cluster", "all --topic=*", "all --group=*")
        secure.create_user(k, "app", "write --topic=t", "write --transactional-id=app")
        producer = confluent_kafka.Producer(secure.kafka_settings(k, "app") | {"transactional.id": "app"})
        producer.init_transactions(c.DEADLINE)
        producer.begin_transaction()
        producer.produce("t", b"committed")
        same(producer.flush(c.DEADLINE), 0)
        for user in ((), ("--key-file", key)):
            k.on_cluster(*user, "restore", "force", "--yes")
        producer_id = str(k.json("txn", "describe", "app")["producer_id"])
        abort = ("txn", "abort", "--topic", "t", "-p", "0", "--producer-id", producer_id)
        c.require(b"a coordinator has" in k.on_cluster("--key-file", key, *abort, code=6).stderr, "no reason")
        producer.commit_transaction(c.DEADLINE)
        c.wait_for("the record is read", lambda: k.on_cluster("cat", "t").stdout == b"committed\n")


def test_a_restored_topic_brings_its_offsets_to_a_running_group(archive):
    with c.Cluster(1, archive | FAST) as k:
        for topic in ("t", "other"):
            k.on_cluster("topic", "create", topic)
        web.produce(k, "t", b"a\nb")
        k.on_cluster("offsets", "set", "g", "t", "--to=1", "--yes")
        k.on_cluster("backup", "create")
        member = confluent_kafka.Consumer({"bootstrap.servers": k.kafka_servers, "group.id": "g"})
        member.subscribe(["other"])
        c.wait_for("it has joined", lambda: member.poll(0.1) or member.assignment())
        k.on_cluster("topic", "delete", "t")
        for flags in ((), ("--as=copy",), ("--as=moved", "--offsets", "--offset-jump=false")):
            k.on_cluster("backup", "restore-topic", "t", *flags)
        member.close()
        offsets = {one["topic"]: one["offset"] for one in k.json("offsets", "get", "g")}
        same([offsets.get(topic) for topic in ("t", "copy", "moved")], [1, None, 1])
        web.produce(k, "moved", b"c")
        same(read(k, "moved"), ["0:a", "1:b", "2:c"])


def test_a_second_restore_keeps_the_pause_and_a_queue_causes_no_jump():
    with directory() as (path, first), directory() as (_, second):
        with c.Cluster(1, first) as k:
            k.on_cluster("topic", "create", "t")
            k.on_cluster("queue", "create", "q", "--topic=t")
            web.produce(k, "t", b"a")
            same(work(k, "q"), [b"a"])
            k.on_cluster("backup", "create")
        point = max(path.glob("points/*/*"))
        number, time_ms, retention = point.name.split("-")
        point.rename(point.with_name(f"{number}-{int(time_ms) - 3_600_000}-{retention}"))
        with c.Cluster(1, second) as k:
            restore(k, first)
            same(k.partitions("t")[0]["end"], 1)
            began = time.monotonic()
            k.on_cluster("backup", "create")
            k.on_cluster("backup", "restore-topic", "t", "--as=u")
            time.sleep(time.monotonic() - began + 1)  # the second restore's own pause
            c.require({"name": "restore", "from": 0} in k.json("partition", "describe", "u/0")["holds"], "")


if __name__ == "__main__":
    cases.main(__file__)
