#!/usr/bin/env python3
"""Logins in daily work: a rotated password, and a session behind a load balancer."""

import base64
import contextlib
import hashlib
import hmac
import json
import threading
import time

import cases
import cluster as c
import confluent_kafka
import kafka_wire as wire
import secure
from cluster import same
from kafka_requests import batch
from kafka_table import Codec, call


def test_an_old_password_does_not_lock_out_the_new_one():
    with c.Cluster(1, secure=True) as k:
        secure.create_user(k, "app", "describe --cluster")
        eager = {"reconnect.backoff.max.ms": 100, "enable.sparse.connections": False}
        stale = [confluent_kafka.Producer(secure.kafka_settings(k, "app", "old") | eager) for _ in range(20)]
        c.wait_for("failed logins", lambda: k.counters(1).get("logins_failed_total", 0) >= 15)
        for _ in range(15):
            confluent_kafka.Producer(secure.kafka_settings(k, "app")).list_topics(timeout=c.DEADLINE)
            same(secure.request(k, "/api/v1/session", secure.basic("app", "old"))[0], 401)
            same(secure.request(k, "/api/v1/session", secure.basic("app"))[0], 200)
            time.sleep(0.1)
        del stale


def test_a_session_holds_and_ends_on_every_broker():
    with c.Cluster(3, secure=True) as k:
        secure.create_user(k, "alice")

        def log_in():
            text = secure.request(k, "/api/v1/session", secure.basic("alice"), "POST")[1]
            return "Bearer " + json.loads(text)["token"]

        def status(token, broker, method="GET"):
            return secure.request(k, "/api/v1/session", token, method, broker=broker)[0]

        ended = [log_in() for _ in range(70)]
        kept = log_in()
        for token in ended:
            same(status(token, 2, "DELETE"), 200)
        k.dev("kill", 1)
        k.dev("start", 1)
        forged = kept.removesuffix(b"alice".hex()) + b"admin".hex()
        for broker in (1, 2, 3):
            c.wait_for("the session holds", lambda broker=broker: status(kept, broker) == 200, quietly=True)
            same([status(token, broker) for token in (ended[0], ended[-1], forged)], [401] * 3)


def begin_scram(k, connection):
    """Returns the last message of the user "app", which has its proof."""
    connection.socket = secure.tls_context(k).wrap_socket(connection.socket, server_hostname="127.0.0.1")
    call(connection, "SaslHandshake", mechanism="SCRAM-SHA-256")
    first = b"n=app,r=nonce"
    challenge = call(connection, "SaslAuthenticate", token=b"n,," + first)["token"]
    nonce, salt, rounds = (field[2:] for field in challenge.split(b","))
    salted = hashlib.pbkdf2_hmac("sha256", secure.PASSWORD.encode(), base64.b64decode(salt), int(rounds))
    key, last = hmac.digest(salted, b"Client Key", "sha256"), b"c=biws,r=" + nonce
    signature = hmac.digest(hashlib.sha256(key).digest(), b",".join((first, challenge, last)), "sha256")
    return last + b",p=" + base64.b64encode(bytes(a ^ b for a, b in zip(key, signature, strict=True)))


def set_the_same_password(k):
    k.on_cluster("user", "alter", "app", "--password-file", k.path("password"))


def test_a_login_that_meets_a_password_change_is_not_refused():
    with c.Cluster(1, secure=True) as k, wire.Connection(k, 1) as connection:
        secure.create_user(k, "app")
        proof = begin_scram(k, connection)
        set_the_same_password(k)
        connection.socket.sendall(Codec("SaslAuthenticate", None).frame({"token": proof}))
        c.require(connection.is_closed_by_broker(), "the client got a verdict, and would not retry")


def test_a_password_change_drops_no_response_to_a_stored_write():
    with c.Cluster(1, secure=True) as k:
        k.on_cluster("topic", "create", "t")
        secure.create_user(k, "app", "write --topic t")
        acknowledged = 0
        for _ in range(10):
            with wire.Connection(k, 1) as connection:
                same(call(connection, "SaslAuthenticate", token=begin_scram(k, connection))["error"], 0)
                change = threading.Thread(target=set_the_same_password, args=(k,))
                change.start()
                deadline = time.monotonic() + c.DEADLINE
                with contextlib.suppress(OSError, c.Failed):
                    while time.monotonic() < deadline:
                        acknowledged += connection.produce("t", batch(b"x"))[0] == 0
                change.join()
                c.require(time.monotonic() < deadline, "the old login still writes")
        same(len(k.on_cluster("cat", "t").stdout.splitlines()), acknowledged)


if __name__ == "__main__":
    cases.main(__file__)
