#!/usr/bin/env python3
"""Data directories that earlier versions wrote open whole.

    upgrade_fixtures.py                       opens every fixture
    upgrade_fixtures.py --make PROGRAMS NAME  writes fixtures/NAME.tar.xz with those programs

A name is format-N, where N is the feature level.
"""

import glob
import os
import pathlib
import shutil
import struct
import subprocess
import sys
import tarfile

import archive_steps
import cases
import cluster as c
import group_requests
import kafka_table as table
import kafka_wire as wire
import link_steps
import pytest
import secure
import web
from daemons import Daemons
from kafka_requests import BROKER, GROUP, alter, batch, create, described, fetch_offsets
from log_model import Log
from queue_steps import counts, work_until

FIXTURES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "fixtures")
# The fixtures grow older, and must not expire.
SETTINGS = (
    "--journal.file.bytes",
    "1MiB",
    "--journal.max.bytes",
    "20MiB",
    "--segment.bytes",
    "1MiB",
    "--retention.ms",
    "-1",
    "--offsets.retention",
    "3650d",
    "--delete.grace",
    "3650d",
    "--link.unread.retention",
    "3650d",
)
TOPIC_SETTINGS = {"max.message.bytes": "500000", "retention.ms": "-1"}
RECORDS, TRIMMED, COMMITTED = 6000, 1000, 2500
DELETED, ASSIGNMENT = 7, b"all partitions"
STEP_KEYS = 3000
SLOW = [b"in a short tail", b"of a checkpoint"]
KEYED = [b"k%d:v%d" % (i % 7, i) for i in range(50)]
LARGE = [b"%d " % i + b"y" * 200_000 for i in range(8)]
HUGE = b"z" * (12 << 20)
SUBSCRIPTION = b"s" * 800_000


def record(offset):
    return b"%d " % offset + b"x" * 1000


def start(k, *flags, **options):
    """Anonymous clients can manage users in the mode prepare."""
    if not os.path.exists(k.path("keys")):
        k.run("security", "init", k.path("keys"), "-n", "1")
    k.start(
        1,
        *flags,
        *SETTINGS,
        "--listen.kafka",
        k.kafka_servers,
        "--security.dir",
        k.path("keys/broker-1"),
        "--security.mode",
        "prepare",
        **options,
    )


def add_access_state(k):
    """Feature level 6."""
    secure.create_user(k, "alice", "read --topic key --prefix", "all --topic long --deny")
    secure.create_user(k, "deleted", "all --cluster")
    k.on_cluster("user", "delete", "deleted")
    k.on_cluster("quota", "set", "alice", "--fetch", "1000", "--connections", "5")


def check_access_state(k):
    c.require(
        [(user["user"], len(user["keys"]), len(user["mechanisms"])) for user in k.json("user", "list")]
        == [("admin", 1, 2), ("alice", 1, 2)],
        "the users differ",
    )
    c.require(
        [(acl["permission"], acl["pattern"], acl["name"]) for acl in k.json("acl", "list")]
        == [("deny", "literal", "long"), ("allow", "prefix", "key")],
        "the ACLs differ",
    )
    c.require(
        [list(quota.values()) for quota in k.json("quota", "list")] == [["alice", None, 1000, 5]],
        "the quotas differ",
    )


def add_kafka_state(k):
    """Feature level 3: a log start inside a batch, and a classic group with one member."""
    k.on_cluster("topic", "create", "cut")
    k.produce("cut", b"\n".join(KEYED))
    with wire.Connection(k, 1) as connection:
        c.require(connection.delete_records("cut", DELETED) == (DELETED, 0), "DeleteRecords failed")
        group = wire.string("classic")
        protocols = wire.array([wire.string("own") + wire.blob(b"subscription")])
        joined = connection.call(
            wire.frame(
                11,
                0,
                group + struct.pack(">i", 1_800_000) + wire.string("") + wire.string("fixture") + protocols,
            )
        )
        c.require(joined[:2] == b"\0\0", joined)
        leader = joined[11 : 13 + struct.unpack(">h", joined[11:13])[0]]
        assignments = wire.array([leader + wire.blob(ASSIGNMENT)])
        synced = connection.call(wire.frame(14, 0, group + joined[2:6] + leader + assignments))
        c.require(synced == b"\0\0" + wire.blob(ASSIGNMENT), synced)


