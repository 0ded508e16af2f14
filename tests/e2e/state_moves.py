#!/usr/bin/env python3
"""Applications continue after restores and forced recoveries, as their plans have said."""

import cases
import cluster as c
import confluent_kafka
import pytest
import state_steps
import web
from archive_steps import FAST, directory, restore
from cluster import same
from queue_steps import create, work


def pipeline(k, end, size):
    """Copies the inputs below `end` exactly once, five in each transaction."""
    config = {"bootstrap.servers": k.kafka_servers, "log_level": 0}
    producer = confluent_kafka.Producer(config | {"transactional.id": "pipeline"})
    producer.init_transactions(c.DEADLINE)
    consumer = confluent_kafka.Consumer(config | {"group.id": "pipeline", "enable.auto.commit": False})
    (committed,) = consumer.committed([confluent_kafka.TopicPartition("in", 0)], c.DEADLINE)
    for first in range(max(committed.offset, 0), end, 5):
        producer.begin_transaction()
        for number in range(first, first + 5):
            producer.produce("out", b"x" * size, b"%d" % number)
        offsets = [confluent_kafka.TopicPartition("in", 0, first + 5)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), c.DEADLINE)
        producer.commit_transaction(c.DEADLINE)
    consumer.close()


@pytest.mark.parametrize("works_after_the_point", [False, True], ids=["exact", "later"])
def test_applications_continue_without_two_disks(works_after_the_point):
    state_steps.lose_two_disks(pipeline, works_after_the_point)


def test_applications_continue_without_all_disks():
    state_steps.lose_all_disks(pipeline)


def test_a_redrive_after_restores_returns_only_dead_jobs():
    """All three jobs have letters, and their records have expired."""
    with directory() as (_, archive):
        with c.Cluster(1, archive | FAST) as k:
            create(k, "q", "--max-deliveries=1", "--dead-letter-topic=dead")
            web.produce(k, "q", b"redriven\npurged\n")
            work(k, "q", "false")
            k.on_cluster("queue", "redrive", "q", "q/0@0")
            k.on_cluster("queue", "purge", "q", "--dead", "--yes")
            same(work(k, "q"), [b"redriven"])
            web.produce(k, "q", b"dead\n")
            work(k, "q", "false")
            k.on_cluster("topic", "trim", "q", "--before=3", "--yes")
            k.on_cluster("backup", "create")
            source = k.json("backup", "status")["archive"]
        for _ in range(2):
            with c.Cluster(1, archive | FAST) as k:
                restore(k, archive, "--archive", source)
                k.on_cluster("backup", "create")
                source = k.json("backup", "status")["archive"]
                k.on_cluster("queue", "redrive", "q")
                same(work(k, "q"), [b"dead"])


if __name__ == "__main__":
    cases.main(__file__)
