#!/usr/bin/env python3
"""A rolling upgrade, a rollback and a second upgrade under traffic; run by tools/upgrade-test.

STRANDLOG_OLD_BIN names the programs of the last release, and STRANDLOG_TOO_OLD_BIN those of 0.4.0.
The old command is the client throughout.
"""
import hashlib
import json
import os
import shutil
import subprocess
import threading
import time

import cases
import cluster as c
import pytest
from daemons import Daemons
from queue_steps import work_until
from upgrade_steps import advance_link, begin_link, fail_over, start_linked

pytestmark = pytest.mark.standalone

OLD = os.environ["STRANDLOG_OLD_BIN"]
TOO_OLD = os.environ["STRANDLOG_TOO_OLD_BIN"]
BROKERS = (1, 2, 3)
KEYS = 30
ROUTES = "either upgrade through version 0.5.0, or stop all brokers"


class OldClient(Daemons):
    programs = OLD

    @property
    def tool(self):
        return os.path.join(self.programs, "strandlog")

    def run_new(self, broker, *words):
        return subprocess.run([os.path.join(c.BIN, "strandlog"), "-s", self.server(broker), *words],
                              env=self.env, capture_output=True, check=False, text=True)

    def levels(self):
        """What the new command shows: (version, supported level) of each broker, and the cluster's."""
        brokers = json.loads(self.run_new(1, "broker", "list", "-o", "json").stdout)
        return [b["feature_level"] for b in brokers], brokers[0]["cluster_feature_level"]


class Traffic:
    """One producer that writes numbered records until finish(), and one consumer that follows."""

    def __init__(self, k):
        self.k, self.sent, self.done = k, 0, threading.Event()
        with open(k.path("followed"), "wb") as out:
            self.consumer = k.launch("-s", k.servers, "consume", "t", "--from", "start", stdout=out)
        self.producer = k.launch("-s", k.servers, "produce", "t", "-K", ":", "-o", "json",
                                 stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self):
        while not self.done.wait(0.005):
            for number in range(self.sent, self.sent + 20):
                self.producer.stdin.write(b"%d:%d\n" % (number % KEYS, number))
            self.producer.stdin.flush()
            self.sent += 20

    def followed(self):
        with open(self.k.path("followed"), "rb") as lines:
            return lines.read().splitlines()

    def check(self, what, lines):
        numbers = list(map(int, lines))
        lost, doubled = self.sent - len(set(numbers)), len(numbers) - len(set(numbers))
        print(f"   {what}: {len(numbers)} records, {lost} lost, {doubled} doubled", flush=True)
        c.require(sorted(numbers) == list(range(self.sent)), f"{what}: other records than were sent")
        for key in range(KEYS):
            of_key = [number for number in numbers if number % KEYS == key]
            c.require(of_key == sorted(of_key), f"{what}: key {key} is out of order")

    def finish(self):
        self.done.set()
        self.thread.join()
        summary = json.loads(self.producer.communicate(timeout=c.DEADLINE)[1].splitlines()[-1])
        print(f"   produced: {summary['acked']} acknowledged, {summary['failed']} failed", flush=True)
        c.require((summary["acked"], summary["failed"]) == (self.sent, 0), summary)
        c.wait_for("the consumer has all", lambda: len(self.followed()) >= self.sent, quietly=True)
        self.check("followed", self.followed())
        self.check("stored", self.k.lines("t"))


def roll(k, step, programs, *settings):
    """Restarts one broker after the other, and uses the catalog and a consumer group in between."""
    print(f"   {step}", flush=True)
    for broker in BROKERS:
        k.stop(broker)
        k.start(broker, *settings, programs=programs)
        k.wait_healthy()
        k.on_cluster("topic", "create", f"{step}-{broker}", "-p", "2", "-r", "3")
        k.on_cluster("topic", "create", "gone")
        k.on_cluster("topic", "delete", "gone")
        read = k.on_cluster("consume", "t", "-g", "g", "-n", "100").stdout.split()
        c.require(k.read_by_group.isdisjoint(read), "the group read records twice")
        k.read_by_group.update(read)
        compact_with_each_leader(k)
        time.sleep(0.5)


def digest(directory):
    files = sorted(os.path.join(at, name) for at, _, names in os.walk(directory) for name in names)
    state = hashlib.sha256()
    for path in files:
        with open(path, "rb") as file:
            state.update(f"{path} {os.stat(path).st_mtime_ns}".encode() + file.read())
    return state.hexdigest()


def old_broker_refuses_an_upgraded_directory(k):
    k.stop(3)
    before = digest(k.data(3))
    c.require(k.start(3, programs=OLD).wait(timeout=c.DEADLINE) != 0, "the old broker started")
    c.require("error[unsupported]" in k.log(3).splitlines()[-1], k.log(3).splitlines()[-1])
    c.require(digest(k.data(3)) == before, "the old broker changed the directory")
    k.start(3)
    k.wait_healthy()


