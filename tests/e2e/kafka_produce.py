#!/usr/bin/env python3
"""Produce requests at the edges: unknown producers and the largest batches."""

import os
import pathlib

import cases
import cluster as c
import kafka_wire as wire
import pytest
from cluster import same
from kafka_programs import kcat
from kafka_requests import batch

TOO_LARGE, RETRY, OUT_OF_ORDER, UNKNOWN_PRODUCER = 10, 19, 45, 59


def test_an_unknown_producer_begins_anywhere():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t")
        for sequence, wanted in ((5, (0, 0)), (6, (0, 1)), (5, (0, 0)), (8, (OUT_OF_ORDER, -1))):
            same(connection.produce("t", batch(b"x", 7, sequence)), wanted)
        same(connection.produce("t", batch(b"never stored", 7, 4))[0], UNKNOWN_PRODUCER)


def test_no_batch_overtakes_one_for_the_former_leader():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t")
        k.dev("kill", 1)
        k.dev("start", 1)
        c.wait_for("a new term", lambda: k.all_led("t"))
        with wire.Connection(k, 1) as connection:
            errors = [connection.produce("t", batch(b"%d" % n, 7, n))[0] for n in (6, 5, 6, 5, 6)]
        same(errors, [RETRY, RETRY, RETRY, 0, 0])
        same(k.on_cluster("cat", "t").stdout, b"5\n6\n")


def test_a_gap_after_a_leader_change_is_retriable_once():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t")
        with wire.Connection(k, 1) as connection:
            for producer in (7, 8):
                same(connection.produce("t", batch(b"0", producer, 0))[0], 0)
        k.dev("kill", 1)
        k.dev("start", 1)
        c.wait_for("a new term", lambda: k.all_led("t"))
        with wire.Connection(k, 1) as connection:

            def errors(producer, *sequences):
                return [connection.produce("t", batch(b"%d" % n, producer, n))[0] for n in sequences]

            same(errors(7, 2, 1, 2, 4), [RETRY, 0, 0, OUT_OF_ORDER])
            same(errors(8, 2, 2, 3, 3), [RETRY, OUT_OF_ORDER] * 2)
        same(k.on_cluster("cat", "t").stdout, b"0\n0\n1\n2\n")


def send_file(k, value, key):
    pathlib.Path(k.path("value")).write_bytes(value)
    kcat(k, "-P", "-t", "t", "-k", key, "-X", "message.max.bytes=100000000", k.path("value"))


@pytest.mark.long
def test_a_value_of_64_mib_survives_compaction_and_a_rebuild():
    value = os.urandom(32 << 20).hex().encode()
    with c.Cluster(3, {"memory.budget": "1GiB"}) as k:
        k.on_cluster("topic", "create", "t")
        k.on_cluster("topic", "set", "t", "max.message.bytes=100000000", "cleanup.policy=compact", "--yes")
        for data, key in ((b"old", "a"), (value, "a"), (b"last", "b")):
            send_file(k, data, key)
        k.on_cluster("topic", "compact", "t")
        wiped = k.leader("t")
        for verb in ("kill", "wipe", "start"):
            k.dev(verb, wiped)
        c.wait_for("the rebuild", lambda: k.on_cluster("health", code=None).returncode == 0)
        wanted = value + b"\nlast\n"
        c.require(k.on_cluster("cat", "t").stdout == wanted, "the command reads other records")
        c.require(kcat(k, "-C", "-t", "t", "-e").encode() == wanted, "a Kafka consumer reads other records")
        k.dev("stop", wiped)
        c.require(k.run("log", "cat", k.data(wiped), "t").stdout == wanted, "the new replica differs")


if __name__ == "__main__":
    cases.main(__file__)
