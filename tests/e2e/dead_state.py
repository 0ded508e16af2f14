#!/usr/bin/python3
"""State that nobody uses any more goes before live work is refused."""

import cluster as c
import confluent_kafka
import large_groups as groups
from large_groups import request


def the_oldest_idle_transactional_id_makes_room():
    with c.Cluster(1, {"max.transactional.ids": "2"}) as k, groups.connect_to_coordinator(k) as connection:
        k.on_cluster("topic", "create", "t")
        producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "transactional.id": "open"})
        producer.init_transactions(c.DEADLINE)
        producer.begin_transaction()
        producer.produce("t", "x")
        producer.flush(c.DEADLINE)
        for number in range(200):
            request(connection, "InitProducerId", 1, transactional_id=f"id-{number}", transaction_timeout_ms=1)
        kept = str(listed := request(connection, "ListTransactions")["transactions"])
        c.require(len(listed) == 32 and "'id-199'" in kept and "'id-0'" not in kept, kept)
        producer.commit_transaction(c.DEADLINE)


def offsets_of_a_deleted_topic_get_tombstones():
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


if __name__ == "__main__":
    cases = (the_oldest_idle_transactional_id_makes_room, offsets_of_a_deleted_topic_get_tombstones)
    c.main({case.__name__: case for case in cases})