@pytest.mark.parametrize("first", ["standby", "source"])
def test_a_link_of_the_old_release_continues(first):
    with OldClient() as source, OldClient() as standby:
        for k in (source, standby):
            start_linked(k, programs=OLD)
        begin_link(source, standby)
        for offset, k in enumerate((standby, source) if first == "standby" else (source, standby), 3):
            k.stop()
            start_linked(k)
            c.wait_for("the level rises", lambda k=k: k.levels()[0] == [k.levels()[1]])
            advance_link(source, standby, offset)
        fail_over(source, standby)


@pytest.mark.parametrize("has_failed_over", [False, True], ids=["half_promoted", "failed_over"])
def test_a_link_that_the_old_release_has_ended_in_part_or_whole_continues(has_failed_over):
    with OldClient() as source, OldClient() as standby:
        for k in (source, standby):
            start_linked(k, programs=OLD)
        source.on_cluster("topic", "create", "moved")
        source.produce("moved", b"old")
        source.on_cluster("offsets", "set", "mover", "moved", "--to=1", "--yes")
        begin_link(source, standby)
        standby.on_cluster("link", "promote", "source", "--topics=moved", "--groups=mover", "--yes",
                           "--quiet-for=0")
        if has_failed_over:
            standby.on_cluster("link", "failover", "source", "--yes")
        before = standby.json("link", "status", "source")
        for k in (standby, source):
            k.stop()
            start_linked(k)
            c.wait_for("the level rises", lambda k=k: k.levels()[0] == [k.levels()[1]])

        standby.produce("moved", b"new")
        source.on_cluster("offsets", "set", "mover", "moved", "--to=0", "--yes")
        if has_failed_over:
            c.same(standby.json("link", "status", "source")["notes"], before["notes"])
        else:
            for offset in (3, 4):
                advance_link(source, standby, offset)
            fail_over(source, standby)
        c.same(standby.json("offsets", "get", "mover")[0]["offset"], 1)
        standby.on_cluster("link", "delete", "source")
        c.same(standby.lines("moved"), [b"old", b"new"])


@pytest.mark.parametrize("programs, cap", [(TOO_OLD, ()), (OLD, ("--feature.level.max=17",))],
                         ids=["too_old", "capped"])
def test_a_running_cluster_below_the_floor_is_refused_and_keeps_running(programs, cap):
    with OldClient(3) as k:
        k.programs = programs
        for broker in BROKERS:
            k.start(broker, *cap, programs=programs)
        k.initialize()
        k.on_cluster("topic", "create", "t", "-p", "6", "-r", "3")
        c.wait_for("the old level is in force", lambda: k.levels()[1] == 17)
        traffic = Traffic(k)
        k.stop(3)
        k.start(3)
        c.wait_for("the new broker names an old one", lambda: "only feature level 17" in k.state(3))
        print(f"   {k.state(3)}", flush=True)
        k.tells(3, "peer-refused")
        c.require(ROUTES in k.state(3) and ROUTES in k.run_new(3, "health").stdout, "no way is named")
        change = k.run_new(1, "topic", "create", "refused")
        c.require(change.returncode != 0 and ROUTES in change.stderr, change.stderr)
        time.sleep(12)  # longer than a broker listens before it raises the level
        k.on_cluster("topic", "create", "meanwhile", "-r", "2")
        k.stop(3)
        k.start(3, *cap, programs=programs)
        k.wait_healthy()
        c.same(k.levels()[1], 17)
        traffic.finish()


def test_the_new_command_begins_no_forced_recovery_on_too_old_brokers():
    with OldClient(3) as k:
        k.programs = TOO_OLD
        for broker in BROKERS:
            k.start(broker, programs=TOO_OLD)
        k.initialize()
        k.on_cluster("topic", "create", "t", "-r", "3")
        k.produce("t", b"kept\n")
        for broker in (2, 3):
            k.stop(broker)
            shutil.rmtree(k.data(broker))
        for broker in (2, 3):
            k.start(broker, programs=TOO_OLD)

        def is_ready():
            plan = k.on_cluster("restore", "plan", code=None).stdout
            return b"__catalog" in plan and b"ready for forced" in plan

        c.wait_for("the catalog can be recovered", is_ready)
        done = k.run_new(1, "restore", "force", "--yes")
        assert done.returncode != 0 and "older than 0.5.0" in done.stderr, done.stderr
        assert is_ready()


