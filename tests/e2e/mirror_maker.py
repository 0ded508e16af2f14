#!/usr/bin/env python3
"""The migration in docs/KAFKA.md: MirrorMaker 2 copies a real Kafka, with the guide's settings.

It needs Java, and Kafka's jars in KAFKA_LIBS or KAFKA_HOME/libs.
"""

import contextlib
import pathlib
import subprocess
import sys

import cases
import cluster as c
import confluent_kafka

sys.path.insert(0, str(pathlib.Path(c.ROOT, "tests/bench")))
import peer_systems
import pytest
from link_steps import guide_settings

pytestmark = pytest.mark.standalone

RECORDS, PARTITIONS = 30_000, 3
# MirrorMaker translates exactly only near the end. Further back it may omit a partition.
COMMITTED = RECORDS // PARTITIONS - 1


def produce(servers, numbers):
    producer = confluent_kafka.Producer({"bootstrap.servers": servers, "enable.idempotence": True})
    for n in numbers:
        producer.produce("orders", f"v{n}", f"k{n}", partition=n % PARTITIONS, headers={"h": str(n)})
        producer.produce("prices", f"v{n}", f"k{n}")
    c.require(producer.flush(c.DEADLINE) == 0, "Kafka did not take the records")


def dump(servers, topic):
    words = ["kcat", "-C", "-e", "-q", "-b", servers, "-t", topic, "-f", r"%p %T %k %s %h\n"]
    lines = subprocess.run(words, check=False, capture_output=True, timeout=c.DEADLINE).stdout.splitlines()
    return sorted(lines, key=lambda line: line.split()[0])


def commit(servers, offset):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": servers, "group.id": "billing"})
    offsets = [confluent_kafka.TopicPartition("orders", n, offset) for n in range(PARTITIONS)]

    def is_committed():
        try:
            return all(not one.error for one in consumer.commit(offsets=offsets, asynchronous=False))
        except confluent_kafka.KafkaException:  # Kafka is still loading its coordinator
            return False

    c.wait_for("Kafka has the group's offsets", is_committed, quietly=True)
    consumer.close()


def resumes_at(k):
    """For each partition, the offset in Kafka of the record that the group reads next in Strandlog."""
    if k.on_cluster("offsets", "get", "billing", code=None).returncode != 0:
        return []
    found = []
    for one in k.json("offsets", "get", "billing"):
        where = ("-p", str(one["partition"]), "--from", str(one["offset"]), "--to", "end")
        values = k.on_cluster("consume", "orders", *where).stdout.split()
        found.append(int(values[0][1:]) // PARTITIONS if values else None)
    return found


def test_topics_and_offsets_arrive():
    jars = peer_systems.kafka_jars()
    if not jars or not any(pathlib.Path(jars).glob("connect-mirror-*.jar")):
        raise c.Skipped("it needs Java, and Kafka's jars including connect-mirror")
    with peer_systems.Kafka() as kafka, contextlib.ExitStack() as stack:
        kafka.launch(0)
        k = stack.enter_context(c.Cluster())  # only now are Kafka's ports taken
        for topic, policy in (("orders", "delete"), ("prices", "compact")):
            shape = ("--partitions", PARTITIONS, "--config", f"cleanup.policy={policy}")
            peer_systems.output_of(*kafka.topics("--create", "--topic", topic, *shape))
        produce(kafka.servers, range(RECORDS))
        commit(kafka.servers, COMMITTED)
        settings = kafka.write("mm2.properties", guide_settings(kafka, k))
        mirror_maker = peer_systems.java("org.apache.kafka.connect.mirror.MirrorMaker", settings)

        def is_copied():
            return all(dump(k.kafka_servers, t) == dump(kafka.servers, t) for t in ("orders", "prices"))

        kafka.start(*mirror_maker, "--clusters", "strandlog")
        c.wait_for("the topics are copied", is_copied, deadline=300)
        c.wait_for("the group is copied", lambda: resumes_at(k) == [COMMITTED] * PARTITIONS, deadline=300)
        policy = k.json("topic", "describe", "prices")["settings"]["cleanup.policy"]
        c.require(policy == "compact", f"prices has the policy {policy}")

        # After a restart, MirrorMaker has only its compacted state in Strandlog to continue from.
        kafka.started[-1].terminate()
        kafka.started[-1].wait()
        for state in ("configs", "offsets", "status"):
            k.on_cluster("topic", "compact", f"mm2-{state}.kafka.internal")
        for verb in ("kill", "wipe", "start"):
            k.dev(verb, 1)
        produce(kafka.servers, range(RECORDS, RECORDS + 300))
        last = (RECORDS + 300) // PARTITIONS - 1
        commit(kafka.servers, last)
        kafka.start(*mirror_maker, "--clusters", "strandlog")
        c.wait_for("the copy continues without duplicates", is_copied, deadline=300)
        c.wait_for("the group has caught up", lambda: resumes_at(k) == [last] * PARTITIONS, deadline=300)


if __name__ == "__main__":
    cases.main(__file__)
