#!/usr/bin/python3
"""Logins in daily work: a rotated password, and a session behind a load balancer."""

import json
import time

import cluster as c
import confluent_kafka
import secure
from kafka_clients import same


def an_old_password_does_not_lock_out_the_new_one():
    with c.Cluster(1, secure=True) as k:
        secure.create_user(k, "app", "describe --cluster")
        eager = {"reconnect.backoff.max.ms": 100, "enable.sparse.connections": False}
        stale = [confluent_kafka.Producer(secure.kafka_settings(k, "app", "old") | eager) for _ in range(20)]
        c.wait_for("failed logins", lambda: k.counters(1).get("logins_failed_total", 0) >= 15)
        for _ in range(15):
            confluent_kafka.Producer(secure.kafka_settings(k, "app")).list_topics(timeout=5)
            same(secure.request(k, "/api/v1/session", secure.basic("app", "old"))[0], 401)
            same(secure.request(k, "/api/v1/session", secure.basic("app"))[0], 200)
            time.sleep(0.1)
        del stale


def a_session_holds_and_ends_on_every_broker():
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


if __name__ == "__main__":
    CASES = (an_old_password_does_not_lock_out_the_new_one, a_session_holds_and_ends_on_every_broker)
    c.main({case.__name__: case for case in CASES})