def check_kafka_state(k):
    c.require(k.lines("cut") == KEYED[DELETED:], "the records of cut differ")
    with wire.Connection(k, 1) as connection:
        described = connection.call(wire.frame(15, 0, wire.array([wire.string("classic")])))
    c.require(wire.string("Stable") in described and described.endswith(ASSIGNMENT), described)


def add_transaction_state(k):
    """Feature level 7: a compacted prefix, and a committed, an aborted and an open transaction."""
    import confluent_kafka  # only --make needs it

    k.on_cluster(
        "topic", "create", "table", "--config=cleanup.policy=compact", "--config=min.cleanable.dirty.ratio=1"
    )
    k.produce("table", b"\n".join(KEYED), "-K", ":")
    k.on_cluster("topic", "compact", "table")
    producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "transactional.id": "fixture"})
    producer.init_transactions()
    group = confluent_kafka.Consumer({"bootstrap.servers": k.kafka_servers, "group.id": "pipeline"})
    ends = {
        "committed": producer.commit_transaction,
        "aborted": producer.abort_transaction,
        "open": lambda: None,
    }
    for offset, (name, end) in enumerate(ends.items(), 1):
        producer.begin_transaction()
        producer.produce("table", name, name)
        producer.send_offsets_to_transaction(
            [confluent_kafka.TopicPartition("long", 0, offset)], group.consumer_group_metadata()
        )
        producer.flush()
        end()
    group.close()
    k.produce("table", b"last:plain", "-K", ":")


def check_transaction_state(k):
    """The open transaction times out."""
    expected = [*KEYED[-7:], b"committed:committed", b"last:plain"]
    c.wait_for("table has its records", lambda: k.lines("table", "-f", r"%k:%v\n") == expected, quietly=True)
    c.require([one["offset"] for one in k.json("offsets", "get", "pipeline")] == [1], "the offsets differ")
    c.require([one["transactional_id"] for one in k.json("txn", "list")] == ["fixture"], "the IDs differ")


def add_unfinished_pass(k, programs):
    """Feature level 8: a prefix in the middle of a pass."""
    k.on_cluster("topic", "create", "steps")
    for _ in range(2):
        for first in range(0, STEP_KEYS, 100):
            k.produce(
                "steps",
                b"".join(b"%d:%s\n" % (i, record(i)) for i in range(first, first + 100)),
                "-K",
                ":",
                "-z",
                "none",
            )
    k.stop()
    k.start(
        1,
        *SETTINGS,
        "--log.cleaner.io.max.bytes.per.second=1MiB",
        "--log.cleaner.backoff.ms=100ms",
        "--security.dir",
        k.path("keys/broker-1"),
        "--security.mode",
        "prepare",
        programs=programs,
    )
    k.wait_healthy()
    k.on_cluster("topic", "set", "steps", "cleanup.policy=compact", "max.compaction.lag.ms=1", "--yes")
    c.wait_for("four steps are taken", lambda: k.counters(1).get("compaction_steps_total", 0) >= 4)
    c.require(k.counters(1).get("compactions_total", 0) == 0, "the pass has ended")


def check_unfinished_pass(k):
    expected = [record(i) for i in range(STEP_KEYS)]
    c.wait_for("the pass ends", lambda: k.lines("steps") == expected, quietly=True)


