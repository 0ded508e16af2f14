#!/usr/bin/env python3
"""The runbook docs/RETURN_TO_KAFKA.md with a real Kafka. It needs Java, and Kafka's jars in KAFKA_LIBS."""

import contextlib
import itertools
import json
import os
import pathlib
import signal
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "bench"))
sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cases
import cluster as c
import confluent_kafka
import peer_systems
import pki
import secure
from cluster import same
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic
from link_steps import add_source, shell_blocks, with_sources

TOPICS = {"orders": 2, "payments": 1, "stock": 1}  # those of the runbook
REFUSED = {"late": 1, "hidden": 1, "grown": 1, "trimmed": 1}
PARTITIONS = [(topic, index) for topic, count in TOPICS.items() for index in range(count)]
SERIALS = itertools.count()
# Python loads this at its start. It kills the program at a fixed record, whatever the machine's speed.
KILLER = """
import os, signal, confluent_kafka

class Producer(confluent_kafka.Producer):
    left = 130

    def produce(self, *arguments, **options):
        super().produce(*arguments, **options)
        self.left -= 1
        if self.left == 0:
            self.flush()
            os.kill(os.getpid(), signal.SIGKILL)

confluent_kafka.Producer = Producer
"""


class Kafka(peer_systems.Kafka):
    """One node. The test uses its plain listener, and the program the one with TLS and a login."""

    def launch(self):
        self.servers = self.address(1)
        self.plain = {"bootstrap.servers": self.servers, "log_level": 0}
        authority = pki.Certificate("CN=authority")
        own = pki.Certificate("CN=kafka", authority, [pki.LOOPBACK])
        self.secure = {
            "bootstrap.servers": self.address(1, 2),
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": self.write("ca.pem", [authority.pem.decode()]),
            "sasl.mechanism": "PLAIN",
            "sasl.username": "admin",
            "sasl.password": "secret",
        }
        lines = [
            *self.settings(1),
            f"controller.quorum.voters=1@{self.address(1, 1)}",
            f"listeners=PLAINTEXT://{self.servers},CONTROLLER://{self.address(1, 1)},"
            f"SASL_SSL://{self.address(1, 2)}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL",
            "ssl.keystore.type=PEM",
            "ssl.keystore.location=" + self.write("own.pem", [(own.key_pem() + own.pem).decode()]),
            "sasl.enabled.mechanisms=PLAIN",
            "listener.name.sasl_ssl.plain.sasl.jaas.config="
            'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret";',
            "min.insync.replicas=1",
            "log.retention.ms=-1",
            "group.initial.rebalance.delay.ms=0",
            "offsets.topic.replication.factor=1",
            "offsets.topic.num.partitions=1",
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1",
            "transaction.state.log.num.partitions=1",
        ]
        settings = self.write("1.properties", lines)
        peer_systems.output_of(
            *peer_systems.java("kafka.tools.StorageTool", "format", "-t", "A" * 20 + "BA", "-c", settings)
        )
        self.start(*peer_systems.java("kafka.Kafka", settings, heap="384m"))
        admin = AdminClient(self.plain)
        c.wait_for("Kafka is up", lambda: admin.list_topics(timeout=c.DEADLINE).brokers)
        topics = [
            NewTopic(name, count, 1, config={"cleanup.policy": "compact" if name == "stock" else "delete"})
            for name, count in (TOPICS | REFUSED).items()
        ]
        for future in admin.create_topics(topics).values():
            future.result()


def write(side, partitions, count, end=None):
    """`end` is None for plain records, "commit", "abort", or "open" to get the producer back."""
    producer = confluent_kafka.Producer(
        side | ({"transactional.id": "t"} if end else {"enable.idempotence": 1})
    )
    if end:
        producer.init_transactions(c.DEADLINE)
        producer.begin_transaction()
    for (topic, index), n in itertools.product(partitions, range(count)):
        serial = next(SERIALS)
        key = f"key {n}" if topic == "stock" else (None, b"", b"\xff\0")[n % 3]
        value = (f"value {serial}", b"", None)[n % 7 % 3]
        headers = [("h", b"1"), ("h", None), ("empty", b"")] if n % 2 else []
        producer.produce(topic, value, key, index, timestamp=1_700_000_000_000 + serial, headers=headers)
    same(producer.flush(c.DEADLINE), 0)
    if end in ("commit", "abort"):
        getattr(producer, end + "_transaction")(c.DEADLINE)
        await_markers(side, partitions)
    return producer


