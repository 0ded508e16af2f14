#!/usr/bin/env python3
"""Lasting faults reach `health`, the events and the metrics, and monitoring keeps what is alive."""

import contextlib
import os
import subprocess

import cases
import cluster as c
import group_requests as groups
import kafka_wire as wire
import web
from daemons import Daemons
from issuer import Issuer
from kafka_requests import BROKER, alter
from kafka_table import call


def wait_for_reason(k, *words):
    def is_reported():
        done = k.on_cluster("health", code=None)
        return done.returncode == 11 and all(word.encode() in done.stdout for word in words)

    c.wait_for(f"health reports {words[0]}", is_reported)


def raised(k):
    series = (name for name, value in web.metrics(k, 1).items() if value)
    return [name.split('"')[1] for name in series if name.startswith("strandlog_condition{")]


def test_refused_connections_name_their_address():
    for setting in ("max.connections", "max.connections.per.ip"):
        with c.Cluster(1, {setting: "5"}) as k, contextlib.ExitStack() as stack:
            served = 0
            for _ in range(8):
                with contextlib.suppress(ConnectionError, c.Failed):
                    served += call(stack.enter_context(wire.Connection(k, 1)), "ApiVersions", 0)["error"] == 0
            c.require(served == 5, f"{served} connections were served")
            address = "from 127.0.0.1" if setting.endswith("ip") else "127.0.0.1 holds 5"
            wait_for_reason(k, setting, address, "runbooks/clients.md#a-limit-is-reached")
            k.tells(1, "condition-raised")
            c.require(raised(k) == ["connections-refused"], f"metrics: {raised(k)}")


def test_stale_oauth_keys_are_reported_until_they_are_read():
    refresh = {"sasl.oauthbearer.jwks.endpoint.refresh.ms": "1s"}
    with Issuer() as issuer, c.Cluster(1, issuer.settings | refresh, secure=True) as k:
        c.wait_for("healthy", lambda: k.on_cluster("health", code=None).returncode == 0)
        issuer.is_down = True
        wait_for_reason(k, "cannot refresh its OAuth keys")
        c.require(k.counters(1)["oauth_keys_age_seconds"] >= 30, "the keys have no age")
        issuer.is_down = False
        c.wait_for("healthy again", lambda: k.on_cluster("health", code=None).returncode == 0)
        k.tells(1, "condition-raised", "condition-cleared")


def test_a_second_process_with_an_id_is_reported():
    with c.Cluster() as k:
        address = f"127.0.0.1:{k.base + 50}"
        flags = {
            "broker.id": 3,
            "data.dir": k.path("second"),
            "listen": address,
            "listen.peer": f"127.0.0.1:{k.base + 150}",
            "listen.kafka": f"127.0.0.1:{k.base + 51}",
            "seeds": f"127.0.0.1:{k.base + 100}",
        }
        command = [os.path.join(c.BIN, "strandlogd"), *(f"--{name}={value}" for name, value in flags.items())]
        k.started.append(subprocess.Popen(command, env=k.env, stderr=subprocess.DEVNULL))
        wait_for_reason(k, "a second process with the ID of broker 3")
        refused = k.counters(1)["peer_messages_refused_total"]
        c.wait_for("it keeps trying", lambda: k.counters(1)["peer_messages_refused_total"] >= refused + 5)
        wait_for_reason(k, "a second process with the ID of broker 3", address)
        k.started[-1].kill()
        c.wait_for("healthy again", lambda: k.on_cluster("health", code=None).returncode == 0)


def test_a_missing_or_copied_kafka_address_is_reported():
    with Daemons(3) as k:
        addresses = k.kafka_servers.split(",")
        for broker in (1, 2):
            k.start(broker, f"--listen.kafka={addresses[broker - 1]}")
        k.start(3)
        k.initialize()

        def reports(cause):
            with wire.Connection(k, 1) as connection:
                call(connection, "Metadata")
            return b"Kafka clients to broker 3: " + cause in k.on_cluster("health", code=None).stdout

        c.wait_for("the missing address", lambda: reports(b"its listen.kafka lacks"))
        k.stop(3)
        k.start(3, f"--listen.kafka={addresses[2]}", f"--advertise.kafka={addresses[0]}")
        c.wait_for("the copied address", lambda: reports(b"it has the same advertise.kafka as broker 1"))


def join(connection, member):
    values = {"member_id": member, "member_epoch": 0, "rebalance_timeout_ms": 60_000, "topic_names": ["t"]}
    return call(connection, "ConsumerGroupHeartbeat", group="live", **values)["error"]


def test_a_full_group_keeps_its_lag_among_abandoned_ones():
    with c.Cluster(1, {"group.max.size": "1"}) as k, groups.connect_to_coordinator(k) as connection:
        k.on_cluster("topic", "create", "t")
        web.produce(k, "t", b"x\n" * 100)
        groups.commit(connection, [("t", 0)], 90, "live")
        for number in range(210):
            groups.commit(connection, [("t", 0)], 0, f"abandoned-{number}")
        c.require((join(connection, "a"), join(connection, "b")) == (0, 81), "the second member must fail")
        wait_for_reason(k, "group.max.size", '"live"')
        series = {'strandlog_group_lag_records{group="live",topic="t"}': 10, "strandlog_group_members_max": 1}
        c.wait_for("its lag has a series", lambda: series.items() <= web.metrics(k, 1).items())


def test_a_stop_must_leave_the_default_minimum_in_sync():
    with c.Cluster(settings={"group.max.size": "1"}) as k, groups.connect_to_coordinator(k, "live") as link:
        k.on_cluster("topic", "create", "t")
        c.wait_for("the group is full", lambda: (join(link, "a"), join(link, "b")) == (0, 81))

        def check():
            return k.on_cluster("health", "--if-stop", "2", code=None)

        c.wait_for("a limit prevents no stop", lambda: check().returncode == 0)
        wait_for_reason(k, "group.max.size")
        c.require(alter(link, BROKER, "", "min.insync.replicas", "3") == 0, "the default was refused")
        refused = check()
        c.require(refused.returncode == 11 and b"min.insync.replicas" in refused.stdout, refused)


def test_health_asks_in_batches():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        groups.create_topics(connection, groups.topic_names(200), 1)
        before = k.counters(1)["requests_total"]
        c.require(k.json("health")["partitions"] == 200, "health has missed topics")
        sent = k.counters(1)["requests_total"] - before
        c.require(sent < 50, f"health sent {sent} requests")


if __name__ == "__main__":
    cases.main(__file__)