def add_dynamic_state(k):
    """Feature level 9: configs of a topic, of all brokers and of a group, and a commit's leader epoch."""
    with wire.Connection(k, 1) as connection:
        placed = {"partitions": -1, "assignments": [{"index": 0, "brokers": [1]}]}
        errors = [
            create(connection, "__pinned", {"compression.type": "lz4"}, **placed),
            alter(connection, BROKER, "", "log.roll.ms", "999999999999"),
            alter(connection, GROUP, "g", "consumer.session.timeout.ms", "50000"),
        ]
        topics = [{"name": "__pinned", "partitions": [{"offset": 0, "leader_epoch": 4}]}]
        table.call(connection, "OffsetCommit", group="g", topics=topics)
    c.require(errors == [0, 0, 0], errors)


def check_dynamic_state(k):
    with wire.Connection(k, 1) as connection:
        configs = described(connection, "__pinned") | described(connection, "g", GROUP)
        names = ("compression.type", "segment.ms", "consumer.session.timeout.ms")
        values = [configs[name]["value"] for name in names]
        c.require(values == [b"lz4", b"999999999999", b"50000"], values)
        topics = c.wait_for("the offsets", lambda: fetch_offsets(connection)["topics"], quietly=True)
        c.require(topics[0]["partitions"][0]["leader_epoch"] == 4, topics)


def add_deleted_topic(k):
    """Feature level 10: a deleted topic that can come back, with a batch above the former limit."""
    k.on_cluster("topic", "create", "mistake", "--config=max.message.bytes=20000000")
    huge = batch(HUGE)  # its checksum may take longer than the broker waits for a first request
    with wire.Connection(k, 1) as connection:
        c.require(connection.produce("mistake", huge) == (0, 0), "the large batch is refused")
    k.on_cluster("topic", "delete", "mistake")


def check_deleted_topic(k):
    k.on_cluster("topic", "undelete", "mistake")
    c.require(k.lines("mistake") == [HUGE], "the record of mistake differs")
    k.on_cluster("topic", "delete", "mistake")


def add_queue(k):
    """Feature level 11: a queue whose finished jobs lie between jobs that are not due."""
    k.on_cluster("topic", "create", "jobs")
    k.on_cluster("queue", "create", "work", "--topic=jobs", "--max-deliveries=1")
    for _ in range(6):
        k.produce("jobs", b"never", "-H", "strandlog-not-before=99999999999999")
        k.produce("jobs", b"good\nbad")
    with subprocess.Popen([k.tool, "-s", k.servers, "queue", "work", "work", "--", "grep", "good"]) as worker:
        c.wait_for("six jobs are dead", lambda: k.json("queue", "describe", "work")["dead"] == 6)
        worker.terminate()
    k.produce("jobs", b"waiting")


def check_queue(k):
    expected = {"waiting": 1, "delayed": 6, "dead": 6}.items()
    c.wait_for("the queue has its jobs", lambda: k.json("queue", "describe", "work").items() >= expected)


def add_ordered_queue(k):
    """Feature level 15: a parked key, and a growth whose earlier jobs are unfinished."""
    k.on_cluster("topic", "create", "ordered")
    k.on_cluster("queue", "create", "turns", "--topic=ordered", "--ordered")
    k.produce("ordered", b"hot:never", "-K", ":", "-H", "strandlog-not-before=99999999999999")
    k.produce("ordered", b"hot:\n" * 13_000 + b"other:", "-K", ":", "-z", "zstd")
    c.wait_for("the key is parked", lambda: k.json("queue", "describe", "turns")["oldest_ms"] > 0)
    k.on_cluster("queue", "set", "turns", "share.partition.growth.enable=true", code=None)  # from level 24
    k.on_cluster("topic", "add-partitions", "ordered", "-p", "2")
    k.produce("ordered", b"other:", "-K", ":", "-p", "1")


def check_ordered_queue(k):
    dead = k.json("queue", "jobs", "work", "--state=dead")
    c.require([one["offset"] for one in dead] == list(range(2, 18, 3)), dead)
    expected = {"waiting": 13_002, "delayed": 1}.items()
    c.wait_for(
        "the ordered queue has its jobs", lambda: k.json("queue", "describe", "turns").items() >= expected
    )


