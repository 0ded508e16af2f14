#!/usr/bin/env python3
"""A secure cluster admits nobody without credentials, and shows nothing without a right."""

import contextlib
import json
import os
import pathlib
import re
import select
import signal
import socket
import subprocess

import cases
import cluster as c
import confluent_kafka
import kafka
import pytest
import secure
import web
from daemons import Daemons

pytestmark = pytest.mark.sanitizers

CLUSTER_PAGES = [
    "/metrics",
    *(f"/api/v1/{name}" for name in ("health", "brokers", "rebuilds", "balance", "events")),
    "/api/v1/backups",
    "/api/v1/links",
    "/api/v1/runbooks/disk-full",
    "/api/v1/users",
    "/api/v1/acls",
    "/api/v1/connections",
    "/api/v1/settings",
]
RIGHTS = {
    **dict.fromkeys(CLUSTER_PAGES, "describe --cluster"),
    "/api/v1/settings": "describe-configs --cluster",
    "/api/v1/topics": "describe --topic secret-topic",
    "/api/v1/topics/secret-topic": "describe --topic secret-topic",
    "/api/v1/topics/secret-topic/records?partition=0": "read --topic secret-topic",
    "/api/v1/transactions": "describe --transactional-id secret-tx",
    "/api/v1/queues": "describe --group secret-queue",
    "/api/v1/queues/secret-queue": "describe --group secret-queue",
    "/api/v1/groups": "describe --group secret-group",
    "/api/v1/groups/secret-group": "describe --group secret-group",
}


def make_secrets(k):
    k.on_cluster("topic", "create", "secret-topic", "-r", "1")
    for name in ("secret-doomed-1", "secret-doomed-2", "secret-grown"):
        k.on_cluster("topic", "create", name)
    web.produce(k, "secret-topic", b"secret-record\n" * 3)
    k.on_cluster(
        "queue", "create", "secret-queue", "--topic=secret-topic", "--from=start", "--lock-timeout=1h"
    )
    for group in ("secret-group", "secret-doomed-1", "secret-doomed-2"):
        k.on_cluster("offsets", "set", group, "secret-topic", "--to", "0", "--yes")
    settings = secure.kafka_settings(k, "admin", secure.admin_password(secure.keys_of(k)))
    confluent_kafka.Producer({**settings, "transactional.id": "secret-tx"}).init_transactions(c.DEADLINE)
    secure.create_user(k, "secret-user", "read --topic secret-topic")
    k.on_cluster("quota", "set", "secret-user", "--fetch", "1MiB")
    c.wait_for("healthy", lambda: k.on_cluster("health", code=None).returncode == 0, quietly=True)


def test_every_request_needs_its_right():
    with c.Cluster(secure=True, settings={"balance.enable": "false"}) as k:
        make_secrets(k)
        env = {**k.env, "MATRIX_KEYS": str(secure.keys_of(k)), "MATRIX_PORT": str(k.base)}
        done = subprocess.run(
            [os.path.join(c.BIN, "access_matrix"), "--gtest_brief=1"], check=False, env=env, timeout=800
        )
        c.require(done.returncode == 0, "access_matrix failed")


def expect_refused(k, path, statuses, **how):
    status, text = secure.request(k, path, **how)
    hidden = [name for name in re.findall(r"secret-\w+", text) if name not in path]
    c.require(status in statuses and not hidden, f"{path} with {how}: {status} {text[:300]}")