def test_an_upgrade_keeps_what_any_broker_would_have_kept():
    """Only broker 1 keeps records for ever, and it leads for as long as the others run the old version."""

    def start(broker, programs, *settings):
        if broker in k.processes:
            k.stop(broker)
        retention = "--retention.ms=-1" if broker == 1 else "--retention.ms=1s"
        # An old broker would delete the records as soon as it led.
        interval = "1h" if programs == OLD else "100ms"
        k.start(broker, retention, f"--retention.check.interval={interval}", *settings, programs=programs)

    def check_as_leader(broker):
        c.wait_for(
            f"broker {broker} leads",
            lambda: k.run_new(1, "partition", "transfer-leader", "t/0", "--to", str(broker)).returncode == 0,
        )
        k.on_cluster("topic", "create", "marker", "--if-not-exists", "-r", "3", "-c", "retention.ms=1s")
        k.on_cluster("partition", "transfer-leader", "marker/0", "--to", str(broker))
        k.produce("marker", b"expires\n")
        c.wait_for("retention has run", lambda: not k.on_cluster("cat", "marker", code=None).stdout)
        assert k.lines("t") == [b"kept"]

    with OldClient(3) as k:
        for broker in BROKERS:
            start(broker, OLD)
        k.initialize()
        k.on_cluster("topic", "create", "t", "-r", "3")
        k.on_cluster("partition", "transfer-leader", "t/0", "--to", "1")
        k.produce("t", b"kept\n")
        for broker in (2, 3, 1):
            start(broker, c.BIN, "--feature.level.max=23")
            c.wait_for("the broker is ready", lambda broker=broker: k.state(broker) == "ready")
            check_as_leader(broker)
        for broker in BROKERS:
            start(broker, c.BIN)
            c.wait_for("the broker is ready", lambda broker=broker: k.state(broker) == "ready")
        c.wait_for("the level rises", lambda: k.levels()[1] == 24)
        for broker in BROKERS:
            check_as_leader(broker)
        assert "sets retention.ms to 1000" in c.wait_for(
            "health names the difference",
            lambda: (done := k.run_new(1, "health")).returncode == 11 and done.stdout,
        )


def test_retries_and_dead_and_scheduled_jobs_survive():
    expected = {"waiting": 0, "in_flight": 0, "delayed": 300, "dead": 100, "revivable": 100}.items()

    def await_jobs():
        def has_them():
            done = k.run_new(1, "queue", "describe", "q", "-o", "json")
            return done.returncode == 0 and json.loads(done.stdout).items() >= expected

        c.wait_for("the queue has its jobs", has_them)

    with OldClient(3) as k:
        for broker in BROKERS:
            k.start(broker, programs=OLD)
        k.initialize()
        k.on_cluster("topic", "create", "q", "-r", "3")
        k.on_cluster("queue", "create", "q", "--topic=q", "--retry-delays=1h")
        k.produce("q", b"0\n1\n2\n" * 100)
        k.produce("q", b"scheduled\n" * 200, "--delay=1d")
        words = ("queue", "work", "q", "--reject-status=2", "--", "sh", "-c", "exit $(cat)")
        with subprocess.Popen([k.tool, "-s", k.servers, *words], stderr=subprocess.DEVNULL) as worker:
            await_jobs()
            worker.terminate()

        for broker in BROKERS:
            k.stop(broker)
            k.start(broker, programs=c.BIN)
            k.wait_healthy()
            await_jobs()
        c.wait_for("the level rises", lambda: k.levels()[1] == 24)

        k.programs = c.BIN
        for broker in BROKERS:
            k.on_cluster("partition", "transfer-leader", "q/0", "--to", str(broker))
            await_jobs()
        k.on_cluster("queue", "redrive", "q")
        for job in ("q/0@1", "q/0@300"):
            k.on_cluster("queue", "make-due", "q", job)
        k.produce("q", b"last\n")
        assert sorted(work_until(k, "q", b"last")) == [b"1", *[b"2"] * 100, b"last", b"scheduled"]


def compact_with_each_leader(k):
    """Every version continues the compacted prefix that the others wrote."""
    for broker in BROKERS:
        k.version += 1
        k.produce("table", b"".join(b"%d:%d\n" % (key, k.version) for key in range(KEYS)), "-K", ":")
        k.on_cluster("partition", "transfer-leader", "table/0", "--to", str(broker))
        k.on_cluster("topic", "compact", "table")
        c.require(k.lines("table") == [b"%d" % k.version] * KEYS, "the compacted records differ")


def test_upgrade_and_rollback_under_traffic():
    with OldClient(3) as k:
        k.read_by_group = set()
        for broker in BROKERS:
            k.start(broker, programs=OLD)
        k.initialize()
        k.on_cluster("topic", "create", "t", "-p", "6", "-r", "3")
        old = k.levels()[0][0]
        c.wait_for("the old level is in force", lambda: k.levels() == ([old] * 3, old))
        k.version = 0
        k.on_cluster("topic", "create", "table", "-r", "3", "--config", "cleanup.policy=compact")
        traffic = Traffic(k)
        roll(k, "held-upgrade", c.BIN, "--feature.level.max", str(old))
        supported, level = k.levels()
        c.require(min(supported) > old and level == old, f"held: {supported}, {level}")
        roll(k, "rollback", OLD)
        c.require(k.levels() == ([old] * 3, old), f"rolled back: {k.levels()}")
        roll(k, "upgrade", c.BIN)
        c.wait_for("the level rises", lambda: k.levels() == (supported, supported[0]))
        for broker in BROKERS:
            k.tells(broker, "feature-level-raised")
        old_broker_refuses_an_upgraded_directory(k)
        compact_with_each_leader(k)
        traffic.finish()
        c.require(len(set(k.topics(1)) - {"__groups", "table"}) == 10, k.topics(1))


if __name__ == "__main__":
    cases.main(__file__)
