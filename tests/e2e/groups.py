#!/usr/bin/env python3
"""Groups of consumers: who reads what, when members and coordinators come and go."""
import json
import signal
import subprocess
import threading
import time

import cases
import cluster as c
import pytest


class Member:
    """A `consume -g` with what it printed."""

    def __init__(self, k, number, *more):
        self.path = k.path(f"member{number}")
        with open(self.path, "wb") as out:
            self.process = k.launch(
                "-s", k.servers, "consume", "t", "-g", "g", "-o", "jsonl", *more,
                stdin=subprocess.DEVNULL, stdout=out, stderr=open(self.path + ".err", "wb"))

    def end(self, how=signal.SIGINT):
        self.process.send_signal(how)
        self.process.wait(timeout=c.DEADLINE)

    def records(self):
        with open(self.path, "rb") as lines:
            whole = [line for line in lines if line.endswith(b"\n")]
        return [json.loads(line) for line in whole]


def described(k):
    """What `group describe` tells; nothing while there is no group, or nobody to ask."""
    done = k.on_cluster("group", "describe", "g", "-o", "json", code=None)
    return json.loads(done.stdout) if done.returncode == 0 else {"partitions": [], "coordinator": None}


def owners(k):
    return {p["partition"]: p["member"] for p in described(k)["partitions"] if p["member"]}


def shared_by(k, count, partitions=6):
    """Each of so many members has its share of the partitions."""
    held = list(owners(k).values())
    return len(held) == partitions and len(set(held)) == count and \
        max(map(held.count, held)) - min(map(held.count, held)) <= 1


def lag(k):
    described = k.json("group", "describe", "g")
    lags = [p["lag"] for p in described["partitions"]]  # null without a leader
    return sum(lags) if len(lags) == 6 and None not in lags else 1


def seen(members):
    """How often each record was printed."""
    count = {}
    for member in members:
        for record in member.records():
            where = record["partition"], record["offset"]
            count[where] = count.get(where, 0) + 1
    return count


def test_members_come_and_go():
    """Nobody reads what another has read, as long as members end as they should."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "6", "-r", "3")
        source = k.corpus(8)
        producer = k.start_produce("t", source, "--rate", "20000/s")
        members = [Member(k, 0)]
        c.wait_for("the first reads everything", lambda: shared_by(k, 1))
        members += [Member(k, 1), Member(k, 2)]
        c.wait_for("three share it", lambda: shared_by(k, 3))
        members[0].end()
        c.wait_for("two share it", lambda: shared_by(k, 2))
        coordinator = c.wait_for("its coordinator is known", lambda: described(k)["coordinator"])
        k.dev("kill", coordinator)
        members.append(Member(k, 3))
        c.wait_for("another one coordinates",
                   lambda: described(k)["coordinator"] not in (None, coordinator))
        c.wait_for("three share it again", lambda: shared_by(k, 3))
        summary = k.produced(producer)
        c.wait_for("all is read and committed", lambda: lag(k) == 0)
        for member in members[1:]:
            member.end()
        count = seen(members)
        twice = sum(n - 1 for n in count.values())
        print(f"   {len(count)} of {summary['acked']} records read, {twice} of them twice", flush=True)
        c.require(len(count) == summary["acked"] and twice == 0, "not each once")
        c.require(k.json("group", "list")[0]["members"] == 0, "somebody is left")


def test_killed_member_is_followed():
    """What it had not committed is read again, and nothing is missed."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "6", "-r", "3")
        members = [Member(k, 0), Member(k, 1)]
        c.wait_for("two share it", lambda: shared_by(k, 2))
        producer = k.start_produce("t", k.corpus(4), "--rate", "20000/s")
        c.wait_for("they read", lambda: len(members[0].records()) > 1000)
        members[0].end(signal.SIGKILL)
        c.wait_for("the other has everything", lambda: shared_by(k, 1))
        summary = k.produced(producer)
        c.wait_for("all is read and committed", lambda: lag(k) == 0)
        members[1].end()
        count = seen(members)
        print(f"   {len(count)} of {summary['acked']} records read", flush=True)
        c.require(len(count) == summary["acked"], "some were missed")


