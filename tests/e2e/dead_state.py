#!/usr/bin/env python3
"""State that nobody uses any more goes before live work is refused."""

import cases
import cluster as c
import confluent_kafka
import group_requests as groups
import web
from group_requests import request
from zmtp import crc32c


def test_the_oldest_idle_transactional_id_makes_room():
    with c.Cluster(1, {"max.transactional.ids": "2"}) as k, groups.connect_to_coordinator(k) as connection:
        k.on_cluster("topic", "create", "t")
        producer = confluent_kafka.Producer(
            {"bootstrap.servers": k.kafka_servers, "transactional.id": "open"}
        )
        producer.init_transactions(c.DEADLINE)
        producer.begin_transaction()
        producer.produce("t", "x")
        producer.flush(c.DEADLINE)
        for number in range(200):
            request(
                connection, "InitProducerId", 1, transactional_id=f"id-{number}", transaction_timeout_ms=1
            )
        kept = str(listed := request(connection, "ListTransactions")["transactions"])
        c.require(len(listed) == 32 and "'id-199'" in kept and "'id-0'" not in kept, kept)
        producer.commit_transaction(c.DEADLINE)


def test_offsets_of_a_deleted_topic_get_tombstones():
    with c.Cluster(1) as k, groups.connect_to_coordinator(k) as connection:
        groups.create_topics(connection, ["gone", "kept"], 1)
        groups.commit(connection, [("gone", 0), ("kept", 0)], 5)
        k.on_cluster("topic", "delete", "gone")
        monitor = confluent_kafka.Consumer({"bootstrap.servers": k.kafka_servers, "group.id": "monitor"})
        monitor.assign([confluent_kafka.TopicPartition("__consumer_offsets", i, 0) for i in range(16)])

        def tombstone():
            record = monitor.poll(1)
            return record is not None and record.value() is None and record.key()

        c.require(b"gone" in c.wait_for("a tombstone", tombstone), "another topic has a tombstone")
        monitor.close()
        c.require(groups.committed(connection) == {("kept", 0): 5}, "the other topic has lost its offset")


def test_a_queue_outlives_a_thousand_topics():
    with c.Cluster(1, {"delete.grace": "0"}) as k, groups.connect_to_coordinator(k) as connection:
        for month in range(3):
            names = [f"jobs-{month}-{number}" for number in range(400)]
            groups.create_topics(connection, names, 1)
            member = {"group": "work", "member_id": f"worker-{month}"}
            request(connection, "ShareGroupHeartbeat", member_epoch=0, topic_names=names, **member)
            c.wait_for(
                "the queue has the topics", lambda last=names[-1]: last in str(k.json("queue", "list"))
            )
            request(connection, "ShareGroupHeartbeat", member_epoch=-1, **member)
            request(connection, "DeleteTopics", 5, names=names, timeout_ms=100_000)


def test_an_open_transaction_is_listed_among_idle_ids():
    def of_one_coordinator(prefix, count):
        return [name for i in range(count * 16) if crc32c((name := f"{prefix}-{i}").encode()) % 16 == 0]

    with c.Cluster(1) as k, groups.connect_to_coordinator(k) as connection:
        k.on_cluster("topic", "create", "t")
        for name in of_one_coordinator("idle", 5200):
            request(connection, "InitProducerId", 1, transactional_id=name, transaction_timeout_ms=1)
        name = of_one_coordinator("open", 10)[0]
        producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "transactional.id": name})
        producer.init_transactions(c.DEADLINE)
        producer.begin_transaction()
        producer.produce("t", "x")
        producer.flush(c.DEADLINE)
        first = web.api(k, 1, "transactions")["transactions"][0]
        c.require(first["transactional_id"] == name, f"the list begins with {first}")


if __name__ == "__main__":
    cases.main(__file__)
