#!/usr/bin/env python3
"""Clusters that the released programs wrote open whole, also with faults during the upgrade.

A fixture cluster-LEVEL has three data directories, the archive and facts.json. Its catalog has had a
forced recovery. Broker 3 was killed first, and the others under traffic. Its queues have scheduled jobs,
of which some have run, some have come due since, and some never will. link-17 has a standby and its source.
"""

import json
import pathlib
import shutil
import subprocess

import archive_steps
import cases
import cluster as c
import pytest
from daemons import Daemons
from link_steps import add_source
from queue_steps import counts
from upgrade_steps import advance_link, fail_over, start_linked

FIXTURES = pathlib.Path(__file__).with_name("fixtures")
FLOOR = 23
HAS_GAP = 7  # the exit code for a topic that has had a forced recovery
# The fixtures grow older, and must not expire.
SETTINGS = ("--retention.ms=-1", "--offsets.retention=3650d", "--retention.check.interval=200ms")
COPIED = "--accept-copied-directory"
every_cluster = pytest.mark.parametrize(
    "name", sorted(path.name.removesuffix(".tar.xz") for path in FIXTURES.glob("cluster-*"))
)


def unpack(name, directory):
    subprocess.run(
        ["tar", "-xJf", FIXTURES / f"{name}.tar.xz", "--no-same-owner", "-C", directory], check=True
    )


class OldCluster(Daemons):
    def __init__(self, name):
        super().__init__(3)
        unpack(name, self.dir)
        self.facts = json.loads(pathlib.Path(self.dir, "facts.json").read_text())
        self.archive = pathlib.Path(self.dir, "archive")

    def open(self, *brokers, flags=(COPIED,)):
        # The catalog has the archive's URL, which is the same for every copy of the fixture.
        archive = ["--archive.url=file:///proc/self/cwd/archive"] if self.archive.exists() else []
        for broker in brokers:
            self.start(broker, *SETTINGS, *archive, *flags, before=("env", "-C", self.dir))

    def kill(self, *brokers):
        for broker in brokers:
            self.processes[broker].kill()
        for broker in brokers:
            self.processes.pop(broker).wait()

    def format_of(self, broker):
        return int(pathlib.Path(self.data(broker), "FORMAT").read_text().split()[-1])

    def await_service(self):
        c.wait_for("all are ready", lambda: all(self.state(one) == "ready" for one in self.processes))
        c.wait_for("all partitions have a leader", lambda: self.all_led("t") and self.all_led("early"))

    def levels(self):
        return {self.counters(broker).get("feature_level") for broker in self.processes}

    def check(self, was_forced=False):
        check_records(self, self.facts["acknowledged"], was_forced)
        assert self.json("topic", "describe", "t")["settings"] == {"max.message.bytes": "500000"}
        for queue, jobs in self.facts["queues"].items():
            check_jobs(self, queue, jobs)
        self.produce("early", b"new")
        assert self.on_cluster("cat", "early", code=HAS_GAP).stdout.endswith(b"199\nnew\n")


def check_records(k, acknowledged, was_forced=False):
    assert list(map(int, k.on_cluster("cat", "early", code=HAS_GAP).stdout.split())) == list(range(200))
    numbers = list(map(int, k.on_cluster("cat", "t", code=HAS_GAP if was_forced else 0).stdout.split()))
    assert set(numbers) >= set(range(acknowledged))
    for key in range(30):  # of the unacknowledged records, only the last ones may be missing
        of_key = [number for number in numbers if number % 30 == key]
        assert of_key == list(range(key, of_key[-1] + 1, 30))
    assert [one["offset"] for one in k.json("offsets", "get", "readers")] == [40] * 3


def check_jobs(k, queue, jobs):
    worker = k.launch(
        "-s", k.servers, "queue", "work", queue, "--", "sh", "-c", "cat; echo", stdout=subprocess.PIPE
    )
    left = {"waiting": 0, "in_flight": 0, "delayed": jobs["never"]}.items()
    c.wait_for(f"the due jobs of {queue} have run", lambda: counts(k, queue).items() >= left)
    worker.terminate()
    assert sorted(map(int, worker.communicate(timeout=c.DEADLINE)[0].split())) == jobs["open"]