def add_chosen_delay(k):
    """Feature level 22: a retry at a time that its worker has chosen. The queues above have schedules."""
    k.on_cluster("topic", "create", "retries")
    k.on_cluster("queue", "create", "chosen", "--topic=retries", "--retry-delays=0")
    k.produce("retries", b"365d")
    words = ("queue", "work", "chosen", "--delay-from-fd3", "--", "sh", "-c", "cat >&3; exit 1")
    with subprocess.Popen([k.tool, "-s", k.servers, *words]) as worker:
        c.wait_for("the job is delayed", lambda: k.json("queue", "describe", "chosen")["delayed"] == 1)
        worker.terminate()


def check_chosen_delay(k):
    """Its time passes a year after the fixture was made."""
    c.wait_for(
        "the job has failed once",
        lambda: [one["failures"] for one in k.json("queue", "jobs", "chosen")] == [1],
    )


def require_short_tail(k):
    """Feature level 23: the records of the topic "slow" lie only in checkpoints."""
    segments = pathlib.Path(k.data(1), "partitions").glob("*/*.seg")
    c.require(not any(SLOW[0] in path.read_bytes() for path in segments), "slow has a segment")


def add_backup(k, programs):
    """Feature level 12: a restored topic, and an archive that the fixture keeps in the data directory."""
    k.stop()
    start(k, f"--archive.url=file://{k.path('archive')}", programs=programs)
    k.wait_healthy()
    archive_steps.create_tiered(k, "tiered")  # feature level 13
    k.produce("tiered", b"\n".join(KEYED))
    archive_steps.await_eviction(k, "tiered")
    k.on_cluster("backup", "create")
    k.on_cluster("backup", "restore-topic", "jobs", "--as=restored")
    k.on_cluster("topic", "delete", "ordered")  # feature level 19: a queue with a former subscription
    k.on_cluster("backup", "restore-topic", "ordered")
    k.on_cluster("backup", "create")
    shutil.copytree(k.path("archive"), os.path.join(k.data(1), "archive"))


def check_state_image(k, restored):
    """Feature level 19: restore points of format 3, which name the link that a restore drops."""
    points = glob.glob(f"{k.data(1)}/archive/points/*/*")
    formats = {struct.unpack_from("<I", pathlib.Path(point).read_bytes(), 4)[0] for point in points}
    c.require(formats == {3}, formats)
    with Daemons() as empty:
        start(empty, "--security.allow.downgrade=true")
        empty.wait_healthy()
        effects = empty.json("backup", "plan", f"--url=file://{k.data(1)}/archive")["effects"]
    c.require(("dropped", "link", "old") in [tuple(one.values())[:3] for one in effects], effects)
    check_ordered_queue(restored)


def check_backup(k, level):
    c.require(k.lines("restored") == k.lines("jobs"), "the restored topic differs")
    c.require(k.json("backup", "status")["restore"]["state"] == "done", "the restore is forgotten")
    with Daemons() as other:
        start(other, "--security.allow.downgrade=true")
        other.wait_healthy()
        other.on_cluster("cluster", "init", f"--from-backup=file://{k.data(1)}/archive")
        check_queue(other)
        if level >= 19:
            check_state_image(k, other)
        c.require(level < 13 or other.lines("tiered") == k.lines("tiered") == KEYED, "tiered differs")
        c.require(other.lines("large") == LARGE, "the archived records differ")
        for words in (("acl", "list"), ("offsets", "get", "readers")):
            c.require(other.json(*words) == k.json(*words), f"{words} differs after a restore")


