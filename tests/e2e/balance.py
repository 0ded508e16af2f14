#!/usr/bin/env python3
"""Balancing, racks and reassignment on real brokers."""

import collections
import os
import pathlib
import re
import struct
import subprocess
import time

import cases
import cluster as c
import kafka_wire
import load
import pytest
import web

QUICK = {"balance.delay": "2s"}


def leader_spread(k, topic):
    led = collections.Counter(p["leader"] for p in k.partitions(topic))
    counts = [led[broker] for broker in range(1, k.brokers + 1)]
    return max(counts) - min(counts) if sum(counts) and not led[None] else 1000


def replicas(k, topic):
    return [sorted(r["broker"] for r in p["replicas"]) for p in k.partitions(topic)]


def require_no_failures(traffic):
    c.require(traffic.verdict["failed"] == 0, f"{traffic.verdict['failed']} records failed")


def test_leaders_even_out_after_a_rolling_restart():
    with c.Cluster() as k:
        with load.Load(k, partitions=30, clients=2, rate=500) as traffic:
            traffic.flows()
            k.on_cluster("cluster", "balance", "--pause")
            for broker in (1, 2, 3):
                k.dev("stop", broker)
                k.dev("start", broker)
                c.wait_for(f"broker {broker} is ready", lambda broker=broker: web.is_ready(k, broker))
            c.require(leader_spread(k, load.TOPIC) > 2, "the restart left nothing to even out")
            k.on_cluster("cluster", "balance", "--resume")
            c.wait_for("leaders differ by at most 2", lambda: leader_spread(k, load.TOPIC) <= 2, limit=60)
            traffic.flows()
        require_no_failures(traffic)


def add_broker(k, broker):
    port = k.base + 10 * (broker - 1)
    flags = {
        "broker.id": broker,
        "data.dir": k.data(broker),
        "listen": f"127.0.0.1:{port}",
        "listen.peer": f"127.0.0.1:{port + 100}",
        "seeds": f"127.0.0.1:{k.base + 100}",
    }
    with open(os.path.join(k.dir, f"broker-{broker}.log"), "wb") as log:
        command = [os.path.join(c.BIN, "strandlogd"), *(f"--{name}={value}" for name, value in flags.items())]
        k.started.append(subprocess.Popen(command, env=k.env, stderr=log))


def largest_deviation(values):
    mean = sum(values) / len(values)
    return max(abs(value / mean - 1) for value in values)


@pytest.mark.long
def test_a_grown_cluster_evens_out():
    cluster = c.Cluster(settings=QUICK)
    cluster.base = c.free_port_base(6)
    with cluster as k:
        # Each move may send its first batch twice, which would dominate with smaller partitions.
        sizes = {"large": (8, 4 * c.MEGABYTES), "small": (10, c.MEGABYTES)}
        for topic, (partitions, megabytes) in sizes.items():
            k.on_cluster("topic", "create", topic, "-p", str(partitions))
            k.produced(k.start_produce(topic, k.corpus(megabytes), "-z", "none"))
        with load.Load(k, partitions=6, clients=2, rate=200) as traffic:
            traffic.flows()
            began = time.monotonic()
            for broker in (4, 5, 6):
                add_broker(k, broker)
            c.wait_for("six brokers", lambda: len(k.json("broker", "list")) == 6, quietly=True)
            k.on_cluster("cluster", "balance", "--wait", "--wait-timeout", "120s")
            c.report("balanced after", time.monotonic() - began, "s")
            traffic.flows()
        require_no_failures(traffic)
        counts, size, moved = collections.Counter(), collections.Counter(), 0
        logs = "".join(path.read_text() for path in pathlib.Path(k.dir).glob("broker-*.log"))
        moves = collections.Counter(re.findall(r"partition=(\S+) .*event=move-begun", logs))
        for topic in (*sizes, load.TOPIC):
            for partition in k.partitions(topic):
                moved += moves[f"{topic}/{partition['partition']}"] * partition["bytes"]
                for replica in partition["replicas"]:
                    counts[replica["broker"]] += 1
                    size[replica["broker"]] += partition["bytes"]
        for what, values in (("replica counts", counts), ("bytes", size)):
            off = largest_deviation([values[broker] for broker in range(1, 7)])
            c.report(f"{what} differ from the mean by", 100 * off, "%", limit=15)
            c.require(off <= 0.15, f"uneven {what}: {dict(values)}")
        sent = sum(
            k.json("status", f"127.0.0.1:{k.base + 10 * i}")["counters"]["restore_sent_bytes_total"]
            for i in range(6)
        )
        needed = sum(size.values()) / 2
        c.report("bytes moved per byte that had to move", sent / needed, "", limit=1.2)
        # A leader sends its window again when a disk stalls, so `sent` depends on the machine.
        c.require(0.8 * needed <= moved <= 1.2 * needed, f"moved {moved} bytes, needed {needed}")
        c.require(0.8 * needed <= sent, f"sent {sent} bytes, needed {needed}")


def set_racks(k, racks):
    for broker, rack in enumerate(racks, 1):
        k.dev("stop", broker)
        with open(os.path.join(k.dir, f"broker-{broker}.conf"), "a") as config:
            config.write(f"broker.rack = {rack}\n")
        k.dev("start", broker)
    c.wait_for("the racks are known", lambda: [b["rack"] for b in k.json("broker", "list")] == list(racks))