@every_cluster
def test_opens_with_a_late_broker(name):
    with OldCluster(name) as k:
        k.open(2)
        c.wait_for("it responds", lambda: k.state(2).startswith("starting"))
        assert k.format_of(2) == k.facts["level"]
        k.open(3)
        k.await_service()
        k.open(1)
        k.wait_healthy()
        c.wait_for("the level rises further", lambda: k.levels() == {FLOOR + 1})
        k.stop(2)
        k.await_service()
        k.check()


@every_cluster
def test_opens_and_works_with_a_dead_broker(name):
    with OldCluster(name) as k:
        k.open(1, 3)
        k.await_service()
        k.check()
        k.on_cluster("topic", "set", "early", "retention.ms=1s", "--yes")
        # The fixture's age is a downtime. The dead broker makes this exit 7.
        k.on_cluster("cluster", "accept-time", "--yes", code=7)
        c.wait_for("records expire", lambda: k.partitions("early")[0]["start"] > 200)
        assert k.levels() == {FLOOR}


@every_cluster
def test_opens_after_a_lost_majority(name):
    with OldCluster(name) as k:
        for broker in (2, 3):
            shutil.rmtree(k.data(broker))
        k.open(1, 2, 3, flags=(COPIED, f"--feature.level.max={FLOOR}"))
        c.wait_for(
            "the catalog can be recovered",
            lambda: b"ready for forced" in k.on_cluster("restore", "plan", code=None).stdout,
        )
        plan = k.on_cluster("restore", "force", code=2).stdout
        done = k.on_cluster("restore", "force", "--yes")
        assert b"early/0" in plan or b"also recovers" in plan, plan
        assert b"early/0" in done.stdout, done.stdout
        warnings = done.stderr
        assert (b"below feature level 19" in warnings) == (k.facts["level"] < 19), warnings
        k.wait_healthy()
        k.check(was_forced=True)
        assert k.levels() == {FLOOR}


def test_a_lone_survivor_without_tables_names_the_export():
    with OldCluster("cluster-17") as k:
        shutil.rmtree(pathlib.Path(k.data(1), "state"), ignore_errors=True)
        k.open(1, flags=(COPIED,))
        c.wait_for("the broker responds", lambda: k.state(1))
        done = k.run("-s", k.server(1), "cat", "early", "--copy-on", "1", code=4)
        assert b"strandlog log cat DATA_DIR early" in done.stderr, done.stderr


@every_cluster
def test_opens_after_crashes_around_the_raise(name):
    with OldCluster(name) as k:
        k.open(1, 3)
        c.wait_for("there is a controller", lambda: k.state(3) and "no controller" not in k.state(3))
        k.kill(1, 3)
        k.open(1, 3, flags=())
        k.open(2)
        c.wait_for("one has the level", lambda: max(map(k.format_of, k.processes)) > FLOOR, limit=c.DEADLINE)
        k.kill(1, 2, 3)
        shutil.rmtree(f"{k.data(1)}/state")  # it replays the old commands and the old loss marker
        k.open(1, 2, 3, flags=())
        k.wait_healthy()
        k.check()


@pytest.mark.parametrize("name", ["cluster-13", "cluster-17", "cluster-17-capped", "cluster-23"])
def test_its_archive_is_restored(name):
    with OldCluster(name) as old, c.Cluster(1, {"retention.ms": "-1"}) as k:
        archive_steps.restore(k, {"archive.url": f"file://{old.archive}"})
        check_records(k, old.facts["archived"])
        for queue, jobs in old.facts["queues"].items():
            check_jobs(k, queue, jobs)


def test_a_running_link_continues_and_fails_over_at_the_floor():
    with Daemons() as source, Daemons() as standby:
        unpack("link-17", standby.dir)
        shutil.move(f"{standby.dir}/source", source.data(1))
        add_source(standby, "source", source.kafka_servers)
        for k in (source, standby):
            start_linked(k, *SETTINGS, COPIED, f"--feature.level.max={FLOOR}")
        for offset in (3, 4):
            advance_link(source, standby, offset)
        fail_over(source, standby)


def test_a_lower_cap_is_refused_before_the_directory_is_opened():
    with Daemons() as k:
        for flags in ([], ["--check-config"]):
            assert k.start(1, "--feature.level.max=22", *flags).wait(c.DEADLINE) == 2
        assert k.log().count("either upgrade through version 0.5.0, or stop all brokers") == 2
        assert not pathlib.Path(k.data(1)).exists()


if __name__ == "__main__":
    cases.main(__file__)