def add_large_group(k):
    """Feature level 14: a packed command, and the removal of a deleted topic's offset."""
    with wire.Connection(k, 1) as connection:
        group_requests.create_topics(connection, ["dropped"], 1)
        group_requests.commit(connection, [("dropped", 0), ("long", 0)], 3, "wide")
        k.on_cluster("topic", "delete", "dropped")
        join = {"group": "wide", "session_timeout_ms": 1_800_000, "protocol_type": "fixture"}
        protocols = [{"name": "own", "metadata": SUBSCRIPTION}]
        joined = group_requests.request(connection, "JoinGroup", 0, protocols=protocols, **join)
        member = {"member_id": joined["member_id"].decode()}
        sync = {"generation": joined["generation"], "assignments": [member | {"assignment": SUBSCRIPTION}]}
        group_requests.request(connection, "SyncGroup", 0, group="wide", **member, **sync)


def check_large_group(k):
    with wire.Connection(k, 1) as connection:
        c.require(
            group_requests.committed(connection, "wide") == {("long", 0): 3}, "the offsets of wide differ"
        )
        (member,) = group_requests.request(connection, "DescribeGroups", groups=["wide"])["groups"][0][
            "members"
        ]
    c.require(member["metadata"] == member["assignment"] == SUBSCRIPTION, "the member of wide differs")


def add_link(k, programs):
    """Feature level 17: a link that copies, with a gap, a thinned batch and a group's offset."""
    k.stop()
    start(k, f"--link.sources.dir={k.work}", programs=programs)
    k.wait_healthy()
    with c.Cluster(1) as source:
        Log(source, "linked").produce("abbc").compact(2).abort(3).produce("d")
        source.on_cluster("topic", "set", "linked", "cleanup.policy=delete", "retention.ms=-1")
        source.on_cluster("offsets", "set", "moved", "linked", "--to=3", "--yes")
        link_steps.add_source(k, "old", source.kafka_servers)
        k.on_cluster("link", "create", "old")
        link_steps.await_copy(source, k, "linked")
        add_link_owners(source, k)
        k.on_cluster("link", "promote", "old")  # without --yes, it only copies the offsets


def add_link_owners(source, k):
    """Feature level 21: a copied queue, and a promoted topic that a promoted group has not read."""
    for topic in ("tasks", "held"):
        source.on_cluster("topic", "create", topic, "--config=retention.ms=-1")
    source.on_cluster("queue", "create", "copied", "--topic=tasks")
    web.produce(source, "tasks", b"never", "-H", "strandlog-not-before=99999999999999")
    web.produce(source, "tasks", b"finished")
    work_until(source, "copied", b"finished")
    web.produce(source, "tasks", b"waiting")
    web.produce(source, "held", b"0\n1\n2\n")
    source.on_cluster("offsets", "set", "early", "held", "--to=1", "--yes")
    for topic in ("tasks", "held"):
        link_steps.await_copy(source, k, topic)
    c.wait_for("the queue is copied", lambda: "copied" in [one["queue"] for one in k.json("queue", "list")])
    check_copied_queue(k)
    k.on_cluster("link", "promote", "old", "--topics=held", "--groups=early", "--yes", "--quiet-for=0")


def check_copied_queue(k):
    expected = {"waiting": 1, "in_flight": 0, "delayed": 1}.items()
    c.wait_for("the copied queue has its jobs", lambda: counts(k, "copied").items() >= expected)


def check_link_owners(k, appended):
    """The promoted topic takes records before the link's failover, and does not jump after it."""
    assert k.json("link", "status", "old")["state"] == ("failed-over" if appended else "copying")
    k.produce("held", b"%d" % (3 + appended))
    assert k.lines("held", "-f", r"%o:%v\n") == [b"%d:%d" % (i, i) for i in range(4 + appended)]
    assert k.json("offsets", "get", "early")[0]["offset"] == 1
    check_copied_queue(k)


def finish_copied_work(k):
    """The finished job does not run again, and retention waits for the group."""
    assert work_until(k, "copied", b"waiting") == [b"waiting"]
    k.on_cluster("topic", "set", "held", "retention.ms=1ms", "--yes")
    k.on_cluster("topic", "create", "unheld", "--config=retention.ms=1ms")
    for end in (1, 2):  # so a whole pass of retention has seen the config of held
        k.produce("unheld", b"expires")
        c.wait_for("retention runs", lambda end=end: k.partitions("unheld")[0]["start"] == end)
    assert k.partitions("held")[0]["start"] == 0
    k.on_cluster("offsets", "set", "early", "held", "--to=3", "--yes")
    c.wait_for("the hold ends", lambda: k.partitions("held")[0]["start"] > 0)


