#!/usr/bin/env python3
"""`strandlog migrate` from a real Kafka. It needs Java, and Kafka's jars in KAFKA_LIBS."""

import collections
import concurrent.futures
import contextlib
import pathlib
import random
import shlex
import struct
import subprocess
import sys
import threading
import time
import types

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "bench"))
sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cases
import cluster as c
import confluent_kafka
import confluent_kafka.admin
import kafka_wire as wire
import peer_systems
import pki
from cluster import await_health, same
from link_steps import add_source, dump, says, shell_blocks, with_sources

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
TOPICS = {
    "events": (3, {}),
    "table": (2, {"cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0.01"}),
    "trimmed": (1, {"message.timestamp.type": "LogAppendTime"}),
}


class Source(peer_systems.Kafka):
    """Beside the plain listener, it has one that requires a client certificate and a login."""

    def __init__(self):
        super().__init__()
        self.authority = pki.Certificate("CN=authority")

    def settings(self, node):
        own = pki.Certificate("CN=kafka", self.authority, [pki.LOOPBACK])
        modules = "org.apache.kafka.common.security"
        return [
            *super().settings(node),
            f"listeners=PLAINTEXT://{self.address(node)},CONTROLLER://{self.address(node, 1)},"
            f"SASL_SSL://{self.address(node, 2)}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL",
            "ssl.keystore.type=PEM",
            "ssl.keystore.location=" + self.write(f"{node}.pem", [(own.key_pem() + own.pem).decode()]),
            "ssl.truststore.type=PEM",
            "ssl.truststore.location=" + self.write(f"ca{node}.pem", [self.authority.pem.decode()]),
            "listener.name.sasl_ssl.ssl.client.auth=required",
            "sasl.enabled.mechanisms=SCRAM-SHA-512",
            "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config="
            f"{modules}.scram.ScramLoginModule required;",
            "connections.max.reauth.ms=20000",
            "log.cleaner.backoff.ms=500",
            "log.retention.hours=1000",
            "offsets.topic.num.partitions=3",
            "transaction.state.log.num.partitions=3",
        ]

    def secure_settings(self):
        user = ("--entity-type=users", "--entity-name=mover", "--add-config=SCRAM-SHA-512=[password=secret]")
        peer_systems.output_of(
            *peer_systems.java(
                "org.apache.kafka.tools.ConfigCommand", "--bootstrap-server", self.servers, "--alter", *user
            )
        )
        own = pki.Certificate("CN=mover", self.authority, [pki.LOOPBACK])
        pem, store = self.write("mover.pem", [(own.key_pem() + own.pem).decode()]), f"{self.work}/mover.p12"
        peer_systems.output_of(
            "openssl", "pkcs12", "-export", "-in", pem, "-out", store, "-passout", "pass:store"
        )
        return {
            "bootstrap.servers": ",".join(self.address(node, 2) for node in peer_systems.NODES),
            "security.protocol": "SASL_SSL",
            "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.jaas.config": 'ScramLoginModule required username="mover" password="secret";',
            "ssl.truststore.certificates": self.authority.pem.decode().replace("\n", " "),
            "ssl.keystore.location": store,
            "ssl.keystore.password": "store",
        }

    def crash(self, node):
        self.started[node - 1].kill()
        self.started[node - 1].wait()
        c.wait_for("Kafka has noticed", lambda: node not in self.metadata().brokers)
        self.start(*self.started[node - 1].args)
        c.wait_for(
            "Kafka has recovered",
            lambda: all(
                len(p.isrs) == 3 for t in self.metadata().topics.values() for p in t.partitions.values()
            ),
        )

    def metadata(self):
        return confluent_kafka.Producer({"bootstrap.servers": self.servers, "log_level": 0}).list_topics()


