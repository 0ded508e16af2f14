#!/usr/bin/env python3
"""Backups to a directory, and restores from it."""

import subprocess
import time

import cases
import cluster as c
import pytest
import secure
import state_steps
import web
from archive_steps import directory, read, restore
from bank_archives import restore_the_bank
from cluster import same
from queue_steps import work


@pytest.mark.long
def test_the_bank_continues_after_all_disks_are_lost(archive):
    restore_the_bank(archive)


def test_users_queues_and_settings_return(archive):
    with c.Cluster(settings=archive | {"retention.ms": "-1"}, secure=True) as k:
        k.on_cluster("topic", "create", "t", "--config=max.message.bytes=5000")
        k.on_cluster("topic", "create", "scratch", "--config=archive.enable=false")
        k.on_cluster("queue", "create", "q", "--topic=t", "--max-deliveries=1")
        secure.create_user(k, "reader", "read --topic t")
        web.produce(k, "t", b"good\nbad")
        work(k, "q", "grep good")
        web.produce(k, "t", b"waiting")
        access = k.json("acl", "list")
        k.on_cluster("backup", "create")
    with c.Cluster(1, secure=True) as k:
        done = k.run("dev", "up", "--dir", k.dir, "--from-backup", archive["archive.url"])
        c.require(b"topic scratch" in done.stderr, done.stderr)
        same(
            k.json("topic", "describe", "t")["settings"],
            {"max.message.bytes": "5000", "retention.ms": "-1"},
        )
        same(k.json("acl", "list"), access)
        same(secure.request(k, "/api/v1/topics/t", secure.basic("reader"))[0], 200)
        queue = k.json("queue", "describe", "q")
        same((queue["waiting"], queue["dead"]), (1, 1))
        web.produce(k, "t", b"new")
        same(work(k, "q"), [b"waiting", b"new"])
        c.require("queue-records-dropped" not in k.events(1), "the seal counts as a loss")
        restore(k, archive)  # changes nothing
        same(k.on_cluster("cat", "t").stdout, b"good\nbad\nwaiting\nnew\n")
    with c.Cluster(1, {"security.allow.downgrade": "true"}) as k:
        c.require(b"no security" in restore(k, archive).stderr, "no warning about the users")


def test_a_deleted_topic_returns_as_it_was(archive):
    with c.Cluster(settings=archive | {"delete.grace": "0"}) as k:
        k.on_cluster("topic", "create", "t")
        for value in (b"a", b"b"):
            web.produce(k, "t", value)
        k.on_cluster("topic", "trim", "t", "--before=1", "--yes")
        first = k.json("backup", "create")["time"]
        web.produce(k, "t", b"c")
        second = k.json("backup", "create")["time"]
        k.on_cluster("backup", "restore-topic", "t", code=6)
        restore(k, archive, code=6)
        k.on_cluster("topic", "delete", "t")
        k.on_cluster("backup", "create")
        k.on_cluster("backup", "restore-topic", "t", code=3)
        k.on_cluster("backup", "restore-topic", "t", "--at=-1d", code=3)
        k.on_cluster("backup", "restore-topic", "t", "--at", first, "--as=old")
        k.on_cluster("backup", "restore-topic", "t", "--at", second)
        same((read(k, "old"), read(k, "t")), (["1:b"], ["1:b", "2:c"]))
        same(k.partitions("t")[0]["end"], 3)  # so a group that had caught up has no lag
        k.on_cluster("backup", "restore-topic", "t", "--at", second, "--as=twin")
        for topic in ("t", "twin"):
            web.produce(k, topic, b"d")
        ends = [k.partitions(topic)[0]["end"] for topic in ("t", "twin")]
        c.require(10**9 < ends[0] < ends[1], f"an offset is used twice: {ends}")
        same(k.on_cluster("tail", "t", "-n", "2", "--follow=false").stdout, b"c\nd\n")
        found = web.post(k, 1, "topics/t/search", {"value": "b"})
        same(found["unreadable"], 0)
        page = web.api(k, 1, "topics/t/records?offset=0")["records"]
        same([one["offset"] for one in page], [1, 2, ends[0] - 1])
        for limit in (1, 2, 3, 50):
            same(web.api(k, 1, f"topics/t/records?limit={limit}")["records"], page[-limit:])
        k.on_cluster("backup", "create")
        k.on_cluster("backup", "restore-topic", "t", "--as=again")
        kcat = ["kcat", "-C", "-e", "-q", "-b", k.kafka_servers, "-X", "check.crcs=true", "-t", "again"]
        same(subprocess.check_output(kcat, timeout=c.DEADLINE), b"b\nc\nd\n")
        k.on_cluster("topic", "set", "t", "restore.id=1", code=2)
        web.produce(k, "again", b"e")
        page = web.api(k, 1, "topics/again/records?limit=3")["records"]
        same([one["value"]["data"] for one in page], ["c", "d", "e"])
        k.on_cluster("queue", "create", "q", "--topic=again", "--from=start")
        same(k.json("queue", "describe", "q")["waiting"], 4)  # without the two jumps
        same(work(k, "q"), [b"b", b"c", b"d", b"e"])