def test_consumers_read_in_their_rack():
    with c.Cluster(settings={"balance.enable": "false"}) as k:
        set_racks(k, "abc")
        k.on_cluster("topic", "create", "t")
        lines = b"".join(b"%d\n" % n for n in range(5000))
        web.produce(k, "t", lines)
        follower = k.leader("t") % 3 + 1
        c.wait_for("the follower has the records", lambda: k.has_whole_log("t", follower))
        rack = "abc"[follower - 1]
        kcat = ["kcat", "-b", k.kafka_servers, "-C", "-t", "t", "-e", "-q", "-X", f"client.rack={rack}"]
        readers = (
            lambda: k.on_cluster("cat", "t", "--rack", rack),
            lambda: subprocess.run(kcat, stdout=subprocess.PIPE, check=True, timeout=c.DEADLINE),
        )
        for read in readers:
            before = {broker: k.counters(broker).get("fetch_bytes_total", 0) for broker in (1, 2, 3)}
            c.require(read().stdout == lines, "the records differ")
            served = [b for b in before if k.counters(b).get("fetch_bytes_total", 0) > before[b]]
            c.require(served == [follower], f"brokers {served} served a consumer in broker {follower}'s rack")
        with open(k.path("followed"), "wb") as out:
            k.launch("-s", k.servers, "consume", "t", "--rack", rack, stdout=out)
        c.wait_for("the consumer follows", lambda: os.path.getsize(out.name) == len(lines))
        k.dev("kill", follower)
        web.produce(k, "t", b"more\n")
        c.wait_for("the consumer returns to the leader", lambda: os.path.getsize(out.name) == len(lines) + 5)


def compact(items):
    return bytes([len(items) + 1]) + b"".join(items)


def kafka_call(k, key, body):
    """A request of a flexible version 0, whose structures end in a zero."""
    with kafka_wire.Connection(k, 2) as connection:
        return connection.call(kafka_wire.frame(key, 0, b"\0" + struct.pack(">i", 10_000) + body + b"\0"))


def reassign(k, brokers):
    """Returns the error code of t/0."""
    target = b"\0" if brokers is None else compact([struct.pack(">i", broker) for broker in brokers])
    response = kafka_call(k, 45, compact([b"\2t" + compact([struct.pack(">i", 0) + target + b"\0"]) + b"\0"]))
    return struct.unpack_from(">h", response, 16)[0]


def test_kafka_tools_reassign_and_elect():
    with c.Cluster(4, settings=QUICK) as k:
        k.on_cluster("topic", "create", "t", "-r", "2")
        web.produce(k, "t", b"a\nb\n")
        c.wait_for("every broker knows t", lambda: k.topics(2) == ["t"], quietly=True)
        c.require(reassign(k, [1, 9]) == 39, "an unknown broker was accepted")
        c.require(reassign(k, None) == 85, "nothing was there to cancel")
        wanted = [*sorted({1, 2, 3, 4} - set(replicas(k, "t")[0]), reverse=True), replicas(k, "t")[0][0]]
        c.require(reassign(k, wanted) == 0, "the reassignment was refused")
        c.wait_for("the reassignment ends", lambda: kafka_call(k, 46, b"\0")[-2:] == b"\1\0")
        listed = subprocess.run(
            ["kcat", "-b", k.kafka_servers.split(",")[1], "-L", "-t", "t"],
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        c.require(f"replicas: {','.join(map(str, wanted))}," in listed, f"wanted {wanted}:\n{listed}")
        c.wait_for("a leader", lambda: k.leader("t"), quietly=True)
        k.on_cluster("partition", "transfer-leader", "t/0", "--to", str(wanted[1]))
        election = kafka_wire.one_partition("t", 0, b"") + struct.pack(">i", 10_000)
        with kafka_wire.Connection(k, 2) as connection:
            c.wait_for(
                "the election succeeds",
                lambda: connection.call(kafka_wire.frame(43, 0, election))[-4:] == b"\0\0\xff\xff",
            )
            c.wait_for("the preferred replica leads", lambda: k.leader("t") == wanted[0])

            # What kafka-reassign-partitions sends for --verify, --throttle and a rollback.
            for operation, error in ((0, 0), (1, 0)):
                config = (
                    kafka_wire.string("leader.replication.throttled.rate")
                    + bytes([operation])
                    + kafka_wire.string("1")
                )
                resource = b"\4" + kafka_wire.string("2") + kafka_wire.array([config])
                response = connection.call(kafka_wire.frame(44, 0, kafka_wire.array([resource]) + b"\0"))
                c.require(struct.unpack_from(">h", response, 8)[0] == error, f"a throttle: {response}")
            for path, error in ((k.data(2), 0), ("/elsewhere", 57)):
                directory = kafka_wire.string(path) + kafka_wire.one_partition("t", 0, b"")
                response = connection.call(kafka_wire.frame(34, 1, kafka_wire.array([directory])))
                c.require(response[-2:] == struct.pack(">h", error), f"{path}: {response}")

        k.on_cluster("topic", "set-replicas", "t", "-r", "5", code=2)
        for factor in (4, 1):
            k.on_cluster("topic", "set-replicas", "t", "-r", str(factor), "--wait")
            c.wait_for(f"{factor} replicas", lambda n=factor: len(replicas(k, "t")[0]) == n, deadline=5)
        c.require(k.on_cluster("cat", "t").stdout == b"a\nb\n", "the records differ")
        c.require(k.json("cluster", "balance", "--pause")["state"] == "paused", "not paused")
        k.on_cluster("cluster", "balance", "--wait", code=6)
        c.require(k.json("cluster", "balance", "--resume", "--wait")["state"] == "balanced", "not resumed")


if __name__ == "__main__":
    cases.main(__file__)