def check_link(k):
    c.require(k.json("link", "failover", "old", "--yes")["state"] == "failed-over", "the link is gone")
    c.require(k.lines("linked", "-f", r"%o:%v\n") == [b"0:1", b"2:3", b"3:4", b"8:5"], "linked differs")
    c.require(k.json("offsets", "get", "moved")[0]["offset"] == 3, "the copied offset differs")


def check_epoch_base(k):
    """Feature level 18: stored batches have bare terms, and fetched ones add the topic's epoch base."""
    with wire.Connection(k, 1) as connection:
        (topic,) = table.call(connection, "Metadata", topics=[{"name": "large"}])["topics"]
        request = {"name": "large", "partitions": [{"index": 0, "offset": 0, "max_bytes": 1}]}
        (fetched,) = table.call(connection, "Fetch", max_bytes=1, topics=[request])["topics"]
    base = topic["partitions"][0]["leader_epoch"] - k.partitions("large")[0]["term"]
    (of_record,) = struct.unpack_from(">i", fetched["partitions"][0]["records"], 12)
    c.require(base > 0 and of_record == base + 1, f"the base is {base}, and a record has {of_record}")


def add_repair_state(k):
    """Feature level 20: a pause and a broker count. The topics already want three replicas."""
    k.on_cluster("restore", "pause")
    k.on_cluster("cluster", "init", "--if-needed", "--broker-count=1")


def make(programs, name):
    with Daemons() as k:
        start(k, "--direct.write.bytes=4MiB", programs=programs)  # so that the journal fills
        k.wait_healthy()
        k.on_cluster(
            "topic", "create", "long", *(f"--config={key}={value}" for key, value in TOPIC_SETTINGS.items())
        )
        k.on_cluster("topic", "create", "keyed", "-p", "3")
        k.on_cluster("topic", "create", "slow", "--config=retention.ms=-1")
        k.produce("slow", b"\n".join(SLOW), "-z", "none")
        k.on_cluster("topic", "create", "deleted")
        k.on_cluster("topic", "delete", "deleted")
        for first in range(0, RECORDS, 500):
            k.produce("long", b"".join(record(i) + b"\n" for i in range(first, first + 500)), "-z", "none")
        k.on_cluster("topic", "trim", "long", "--before", str(TRIMMED), "--yes")
        c.wait_for("a checkpoint", lambda: k.counters(1)["checkpoints_total"] > 0)
        k.stop()
        start(k, programs=programs)
        k.wait_healthy()
        k.on_cluster("offsets", "set", "readers", "long", "--to", str(COMMITTED), "--yes")
        add_kafka_state(k)
        add_queue(k)
        add_ordered_queue(k)
        add_chosen_delay(k)
        k.on_cluster("topic", "create", "large")
        for value in LARGE:  # feature level 4: the journal only refers to them
            k.produce("large", value + b"\n", "-z", "none")
        k.on_cluster("topic", "set-replicas", "large", "-r", "1")  # feature level 5
        k.on_cluster("cluster", "balance", "--pause")
        add_repair_state(k)
        add_access_state(k)
        add_transaction_state(k)
        add_dynamic_state(k)
        add_large_group(k)
        add_link(k, programs)
        add_backup(k, programs)
        add_deleted_topic(k)
        add_unfinished_pass(k, programs)
        k.produce("keyed", b"\n".join(KEYED), "-K", ":", "-z", "zstd")  # in the journal alone
        k.stop()
        require_short_tail(k)
        subprocess.run(
            [
                "tar",
                "-cJf",
                os.path.join(FIXTURES, name + ".tar.xz"),
                "--sort=name",
                "--owner=0",
                "--group=0",
                "--numeric-owner",
                "-C",
                k.data(1),
                ".",
            ],
            check=True,
        )