class OpenSource(peer_systems.Kafka):
    """One node that allows everyone to use a resource without ACLs, as Amazon MSK does."""

    USERS = ("admin", "owner", "app", "mover")
    LOGIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"

    def launch(self):
        self.servers = self.address(1)
        passwords = " ".join(f'user_{user}="secret"' for user in self.USERS)
        lines = [
            *self.settings(1),
            f"controller.quorum.voters=1@{self.address(1, 1)}",
            f"listeners=SASL_PLAINTEXT://{self.servers},CONTROLLER://{self.address(1, 1)},"
            f"PLAINTEXT://{self.address(1, 2)}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,"
            "SASL_PLAINTEXT:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN",
            f"listener.name.sasl_plaintext.plain.sasl.jaas.config={self.LOGIN} {passwords};",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found=true",
            "super.users=User:admin;User:ANONYMOUS",
            "min.insync.replicas=1",
            "offsets.topic.replication.factor=1",
            "offsets.topic.num.partitions=1",
        ]
        settings = self.write("1.properties", lines)
        peer_systems.output_of(
            *peer_systems.java("kafka.tools.StorageTool", "format", "-t", "A" * 20 + "BA", "-c", settings)
        )
        self.start(*peer_systems.java("kafka.Kafka", settings, heap="384m"))
        c.wait_for("Kafka is up", lambda: self.run("admin", "TopicCommand", "--list").returncode == 0)

    def tool(self, user, name):
        login = [
            "security.protocol=SASL_PLAINTEXT",
            "sasl.mechanism=PLAIN",
            f'sasl.jaas.config={self.LOGIN} username="{user}" password="secret";',
        ]
        target = ("--bootstrap-server", self.servers, "--command-config", self.write(f"{user}.conf", login))
        return peer_systems.java(f"org.apache.kafka.tools.{name}", *target, heap="384m")

    def run(self, user, name, *words):
        command = [*self.tool(user, name), *words]
        return subprocess.run(command, check=False, capture_output=True, text=True, timeout=c.DEADLINE)

    def follow(self, *blocks):
        """Runs shell blocks of the manual, with our address and login in place of their four words."""
        tool = f'kafka-acls.sh() {{ {shlex.join(self.tool("admin", "AclCommand"))} "${{@:5}}"; }}\n'
        peer_systems.output_of("bash", "-e", "-o", "pipefail", "-c", tool + "\n".join(blocks))

    def access(self, user):
        """The topics and groups that the user may describe, and "cluster" if it may describe that."""
        topics = self.run(user, "TopicCommand", "--list", "--exclude-internal").stdout.split()
        found = {"orders-eu", "audit", "open"} & set(topics)
        for group in ("billing", "anyone"):
            done = self.run(user, "consumer.group.ConsumerGroupCommand", "--describe", "--group", group)
            if "GroupAuthorizationException" not in done.stdout + done.stderr:
                found.add(group)
        return found | ({"cluster"} if self.run(user, "AclCommand", "--list").returncode == 0 else set())


def write(servers, codec, stop):
    dice = random.Random(codec)
    while not stop.is_set():
        with contextlib.suppress(confluent_kafka.KafkaException):
            producer = confluent_kafka.Producer(
                {
                    "bootstrap.servers": servers,
                    "compression.type": codec,
                    "transactional.id": codec,
                    "log_level": 0,
                }
            )
            producer.init_transactions(c.DEADLINE)
            while not stop.wait(0.2):
                producer.begin_transaction()
                for _ in range(60):
                    value = None if dice.random() < 0.1 else str(dice.random()) * 5
                    producer.produce(
                        dice.choice(list(TOPICS)), value, str(dice.randrange(300)), headers={"codec": codec}
                    )
                producer.flush(c.DEADLINE)
                (producer.abort_transaction if dice.random() < 0.3 else producer.commit_transaction)(
                    c.DEADLINE
                )