def test_offsets_are_moved():
    """Only while nobody reads, and only with --yes."""
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "-p", "1", "-r", "1")
        with open(k.path("lines"), "wb") as out:
            out.write(b"a\nb\nc\nd\n")
        k.produced(k.start_produce("t", k.path("lines")))

        def read(count):
            return k.on_cluster("consume", "t", "-g", "g", "-n", str(count)).stdout

        c.require(read(2) == b"a\nb\n", "not from the start")
        c.require(read(1) == b"c\n", "not where it ended")
        k.on_cluster("offsets", "set", "g", "t", "--to", "1", code=2)
        c.require(read(1) == b"d\n", "moved without --yes")
        k.on_cluster("offsets", "set", "g", "t", "--to", "1", "--yes")
        c.require(read(1) == b"b\n", "not where it was moved to")
        reader = Member(k, 0)
        c.wait_for("a member reads", lambda: owners(k))
        k.on_cluster("offsets", "set", "g", "t", "--to", "0", "--yes", code=6)
        k.on_cluster("group", "delete", "g", code=6)
        reader.end()
        k.on_cluster("group", "delete", "g")
        k.on_cluster("group", "describe", "g", code=3)
        c.require(read(1) == b"a\n", "offsets outlived their group")


class Clocked(threading.Thread):
    """A `consume -g`, and when it gave a record of which partition."""

    def __init__(self, k):
        super().__init__()
        self.process = k.launch("-s", k.servers, "consume", "t", "-g", "g", "-f", "%p\\n",
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        self.seen = []
        self.start()

    def run(self):
        for line in self.process.stdout:
            self.seen.append((int(line), time.monotonic()))

    def end(self):
        self.process.send_signal(signal.SIGINT)
        self.join()
        self.process.wait(timeout=c.DEADLINE)


def longest_pauses(members, begin, end):
    """The longest time without a record of one partition: of those that changed hands, of the others."""
    gave = {}
    for member in members:
        for partition, when in member.seen:
            if begin <= when <= end:
                gave.setdefault(partition, []).append((when, id(member)))
    moved, others = [], []
    for given in map(sorted, gave.values()):
        gap = max((after[0] - before[0] for before, after in zip(given, given[1:])), default=0)
        (others if given[0][1] == given[-1][1] else moved).append(gap)
    return moved, others


@pytest.mark.long
def test_another_member_joins_a_hundred_partitions():
    """The others read on; what moves pauses for a moment."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "100", "-r", "3")
        with open(k.path("lines"), "w") as lines:  # each partition gets about 50 a second
            lines.writelines(f"{n % 2000}:{n}\n" for n in range(1_000_000))
        members = [Clocked(k) for _ in range(3)]
        try:
            c.wait_for("three share it", lambda: shared_by(k, 3, 100))
            producer = k.start_produce("t", k.path("lines"), "-K", ":", "--rate", "5000/s")
            read = lambda: sum(len(m.seen) for m in members)
            c.wait_for("it flows", lambda: read() > 10_000)
            flows = time.monotonic()
            c.wait_for("it flowed for a while", lambda: read() > 25_000)
            joined = time.monotonic()
            members.append(Clocked(k))
            c.wait_for("four share it", lambda: shared_by(k, 4, 100))
            c.wait_for("the fourth reads", lambda: len({p for p, _ in members[3].seen[:]}) >= 25)
            so_far = read()
            c.wait_for("all read on", lambda: read() > so_far + 5000)
            producer.send_signal(signal.SIGINT)
            summary = k.produced(producer, code=130)
            c.wait_for("all is read", lambda: read() >= summary["acked"])
        finally:
            for member in members:
                member.end()
        before = longest_pauses(members, flows, joined)
        moved, others = longest_pauses(members, joined, time.monotonic())
        c.require(not before[0] and len(moved) >= 10, f"{len(moved)} partitions changed hands")
        c.report("longest time without a record of a partition, before", max(before[1]), "s")
        c.report(f"of {len(moved)} partitions that moved", max(moved), "s", 1)
        c.report("of the others meanwhile", max(others), "s", 2 * max(before[1]))


if __name__ == "__main__":
    cases.main(__file__)
