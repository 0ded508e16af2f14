"""An idempotent librdkafka producer and a group of three, while leaders die and a disk is wiped.

E2E_RECORDS sets the number of records. The producer spreads them over E2E_SECONDS at least.
"""

import json
import multiprocessing
import os
import time

import cases
import cluster as c
import confluent_kafka

RECORDS = int(os.environ.get("E2E_RECORDS", "300000"))
PARTITIONS = 6


def fail_if_fatal(error):
    if error.fatal():
        raise c.Failed(f"fatal client error: {error}")


def produce(servers, produced):
    failures = []
    producer = confluent_kafka.Producer(
        {
            "bootstrap.servers": servers,
            "enable.idempotence": True,
            "compression.type": "lz4",
            "log_level": 0,
            "error_cb": fail_if_fatal,
            "delivery.report.only.error": True,
            "on_delivery": lambda e, _: failures.append(e),
        }
    )
    began = time.monotonic()
    for number in range(RECORDS):
        if number % 1000 == 0:
            produced.value = number
            producer.poll(max(0, began + c.SECONDS * number / RECORDS - time.monotonic()))
            while len(producer) > 90_000:
                producer.poll(0.01)
        producer.produce("t", b"%d" % number, partition=number % PARTITIONS)
    c.require(producer.flush(c.DEADLINE) == 0 and not failures, f"records failed: {failures[:3]}")


def consume(servers, seen, stop):
    consumer = confluent_kafka.Consumer(
        {
            "bootstrap.servers": servers,
            "group.id": "g",
            "auto.offset.reset": "earliest",
            "log_level": 0,
            "auto.commit.interval.ms": 500,
            "heartbeat.interval.ms": 500,
            "session.timeout.ms": 10_000,
            "error_cb": fail_if_fatal,
        }
    )
    consumer.subscribe(["t"])
    while not stop.is_set():
        # In Debian's librdkafka, consume() can skip the records of its batch in a rebalance.
        message = consumer.poll(0.1)
        if message is not None and message.error():
            fail_if_fatal(message.error())
        elif message is not None:
            number = int(message.value())
            c.require(number == message.offset() * PARTITIONS + message.partition(), f"{number} is misplaced")
            seen[number] = 1
    consumer.close()


def check_log(k):
    for partition in range(PARTITIONS):
        with open(k.consume("t", partition), "rb") as lines:
            c.require(
                [int(line) for line in lines] == list(range(partition, RECORDS, PARTITIONS)),
                f"partition {partition} has lost, doubled or reordered records",
            )


def lag(k):
    done = k.on_cluster("group", "describe", "g", "-o", "json", code=None)
    rows = json.loads(done.stdout)["partitions"] if done.returncode == 0 else []
    return [row["lag"] for row in rows]


def test_records_survive_kills_and_a_wipe():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", str(PARTITIONS), "-r", "3")
        seen, produced = multiprocessing.RawArray("b", RECORDS), multiprocessing.RawValue("q")
        stop = multiprocessing.Event()
        producer = multiprocessing.Process(target=produce, args=(k.kafka_servers, produced), daemon=True)
        members = [
            multiprocessing.Process(target=consume, args=(k.kafka_servers, seen, stop), daemon=True)
            for _ in range(3)
        ]
        for process in (producer, *members):
            process.start()
        c.wait_for(
            "the group has three members",
            lambda: (
                len(json.loads(k.on_cluster("group", "members", "g", "-o", "json", code=None).stdout or "[]"))
                == 3
            ),
        )
        kills = 0
        while producer.is_alive() or kills < 2:
            leader = c.wait_for("a leader", lambda p=kills % PARTITIONS: k.leader("t", p), quietly=True)
            for verb in ("kill", "wipe", "start") if kills == 1 else ("kill", "start"):
                k.dev(verb, leader)
            kills += 1
            c.wait_for("healthy", lambda: k.on_cluster("health", code=None).returncode == 0, quietly=True)
            producer.join(1)
        c.require(producer.exitcode == 0, f"the producer failed after {produced.value} records")
        c.wait_for("the group has read every record", lambda: 0 not in bytes(seen))
        c.wait_for("and committed it", lambda: lag(k) == [0] * PARTITIONS)
        stop.set()
        for member in members:
            member.join(c.DEADLINE)
            c.require(member.exitcode == 0, "a member failed")
        check_log(k)
        print(f"   {RECORDS} records, {kills} leaders killed, 1 disk wiped: none lost, doubled or reordered")


if __name__ == "__main__":
    cases.main(__file__)