def read_with_librdkafka(servers, count):
    """With automatic commits, close() of version 2.0 can commit the offset of a prefetched marker."""
    options = {"group.id": "c", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = confluent_kafka.Consumer({"bootstrap.servers": servers} | options)
    consumer.subscribe(["events"])
    records = []
    while len(records) < count:
        one = consumer.poll(c.DEADLINE)
        c.require(one is not None and not one.error(), f"only {len(records)} of {count} records arrive")
        records.append((one.partition(), one.offset()))
    offsets = [confluent_kafka.TopicPartition("events", n, last + 1) for n, last in dict(records).items()]
    consumer.commit(offsets=offsets, asynchronous=False)
    consumer.close()
    return records


def read_with_java(servers, count):
    words = [
        "--bootstrap-server",
        servers,
        "--topic=events",
        "--group=java",
        "--from-beginning",
        "--isolation-level=read_committed",
        "--timeout-ms=60000",
    ]
    words += [f"--formatter-property=print.{one}" for one in ("partition=true", "offset=true", "value=false")]
    text = peer_systems.output_of(
        *peer_systems.java("org.apache.kafka.tools.consumer.ConsoleConsumer", *words, "--max-messages", count)
    )
    return [
        tuple(int(field.split(":")[1]) for field in line.split())
        for line in text.splitlines()
        if line.startswith("Partition:")
    ]


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


def replace_in_first_batch(kafka, topic, old, new):
    for segment in pathlib.Path(kafka.work).glob(f"*/{topic}-0/*.log"):
        with segment.open("r+b") as file:
            data = file.read()
            covered = data[21 : 12 + struct.unpack_from(">i", data, 8)[0]].replace(old, new)
            file.seek(17)
            file.write(struct.pack(">I", crc32c(covered)) + covered)


def verify_finds_an_altered_record(kafka, k):
    for values in (b"one\ntwo\n", b"last\n"):
        subprocess.run(
            ["kcat", "-P", "-b", kafka.servers, "-t", "altered", "-X", "linger.ms=1000"],
            input=values,
            check=True,
        )
    c.wait_for("a new topic follows", lambda: len(dump(k.kafka_servers, "altered")) == 3)
    replace_in_first_batch(kafka, "altered", b"two", b"twO")
    says(k, "altered/0: the records at offset 1 differ", "link", "verify", "kafka", code=8)
    says(k, "altered/0", "migrate", "kafka", "--yes", code=8)
    replace_in_first_batch(kafka, "altered", b"twO", b"two")
    k.on_cluster("link", "verify", "kafka")


def delete_prefix(kafka, offset):
    leader = kafka.metadata().topics["trimmed"].partitions[0].leader
    with wire.Connection(types.SimpleNamespace(kafka_servers=kafka.servers), leader) as connection:
        same(connection.delete_records("trimmed", offset), (offset, 0))


def compare(kafka, k):
    for topic in ("events", "trimmed"):
        records = dump(kafka.servers, topic)
        same(dump(k.kafka_servers, topic), records)
        same({line.split(b"=")[-1].decode() for line in records}, set(CODECS))
        c.report(f"equal in {topic}", len(records), "records")
    # Each side compacts at its own time.
    tables = [
        {line.split()[3]: line for line in dump(servers, "table")}
        for servers in (kafka.servers, k.kafka_servers)
    ]
    same(*tables)
    c.report("equal in table", len(tables[0]), "keys")
    same(k.json("topic", "describe", "events")["settings"]["retention.ms"], "3600000000")


def test_under_traffic_and_crashes():
    if not peer_systems.kafka_jars():
        raise c.Skipped("it needs Java and Kafka's jars")
    target = with_sources(settings={"security.allow.downgrade": "true"})
    with Source() as kafka, target as k, concurrent.futures.ThreadPoolExecutor(len(CODECS)) as pool:
        kafka.launch(0)
        c.wait_for("three brokers", lambda: len(kafka.metadata().brokers) == 3)
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": kafka.servers, "log_level": 0})
        for name, (partitions, config) in TOPICS.items():
            admin.create_topics([confluent_kafka.admin.NewTopic(name, partitions, 3, config=config)])[
                name
            ].result()
        add_source(k, "kafka", kafka.secure_settings())
        stop = threading.Event()
        writers = [pool.submit(write, kafka.servers, codec, stop) for codec in CODECS]
        try:
            seen = {read: read(kafka.servers, 1000) for read in (read_with_java, read_with_librdkafka)}
            delete_prefix(kafka, 107)
            c.wait_for(
                "Kafka has compacted",
                lambda: any(
                    b"table" in file.read_bytes()
                    for file in pathlib.Path(kafka.work).glob("*/cleaner-offset-checkpoint")
                ),
            )
            print(k.on_cluster("migrate", "kafka").stdout.decode())
            first = k.launch("-s", k.servers, "-q", "migrate", "kafka", "--yes", "--quiet-for=1h")
            c.wait_for("the copy begins", lambda: k.partitions("events")[0]["end"])
            for node, verbs in ((1, ["kill"]), (2, ["kill", "wipe"]), (3, ["kill"])):
                for verb in verbs:
                    k.dev(verb, node)
                kafka.crash(node)
                k.dev("start", node)
                await_health(k)
            same(first.poll(), None)
            first.kill()
            delete_prefix(kafka, 1003)
            verify_finds_an_altered_record(kafka, k)
            second = k.launch("-s", k.servers, "migrate", "kafka", "--yes")
            for read, records in seen.items():
                records.extend(read(kafka.servers, 777))
            time.sleep(15)
            same(k.json("link", "status", "kafka")["state"], "copying")
        finally:
            stop.set()
        for writer in writers:
            writer.result()
        same(second.wait(2 * c.DEADLINE), 0)
        compare(kafka, k)
        everything = [tuple(map(int, line.split()[:2])) for line in dump(kafka.servers, "events")]
        for read, records in seen.items():
            lag = len(everything) - len(records)
            same(collections.Counter(records + read(k.kafka_servers, lag)), collections.Counter(everything))
            c.report(f"{read.__name__} switches without a skip or a repeat, at a lag of", lag, "records")
        await_health(k)


def test_guide_locks_nobody_out():
    """It runs the ACL commands of the manual, and needs none of our programs."""
    if not peer_systems.kafka_jars():
        raise c.Skipped("it needs Java and Kafka's jars")
    script, wildcards = shell_blocks("docs/LINKS.md")
    (removal,) = shell_blocks("docs/runbooks/links.md")
    functions = script.partition("acls --list")[0]
    to_owner = "acls --add --allow-principal User:owner --operation All"
    uncovered = {"open", "anyone", "cluster"}
    everything = uncovered | {"orders-eu", "audit", "billing"}
    with OpenSource() as kafka:

        def expect(user, resources):
            c.wait_for(f"{user} has {sorted(resources)}", lambda: kafka.access(user) == resources)

        kafka.launch()
        for topic in ("orders-eu", "audit", "open"):
            same(kafka.run("admin", "TopicCommand", "--create", "--topic", topic).returncode, 0)
        kafka.follow(
            functions,
            f"{to_owner} --topic orders- --resource-pattern-type prefixed",
            f"{to_owner} --topic audit --group billing",
        )
        expect("mover", uncovered)
        kafka.follow(script)
        expect("mover", everything)
        expect("app", uncovered)
        # The wildcards do the harm of which the guide warns, and the runbook undoes it.
        kafka.follow(functions, wildcards)
        expect("app", set())
        kafka.follow(functions, removal)
        expect("app", uncovered)
        kafka.follow(functions, f"{to_owner} --cluster", script)
        expect("mover", everything)


if __name__ == "__main__":
    cases.main(__file__)
