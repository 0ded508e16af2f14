#!/usr/bin/env python3
"""Topics that must not be deleted, and topics that were deleted by mistake."""

import re

import cases
import cluster as c
import confluent_kafka
import kafka_requests
import kafka_table as table
import kafka_wire as wire
import web
from cluster import same
from kafka_programs import kcat
from kafka_requests import create

DELETION_DISABLED = 73


def require_refusal(k, reason):
    done = k.on_cluster("topic", "delete", "t", code=None)
    c.require(done.returncode != 0 and reason in done.stderr.decode(), done.stderr)
    with wire.Connection(k, 1) as connection:
        response = table.call(connection, "DeleteTopics", topics=[{"name": "t"}], timeout_ms=20_000)
    same(response["topics"][0]["error"], DELETION_DISABLED)
    same(k.topics(1), ["t"])


def test_a_setting_forbids_deletion():
    with c.Cluster(1, {"delete.topic.enable": "false"}) as k:
        k.on_cluster("topic", "create", "t")
        require_refusal(k, "delete.topic.enable")


def test_a_protected_topic_stays():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "--config=deletion.protection=true")
        with wire.Connection(k, 1) as connection:
            table.call(connection, "AlterConfigs", resources=[{"type": 2, "name": "t", "configs": []}])
        require_refusal(k, "deletion.protection")
        k.on_cluster("topic", "set", "t", "deletion.protection=false")
        k.on_cluster("topic", "delete", "t")
        k.tells(1, "topic-deleted")


def test_an_undeleted_topic_has_its_records_offsets_and_transactions():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "--config=retention.ms=-1")
        web.produce(k, "t", b"read\nunread\n")
        k.on_cluster("offsets", "set", "g", "t", "--to", "1", "--yes")
        producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "transactional.id": "x"})
        producer.init_transactions(c.DEADLINE)
        producer.begin_transaction()
        producer.produce("t", "committed")
        producer.flush(c.DEADLINE)
        k.on_cluster("topic", "delete", "t")
        producer.commit_transaction(c.DEADLINE)
        del producer
        for verb in ("kill", "wipe", "start"):
            k.dev(verb, 3)
        k.on_cluster("produce", "t", "--create")
        refusal = k.on_cluster("topic", "undelete", "t", code=None).stderr.decode()
        k.on_cluster("topic", "delete", "t")
        k.on_cluster("topic", "undelete", "t", "--id", re.search(r"--id ([\w-]+)", refusal)[1])
        c.wait_for("the rebuild", lambda: k.in_sync("t", 3))
        same(kcat(k, "-G", "g", "-e", "t"), "unread\ncommitted\n")
        same(k.json("topic", "describe", "t")["settings"], {"retention.ms": "-1"})


def test_log_cat_tells_topics_of_one_name_apart():
    with c.Cluster(1) as k:
        web.produce(k, "t", b"old\n", "--create")
        k.on_cluster("topic", "delete", "t")
        web.produce(k, "t", b"new\n", "--create")
        k.dev("stop", 1)
        done = k.on_cluster("log", "cat", k.data(1), "t")
        same(done.stdout, b"new\n")
        earlier = re.search(r"--id ([\w-]+)", done.stderr.decode())[1]
        same(k.on_cluster("log", "cat", k.data(1), "t", "--id", earlier).stdout, b"old\n")


def test_the_grace_period_ends():
    with c.Cluster(1, {"delete.grace": "1s"}) as k:
        web.produce(k, "t", b"x\n", "--create")
        k.on_cluster("topic", "delete", "t")
        k.tells(1, "topic-deleted", "topic-purged")
        refusal = k.on_cluster("topic", "undelete", "t", code=None).stderr
        c.require(b"there is no deleted topic" in refusal, refusal)


def test_a_broker_over_its_budget_gets_the_space_of_any_deleted_topic():
    with c.Cluster(3, {"disk.budget": "16MiB", "segment.bytes": "1MiB"}) as k:
        with wire.Connection(k, 1) as connection:
            for name, broker in (("live", 1), ("t", 2)):
                placed = {"partitions": -1, "assignments": [{"index": 0, "brokers": [broker]}]}
                same(create(connection, name, {"cleanup.policy": "compact"}, **placed), 0)
        k.on_cluster("topic", "delete", "t")
        records = b"".join(b"%d:%s\n" % (n, b"x" * 10_000) for n in range(2000))
        web.produce(k, "live", records, "-K", ":", "-z", "none")
        k.tells(2, "topic-deleted", "topic-purged")


def test_a_recreated_topic_has_no_lower_leader_epoch():
    """Nor has an undeleted one. A new record has the epoch of its leader."""
    with c.Cluster(1) as k:

        def epoch():
            web.produce(k, "t", b"new")
            last = k.partitions("t")[0]["end"] - 1
            with wire.Connection(k, 1) as connection:
                (topic,) = table.call(connection, "Metadata", topics=[{"name": "t"}])["topics"]
                (fetched,) = table.call(connection, "Fetch", **kafka_requests.fetch_request([0], last))[
                    "topics"
                ]
            of_leader = topic["partitions"][0]["leader_epoch"]
            of_record = int.from_bytes(fetched["partitions"][0]["records"][12:16], "big", signed=True)
            c.require(of_record == of_leader, f"a record has epoch {of_record}, and its leader {of_leader}")
            return of_leader

        k.on_cluster("topic", "create", "t")
        first_id, epochs = web.api(k, 1, "topics/t")["id"], [epoch()]
        k.dev("stop", 1)
        k.dev("start", 1)
        epochs.append(epoch())
        for words in (("create", "t"), ("undelete", "t", "--id", first_id)):
            k.on_cluster("topic", "delete", "t")
            k.on_cluster("topic", *words)
            epochs.append(epoch())
        c.require(epochs == sorted(set(epochs)), f"running clients would ignore a leader: {epochs}")


def test_a_position_in_a_deleted_topic_is_not_cut_to_the_end_of_its_successor():
    """The consumer would skip all records so far. As in Kafka, its fetch must be out of range instead."""
    with c.Cluster(1) as k:

        def create_with(records):
            k.on_cluster("topic", "create", "t")
            web.produce(k, "t", b"x\n" * records)
            with wire.Connection(k, 1) as connection:
                (topic,) = table.call(connection, "Metadata", topics=[{"name": "t"}])["topics"]
            return topic["partitions"][0]["leader_epoch"]

        def end_of(epoch):
            asked = [{"name": "t", "partitions": [{"index": 0, "leader_epoch": epoch}]}]
            with wire.Connection(k, 1) as connection:
                (topic,) = table.call(connection, "OffsetForLeaderEpoch", topics=asked)["topics"]
            return topic["partitions"][0]["end_offset"]

        old = create_with(5)
        k.on_cluster("topic", "delete", "t")
        new = create_with(3)
        c.require(end_of(old) >= 5, f"the consumer moves from offset 5 to {end_of(old)}")
        same([end_of(new), end_of(0)], [3, 3])


if __name__ == "__main__":
    cases.main(__file__)
