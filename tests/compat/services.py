#!/usr/bin/env python3
"""Services leave a real Kafka one at a time. It needs Java, and Kafka's jars in KAFKA_LIBS."""

import concurrent.futures
import contextlib
import pathlib
import sys
import threading
import types

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "bench"))
sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cases
import cluster as c
import confluent_kafka
import group_requests
import kafka_wire as wire
import peer_systems
import pki
import secure
from cluster import await_health, same
from confluent_kafka import KafkaError, TopicPartition
from link_steps import add_source, says, with_sources

PARTITIONS = 3
RECORDS_PER_TURN = 6
# Kafka's codes.
TOPIC, GROUP, CLUSTER = 2, 3, 4
READ, WRITE, DESCRIBE, DESCRIBE_CONFIGS = 3, 4, 8, 10
DENY, ALLOW = 2, 3
LITERAL = 3
ACLS = [
    ("orders", ALLOW, WRITE, TOPIC, "orders"),
    ("billing", ALLOW, READ, TOPIC, "orders"),
    ("billing", ALLOW, READ, GROUP, "billing"),
    ("billing", ALLOW, WRITE, TOPIC, "invoices"),
    ("mail", ALLOW, READ, TOPIC, "*"),
    ("mail", DENY, READ, TOPIC, "payroll"),
    ("mail", ALLOW, READ, GROUP, "mail"),
    ("mover", ALLOW, READ, TOPIC, "*"),
    ("mover", ALLOW, DESCRIBE_CONFIGS, TOPIC, "*"),
    ("mover", ALLOW, DESCRIBE, GROUP, "*"),
    ("mover", ALLOW, DESCRIBE, CLUSTER, "kafka-cluster"),
]


def subject_of(user):
    return f"CN={user},O=Example Shop,C=DE"


class Kafka(peer_systems.Kafka):
    """One node. Only the setup uses its plain listener. The other one requires a client certificate."""

    def launch(self):
        self.servers = self.address(1, 2)
        self.authority = pki.Certificate("CN=authority")
        self.ca = self.write("ca.pem", [self.authority.pem.decode()])
        lines = [
            *self.settings(1),
            f"controller.quorum.voters=1@{self.address(1, 1)}",
            f"listeners=PLAINTEXT://{self.address(1)},CONTROLLER://{self.address(1, 1)},SSL://{self.servers}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
            "ssl.keystore.type=PEM",
            "ssl.keystore.location=" + self.issue("kafka"),
            "ssl.truststore.type=PEM",
            "ssl.truststore.location=" + self.ca,
            "ssl.client.auth=required",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS",
            "min.insync.replicas=1",
            "group.initial.rebalance.delay.ms=0",
            "offsets.topic.replication.factor=1",
            "offsets.topic.num.partitions=1",
        ]
        settings = self.write("1.properties", lines)
        peer_systems.output_of(
            *peer_systems.java("kafka.tools.StorageTool", "format", "-t", "A" * 20 + "BA", "-c", settings)
        )
        self.start(*peer_systems.java("kafka.Kafka", settings, heap="384m"))
        probe = confluent_kafka.Producer({"bootstrap.servers": self.address(1), "log_level": 0})
        c.wait_for("Kafka is up", lambda: probe.list_topics(timeout=c.DEADLINE).brokers)
        fields = ("permission", "operation", "resource_type", "resource_name")
        common = {"host": "*", "pattern_type": LITERAL}
        creations = [
            dict(zip(fields, acl, strict=True), principal="User:" + subject_of(user), **common)
            for user, *acl in ACLS
        ]
        with wire.Connection(types.SimpleNamespace(kafka_servers=self.address(1)), 1) as connection:
            group_requests.request(connection, "CreateAcls", creations=creations)
            group_requests.create_topics(connection, ["orders", "invoices", "payroll"], PARTITIONS)
        # The broker applies the ACLs before the topics.
        c.wait_for("Kafka has the topics", lambda: len(probe.list_topics(timeout=c.DEADLINE).topics) == 3)

    def issue(self, user):
        own = pki.Certificate(subject_of(user), self.authority, [pki.LOOPBACK])
        return self.write(f"{user}.pem", [(own.key_pem() + own.pem).decode()])

    def login(self, user):
        pem = self.issue(user)
        return {
            "bootstrap.servers": self.servers,
            "security.protocol": "SSL",
            "ssl.ca.location": self.ca,
            "ssl.certificate.location": pem,
            "ssl.key.location": pem,
            "log_level": 0,
        }


class Service:
    """Writes numbered records, and reads as the group of its name. Only its commits survive a stop."""

    def __init__(self, name, login, reads=(), writes=None):
        self.name, self.login, self.writes = name, login, writes
        self.written, self.seen = 0, {topic: [] for topic in reads}
        self.stopping, self.running = threading.Event(), None

    def start(self, pool, address):
        self.stopping.clear()
        self.running = pool.submit(self.run, self.login | address)

    def stop(self):
        self.stopping.set()
        self.running.result(c.DEADLINE)

    def run(self, settings):
        producer = self.writes and confluent_kafka.Producer(settings | {"enable.idempotence": True})
        with contextlib.ExitStack() as stack:
            if self.seen:
                consumer = stack.enter_context(consumer_of(settings, self.name))
                consumer.subscribe(list(self.seen))
            while not self.stopping.wait(0.05):
                if self.writes:
                    self.write(producer)
                if self.seen:
                    self.read(consumer)

    def write(self, producer):
        errors = []
        for number in range(self.written, self.written + RECORDS_PER_TURN):
            producer.produce(
                self.writes,
                str(number),
                partition=number % PARTITIONS,
                callback=lambda error, _: errors.append(error),
            )
        producer.flush(c.DEADLINE)
        same(errors, [None] * RECORDS_PER_TURN, f"for {self.name}")
        self.written += RECORDS_PER_TURN

    def read(self, consumer):
        positions = {}
        for one in consumer.consume(1000, 0.05):
            c.require(not one.error(), f"{self.name}: {one.error()}")
            self.seen[one.topic()].append(int(one.value()))
            positions[one.topic(), one.partition()] = one.offset() + 1
        if positions:
            offsets = [TopicPartition(*where, offset) for where, offset in positions.items()]
            committed = consumer.commit(offsets=offsets, asynchronous=False)
            c.require(not any(one.error for one in committed), f"{self.name}: {committed}")


