#!/usr/bin/env python3
"""A read with an end is complete, or says what cut it short."""

import subprocess
import time

import cases
import cluster as c
import confluent_kafka
import pytest
import web


@pytest.fixture(scope="module")
def k():
    with c.Cluster(1, {"group.initial.rebalance.delay.ms": "0"}) as cluster:
        yield cluster


def interrupted_by_a_transaction(k, topic):
    """Three records, an open transaction, and five more. It returns that producer."""
    k.on_cluster("topic", "create", topic)
    web.produce(k, topic, b"early\n" * 3)
    settings = {"transactional.id": topic, "transaction.timeout.ms": 600_000}
    producer = confluent_kafka.Producer(settings | {"bootstrap.servers": k.kafka_servers})
    producer.init_transactions(c.DEADLINE)
    producer.begin_transaction()
    producer.produce(topic, "pending")
    c.same(producer.flush(c.DEADLINE), 0)
    web.produce(k, topic, b"late\n" * 5)
    return producer


def test_a_transaction_that_stays_open_is_reported(k):
    producer = interrupted_by_a_transaction(k, "stuck")
    for command, code in (
        ("replay stuck --wait-timeout 1s --name first", 7),
        ("replay stuck --wait-timeout 1s --to 8", 7),
        (f"consume stuck --wait-timeout 1s --to @{int(time.time() * 1000) + 500}", 7),
        ("cat stuck --wait-timeout 1s", 7),
        ("tail stuck --follow=false --wait-timeout 1s", 7),
        ("consume stuck -g reader --follow=false --wait-timeout 3s", 7),
    ):
        done = k.on_cluster(*command.split(), code=code)
        c.same(done.stdout, b"early\n" * 3, command)
        c.require(b"open transaction ends the read of stuck/0 at offset 3" in done.stderr, done.stderr)
    for command in ("consume stuck --to 3", "cat stuck -n 2", "cat stuck --read-uncommitted"):
        c.same(k.on_cluster(*command.split()).stderr, b"", command)
    last = k.on_cluster("consume", "stuck", "--from", "-2", "--to", "end", "--wait-timeout", "1s", code=7)
    c.same(last.stdout, b"early\n" * 2)
    k.on_cluster("replay", "stuck", "--from", "end", "--name", "second", "--wait-timeout", "1s", code=7)
    producer.abort_transaction(c.DEADLINE)
    c.same(k.on_cluster("replay", "stuck", "--name", "second").stdout, b"late\n" * 5)
    c.same(k.on_cluster("replay", "stuck", "--name", "first").stdout, b"late\n" * 5)


@pytest.mark.parametrize("command", ["replay", "cat"])
def test_a_read_waits_for_a_transaction_that_ends(k, command):
    producer = interrupted_by_a_transaction(k, command)
    words = ("-s", k.servers, command, command, "--wait-timeout", "5m")
    reader = k.launch(*words, stdout=subprocess.PIPE)
    c.same(reader.stdout.readline(), b"early\n")
    producer.commit_transaction(c.DEADLINE)
    c.same(reader.stdout.read(), b"early\n" * 2 + b"pending\n" + b"late\n" * 5)
    c.same(reader.wait(c.DEADLINE), 0)


def test_a_range_of_timestamps_includes_those_that_are_out_of_order(k):
    k.on_cluster("topic", "create", "shuffled")
    lines = b"".join(b'{"value":"%d","timestamp":%d000}\n' % (n, 1_800_000_000 + n) for n in (1, 9, 2, 5, 3))
    web.produce(k, "shuffled", lines, "--format", "jsonl")
    to = ("--to", "record-time:1800000005")
    for command in ("consume", "replay"):
        c.same(k.on_cluster(command, "shuffled", *to).stdout.split(), [b"1", b"2", b"3"])
    named = k.on_cluster("replay", "shuffled", *to, "--name", "steps", code=7)
    c.require(named.stdout == b"1\n" and b"earlier record at offset 2 waits" in named.stderr, named)
    c.same(k.on_cluster("replay", "shuffled", "--name", "steps").stdout.split(), [b"9", b"2", b"5", b"3"])


@pytest.mark.parametrize("mode", [(), ("--exactly-once=false",)])
def test_a_name_belongs_to_its_target(k, mode):
    source, first, second = (f"{name}{len(mode)}" for name in ("source", "first", "second"))
    k.on_cluster("topic", "create", source, first, second)
    web.produce(k, source, b"one\n")
    replay = ("replay", source, "--name", source)
    k.on_cluster(*replay, "--into", first, *mode)
    web.produce(k, source, b"two\n")
    for other in ((), ("--into", second, *mode)):
        c.require(f"written to topic {first}" in k.on_cluster(*replay, *other, code=6).stderr.decode(), other)
    k.on_cluster(*replay, "--into", second, *mode, "--retarget")
    k.on_cluster(*replay, "--into", second, *mode)
    c.same([k.on_cluster("cat", topic).stdout for topic in (first, second)], [b"one\n", b"two\n"])
    for verb in ("delete", "create"):
        k.on_cluster("topic", verb, second)
    refused = k.on_cluster(*replay, "--into", second, *mode, code=6)
    c.require(b"was created again" in refused.stderr, refused)


def test_each_partition_of_a_name_has_its_own_target(k):
    k.on_cluster("topic", "create", "split", "left", "right", "-p", "2")
    for _ in range(2):
        for partition, target in (("0", "left"), ("1", "right")):
            k.on_cluster("replay", "split", "--name", "split", "-p", partition, "--into", target)
    k.on_cluster("replay", "split", "--name", "split", "--into", "left", code=6)


if __name__ == "__main__":
    cases.main(__file__)