def test_a_queue_continues_on_its_restored_topic(archive):
    with c.Cluster(1, archive) as k:
        k.on_cluster("topic", "create", "t")
        k.on_cluster("queue", "create", "q", "--topic=t")
        web.produce(k, "t", b"done")
        same(work(k, "q"), [b"done"])
        web.produce(k, "t", b"waiting")
        k.on_cluster("backup", "create")
        k.on_cluster("topic", "delete", "t")
        k.on_cluster("backup", "restore-topic", "t", "--as=copy")
        k.on_cluster("backup", "restore-topic", "t")
        web.produce(k, "t", b"new")
        same(work(k, "q"), [b"waiting", b"new"])


def trim(k, partition, offset):
    k.on_cluster("topic", "trim", "t", "-p", str(partition), f"--before={offset}", "--yes")
    c.wait_for("the trim is committed", lambda: k.partitions("t")[partition]["start"] == offset)


def read_by_kafka(k, partition, offset):
    kcat = ["kcat", "-C", "-e", "-q", "-b", k.kafka_servers, "-X", "check.crcs=true", "-t", "t"]
    return subprocess.check_output([*kcat, "-p", str(partition), "-o", str(offset)], timeout=c.DEADLINE)


def test_a_group_that_missed_nothing_crosses_a_deleted_jump(archive):
    with c.Cluster(1, archive) as k:
        k.on_cluster("topic", "create", "source", "-p", "2")
        web.produce(k, "source", b"other", "-p", "0")
        web.produce(k, "source", b"a\nb", "-p", "1")
        k.on_cluster("backup", "create")
        k.on_cluster("backup", "restore-topic", "source", "--as=t")
        hold = {"name": "restore", "from": 0}
        same([hold in k.json("partition", "describe", one)["holds"] for one in ("t/0", "source/0")], [1, 0])
        offsets = {"current": 2, "behind": 1, "late": 2}
        for group, offset in offsets.items():
            k.on_cluster("offsets", "set", group, "t", "-p", "0", "--to=end", "--yes")
            k.on_cluster("offsets", "set", group, "t", "-p", "1", f"--to={offset}", "--yes")
        for value in (b"c", b"d"):
            web.produce(k, "t", value, "-p", "1")
        first_new = k.partitions("t")[1]["end"] - 2

        def resume(group):
            native = k.on_cluster("consume", "t", "-g", group, "--to=end", code=None)
            return read_by_kafka(k, 1, offsets[group]), native.returncode

        trim(k, 1, first_new)
        same([k.json("group", "describe", group)["expired"] for group in ("current", "behind")], [0, 1])
        same(resume("current"), (b"c\nd\n", 0))
        same(resume("behind"), (b"", 7))  # it has missed "b"
        trim(k, 1, first_new + 1)
        same(k.json("group", "describe", "late")["expired"], 1)
        same(resume("late"), (b"", 7))  # it has missed "c"


def test_the_gap_of_a_forced_recovery_does_not_count_as_expired():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t")
        k.on_cluster("offsets", "set", "g", "t", "--to=start", "--yes")
        c.wait_for("all have it", lambda: all(k.has_whole_log(t, 1, 2, 3) for t in ("t", "__groups")))
        k.dev("stop", "all")
        k.dev("wipe", 1, 2)
        state_steps.recover(k)
        web.produce(k, "t", b"new")
        trim(k, 0, k.partitions("t")[0]["end"] - 1)
        group = k.json("group", "describe", "g")
        same((group["lag"], group["expired"]), (1, None))


def test_a_deleted_jump_is_crossed_in_a_large_topic(archive):
    last = 2000  # the first partition of the catalog's second list of restored ends
    with c.Cluster(1, archive) as k:
        k.on_cluster("topic", "create", "source", "-p", str(last + 1))
        web.produce(k, "source", b"a\nb", "-p", str(last))
        k.on_cluster("backup", "create")
        k.on_cluster("backup", "restore-topic", "source", "--as=t")
        web.produce(k, "t", b"c", "-p", str(last))
        trim(k, last, k.partitions("t")[last]["end"] - 1)
        same([read_by_kafka(k, last, offset) for offset in (2, 1)], [b"c\n", b""])


