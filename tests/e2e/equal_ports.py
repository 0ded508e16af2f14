#!/usr/bin/env python3
"""One table of operations gives equal results through Admin, Kafka and HTTP."""

import http.client
import json

import cases
import cluster as c
import kafka_requests as requests
import kafka_wire as wire
import pytest
import queue_steps
import secure
import web
from kafka_table import call

RETRIED_KAFKA_ERRORS = {5, 6, 14, 15, 16, 41}  # Kafka's clients look for the new leader themselves
JOBS = 6


class Port:
    """Each method returns "done" or the error code. `name` is a topic and a queue."""

    def __init__(self, k, user):
        self.k, self.user, self.broker = k, user, 1


class AdminPort(Port):
    def run(self, *words):
        done = self.k.on_cluster(
            "--key-file", self.k.path(self.user + ".key"), "--timeout", "60s", *words, code=None
        )
        return done.stderr.decode().partition("error[")[2].partition("]")[0] if done.returncode else "done"

    def create(self, name):
        return self.run("topic", "create", name, "-p", "1", "-r", "1")

    def configure(self, name, value):
        return self.run("topic", "set", name, f"retention.ms={value}")

    def pause(self, name):
        return self.run("queue", "pause", name)

    def purge(self, name):
        return self.run("queue", "purge", name, "--yes")

    def reset(self, name):
        return self.run("offsets", "set", name + ".reader", name, "--to", "2", "--yes")


class HttpPort(Port):
    def post(self, path, **body):
        port = self.k.base + 10 * (self.broker - 1) + 2
        connection = http.client.HTTPSConnection(
            "127.0.0.1", port, timeout=c.DEADLINE, context=secure.tls_context(self.k)
        )
        headers = {"Authorization": secure.basic(self.user), "Content-Type": "application/json"}
        try:
            connection.request("POST", "/api/v1/" + path, json.dumps(body), headers)
            return json.load(connection.getresponse()).get("error", {"code": "done"})["code"]
        finally:
            connection.close()

    def create(self, name):
        return self.post("topics", topic=name, replication=1)

    def configure(self, name, value):
        return self.post(f"topics/{name}/settings", settings={"retention.ms": value})

    def pause(self, name):
        return self.post(f"queues/{name}/configs", configs={"share.paused": "true"})

    def purge(self, name):
        return self.post(f"queues/{name}/purge")

    def reset(self, name):
        return self.post(f"groups/{name}.reader/offsets", topic=name, offset=2)


KAFKA_OUTCOMES = {
    0: "done",
    3: "not-found",
    29: "denied",
    30: "denied",
    36: "conflict",
    40: "invalid-argument",
}


