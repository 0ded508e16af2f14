#!/usr/bin/env python3
"""Under traffic: rotations, the move from plaintext, and quotas."""

import json
import pathlib
import re
import shutil
import socket
import statistics
import subprocess
import threading
import time

import cases
import cluster as c
import confluent_kafka
import pytest
import secure
from daemons import Daemons
from load import Load

QUOTA = 1 << 20
RECORD_BYTES = 1000
QUOTA_SECONDS = 8
BURST_SECONDS = 3  # of the quota, which a client may take at once after the machine has stalled


class KafkaLoad:
    """An idempotent producer. On leaving, every record must be acknowledged."""

    def __init__(self, settings, topic="kafka", per_second=500):
        self.topic, self.per_second = topic, per_second
        self.acked, self.failures, self.is_stopping = 0, [], False
        self.producer = confluent_kafka.Producer(
            {
                **settings,
                "enable.idempotence": True,
                "queue.buffering.max.kbytes": 8192,
                "reconnect.backoff.max.ms": 500,
                "on_delivery": self.on_delivery,
            }
        )
        self.thread = threading.Thread(target=self.run, daemon=True)

    def on_delivery(self, error, _):
        if error:
            self.failures.append(error)
        else:
            self.acked += 1

    def run(self):
        while not self.is_stopping:
            try:
                for _ in range(self.per_second // 50):
                    self.producer.produce(self.topic, bytes(RECORD_BYTES))
            except BufferError:
                pass  # it is being throttled
            self.producer.poll(0)
            time.sleep(0.02)

    def flows(self):
        before = self.acked
        c.wait_for("Kafka records are acknowledged", lambda: self.acked > before + 100, quietly=True)

    def __enter__(self):
        self.thread.start()
        return self

    def stop(self):
        self.is_stopping = True
        self.thread.join()
        c.require(
            self.producer.flush(c.DEADLINE) == 0 and not self.failures, f"records failed: {self.failures[:3]}"
        )

    def __exit__(self, kind, *_):
        if kind is None:
            self.stop()
            print(f"   Kafka: {self.acked} acknowledged, 0 failed", flush=True)
        self.is_stopping = True


def served_certificates(k):
    found = set()
    for port in (k.base + 10 * i + offset for i in range(k.brokers) for offset in (1, 2)):
        with secure.tls_context(k).wrap_socket(
            socket.create_connection(("127.0.0.1", port)), server_hostname="localhost"
        ) as connection:
            found.add(connection.getpeercert()["serialNumber"])
    return found


def test_keys_and_certificates_rotate():
    with c.Cluster(secure=True) as k:
        keys = secure.keys_of(k)
        shutil.copytree(keys, k.path("old"))
        k.on_cluster("topic", "create", "kafka", "-p", "3")
        app = pathlib.Path(secure.create_user(k, "app", "all --topic * --group *"))
        pids = [k.pid(broker) for broker in (1, 2, 3)]
        admin = k.env["STRANDLOG_KEY_FILE"]
        k.env["STRANDLOG_KEY_FILE"] = str(app)
        with Load(k, clients=3, rate=300) as load, KafkaLoad(secure.kafka_settings(k, "app")) as kafka:

            def reloads():
                logs = (pathlib.Path(k.dir, f"broker-{broker}.log").read_text() for broker in (1, 2, 3))
                return [len(re.findall("reloaded security files.*what=keys", log)) for log in logs]

            def step(*words):
                before = reloads()
                done = k.on_cluster("--key-file", admin, *words, "-o", "json")
                if "rotate" in words:
                    c.wait_for(
                        "all have the keys", lambda: all(map(int.__gt__, reloads(), before, strict=True))
                    )
                time.sleep(2.5)  # clients read their file once a second, and do not report it
                load.flows()
                kafka.flows()
                return json.loads(done.stdout)

            before = served_certificates(k)
            step("security", "renew", str(keys))
            c.wait_for("no old certificate is served", lambda: not before & served_certificates(k))

            shutil.copy(app, k.path("old-app.key"))
            old_key = step("user", "alter", "app", "--new-key", str(app))["keys"][0]
            step("user", "alter", "app", "--revoke-key", old_key)
            k.on_cluster("--key-file", k.path("old-app.key"), "topic", "list", code=5)

            k.run("security", "rotate", str(keys), "switch", code=6)
            next_key = step("security", "rotate", str(keys), "prepare", "--ca")["cluster_keys"][1]
            with app.open("a") as file:
                file.write(f"cluster {next_key}\n")
            step("user", "list")
            step("security", "rotate", str(keys), "switch")
            step("security", "rotate", str(keys), "finish")
            c.require(len(served_certificates(k)) == 3, "the new CA does not verify the brokers")
        c.require(load.verdict["failed"] == 0, "native records failed")
        c.require(pids == [k.pid(broker) for broker in (1, 2, 3)], "a broker has restarted")
        for name in ("admin.key", "ca.pem", "broker-1/broker.key"):
            old, new = (
                set(re.findall(r"(?:secret|pub)-\w+|^[\w+/]{64}$", (d / name).read_text(), re.MULTILINE))
                for d in (pathlib.Path(k.path("old")), keys)
            )
            c.require(len(old & new) <= (1 if name == "ca.pem" else 0), f"{name} still has an old key")
        with open(k.path("old/admin.key"), "a") as file:
            file.write(f"cluster {next_key}\n")
        k.on_cluster("--key-file", k.path("old/admin.key"), "topic", "list", code=5)

        (keys / "broker-1/tls.pem").write_text("damaged")
        # A broker also refuses its files for a second if it reads them in the middle of a renewal.
        refusal = "keeping the old ones.*it has no certificate in PEM"
        c.wait_for("the damage is reported", lambda: re.search(refusal, secure.logs_of(k)))
        c.require(len(served_certificates(k)) == 3, "a damaged file took the certificate away")
        ask = ("-s", k.server(1), "--key-file", admin, "health")
        c.wait_for("health is degraded", lambda: k.run(*ask, code=None).returncode == 11)
        health = k.run(*ask, code=11).stdout
        c.require(b"cannot use its changed security files" in health, health)


def test_a_plaintext_cluster_becomes_secure():
    with Daemons(3) as k:
        keys = secure.keys_of(k)

        def start(broker, mode=None):
            security = (
                ["--security.dir", str(keys / f"broker-{broker}"), "--security.mode", mode] if mode else []
            )
            k.start(broker, "--listen.kafka", k.kafka_servers.split(",")[broker - 1], *security)

        def roll(mode, *loads):
            for broker in (1, 2, 3):
                k.stop(broker)
                start(broker, mode)
                k.wait_healthy()
                for load in loads:
                    load.flows()

        for broker in (1, 2, 3):
            start(broker)
        k.initialize()
        k.on_cluster("topic", "create", "kafka", "-p", "3")
        k.run("security", "init", str(keys))
        k.env.update(STRANDLOG_KEY_FILE=str(keys / "admin.key"), STRANDLOG_ALLOW_PLAINTEXT="true")
        with Load(k, clients=3, rate=300) as load:
            with KafkaLoad({"bootstrap.servers": k.kafka_servers, "log_level": 0}) as plain:
                roll("prepare", load, plain)
                secure.create_user(k, "app", "write --topic kafka")
            with KafkaLoad(secure.kafka_settings(k, "app")) as moved:
                moved.flows()
                roll("switch", load, moved)
                roll("required", load, moved)
        c.require(load.verdict["failed"] == 0, "native records failed")
        stored = sum(partition["end"] for partition in k.partitions("kafka"))
        c.require(stored == plain.acked + moved.acked, f"{stored} Kafka records are stored")
        del k.env["STRANDLOG_KEY_FILE"]
        k.on_cluster("topic", "list", code=5)


def test_a_secure_directory_needs_consent_to_admit_everybody():
    with Daemons() as k:
        keys = secure.keys_of(k)
        k.run("security", "init", str(keys), "-n", "1")
        with_keys = f"--security.dir={keys}/broker-1"

        def serves(*settings):
            k.start(1, *settings)
            k.wait_healthy()
            k.stop()

        def is_refused(cause, *settings):
            for words in (settings, (*settings, "--check-config")):
                before = len(k.log())
                c.require(k.start(1, *words).wait(c.DEADLINE) == 2, f"it starts with {words}")
                said = k.log()[before:]
                c.require(cause in said and "security.allow.downgrade" in said, said)

        k.env.update(STRANDLOG_KEY_FILE=str(keys / "admin.key"), STRANDLOG_ALLOW_PLAINTEXT="true")
        serves(with_keys, "--security.mode=prepare")
        for mode in ("switch", "required"):
            serves()
            serves(with_keys, f"--security.mode={mode}")
            is_refused("security.dir")
            is_refused("security.dir", "--security.allow.plaintext=true")
            is_refused("security.mode", with_keys, "--security.mode=prepare")
            serves("--security.allow.downgrade=true")


def expect_held(what, counter):
    """`counter` gives the bytes so far."""
    time.sleep(3)  # a quota allows a burst
    began, before = time.monotonic(), counter()
    time.sleep(QUOTA_SECONDS)
    passed = c.wait_for(f"{what} continues", lambda: counter() - before, quietly=True)
    seconds = time.monotonic() - began
    share = passed / seconds / QUOTA
    c.report(f"{what}, against the quota", share, "times", limit=1.2)
    c.report(f"{what}, below the quota", 1 - share, "times", limit=0.2)
    c.require(passed <= (1.2 * seconds + BURST_SECONDS) * QUOTA, f"{what} is not held to the quota")


@pytest.mark.long
def test_a_quota_holds_one_user_and_spares_another():
    with c.Cluster(secure=True, settings={"balance.enable": "false"}) as k:
        for topic in ("kafka", "bench"):
            k.on_cluster("topic", "create", topic)
        leader = k.leader("kafka")
        k.on_cluster("partition", "transfer-leader", "bench/0", "--to", str(leader))
        greedy = [
            "-s",
            k.servers,
            "--key-file",
            secure.create_user(k, "greedy", "all --topic kafka --group *"),
        ]
        modest = ["-s", k.servers, "--key-file", secure.create_user(k, "modest", "all --topic bench")]
        while k.partitions("kafka")[0]["bytes"] < 32 * QUOTA:  # more than a consumer gets to read
            k.on_cluster("bench", "produce", "-t", "kafka", "--duration", "1s", "--inflight", "8")
        k.on_cluster("quota", "set", "greedy", "--produce", str(QUOTA), "--fetch", str(QUOTA))

        def start_latency():
            return k.launch(
                *modest,
                "bench",
                "latency",
                "--rate",
                "1000",
                "--duration",
                str(QUOTA_SECONDS),
                "-o",
                "json",
                stdout=subprocess.PIPE,
            )

        def p99(process):
            return json.loads(process.communicate()[0])["acked_p99_us"]

        def expect_spared(what, counter):
            other = start_latency()
            expect_held(what, counter)
            c.report(
                f"another user's p99 beside {what}, against {alone} us alone", p99(other) / alone, "times", 2
            )

        def stored():
            return k.partitions("kafka")[0]["bytes"]

        alone = p99(start_latency())
        throttles = []
        settings = {
            **secure.kafka_settings(k, "greedy"),
            "batch.size": 100_000,
            "throttle_cb": throttles.append,
        }
        with KafkaLoad(settings, per_second=10 * QUOTA // RECORD_BYTES):
            expect_spared("a Kafka producer", stored)
        c.require(any(event.throttle_time > 0 for event in throttles), "the client saw no throttle time")

        flood = k.launch(
            *greedy, "bench", "produce", "-t", "kafka", "--duration", "100s", stdout=subprocess.DEVNULL
        )
        expect_spared("a native producer", stored)
        flood.kill()

        output = pathlib.Path(k.path("read"))
        with output.open("wb") as out:
            reader = k.launch(*greedy, "consume", "kafka", "--from", "start", stdout=out)
        expect_held("a native consumer", lambda: output.stat().st_size)
        reader.kill()
        kcat = pathlib.Path(k.path("kcat.conf"))
        kcat.write_text(
            "".join(f"{name}={value}\n" for name, value in secure.kafka_settings(k, "greedy").items())
        )
        with output.open("wb") as out:
            k.started.append(subprocess.Popen(["kcat", "-F", kcat, "-q", "-C", "-t", "kafka"], stdout=out))
        expect_held("a Kafka consumer", lambda: output.stat().st_size)


def test_the_clients_of_a_user_share_its_quota():
    with c.Cluster(1, secure=True) as k:
        user = ["-s", k.servers, "--key-file", secure.create_user(k, "app", "all --topic *")]
        k.on_cluster("quota", "set", "app", "--produce", str(QUOTA // 4))
        topics = [f"{protocol}-{number}" for protocol in ("kafka", "native") for number in range(3)]
        for topic in topics:
            k.on_cluster("topic", "create", topic)
        settings = {**secure.kafka_settings(k, "app"), "batch.size": 100_000}
        loads = [KafkaLoad(settings, topic, per_second=1000) for topic in topics[:3]]
        for load in loads:
            load.thread.start()
        for topic in topics[3:]:
            size = ["--batch-bytes", "100000", "--inflight", "1", "--duration", "100s"]
            k.launch(*user, "bench", "produce", "-t", topic, *size, stdout=subprocess.DEVNULL)

        def stored():
            return [(k.partitions(topic)[0]["bytes"], time.monotonic()) for topic in topics]

        time.sleep(4)
        before = stored()
        time.sleep(2 * QUOTA_SECONDS)
        rates = [
            round((after - earlier) / (ended - began))
            for (after, ended), (earlier, began) in zip(stored(), before, strict=True)
        ]
        c.wait_for("none starves", lambda: all(a[0] > b[0] for a, b in zip(stored(), before, strict=True)))
        for load in loads:
            load.is_stopping = True
        print(f"   bytes per second of each client: {rates}", flush=True)
        c.report("the mean rate, against the lowest", statistics.mean(rates) / max(1, min(rates)), "times", 4)
        c.report("all clients, below the quota", 1 - sum(rates) / (QUOTA // 4), "times", limit=0.2)
        c.report("all clients, against the quota", sum(rates) / (QUOTA // 4), "times", limit=1.2)
        most = 1.2 + BURST_SECONDS / (2 * QUOTA_SECONDS)
        c.require(sum(rates) / (QUOTA // 4) <= most, "the quota does not hold")


if __name__ == "__main__":
    cases.main(__file__)