def test_every_page_needs_its_right():
    routes = pathlib.Path(c.ROOT, "broker/http/routes.cc").read_text()
    c.require(
        {f"/api/v1/{name}" for name in re.findall(r'{"(\w+)", get_', routes)} <= set(RIGHTS),
        "an endpoint has no case",
    )
    with c.Cluster(secure=True) as k:
        make_secrets(k)
        secure.create_user(k, "reader")
        secure.create_user(k, "revoked", "all --cluster --topic * --group *")
        token = (
            "Bearer "
            + json.loads(secure.request(k, "/api/v1/session", secure.basic("revoked"), "POST")[1])["token"]
        )
        for path in RIGHTS:  # this also fills the cache
            c.require(secure.request(k, path, token)[0] == 200, f"{path} with a session")
        k.on_cluster("user", "alter", "revoked", "--revoke-password")
        admin = secure.basic("admin", secure.admin_password(secure.keys_of(k)))
        for number, (path, right) in enumerate(RIGHTS.items()):
            c.require(secure.request(k, path, admin)[0] == 200, f"{path} as admin")
            expect_refused(k, path, {403}, authorization=admin, tls=False)
            for credential in (None, "Bearer 00", token, secure.basic(f"unknown{number}")):
                expect_refused(k, path, {401}, authorization=credential)
            expect_refused(k, path, {401, 429}, authorization=secure.basic("secret-user", "wrong"))
            expect_refused(
                k,
                path,
                {200} if path == "/api/v1/topics" else {403},
                authorization=secure.basic("reader"),
            )
            k.on_cluster("acl", "create", "reader", *right.split())
            status, text = secure.request(k, path, secure.basic("reader"))
            c.require(
                status == 200 and (path in CLUSTER_PAGES or "secret-" in text),
                f"{path}: {status} {text[:300]}",
            )
            c.require(path in CLUSTER_PAGES or "secret-doomed" not in text, f"{path} shows too much")
            k.on_cluster("acl", "delete", "reader", *right.split())
        for path in ("/health/live", "/health/ready"):
            c.require(
                [secure.request(k, path, tls=tls)[0] for tls in (True, False)] == [200, 200],
                f"{path} is closed",
            )
        statuses = [secure.request(k, "/metrics", secure.basic("reader", f"guess{i}"))[0] for i in range(60)]
        c.require(set(statuses) == {401, 429}, f"guesses are not limited: {statuses}")


def kafka_can_list(settings, seconds=3):
    try:
        return "t" in confluent_kafka.Producer(settings).list_topics(timeout=seconds).topics
    except confluent_kafka.KafkaException:
        return False


def test_every_kind_of_login_works():
    with c.Cluster(
        secure=True, settings={"super.users": "User:root;User:other", "http.metrics.open": "true"}
    ) as k:
        keys = str(secure.keys_of(k))
        k.on_cluster("topic", "create", "t")
        secure.create_user(k, "alice", "read,write --topic t --group g", flags=["--certificate"])
        root = secure.create_user(k, "root")
        k.on_cluster("--key-file", root, "user", "list")
        c.require(secure.request(k, "/metrics", tls=False)[0] == 200, "http.metrics.open has no effect")
        for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"):
            alice = secure.kafka_settings(k, "alice", mechanism=mechanism)
            c.wait_for(mechanism, lambda settings=alice: kafka_can_list(settings))
            producer = kafka.KafkaProducer(
                api_version=(0, 11),  # for version 0 of SaslHandshake
                bootstrap_servers=k.kafka_servers,
                security_protocol="SASL_SSL",
                sasl_mechanism=mechanism,
                sasl_plain_username="alice",
                sasl_plain_password=secure.PASSWORD,
                ssl_cafile=keys + "/ca.pem",
            )
            producer.send("t", mechanism.encode()).get(c.DEADLINE)
            producer.close()
        c.require(not kafka_can_list(secure.kafka_settings(k, "alice", "wrong")), "a wrong password works")
        read = subprocess.run(
            ["kcat", "-F", os.path.join(k.dir, "admin.kcat.conf"), "-q", "-C", "-t", "t", "-e"],
            check=False,
            capture_output=True,
            timeout=c.DEADLINE,
        )
        c.require(read.stdout.split() == [b"SCRAM-SHA-256", b"SCRAM-SHA-512", b"PLAIN"], read)

        def certificate_works(path):
            settings = {
                "bootstrap.servers": k.kafka_servers,
                "security.protocol": "SSL",
                "log_level": 0,
                "ssl.ca.location": os.path.join(k.dir, "ca.pem"),
                "ssl.certificate.location": path,
                "ssl.key.location": path,
            }
            works = secure.request(k, "/api/v1/topics/t", certificate=path)[0] == 200
            c.require(kafka_can_list(settings, c.DEADLINE if works else 3) == works, "the ports disagree")
            return works

        k.run("security", "init", k.path("foreign"))
        for directory, user in ((keys, "alice"), (keys, "admin"), (k.path("foreign"), "alice")):
            path = k.path(f"{os.path.basename(directory)}-{user}.pem")
            k.run("security", "certificate", directory, user, path)
            c.require(certificate_works(path) == ((directory, user) == (keys, "alice")), path)
        k.on_cluster("user", "alter", "alice", "--revoke-certificate")
        c.require(not certificate_works(k.path("security-alice.pem")), "a revoked certificate works")


