#!/usr/bin/env python3
"""No single input deletes records: not a typed number, a broker's file, a clock or an unread copy."""

import contextlib
import glob
import json
import pathlib
import subprocess
import time

import cases
import cluster as c
import pytest
import web
from daemons import Daemons
from damage_steps import corrupt, push_into_segments

SETTINGS = {"http.anonymous.writes": "true", "retention.check.interval": "100ms"}


@pytest.fixture(scope="module")
def k():
    with c.Cluster(1, SETTINGS) as cluster:
        yield cluster


def text(k, *words, code=0):
    done = k.on_cluster(*words, code=code)
    return (done.stdout + done.stderr).decode()


def filled(k, name, records, *options):
    k.on_cluster("topic", "create", name, *options)
    web.produce(k, name, b"".join(b"%d\n" % i for i in range(records)))


def values(k, topic):
    return k.on_cluster("cat", topic).stdout.split()


def test_a_tiny_retention_needs_a_unit(k, tmp_path):
    filled(k, "typed", 10)
    topics, config = tmp_path / "topics.yaml", tmp_path / "broker.conf"
    topics.write_text("topics:\n  - name: typed\n    settings:\n      retention.ms: 999\n")
    for words in (
        ("topic", "set", "typed", "retention.ms=7", "--yes"),
        ("topic", "set", "typed", "retention.ms=+7", "--yes"),
        ("topic", "create", "other", "-c", "Retention.ms= 1"),
        ("cluster", "config", "set", "log.retention.ms=168", "--yes"),
        ("topic", "apply", str(topics), "--yes"),
    ):
        assert "has no unit, and would delete" in text(k, *words, code=2)
    web.post(k, 1, "topics/typed/settings", {"settings": {"retention.ms": 7}}, status=400)
    lines = {f"retention.ms = {value}": 0 for value in ("168h", "168ms", "0", "-1", "1000")}
    lines |= {"retention.ms = 168": 2, "disk.budget = 100": 2}
    lines |= {"disk.budget = 100GiB": 0, "disk.budget = 0": 0}
    for line, code in lines.items():
        config.write_text(f"broker.id = 1\ndata.dir = {tmp_path}/data\n{line}\n")
        done = subprocess.run(
            [f"{c.BIN}/strandlogd", "--config", config, "--check-config"], capture_output=True, check=False
        )
        assert (done.returncode, b"broker.conf:3" in done.stderr) == (code, code == 2)
    assert len(values(k, "typed")) == 10


def test_topic_set_needs_yes_for_a_loss(k):
    filled(k, "aging", 10)
    k.on_cluster("topic", "set", "aging", "retention.ms=1h")
    for change, loss in (
        ("retention.ms=0", "about 10 records"),
        ("cleanup.policy=compact", "compaction deletes"),
    ):
        assert loss in text(k, "topic", "set", "aging", change, code=2)
    assert k.json("topic", "describe", "aging")["settings"] == {"retention.ms": "3600000"}
    k.on_cluster("topic", "set", "aging", "retention.ms=0", "--yes")
    c.wait_for("the records expire", lambda: not values(k, "aging"))


def test_queue_delete_needs_yes_for_a_loss(k):
    filled(k, "jobs", 3)
    k.on_cluster("queue", "create", "idle", "--topic", "jobs", "--from", "end")
    assert "nothing changed" in text(k, "queue", "delete", "idle", "--dry-run")
    k.on_cluster("queue", "delete", "idle")
    k.on_cluster("queue", "create", "busy", "--topic", "jobs", "--from", "start")
    assert "3 unfinished jobs" in text(k, "queue", "delete", "busy", code=2)
    assert k.json("queue", "delete", "busy", "--dry-run")["unfinished"] == 3
    k.on_cluster("queue", "delete", "busy", "--yes")
    k.on_cluster("queue", "delete", "busy", code=3)


def test_a_trim_is_exact_within_a_batch(k):
    filled(k, "users", 1000)
    assert k.json("topic", "trim", "users", "--before", "501", "--yes")["partitions"][0]["new_start"] == 501
    assert values(k, "users") == [b"%d" % i for i in range(501, 1000)]


def retention_on(k, broker):
    done = k.run("-s", k.server(broker), "topic", "describe", "t", "-o", "json")
    return next(
        one["value"] for one in json.loads(done.stdout)["effective_settings"] if one["name"] == "retention.ms"
    )