def check_contents(k, appended, level):
    first_levels = {
        "__groups": 1,
        "__pinned": 9,
        "cut": 3,
        "held": 21,
        "jobs": 11,
        "keyed": 1,
        "large": 4,
        "linked": 17,
        "long": 1,
        "ordered": 15,
        "restored": 12,
        "retries": 22,
        "slow": 23,
        "steps": 8,
        "table": 7,
        "tasks": 21,
        "tiered": 13,
    }
    c.require(k.topics(1) == [name for name, first in first_levels.items() if first <= level], k.topics(1))
    if level >= 23:
        c.require(k.lines("slow") == SLOW, "the records of slow differ")
    if level >= 22:
        check_chosen_delay(k)
    if level >= 21:
        check_link_owners(k, appended)
    if level >= 20:
        c.require(k.json("restore", "status", "--repairs")["state"] == "paused", "repairs are not paused")
    if level >= 18:
        check_epoch_base(k)
    if level >= 17:
        check_link(k)
    if level >= 15:
        check_ordered_queue(k)
    if level >= 14:
        check_large_group(k)
    if level >= 12:
        check_backup(k, level)
    if level >= 11:
        check_queue(k)
    if level >= 10:
        check_deleted_topic(k)
    if level >= 9:
        check_dynamic_state(k)
    if level >= 8:
        check_unfinished_pass(k)
    if level >= 7:
        check_transaction_state(k)
    if level >= 6:
        check_access_state(k)
    if level >= 5:
        c.require(k.json("cluster", "balance")["state"] == "paused", "balancing is not paused")
    if level >= 4:
        c.require(k.lines("large") == LARGE, "the records of large differ")
    if level >= 3:
        check_kafka_state(k)
    c.require(
        k.lines("long") == [record(i) for i in range(TRIMMED, RECORDS + appended)],
        "the records of long differ",
    )
    c.require(sorted(k.lines("keyed", "-f", r"%k:%v\n")) == sorted(KEYED), "keyed differs")
    c.require(k.json("topic", "describe", "long")["settings"] == TOPIC_SETTINGS, "settings differ")
    offsets = k.json("offsets", "get", "readers")
    c.require(offsets == [{"topic": "long", "partition": 0, "offset": COMMITTED}], offsets)


@pytest.mark.parametrize(
    "path", sorted(glob.glob(f"{FIXTURES}/format-*")), ids=lambda path: os.path.basename(path).split(".")[0]
)
def test_opens(path):
    with Daemons() as k:
        os.mkdir(k.data(1), 0o700)
        subprocess.run(["tar", "-xJf", path, "--no-same-owner", "-C", k.data(1)], check=True)
        with tarfile.open(path) as archive:
            names = archive.getnames()
        c.require(sum(name.endswith(".seg") for name in names) > 1, "the fixture lacks segments")
        level = int(path.removesuffix(".tar.xz").rsplit("-", 1)[1])
        flags = []
        if level >= 13:
            flags = ["--archive.url=file://" + shutil.copytree(f"{k.data(1)}/archive", k.path("archive"))]
        if level >= 21:
            # The fixture's age is a downtime, after which expiry would wait for an hour.
            flags += ["--retention.check.interval=200ms", "--clock.jump.wait=0"]
        for appended in (0, 1):  # the second start reads what the first one wrote
            start(k, *flags)
            k.wait_healthy()
            check_contents(k, appended, level)
            k.produce("long", record(RECORDS + appended) + b"\n")
            if level >= 21 and appended:
                finish_copied_work(k)
            k.stop()
        assert k.verified(1, "long")[1] >= RECORDS - TRIMMED


if __name__ == "__main__":
    if sys.argv[1:2] == ["--make"]:
        make(*sys.argv[2:])
    else:
        cases.main(__file__)