def consumer_of(side, group="test", isolation="read_committed"):
    options = {"group.id": group, "isolation.level": isolation, "auto.offset.reset": "earliest"}
    options |= {"enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 10}
    return contextlib.closing(confluent_kafka.Consumer(side | options))


def ends(side, partitions=PARTITIONS, isolation="read_uncommitted"):
    with consumer_of(side, isolation=isolation) as consumer:
        return [consumer.get_watermark_offsets(TopicPartition(*p), c.DEADLINE)[1] for p in partitions]


def is_empty(side, partitions):
    with contextlib.suppress(confluent_kafka.KafkaException):
        return not any(ends(side, partitions))


def await_markers(side, partitions):
    c.wait_for(
        "the transaction has ended",
        lambda: ends(side, partitions, "read_committed") == ends(side, partitions),
        quietly=True,
    )


def consume(side, group, limit=None, commit=True):
    """Continues at the group's offsets, for `limit` records of each partition or to its end."""
    found = {partition: [] for partition in PARTITIONS}
    with consumer_of(side, group) as consumer:
        for partition, records in found.items():
            consumer.assign([TopicPartition(*partition)])
            while len(records) != limit:
                one = consumer.poll(c.DEADLINE)
                c.require(one is not None, f"{partition} sends nothing")
                if one.error():
                    same(one.error().code(), confluent_kafka.KafkaError._PARTITION_EOF)
                    offset = one.offset()
                    break
                records.append((one.timestamp()[1], one.key(), one.value(), one.headers()))
                offset = one.offset() + 1
            if commit:
                consumer.commit(offsets=[TopicPartition(*partition, offset)], asynchronous=False)
    return found


def offsets(side, group):
    with consumer_of(side, group) as consumer:
        return [
            one.offset for one in consumer.committed([TopicPartition(*p) for p in PARTITIONS], c.DEADLINE)
        ]


@contextlib.contextmanager
def member(side, group):
    with consumer_of(side, group) as consumer:
        consumer.subscribe(["orders"])
        c.wait_for("the member has joined", lambda: consumer.poll(1) is not None, quietly=True)
        yield


@contextlib.contextmanager
def kip_848_member(kafka, group):
    """The Java client leaves the group on SIGTERM."""
    words = ["--bootstrap-server", kafka.servers, "--topic=orders", "--group", group]
    words += [f"--command-property={one}" for one in ("group.protocol=consumer", "enable.auto.commit=false")]
    command = peer_systems.java("org.apache.kafka.tools.consumer.ConsoleConsumer", *words, heap="128m")
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        try:
            c.require(process.stdout.read(1), "the Java consumer has ended")
            yield
        finally:
            process.terminate()
            process.communicate(timeout=c.DEADLINE)


class Operator:
    """Runs the blocks of the runbook in a directory with the two property files."""

    def __init__(self, k, kafka, here):
        self.kafka, self.work = kafka, pathlib.Path(k.path("operator"))
        self.env = dict(os.environ)
        self.plan, self.go = shell_blocks("docs/RETURN_TO_KAFKA.md")
        (self.work / "killer").mkdir(parents=True)
        (self.work / "killer/sitecustomize.py").write_text(KILLER)
        (self.work / "examples").symlink_to(os.path.join(c.ROOT, "examples"))
        for name, settings in (("strandlog", here), ("kafka", kafka.secure)):
            (self.work / f"{name}.properties").write_text("".join(f"{k}={v}\n" for k, v in settings.items()))

    def run(self, block, text, code=0, **env):
        done = subprocess.run(
            ["bash", "-c", "exec " + block],
            cwd=self.work,
            env=self.env | env,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=2 * c.DEADLINE,
            check=False,
        )
        c.require(done.returncode == code and text in done.stdout, f"exit {done.returncode}: {done.stdout}")
        return done.stdout

    def changes_nothing(self, block, text, code=1):
        def state():
            return ends(self.kafka.plain), [offsets(self.kafka.plain, group) for group in ("slow", "fast")]

        before = state()
        self.run(block, text, code)
        same(state(), before)
        print(f"   changes nothing: {text}")


def check_refusals(k, kafka, here, operator):
    there = kafka.plain
    write(here, [("late", 0), ("trimmed", 0)], 5)
    write(there, [("late", 0)], 1)
    write(here, [("hidden", 0)], 5, "abort")  # Strandlog shows no record at the offset of the late one.
    write(there, [("hidden", 0)], 1)
    k.on_cluster("topic", "create", "new")
    admin = AdminClient(here)
    admin.create_partitions([NewPartitions("grown", 2)])["grown"].result()
    k.on_cluster("topic", "trim", "trimmed", "-p", "0", "--before", "end", "--yes")
    for topic, text in {
        "late": "late/0: Kafka got late writes",
        "hidden": "hidden/0: Kafka got late writes",
        "new": "Kafka lacks the topic new",
        "grown": "grown has 2 partitions at Strandlog, but 1 at Kafka",
        "trimmed": "trimmed/0: Strandlog has deleted records that Kafka lacks",
    }.items():
        operator.changes_nothing(operator.go.replace("stock", f"stock {topic}"), text)
    for side, name in ((here, "Strandlog"), (there, "Kafka")):
        with member(side, "slow"):
            operator.changes_nothing(operator.go, f"the group slow has members at {name}")
    with kip_848_member(kafka, "slow"):
        operator.changes_nothing(operator.go, "the group slow has members at Kafka")
    producer = write(here, PARTITIONS, 1, "open")
    operator.changes_nothing(operator.go, "Strandlog has an open transaction")
    producer.abort_transaction(c.DEADLINE)
    await_markers(here, PARTITIONS)


def check_late_write_after_kill(kafka, here, operator):
    """The runbook's remedy is to copy the whole topic."""
    there, partitions = kafka.plain, [("late", 0)]
    command = operator.go.replace("orders payments stock", "late --state late.json")
    admin = AdminClient(there)

    def recreate():
        admin.delete_topics(["late"])["late"].result()
        admin.create_topics([NewTopic("late", 1, 1)])["late"].result()
        c.wait_for("the topic is new", lambda: is_empty(there, partitions), quietly=True)

    write(here, partitions, 150)
    recreate()
    operator.run(command, "late/0: append 175 records at 0", -signal.SIGKILL, PYTHONPATH="killer")
    write(there, partitions, 1)
    operator.run(command, "Kafka got late writes: its record at 130 differs", 1)
    same(ends(there, partitions), [131])
    recreate()
    state = operator.work / "late.json"
    state.write_text(json.dumps(json.loads(state.read_text()) | {"partitions": {}}))
    operator.run(command, "Kafka has the records")
    same(ends(there, partitions), [175])


def test_runbook():
    if not peer_systems.kafka_jars():
        raise c.Skipped("it needs Java and the downloads of tools/test-compat")
    with Kafka() as kafka, with_sources(1, secure=True) as k:
        kafka.launch()
        there = kafka.plain
        here = secure.kafka_settings(k, "admin", secure.admin_password(secure.keys_of(k)), "SCRAM-SHA-512")
        write(there, PARTITIONS + [(topic, 0) for topic in REFUSED], 20)
        write(there, PARTITIONS, 10, "commit")
        write(there, PARTITIONS, 30, "abort")
        seen = {group: [consume(there, group, 5)] for group in ("slow", "fast")}
        old_ends = ends(there)

        # `payments` ends with a failover, so that its new records follow a jump.
        add_source(k, "kafka", kafka.servers)
        k.on_cluster("link", "create", "jump", "--source", "kafka", "--topics", "payments")
        k.on_cluster("migrate", "kafka", "--exclude", "payments", "--yes", "--quiet-for=1s")
        c.wait_for("payments is copied", lambda: k.partitions("payments")[0]["end"] == old_ends[2])
        c.wait_for("the groups are copied", lambda: all(offsets(here, g) == offsets(there, g) for g in seen))
        k.on_cluster("link", "failover", "jump", "--yes")

        for count, end in ((40, None), (10, "commit"), (10, "abort"), (30, "commit"), (10, None)):
            write(here, PARTITIONS, count, end)
        seen["slow"].append(consume(here, "slow", 5))
        seen["fast"].append(consume(here, "fast", 90))
        everything = consume(here, "finished")
        for slow, old_end, fast in zip(offsets(here, "slow"), old_ends, offsets(here, "fast"), strict=True):
            c.require(slow < old_end < fast, "the old end is not between the groups")
        k.on_cluster("queue", "create", "jobs", "--topic", "orders", "--from=end")

        operator = Operator(k, kafka, here)
        check_refusals(k, kafka, here, operator)
        k.on_cluster("topic", "compact", "stock")
        stock = ("stock", 0)
        c.wait_for("stock is compacted", lambda: len(consume(here, "test", commit=False)[stock]) == 40)
        unread = {group: consume(here, group, commit=False)[stock] for group in seen}

        operator.changes_nothing(operator.plan, "nothing was changed", code=0)
        operator.run(operator.go, "orders/0: copied", -signal.SIGKILL, PYTHONPATH="killer")
        same([new - old for new, old in zip(ends(there), old_ends, strict=True)], [90, 40, 0, 0])
        print(operator.run(operator.go, "Kafka has the records and the groups' offsets"))
        same([new - old for new, old in zip(ends(there), old_ends, strict=True)], [90, 90, 90, 40])
        same(offsets(there, "slow"), offsets(here, "slow"))
        same(offsets(there, "finished"), ends(there))

        for group, parts in seen.items():
            parts.append(consume(there, group))
            for partition in set(PARTITIONS) - {stock}:
                same([record for part in parts for record in part[partition]], everything[partition], group)
        # Kafka still has the old records that compaction has removed here, and `slow` is among them.
        same(seen["fast"][-1][stock], unread["fast"])
        same(seen["slow"][-1][stock], everything[stock][10:30] + unread["slow"])
        operator.changes_nothing(operator.go, "the return has finished", code=0)
        check_late_write_after_kill(kafka, here, operator)


if __name__ == "__main__":
    cases.main(__file__)