def test_a_file_changes_the_retention_only_if_all_files_agree():
    with Daemons(3) as k:

        def start(broker, *settings):
            if broker in k.processes:
                k.stop(broker)
            k.start(broker, "--retention.check.interval=100ms", *settings)

        for broker in (1, 2, 3):
            start(broker, "--retention.ms=-1")
        k.initialize()
        filled(k, "t", 60, "-p", "6")
        start(2, "--retention.ms=0")
        start(3)
        c.wait_for(
            "health names it", lambda: f"{k.server(2)} sets retention.ms to 0" in text(k, "health", code=None)
        )
        k.on_cluster("partition", "transfer-leader", "t/0", "--to", "2")
        assert [retention_on(k, broker) for broker in (1, 2, 3)] == ["-1"] * 3
        start(1, "--retention.ms=0")
        assert len(values(k, "t")) == 60
        start(3, "--retention.ms=0")
        k.wait_healthy()
        c.wait_for("the records expire", lambda: not k.on_cluster("cat", "t", code=None).stdout)


def faketime_library():
    return glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0]


def start_at(k, offset, *settings):
    """Restarts the only broker with a wall clock that is `offset` away, such as "+8d"."""
    if k.processes:
        k.stop()
    clock = {"LD_PRELOAD": faketime_library(), "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
    k.start(1, "--retention.check.interval=100ms", *settings, env=clock)
    k.wait_healthy()


def test_a_clock_that_jumps_deletes_nothing_until_it_is_accepted():
    with Daemons() as k:
        start_at(k, "+0")
        filled(k, "t", 10)
        filled(k, "gone", 1)
        k.on_cluster("consume", "t", "-g", "billing", "-n", "4")
        k.on_cluster("topic", "delete", "gone")
        start_at(k, "+8d")
        k.tells(1, "expiry-waits")
        assert "expiry on broker 1 is 8d behind" in text(k, "cluster", "info")
        assert "add --yes" in text(k, "cluster", "accept-time", code=2)
        assert "about 10 records" in text(k, "topic", "set", "t", "retention.ms=2d", code=2)
        assert len(values(k, "t")) == 10
        k.on_cluster("offsets", "get", "billing")
        k.on_cluster("topic", "undelete", "gone")
        k.on_cluster("cluster", "accept-time", "--yes")
        c.wait_for("the records expire", lambda: not k.on_cluster("cat", "t", code=None).stdout)
        assert k.json("cluster", "info")["expiry_waits"] == []


def test_health_names_a_partition_that_was_written_in_the_future():
    with Daemons() as k:
        start_at(k, "+0")
        k.on_cluster("topic", "create", "t")
        start_at(k, "+30d")
        web.produce(k, "t", b"early\n")
        k.stop()
        k.start(1, "--retention.check.interval=100ms")
        c.wait_for("health names it", lambda: "t/0 for 29d longer" in text(k, "health", code=None))


def test_the_wait_for_a_jump_continues_across_short_runs():
    def remaining_ms():
        return sum(wait["remaining_ms"] for wait in k.json("cluster", "info")["expiry_waits"])

    with Daemons() as k:
        start_at(k, "+0", "--clock.jump.wait=20s")
        filled(k, "t", 10)
        start_at(k, "+8d", "--clock.jump.wait=20s")
        c.wait_for("the broker waits", remaining_ms)
        c.wait_for("half of the wait is over", lambda: remaining_ms() <= 10_000)
        start_at(k, "+9d", "--clock.jump.wait=20s")
        c.wait_for("the records expire", lambda: not k.on_cluster("cat", "t", code=None).stdout)
        # The clock has moved by the smallest lead of a wait that began on day 8.
        waits = c.wait_for("it waits for day 9", lambda: k.json("cluster", "info")["expiry_waits"])
        assert waits[0]["jump_ms"] == pytest.approx(86_400_000, abs=60_000)


def test_an_embedded_broker_that_runs_five_minutes_a_day_expires_its_records():
    """On default settings. Its clocks run faster, so that five minutes take two seconds."""
    speed = 150

    @contextlib.contextmanager
    def day(number):
        clock = {
            "LD_PRELOAD": faketime_library(),
            "FAKETIME": f"+{number}d x{speed}",
            "FAKETIME_DONT_FAKE_MONOTONIC": "0",
        }
        words = [f"{c.BIN}/embedded_host", k.path("data"), "disk.stall=10m"]
        with subprocess.Popen(
            words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=k.env | clock
        ) as host:
            yield ("--timeout", "30s", "-s", host.stdout.readline().decode().strip())
        assert host.returncode == 0

    with Daemons() as k:
        with day(0) as server:
            pathlib.Path(k.path("input")).write_text("old\n")
            with open(k.path("input")) as records:
                k.run(*server, "produce", "t", "--create", stdin=records)
        for number in range(1, 40):
            with day(number) as server:
                time.sleep(300 / speed)
                is_kept = bool(k.run(*server, "cat", "t").stdout)
            assert is_kept or number >= 7
            if not is_kept:
                return
        pytest.fail("the record has not expired")


def test_compaction_stops_at_corruption_until_the_loss_is_accepted():
    small_journal = ("--journal.file.bytes=1MiB", "--journal.max.bytes=20MiB")
    keyed = ("-K", ":", "-z", "none")
    with Daemons() as k:
        k.start(1, *small_journal)
        k.wait_healthy()
        k.on_cluster("topic", "create", "rights", "-c", "cleanup.policy=compact")
        for line in (b"bob:old", b"bob:new", b"ann:administrator", b"ann:access-revoked"):
            k.produce("rights", line + b"\n", *keyed)
        for _ in range(3):
            push_into_segments(k, "rights", *keyed)
        k.stop()
        corrupt(k, 1, b"access-revoked", ("*.seg", "*.jnl"))  # or the journal's copy repairs it
        k.start(1, *small_journal)
        c.wait_for("it leads", lambda: k.on_cluster("cat", "rights", "-n", "1", code=None).stdout)
        for _ in range(2):
            assert "--accept-loss" in text(k, "topic", "compact", "rights", code=6)
        assert k.lines("rights", "-n", "1") == [b"new"]
        assert k.on_cluster("cat", "rights", "--latest", "--key", "ann", code=None).returncode != 0
        c.wait_for("health names it", lambda: "--accept-loss" in text(k, "health", code=None))
        k.on_cluster("topic", "compact", "rights", "--accept-loss")
        assert len(k.lines("rights")) == 3002
        k.wait_healthy()


def test_fewer_replicas_keep_a_record_that_only_the_old_ones_had():
    with Daemons(3) as k:
        for broker in (1, 2, 3):
            k.start(broker, "--journal.file.bytes=1MiB", "--journal.max.bytes=20MiB")
        k.initialize()
        k.on_cluster("topic", "create", "t", "-p", "3")
        for partition in "012":
            k.produce("t", b"the-marked-record\n", "-p", partition, "-z", "none")
            push_into_segments(k, "t", "-p", partition, "-z", "none")
        c.wait_for("broker 1 has everything", lambda: k.has_whole_log("t", 1))
        k.stop(1)
        corrupt(k, 1, b"the-marked-record")
        k.start(1)
        k.wait_healthy()
        k.on_cluster("topic", "set-replicas", "t", "-r", "1", "--wait")
        assert k.lines("t").count(b"the-marked-record") == 3


def files_with(k, value):
    return subprocess.run(["grep", "-rlsF", value, k.data(1)], capture_output=True, check=False).stdout


def test_a_deleted_value_leaves_the_disk(k):

    k.on_cluster("topic", "create", "customers", "-c", "cleanup.policy=compact")
    web.produce(
        k, "customers", b"ann:ann-4711@example.com\nbob:bob-4712@example.com\n", "-K", ":", "-z", "none"
    )
    web.produce(k, "customers", b"ann:\n", "-K", ":", "--tombstone")
    assert files_with(k, "ann-4711")
    k.on_cluster("topic", "compact", "customers")
    c.wait_for("no file has the value", lambda: not files_with(k, "ann-4711"))
    assert files_with(k, "bob-4712")


def test_trimmed_records_leave_a_segment_that_is_no_longer_in_memory():
    with Daemons() as k:
        k.start(1, "--retention.check.interval=100ms")
        k.wait_healthy()
        k.on_cluster("topic", "create", "t")
        for value in (b"ann-4711@example.com", b"bob-4712@example.com"):
            push_into_segments(k, "t", "-z", "none")
            k.produce("t", value + b"\n", "-z", "none")
        k.stop()
        k.start(1, "--retention.check.interval=100ms")
        k.wait_healthy()
        k.on_cluster("topic", "trim", "t", "--before", "3001", "--yes")
        c.wait_for("no file has the value", lambda: not files_with(k, "ann-4711"))
        k.stop()
        k.start()
        k.wait_healthy()
        lines = k.lines("t")
        assert (len(lines), lines[-1]) == (3001, b"bob-4712@example.com")


if __name__ == "__main__":
    cases.main(__file__)
