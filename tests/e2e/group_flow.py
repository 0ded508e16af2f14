#!/usr/bin/env python3
"""A group reads all that four producers send, while leaders are killed and members come, hang and go."""
import json
import signal
import subprocess
import threading
import time

import cases
import cluster as c
import pytest

PRODUCERS, PARTITIONS, KEYS = 4, 6, 100
KILL_EVERY = 2.0
RECORDS = c.MEGABYTES * 20_000 // PRODUCERS  # of each: 10 M in all at full size


class Member:
    """A `consume -g`; what it printed is "partition offset" a line."""

    def __init__(self, k, number):
        self.path = k.path(f"member{number}")
        with open(self.path, "wb") as out, open(self.path + ".err", "wb") as err:
            self.process = k.launch("-s", k.servers, "consume", "t", "-g", "g", "-f", "%p %o\\n",
                                    stdin=subprocess.DEVNULL, stdout=out, stderr=err)

    def said(self):
        with open(self.path + ".err") as lines:
            return lines.read()

    def end(self):
        self.process.send_signal(signal.SIGINT)
        c.require(self.process.wait(timeout=c.DEADLINE) == 130, f"{self.path}: see {self.path}.err")


def source(k, number):
    path = k.path(f"lines{number}")
    with open(path, "w") as out:
        out.writelines(f"{number}.{n % KEYS}:{n}\n" for n in range(RECORDS))
    return path


class Offsets(threading.Thread):
    """Looks again and again at what the group has committed: it must never go back."""

    def __init__(self, k):
        super().__init__()
        self.k, self.done, self.looks, self.wrong = k, threading.Event(), 0, []

    def run(self):
        most = {}
        while not self.done.wait(0.2):
            told = self.k.on_cluster("offsets", "get", "g", "-o", "json", code=None)
            if told.returncode != 0:
                continue
            self.looks += 1
            for one in json.loads(told.stdout):
                if one["offset"] < most.get(one["partition"], 0):
                    self.wrong.append(f"{one} after {most[one['partition']]}")
                most[one["partition"]] = one["offset"]


def ids(k):
    """Of who is in the group; None while it cannot be asked."""
    told = k.on_cluster("group", "members", "g", "-o", "json", code=None)
    return [one["member"] for one in json.loads(told.stdout)] if told.returncode == 0 else None


def come_hang_and_go(k, members, first, producers):
    """Until all is sent, and the first member, which hangs, was put out; how many leaders were
    killed meanwhile."""
    kills = 0
    began = killed = time.monotonic()
    hangs = False
    is_out = lambda: first not in (ids(k) or [first])
    while kills < 4 or any(one.poll() is None for one in producers):
        time.sleep(max(0.0, killed + KILL_EVERY - time.monotonic()))
        leader = k.leader("t", kills % PARTITIONS)
        killed = time.monotonic()
        k.dev("kill", leader)
        kills += 1
        time.sleep(1)
        k.dev("start", leader)
        if kills == 1:
            members.append(Member(k, len(members)))
        elif kills == 2:
            c.require(not is_out(), "it was put out before it hung")
            members[0].process.send_signal(signal.SIGSTOP)
            hangs = True
        elif kills == 4:
            members[1].end()
            members.append(Member(k, len(members)))
        if hangs and is_out():
            members[0].process.send_signal(signal.SIGCONT)
            hangs = False
    c.report("sent through kills", time.monotonic() - began, "s")
    c.report("a leader was killed every", (time.monotonic() - began) / max(kills, 1), "s")
    c.wait_for("who hung was put out", is_out)
    members[0].process.send_signal(signal.SIGCONT)
    c.wait_for("and heard of it", lambda: "within session.timeout.ms" in members[0].said())
    return kills


def check_log(k):
    """Each record once, those of a key in their order; the ends of the partitions."""
    path = k.path("log")
    with open(path, "wb") as out:
        k.run("-s", k.servers, "cat", "t", "-f", "%p %k %v\\n", stdout=out)
    ends, next_of = [0] * PARTITIONS, {}
    with open(path) as lines:
        for line in lines:
            partition, key, number = line.split()
            ends[int(partition)] += 1
            wanted = next_of.get(key, int(key.split(".")[1]))
            c.require(int(number) == wanted, f"key {key}: {number} instead of {wanted}")
            next_of[key] = wanted + KEYS
    c.require(sum(ends) == PRODUCERS * RECORDS, f"{sum(ends)} records of {PRODUCERS * RECORDS}")
    return ends


def check_read(members, ends):
    """Each record by somebody; how many more than once."""
    seen = [bytearray(end) for end in ends]
    read = 0
    for member in members:
        with open(member.path, "rb") as lines:
            for line in lines:
                if not line.endswith(b"\n"):
                    continue  # it was killed there
                partition, offset = line.split()
                seen[int(partition)][int(offset)] = 1
                read += 1
    missed = sum(one.count(0) for one in seen)
    c.require(missed == 0, f"{missed} records were given to nobody")
    return read - sum(ends)


@pytest.mark.long
def test_group_reads_through_kills():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", str(PARTITIONS), "-r", "3")
        rate = f"{int(RECORDS / c.SECONDS) + 1}/s"
        members = [Member(k, 0)]
        first, = c.wait_for("the first is in", lambda: ids(k))
        members.append(Member(k, 1))
        offsets = Offsets(k)
        offsets.start()
        try:
            producers = [k.start_produce("t", source(k, n), "-K", ":", "--rate", rate)
                         for n in range(PRODUCERS)]
            kills = come_hang_and_go(k, members, first, producers)
            for producer in producers:
                summary = k.produced(producer)
                c.require(summary["acked"] == RECORDS and summary["failed"] == 0, str(summary))
            ends = check_log(k)

            def is_read():
                told = k.on_cluster("offsets", "get", "g", "-o", "json", code=None)
                return told.returncode == 0 and \
                    sum(one["offset"] for one in json.loads(told.stdout)) == sum(ends)

            c.wait_for("all is read and committed", is_read)
        finally:
            offsets.done.set()
            offsets.join()
        for member in members[:1] + members[2:]:
            member.end()
        twice = check_read(members, ends)
        c.require(kills > 0 and offsets.looks > 0, "nothing was killed, or nothing looked at")
        c.require(not offsets.wrong, f"committed offsets went back: {offsets.wrong[:3]}")
        print(f"   {sum(ends)} records once each, in order by key; {kills} leaders killed; "
              f"{twice} given to the group again; {offsets.looks} looks at its offsets", flush=True)


if __name__ == "__main__":
    cases.main(__file__)