class KafkaPort(Port):
    def send(self, request, group=None):
        def attempt():
            with self.connect(self.broker) as connection:
                if group is None:
                    return request(connection)
                found = call(connection, "FindCoordinator", keys=[group])["coordinators"][0]
            if found["error"]:
                return found["error"]
            try:
                with self.connect(found["node_id"]) as connection:
                    return request(connection)
            except ConnectionRefusedError:
                return 15

        def outcome():
            error = attempt()
            return error not in RETRIED_KAFKA_ERRORS and KAFKA_OUTCOMES.get(error, f"Kafka error {error}")

        return c.wait_for("a final response", outcome, quietly=True)

    def connect(self, broker):
        connection = wire.Connection(self.k, broker)
        connection.socket = secure.tls_context(self.k).wrap_socket(
            connection.socket, server_hostname="127.0.0.1"
        )
        call(connection, "SaslHandshake", mechanism="PLAIN")
        c.same(
            call(connection, "SaslAuthenticate", token=f"\0{self.user}\0{secure.PASSWORD}".encode())["error"],
            0,
        )
        return connection

    def change_offsets(self, api, version, group, topic, partitions):
        def request(connection):
            response = call(
                connection, api, version, group=group, topics=[{"name": topic, "partitions": partitions}]
            )
            errors = [one["error"] for found in response["topics"] for one in found["partitions"]]
            return response.get("error") or max(errors)

        return self.send(request, group)

    def create(self, name):
        return self.send(lambda connection: requests.create(connection, name, replication_factor=1))

    def configure(self, name, value):
        return self.send(
            lambda connection: requests.alter(connection, requests.TOPIC, name, "retention.ms", value)
        )

    def pause(self, name):
        return self.send(
            lambda connection: requests.alter(connection, requests.GROUP, name, "share.paused", "true")
        )

    def purge(self, name):
        """Kafka has no purge. Moving the queue's start to the end has the same effect."""
        ends = [{"index": index, "start": JOBS // 2} for index in (0, 1)]
        return self.change_offsets("AlterShareGroupOffsets", 0, name, name, ends)

    def reset(self, name):
        offsets = [{"index": index, "offset": 2} for index in (0, 1)]
        return self.change_offsets("OffsetCommit", 9, name + ".reader", name, offsets)


def state_of(k, name):
    queue = queue_steps.counts(k, name)
    offsets = k.json("group", "describe", name + ".reader")["partitions"]
    return {
        "created": name + ".new" in k.on_cluster("topic", "list", "-o", "names").stdout.decode().split(),
        "retention": k.json("topic", "describe", name)["settings"].get("retention.ms"),
        "paused": queue["paused"],
        "waiting": queue["waiting"],
        "offsets": [one["offset"] for one in offsets],
    }


UNCHANGED = {"created": False, "retention": None, "paused": False, "waiting": JOBS, "offsets": [0, 0]}
# The operation, its result, what it changes, and which leader it needs.
CASES = (
    (lambda port, name: port.create(name), "conflict", {}, None),
    (lambda port, name: port.configure(name, "soon"), "invalid-argument", {}, None),
    (lambda port, name: port.configure(name + ".none", "86400000"), "not-found", {}, None),
    (lambda port, name: port.create(name + ".new"), "done", {"created": True}, "__catalog"),
    (lambda port, name: port.configure(name, "86400000"), "done", {"retention": "86400000"}, "__catalog"),
    (lambda port, name: port.pause(name), "done", {"paused": True}, "topic"),
    (lambda port, name: port.purge(name), "done", {"waiting": 0}, "topic"),
    (lambda port, name: port.reset(name), "done", {"offsets": [2, 2]}, "topic"),
)


def prepare(k, name):
    queue_steps.create(k, name, partitions=2)
    for partition in ("0", "1"):
        web.produce(k, name, b"job\n" * (JOBS // 2), "-p", partition)
    k.on_cluster("offsets", "set", name + ".reader", name, "--to", "start", "--yes")


@pytest.mark.parametrize("kind", [AdminPort, KafkaPort, HttpPort])
def test_operations_give_equal_results(kind):
    with c.Cluster(3, {"super.users": "User:owner"}, secure=True) as k:
        secure.create_user(k, "owner")
        secure.create_user(k, "viewer", "describe --topic *", "describe --group *")
        prepare(k, "refused")
        for operation, result, *_ in CASES:
            if result != "invalid-argument":  # HTTP parses a request before it checks the rights
                c.same(operation(kind(k, "viewer"), "refused"), "denied")
        c.same(state_of(k, "refused"), UNCHANGED)

        port = kind(k, "owner")
        for name, kills_leader in (("steady", False), ("changing", True)):
            prepare(k, name)
            state = dict(UNCHANGED)
            for number, (operation, result, changes, needed) in enumerate(CASES):
                killed = kills_leader and needed and k.leader(name if needed == "topic" else needed)
                if killed:
                    k.dev("kill", killed)
                    port.broker = killed % 3 + 1
                c.same(operation(port, name), result, f"case {number} on {name}")
                if killed:
                    k.dev("start", killed)
                    c.await_health(k)
                state |= changes
                c.same(state_of(k, name), state, f"after case {number} on {name}")


if __name__ == "__main__":
    cases.main(__file__)
