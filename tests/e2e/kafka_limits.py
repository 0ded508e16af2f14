"""Kafka connections that misbehave, or that are many, and a coordinator with many offsets."""

import contextlib
import os
import resource
import select
import struct
import time

import cases
import cluster as c
import kafka_wire
import pytest
from cluster import same
from kafka_programs import kcat
from kafka_requests import batch

OFFSETS = int(os.environ.get("E2E_OFFSETS", "100000"))
API_VERSIONS = kafka_wire.frame(18, 0, b"")


def resident_mib(k, broker):
    with open(f"/proc/{k.pid(broker)}/statm", encoding="ascii") as figures:
        return int(figures.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20


def test_bad_requests_cost_only_their_connection():
    with c.Cluster(1) as k, kafka_wire.Connection(k, 1) as bystander:
        kcat(k, "-P", "-t", "t", stdin=b"first\n")
        for bad in (
            b"\x7f\xff\xff\xff",
            b"\xff\xff\xff\xff",
            bytes(4),
            b"GET / HTTP/1.1\r\n\r\n",
            kafka_wire.frame(999, 0, b""),
            kafka_wire.frame(1, 99, b""),
            kafka_wire.frame(3, 1, b"\x7f\0\0\0"),
            kafka_wire.produce("missing", batch(b"x"), acks=0),
        ):
            with kafka_wire.Connection(k, 1) as connection:
                connection.socket.sendall(bad)
                c.require(connection.is_closed_by_broker(), f"the broker responded to {bad[:20]!r}")
        same(bystander.call(kafka_wire.frame(18, 99, b""))[:2], b"\0\x23")
        good = batch(b"second")
        same(bystander.produce("t", good[:-1] + b"!"), (2, -1))
        same(bystander.produce("t", good[:30]), (87, -1))
        same(bystander.produce("t", batch(b"fourth", producer=5, sequence=4)), (0, 1))
        same(bystander.produce("t", batch(b"x", producer=5, sequence=3)), (59, -1))
        forgotten = kafka_wire.produce("t", batch(b"x", producer=5, sequence=3), version=5)
        same(struct.unpack(">q", bystander.call(forgotten)[-12:-4]), (0,))  # Java needs the log start
        same(bystander.produce("__consumer_offsets", good)[1], -1)
        same(bystander.produce("t", good), (0, 2))
        same(kcat(k, "-C", "-t", "t", "-e"), "first\nfourth\nsecond\n")


def test_pipelined_produces_share_flushes_and_keep_their_order():
    with c.Cluster(1) as k, kafka_wire.Connection(k, 1) as connection:
        kcat(k, "-P", "-t", "t", stdin=b"first\n")
        before = k.counters(1)["journal_rounds_total"]
        requests = [kafka_wire.produce("t", batch(b"x", 7, number), number) for number in range(200)]
        connection.socket.sendall(b"".join(requests) + kafka_wire.fetch("t", 200, 200))
        responses = [connection.response() for _ in range(201)]
        same([number for number, _ in responses], list(range(201)))
        same(
            [struct.unpack(">hq", body[-22:-12]) for _, body in responses[:200]],
            [(0, n + 1) for n in range(200)],
        )
        c.require(responses[200][1].endswith(b"x\0"), "the fetch did not wait for the produces before it")
        flushes = k.counters(1)["journal_rounds_total"] - before
        c.require(flushes <= 40, f"200 produces took {flushes} flushes")


def test_producers_wait_for_slow_followers():
    """With acks=1 the leader runs ahead of its followers by more than a partition may hold."""
    with c.Cluster(slow_disk=True, settings={"balance.enable": "false"}) as k:
        k.on_cluster("topic", "create", "t", "-r", "3")
        leader = c.wait_for("a leader", lambda: k.leader("t"), quietly=True)
        k.env["SLOW_DISK_FILE"] = k.path("slow_followers")
        for follower in {1, 2, 3} - {leader}:
            k.dev("stop", follower)
            k.dev("start", follower)
            c.wait_for("it is in sync", lambda f=follower: k.in_sync("t", f), quietly=True)

        def leads_again():
            k.on_cluster("partition", "transfer-leader", "t/0", "--to", str(leader), code=None)
            return k.leader("t") == leader

        c.wait_for("the broker with the fast disk leads", leads_again, quietly=True)
        with open(k.path("slow_followers"), "w", encoding="ascii") as file:
            file.write("300")
        requests = kafka_wire.produce("t", batch(b"x" * 900_000), acks=1) * 60
        with kafka_wire.Connection(k, leader) as connection:
            connection.socket.sendall(requests)
            responses = [connection.response()[1] for _ in range(60)]
        os.remove(k.path("slow_followers"))
        same([struct.unpack(">hq", body[-22:-12]) for body in responses], [(0, n) for n in range(60)])


def test_repeated_names_do_not_block_the_broker():
    with c.Cluster(1) as k, kafka_wire.Connection(k, 1) as busy, kafka_wire.Connection(k, 1) as other:
        k.on_cluster("topic", "create", "t")
        # With the same keys, the broker would describe the topic only once.
        keys = (kafka_wire.array([kafka_wire.string(f"none{n}")]) for n in range(4000))
        topics = kafka_wire.array([b"\2" + kafka_wire.string("t") + one for one in keys])

        def served_meanwhile():
            busy.socket.sendall(kafka_wire.frame(32, 1, topics + b"\0"))
            served = 0
            while not select.select([busy.socket], [], [], 0)[0]:
                other.call(API_VERSIONS)
                served += 1
            busy.response()
            return served

        # On a busy machine, this process may not run while the broker works.
        c.wait_for("other requests are served meanwhile", lambda: served_meanwhile() > 3)
        ends = kafka_wire.array([kafka_wire.string("t") + kafka_wire.array([struct.pack(">iq", 0, -1)] * 2)])
        same(other.call(kafka_wire.frame(2, 1, struct.pack(">i", -1) + ends))[-18:-16], b"\0\x2a")


def test_a_replaced_static_member_is_fenced_when_it_commits():
    with c.Cluster(1) as k, kafka_wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t")
        group, instance = kafka_wire.string("g"), kafka_wire.string("instance")
        connection.call(kafka_wire.frame(10, 0, group))
        protocols = kafka_wire.array([kafka_wire.string("own") + kafka_wire.blob(b"")])
        member = struct.pack(">ii", 30_000, 30_000) + kafka_wire.string("") + instance
        join = kafka_wire.frame(11, 5, group + member + kafka_wire.string("test") + protocols)
        c.wait_for("it has joined", lambda: connection.call(join)[4:6] == b"\0\0", quietly=True)
        offsets = kafka_wire.one_partition("t", 0, struct.pack(">qih", 1, -1, 0))
        commit = group + struct.pack(">i", 1) + kafka_wire.string("predecessor") + instance + offsets
        same(connection.call(kafka_wire.frame(8, 7, commit))[-2:], b"\0\x52")


def test_slow_clients_are_held_back_or_dropped():
    with c.Cluster(1) as k, contextlib.ExitStack() as stack:
        kcat(k, "-P", "-t", "t", stdin=(b"x" * 900_000 + b"\n") * 4)
        deaf = stack.enter_context(kafka_wire.Connection(k, 1))
        deaf.socket.sendall(b"".join(kafka_wire.fetch("t", 0, number) for number in range(200)))
        buffered = c.wait_for(
            "responses wait", lambda: k.counters(1).get("kafka_buffered_bytes"), quietly=True
        )
        c.require(buffered < 8 << 20, f"{buffered} bytes wait for a client that does not read")
        same([deaf.response()[0] for _ in range(200)], list(range(200)))

        stalled = [stack.enter_context(kafka_wire.Connection(k, 1)) for _ in range(300)]
        for connection in stalled:
            connection.socket.sendall(struct.pack(">i", 99 << 20) + b"x")
        kcat(k, "-P", "-t", "t", stdin=b"y" * 900_000 + b"\n")
        c.wait_for(
            "the oldest are dropped", lambda: k.counters(1).get("kafka_connections_dropped_total", 0) >= 90
        )
        c.require(resident_mib(k, 1) < 150, "claimed sizes use memory")


def round_trips_per_second(k):
    with kafka_wire.Connection(k, 1) as connection:
        began = time.monotonic()
        for _ in range(5000):
            connection.call(API_VERSIONS)
        return 5000 / (time.monotonic() - began)


def test_idle_connections_are_cheap():
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if most_files < 8192:
        raise c.Skipped(f"the open-file limit is {most_files}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    with c.Cluster(1, settings={"max.connections": "2001"}) as k, contextlib.ExitStack() as stack:
        alone, before = round_trips_per_second(k), resident_mib(k, 1)
        for _ in range(2000):
            stack.enter_context(kafka_wire.Connection(k, 1)).call(API_VERSIONS)
        grown = resident_mib(k, 1) - before
        c.report("memory for 2000 idle connections", grown, "MiB", 50)
        c.require(grown < 50, "they take too much memory")
        c.report("round trips beside them, over those alone", round_trips_per_second(k) / alone, "times")
        c.wait_for(
            "that connection is gone", lambda: k.counters(1)["kafka_connections"] == 2000, quietly=True
        )
        stack.enter_context(kafka_wire.Connection(k, 1)).call(API_VERSIONS)
        with kafka_wire.Connection(k, 1) as one_too_many:
            c.require(one_too_many.is_closed_by_broker(), "max.connections does not hold")


def committed(connection, group):
    """Of partition 999; None while the coordinator is loading."""
    body = kafka_wire.string(group) + kafka_wire.one_partition("t", 999, b"")
    offset, _, error = struct.unpack(">qhh", connection.call(kafka_wire.frame(9, 1, body))[-12:])
    return offset if error == 0 else None


def restart_and_measure(k, groups):
    k.dev("stop", 1)
    began = time.monotonic()
    k.dev("start", 1)
    with kafka_wire.Connection(k, 1) as connection:
        for group in groups:
            c.wait_for(
                "its offset is back", lambda g=group: committed(connection, f"g{g}") == g, quietly=True
            )
    return time.monotonic() - began, resident_mib(k, 1)


@pytest.mark.long
def test_offsets_do_not_stay_in_memory():
    with c.Cluster(1, settings={"tail.cache.bytes": "1MiB"}) as k:
        k.on_cluster("topic", "create", "t", "-p", "1000")
        figures = []
        for groups in (range(OFFSETS // 3000), range(OFFSETS // 3000, OFFSETS // 1000)):
            with kafka_wire.Connection(k, 1) as connection:
                connection.call(kafka_wire.frame(10, 0, kafka_wire.string("g")))
                for group in groups:
                    offsets = kafka_wire.array([struct.pack(">iqh", p, group, 0) for p in range(1000)])
                    head = kafka_wire.string(f"g{group}") + struct.pack(">ihq", -1, 0, -1)
                    request = kafka_wire.frame(
                        8, 2, head + kafka_wire.array([kafka_wire.string("t") + offsets])
                    )
                    c.wait_for(
                        "a commit", lambda r=request: connection.call(r).endswith(b"\0\0"), quietly=True
                    )
            restart_and_measure(k, range(32))  # the first start holds the journal's last entries
            figures.append(restart_and_measure(k, range(32)))
            c.report(f"start with {groups.stop * 1000} offsets", figures[-1][0], "s")
            c.report("memory afterwards", figures[-1][1], "MiB")
        c.require(figures[1][1] - figures[0][1] < 40, "memory grows with the offsets")


if __name__ == "__main__":
    cases.main(__file__)