def test_commands_explain_refusals_and_keep_secrets():
    with c.Cluster(secure=True) as k:
        keys = secure.keys_of(k)
        k.on_cluster("topic", "create", "t")
        alice = secure.create_user(k, "alice", "read --topic t")
        said = []

        def refused(hint, *words, code=5, **more):
            said.append(k.on_cluster(*words, code=code, **more).stderr.decode())
            c.require(hint in said[-1], f"{words}: {said[-1]}")

        with open(alice) as lines:
            refused("no write permission", "--key-file", alice, "produce", "t", stdin=lines)
        refused("no describe permission", "--key-file", alice, "cat", "other")
        refused("no describe permission", "--key-file", alice, "health")
        refused("consumer group", "--key-file", alice, "consume", "t", "--group", "g")
        refused("no describe permission", "--key-file", alice, "user", "list")
        refused(
            "has no key of this user", "user", "alter", "alice", "--new-key", str(keys / "admin.key"), code=6
        )
        refused("no such ACL", "acl", "delete", "alice", "read", "--topic", "typo", code=3)
        own = re.search(r"secret-\w+", pathlib.Path(alice).read_text())[0]
        refused("not a key", "--key-file", own, "status", code=2)
        refused("expected a key", "user", "alter", "alice", "--public-key", own, code=2)
        refused("give a path", "user", "alter", "alice", "--password-file", secure.PASSWORD, code=2)
        secure.request(
            k, "/metrics", secure.basic(secure.PASSWORD.split(":")[0], "typed into the wrong field")
        )
        k.on_cluster("user", "delete", "alice")
        refused("revoked", "--key-file", alice, "topic", "list")

        events = k.json("events")
        changes = [event["fields"]["change"] for event in events if event["event"] == "admin-change"]
        c.require(
            {"create topic t", "delete user alice", "create ACL: allow alice read on topic t"}
            <= set(changes),
            changes,
        )
        c.require(
            {"access-denied", "login-failed"} <= {event["event"] for event in events},
            "refusals are not audited",
        )
        config = [
            os.path.join(c.BIN, "strandlogd"),
            "-c",
            os.path.join(k.dir, "broker-1.conf"),
            "--print-config",
            "effective",
        ]
        shown = "".join(
            [*said, json.dumps(events), secure.logs_of(k), subprocess.check_output(config, text=True)]
        )
        for secret in ("secret-", "ssword #1", secure.admin_password(keys), "PRIVATE KEY"):
            c.require(secret not in shown, f"{secret} was shown")
        public = [
            path.name
            for path in [*keys.rglob("*"), pathlib.Path(k.dir, "admin.kcat.conf")]
            if path.stat().st_mode & 0o077
        ]
        c.require(public == ["ca.pem"], f"readable by others: {public}")

        del k.env["STRANDLOG_KEY_FILE"]
        k.run("topic", "list")  # the profile has the key
        k.env["XDG_CONFIG_HOME"] = k.path("no-profile")
        for words in (
            ["topic", "list"],
            ["status"],
            ["cat", "t"],
            ["produce", "t"],
            ["health"],
            ["events"],
            ["group", "list"],
        ):
            refused("--key-file", *words)


def test_a_wiped_broker_rejoins_with_its_users():
    with c.Cluster(secure=True) as k:
        k.on_cluster("topic", "create", "t")
        alice = secure.create_user(k, "alice", "read --topic t")
        web.produce(k, "t", b"kept\n")
        k.dev("kill", 2)
        k.dev("wipe", 2)
        k.dev("start", 2)
        c.wait_for("rebuilt", lambda: k.in_sync("t", 2))
        c.require(
            k.run("-s", k.server(2), "--key-file", alice, "cat", "t").stdout == b"kept\n",
            "the record is gone",
        )
        k.on_cluster("quota", "set", "alice", "--connections", "1")
        holder = k.launch(
            "-s", k.servers, "--key-file", alice, "consume", "t", "--from", "start", stdout=subprocess.PIPE
        )
        c.require(holder.stdout.readline() == b"kept\n", "the first connection does not work")
        second = ["-s", k.server(k.leader("t")), "--key-file", alice, "--timeout", c.POLL, "topic", "list"]
        c.wait_for("the refusal", lambda: b"quota of 1 connections" in k.run(*second, code=4).stderr)
        holder.kill()
        c.wait_for("the slot is free", lambda: k.run(*second, code=None).returncode == 0)


def test_a_broker_refuses_unsafe_settings():
    with Daemons() as k:
        k.run("security", "init", k.path("keys"))

        def check(*settings):
            done = subprocess.run(
                [*k.arguments(1), "--check-config", *settings],
                check=False,
                env=k.env,
                capture_output=True,
                text=True,
            )
            return done.stderr if done.returncode == 2 else done.returncode

        own, anywhere = (
            ("--security.dir", k.path("keys/broker-1")),
            ("--listen.http", f"0.0.0.0:{k.base + 2}"),
        )
        c.require(check(*own, *anywhere) == 0, "a secure broker needs security.allow.plaintext")
        c.require(
            "security.allow.plaintext" in check(*own, *anywhere, "--security.mode", "prepare"),
            "prepare is open",
        )
        c.require("set security.dir" in check("--security.mode", "required"), "security is silently off")
        c.require(
            "does not belong to broker 1" in check("--security.dir", k.path("keys/broker-2")),
            "another broker's key",
        )
        c.require(
            "tls.key" in check(*own, "--ssl.key.location", k.path("keys/broker-2/tls.key")),
            "another certificate's key",
        )