def test_a_group_keeps_its_place_through_two_restores(archive):
    with c.Cluster(1, archive) as k:
        k.on_cluster("topic", "create", "source", "-p", "2")
        for partition in "01":
            web.produce(k, "source", b"a\nb", "-p", partition)
        k.on_cluster("backup", "create")
        k.on_cluster("backup", "restore-topic", "source", "--as=t")
        k.on_cluster("offsets", "set", "current", "t", "--to=end", "--yes")
        k.on_cluster("offsets", "set", "behind", "t", "--to=1", "--yes")
        web.produce(k, "t", b"c", "-p", "0")
        first_new = k.partitions("t")[0]["end"] - 1
        trim(k, 0, first_new)
        k.on_cluster("backup", "create")
    with c.Cluster(1, archive) as k:
        restore(k, archive)
        current, behind = (
            {one["partition"]: one["offset"] for one in k.json("offsets", "get", group)}
            for group in ("current", "behind")
        )
        same(read_by_kafka(k, 0, current[0]), b"c\n")
        same((current, behind), ({0: first_new, 1: 2}, {0: 1, 1: 1}))


def test_objects_of_an_excluded_topic_expire_with_its_records():
    fast = {"retention.check.interval": "100ms", "backup.retention": "1s"}
    with directory() as (path, settings), c.Cluster(1, settings | fast) as k:

        def objects_after_backup():
            k.on_cluster("backup", "create")
            return [one for one in path.glob("logs/*/*-*/*") if one.is_file()]

        k.on_cluster("topic", "create", "t")
        web.produce(k, "t", (b"x" * 9999 + b"\n") * 300, "-z", "none")
        c.require(objects_after_backup(), "nothing was archived")
        k.on_cluster("topic", "set", "t", "archive.enable=false", "retention.ms=1000", "--yes")
        c.wait_for("its objects have expired", lambda: not objects_after_backup())
        k.on_cluster("topic", "set", "t", "archive.enable=true", "retention.ms=-1")
        web.produce(k, "t", b"new")
        k.on_cluster("backup", "create")
        k.on_cluster("backup", "restore-topic", "t", "--as=u")
        same(read(k, "u"), ["300:new"])


def test_compacted_keys_keep_their_age(archive):
    with c.Cluster(1, archive | {"retention.check.interval": "100ms"}) as k:
        k.on_cluster("topic", "create", "t", "--config=cleanup.policy=compact,delete")
        web.produce(k, "t", b"k:old\nk:new", "-K", ":")
        k.on_cluster("topic", "compact", "t")
        began = time.monotonic()
        k.on_cluster("backup", "create")
        k.on_cluster("backup", "restore-topic", "t", "--as=u")
        time.sleep(time.monotonic() - began + 1)  # until expiry has resumed
        same(read(k, "u"), ["1:new"])


def test_a_restore_takes_no_room_from_other_topics(archive):
    with c.Cluster(1, archive | {"disk.budget": "64MiB"}) as k:
        k.on_cluster("topic", "create", "t")
        web.produce(k, "t", (b"x" * 9999 + b"\n") * 4000, "-z", "none")
        k.on_cluster("backup", "create")
        c.wait_for("the space is counted", lambda: k.counters(1)["disk_logs_bytes"] > 39_000_000)
        refused = k.on_cluster("backup", "restore-topic", "t", "--as=u", code=1)
        c.require(b"disk.budget" in refused.stderr, refused.stderr)


def test_a_damaged_object_is_named_and_the_restore_resumes(archive, archive_path):
    with c.Cluster(1, archive) as k:
        k.on_cluster("topic", "create", "t")
        for value in (b"a", b"b", b"c"):
            web.produce(k, "t", value)
            k.on_cluster("backup", "create")
    damaged = sorted(archive_path.glob("logs/*/*/*"))[1]
    content, name = damaged.read_bytes(), damaged.name[:25].encode()
    with c.Cluster() as k:
        for damage in (lambda: damaged.write_bytes(content[:-1] + b"?"), damaged.unlink):
            damage()
            verified = k.run("backup", "verify", "--url", archive["archive.url"], code=8)
            c.require(name in verified.stdout and b"2 damaged" in verified.stdout, verified.stdout)
            c.require(name in restore(k, archive, code=8).stderr, "the restore does not name it")
        same(k.on_cluster("cat", "t", "--timeout=1s", code=4).stdout, b"")
        k.on_cluster("topic", "create", "early", "--timeout=1s", code=4)
        k.on_cluster("health", code=11)
        k.dev("kill", "all")
        damaged.write_bytes(content)
        k.dev("start", "all")
        restore(k, archive)
        same(read(k, "t"), ["0:a", "1:b", "2:c"])

        damaged.unlink()
        k.on_cluster("backup", "restore-topic", "t", "--as=u", "--url", archive["archive.url"], code=8)
        k.on_cluster("backup", "cancel-restore")
        k.on_cluster("topic", "delete", "u")
        c.wait_for("healthy", lambda: k.on_cluster("health", code=None).returncode == 0)


if __name__ == "__main__":
    cases.main(__file__)