def consumer_of(settings, group):
    """A lost offset shows as repeated records."""
    options = {"group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    return contextlib.closing(confluent_kafka.Consumer(settings | options))


def flows(services):
    """The records so far of each writer, and of each reader whose topic has a writer among the services."""
    for one in services:
        if one.running.done():
            one.running.result()
    written = {one.writes for one in services}
    return {f"{one.name} writes": one.written for one in services if one.writes} | {
        f"{one.name} reads {topic}": len(numbers)
        for one in services
        for topic, numbers in one.seen.items()
        if topic in written
    }


def await_progress(services):
    before = flows(services)
    c.wait_for(
        f"progress: {', '.join(before)}",
        lambda: all(count >= before[name] + 30 for name, count in flows(services).items()),
    )


def first_event(settings, topic):
    """The error code with which mail's fetch ends, which is _PARTITION_EOF for an empty partition."""
    with consumer_of(settings | {"enable.partition.eof": True}, "mail") as consumer:
        consumer.assign([TopicPartition(topic, 0, 0)])
        error = consumer.poll(c.DEADLINE).error()
        return error and error.code()


def test_services_move_one_at_a_time():
    if not peer_systems.kafka_jars():
        raise c.Skipped("it needs Java and Kafka's jars")
    with Kafka() as kafka, contextlib.ExitStack() as stack:
        kafka.launch()
        k = stack.enter_context(with_sources(settings={"ssl.ca.location": kafka.ca}, secure=True))
        here = {"bootstrap.servers": k.kafka_servers, "ssl.ca.location": str(secure.keys_of(k) / "ca.pem")}
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(3))
        mail = Service("mail", kafka.login("mail"), reads=["orders", "invoices"])
        billing = Service("billing", kafka.login("billing"), reads=["orders"], writes="invoices")
        orders = Service("orders", kafka.login("orders"), writes="orders")
        services = [mail, billing, orders]
        for service in services:
            k.on_cluster("user", "create", service.name, "--certificate")
            stack.callback(service.stopping.set)
            service.start(pool, {})
        await_progress(services)
        assert first_event(mail.login, "payroll") == KafkaError.TOPIC_AUTHORIZATION_FAILED

        add_source(k, "kafka", kafka.login("mover"))
        says(k, f"{subject_of('mail')} as mail", "link", "create", "kafka", "--acls")
        c.wait_for("the ACLs are copied", lambda: len(k.json("acl", "list")) == len(ACLS))
        c.wait_for("the groups are copied", lambda: k.json("link", "status", "kafka")["groups"] == 2)

        for service in services:
            others = [one for one in services if one is not service]
            promote = ["link", "promote", "kafka", "--quiet-for=2s"]
            promote += ["--groups", service.name] if service.seen else []
            promote += ["--topics", service.writes] if service.writes else []
            if service.seen:
                says(k, f"group {service.name} has members at the source", *promote)
            service.stop()
            await_progress(others)
            before = flows(others)
            assert k.json(*promote, "--yes", "--wait-timeout=2m")["state"] == "copying"
            for name, count in flows(others).items():
                c.report(f"while {service.name} is promoted, {name}", count - before[name], "records")
            await_progress(others)
            service.start(pool, here)
            await_progress(services)

        whole = k.json("link", "promote", "kafka", "--yes", "--quiet-for=2s", "--wait-timeout=2m")
        assert (whole["state"], whole["problems"]) == ("promoted", [])
        await_progress(services)

        # The readers catch up once nobody writes.
        orders.stop()
        billing.stop()
        totals = {"orders": orders.written, "invoices": billing.written}
        billing.writes = None
        billing.start(pool, here)
        for service in (billing, mail):
            for topic, numbers in service.seen.items():
                last = set(range(totals[topic] - PARTITIONS, totals[topic]))
                c.wait_for(f"{service.name} ends {topic}", lambda n=numbers, last=last: last <= set(n))
            service.stop()
            for topic, numbers in service.seen.items():
                assert sorted(numbers) == list(range(totals[topic])), f"{service.name} in {topic}"
                c.report(f"{service.name} has read {topic} exactly once", len(numbers), "records")

        assert first_event(mail.login | here, "orders") is None
        assert first_event(mail.login | here, "payroll") == KafkaError.TOPIC_AUTHORIZATION_FAILED
        k.on_cluster("acl", "delete", "mail", "read", "--topic=payroll", "--deny")
        c.wait_for(
            "only the denial kept mail out",
            lambda: first_event(mail.login | here, "payroll") == KafkaError._PARTITION_EOF,
        )
        await_health(k)


if __name__ == "__main__":
    cases.main(__file__)