def test_strangers_cannot_hold_the_kafka_port():
    with c.Cluster(1, secure=True) as k:
        address = ("127.0.0.1", k.base + 1)
        silent, partial = socket.create_connection(address), socket.create_connection(address)
        partial.sendall(b"\x16\x03\x01")
        idle, large = (
            secure.tls_context(k).wrap_socket(socket.create_connection(address), server_hostname="localhost")
            for _ in range(2)
        )
        large.sendall((1 << 20).to_bytes(4, "big"))
        k.run("security", "certificate", str(secure.keys_of(k)), "nobody", k.path("nobody.pem"))
        certified = secure.tls_context(k, k.path("nobody.pem")).wrap_socket(
            socket.create_connection(address), server_hostname="localhost"
        )
        for connection in (large, silent, partial, idle, certified):
            connection.settimeout(c.DEADLINE)
            c.require(connection.recv(1) == b"", "the broker responded")
        c.require("64 KiB before a login" in secure.logs_of(k), "a stranger may send a large request")


@contextlib.contextmanager
def lone_broker(host="127.0.0.1"):
    """It listens on `host`, reads the file "settings", and has the topic t."""
    with Daemons() as k:
        keys = secure.keys_of(k)
        k.run("security", "init", str(keys))
        k.env["STRANDLOG_KEY_FILE"] = str(keys / "admin.key")
        pathlib.Path(k.path("settings")).write_text("super.users = root\n")
        k.start(
            1,
            *("--config", k.path("settings"), "--security.dir", str(keys / "broker-1")),
            *("--advertise", k.servers, "--advertise.kafka", k.kafka_servers),
            *("--listen.kafka", f"{host}:{k.base + 1}", "--listen.http", f"{host}:{k.base + 2}"),
            listen=f"{host}:{k.base}",
        )
        k.wait_healthy()
        k.on_cluster("topic", "create", "t")
        yield k


@pytest.mark.needs("ipv6")
def test_a_host_rule_holds_on_a_dual_stack_listener():
    with lone_broker("[::ffff:127.0.0.1]") as k:
        key = secure.create_user(k, "bob", "describe --topic t")

        def open_ports():
            return [
                k.on_cluster("--key-file", key, "topic", "describe", "t", code=None).returncode == 0,
                kafka_can_list(secure.kafka_settings(k, "bob")),
                secure.request(k, "/api/v1/topics/t", secure.basic("bob"))[0] == 200,
            ]

        c.wait_for("an ACL for all hosts applies", lambda: all(open_ports()))
        k.on_cluster("acl", "create", "bob", "all", "--topic", "t", "--deny", "--host", "127.0.0.1")
        c.require(not any(open_ports()), "an ACL for an IPv4 host does not apply")


def test_a_reload_ends_the_waiting_fetch_of_a_former_super_user():
    with lone_broker() as k:
        key = secure.create_user(k, "root")
        k.produce("t", b"before\n")
        settings = {**secure.kafka_settings(k, "root"), "fetch.wait.max.ms": 20_000}
        options = [word for name, value in settings.items() for word in ("-X", f"{name}={value}")]
        with subprocess.Popen(
            ["kcat", *options, "-q", "-u", "-C", "-t", "t", "-p", "0", "-o", "0"], stdout=subprocess.PIPE
        ) as reader:
            try:
                c.require(select.select([reader.stdout], [], [], c.DEADLINE)[0], "a super user cannot read")
                c.require(reader.stdout.readline() == b"before\n", "a super user cannot read")
                pathlib.Path(k.path("settings")).write_text("")
                k.processes[1].send_signal(signal.SIGHUP)
                c.wait_for(
                    "the user is denied",
                    lambda: k.on_cluster("--key-file", key, "user", "list", code=None).returncode == 5,
                )
                k.produce("t", b"after\n")
                # Depending on timing, librdkafka reports the denial or retries in silence.
                select.select([reader.stdout], [], [], 3)
            finally:
                reader.kill()
            c.require(not reader.stdout.read(), "a former super user got a record")


if __name__ == "__main__":
    cases.main(__file__)
