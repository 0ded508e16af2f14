#!/usr/bin/env python3
"""A replay is complete or fails: deleted times, names, filters, receipts, and a rewound queue."""

import json
import os
import pathlib
import select
import signal
import subprocess
import time
import zlib

import cases
import cluster as c
import confluent_kafka
import kafka_table
import kafka_wire
import pytest
import queue_steps
import secure
import web
from archive_steps import FAST
from cluster import same


@pytest.fixture(scope="module")
def k(tmp_path_factory):
    archive = f"file://{tmp_path_factory.mktemp('archive')}"
    settings = FAST | {"group.initial.rebalance.delay.ms": "0", "archive.url": archive}
    settings["http.anonymous.writes"] = "true"
    with c.Cluster(1, settings) as cluster:
        yield cluster


def moment():
    """A time that lies between the records before this call and those after it."""
    time.sleep(0.005)
    now = int(time.time() * 1000)
    time.sleep(0.005)
    return now


def fill(k, topic, rows, *create):
    if create:
        k.on_cluster("topic", "create", topic, *create)
    web.produce(k, topic, "".join(json.dumps(row) + "\n" for row in rows).encode(), "--format", "jsonl")


def numbered(first, end):
    return [{"value": str(n)} for n in range(first, end)]


def words(k, line, code=0):
    return k.on_cluster(*line.split(), code=code).stdout.decode().split()


def refusal(k, line, code):
    done = k.on_cluster(*line.split(), code=code)
    same(done.stdout, b"", line)
    return done.stderr.decode()


def receipt(k, line, code=0):
    k.on_cluster(*line.split(), "--receipt", k.path("receipt"), code=code)
    return json.loads(pathlib.Path(k.path("receipt")).read_text())


def test_a_start_among_deleted_records_fails_everywhere(k):
    began = moment()
    fill(k, "aged", numbered(0, 3), "-p", "1")
    k.on_cluster("topic", "set", "aged", "retention.ms=1s", "--yes")
    c.wait_for("retention", lambda: k.json("partition", "describe", "aged/0")["start"] == 3, quietly=True)
    k.on_cluster("topic", "set", "aged", "retention.ms=7d")
    between = moment()
    fill(k, "aged", numbered(3, 5))
    k.on_cluster("queue", "create", "aged-jobs", "--topic", "aged", "--from=end")

    def check(topic):
        for kind in ("@", "record-time:"):
            for line in (f"replay {topic} --from", f"consume {topic} --from", f"offsets set g {topic} --to"):
                c.require("may have deleted" in refusal(k, f"{line} {kind}{began}", 3), line)
            same(words(k, f"replay {topic} --from {kind}{between}"), ["3", "4"])
            same(words(k, f"replay {topic} --from {kind}{began} --skip-deleted"), ["3", "4"])
        search = f"topics/{topic}/search"
        same([web.post(k, 1, search, {"from_time": ms})["deleted"] for ms in (began, between)], [[0], []])

    check("aged")
    refusal(k, f"queue rewind aged-jobs --to @{began} --yes", 3)
    k.on_cluster("offsets", "set", "reset", "aged", "--to", "end", "--yes")
    web.post(k, 1, "groups/reset/offsets", {"topic": "aged", "time": began}, status=416)
    same(
        web.post(k, 1, "groups/reset/offsets", {"topic": "aged", "time": between})["offsets"][0]["offset"], 3
    )
    k.on_cluster("backup", "create")
    k.on_cluster("backup", "restore-topic", "aged", "--as=restored")
    k.dev("kill", 1)
    k.dev("start", 1)
    c.await_health(k)
    check("aged")
    check("restored")


def test_a_deleted_timestamp_counts_even_if_it_was_out_of_order(k):
    def at(seconds):
        return 1_700_000_000_000 + 1000 * seconds

    k.on_cluster("topic", "create", "shuffled", "-p", "1")
    fill(k, "shuffled", [{"value": str(s), "timestamp": at(s)} for s in (1, 5)])
    k.on_cluster("topic", "trim", "shuffled", "--before", "2", "--yes")
    fill(k, "shuffled", [{"value": str(s), "timestamp": at(s)} for s in (2, 7, 3, 6, 9)])
    refusal(k, f"replay shuffled --from record-time:{at(4)}", 3)
    window = f"replay shuffled --from record-time:{at(6)}"
    same(words(k, window), ["7", "6", "9"])
    same(words(k, f"{window} --name late -n 1") + words(k, "replay shuffled --name late"), ["7", "6", "9"])
    found = web.post(k, 1, "topics/shuffled/search", {"from_time": at(3), "to_time": at(7)})
    same(sorted(one["value"]["data"] for one in found["records"]), ["3", "6"])
    web.post(k, 1, "topics/shuffled/search", {"from_time": 2, "to_time": 1}, status=400)
    for bounds in ("4 --to 3", "@-1m --to @-2m", "end --to start", "-1 --to -2"):
        c.require("swapped" in refusal(k, f"replay shuffled --from {bounds}", 2), bounds)


def test_filters_select_what_is_copied(k):
    orders = [{"key": f"k{n}", "value": json.dumps({"customer": {"id": n}})} for n in (4, 42, 420)]
    fill(k, "orders", orders, "-p", "1")
    for flags, keys in (
        ("--key k4 --key k420", ["k4", "k420"]),
        ("--field customer.id=42", ["k42"]),
        ("--field customer.id!=42 --key k4", ["k4"]),
        ("--grep 42 --invert-match", ["k4"]),
        ("--key k4 --key k42 --invert-match", ["k420"]),
    ):
        same(words(k, f"replay orders {flags} -f %k\\n"), keys, flags)
    k.on_cluster("topic", "create", "picked")
    line = "replay orders --into picked --name pick --field customer.id=42 --mark-origin"
    plan = k.json(*line.split(), "--dry-run")
    same((plan["read"], plan["matched"], plan["written"], plan["ranges"][0]["to"]), (3, 1, 0, 3))
    refusal(k, "offsets get replay.pick", 3)
    done = receipt(k, f"{line} --rate 1000/s")
    same([done[name] for name in ("read", "matched", "written", "gaps", "complete")], [3, 1, 1, [], True])
    same(done["delivery"], "exactly once")
    (copy,) = k.json("cat", "picked")
    same(copy["headers"], [{"key": "strandlog-origin", "value": "orders/0/1"}])
    c.require(copy["append_time"] > copy["timestamp"], copy)


@pytest.mark.parametrize("once", ["true", "false"])
def test_large_batches_are_copied_unchanged(k, once):
    """They go whole, unless a range begins inside one, or the target takes less."""
    source, narrow = f"batches-{once}", f"narrow-{once}"
    k.on_cluster("topic", "create", source, "-p", "1")
    k.on_cluster("topic", "create", narrow, "-p", "1", "-c", "max.message.bytes=20000")
    settings = {"transactional.id": source, "linger.ms": 1000, "compression.type": "zstd"}
    producer = confluent_kafka.Producer(settings | {"bootstrap.servers": k.kafka_servers})
    producer.init_transactions(c.DEADLINE)
    for count, commits in ((100, True), (100, False), (2, True), (100, True), (1, True)):
        producer.begin_transaction()
        for n in range(count):
            producer.produce(source, os.urandom(500).hex(), f"k{n}", headers={"n": str(n)})
        same(producer.flush(c.DEADLINE), 0)
        (producer.commit_transaction if commits else producer.abort_transaction)(c.DEADLINE)
    done = receipt(k, f"replay {source} --from 3 --into {narrow} --name {source} --exactly-once={once}")
    same((done["read"], done["written"]), (200, 200))
    original, copy = (words(k, f"cat {topic} -f %k,%v,%h,%T\\n") for topic in (source, narrow))
    same(copy, original[3:])


def test_copies_into_other_partitions_follow_the_partitioner(k):
    rows = [{"key": f"k{n}", "value": "v"} for n in range(20)]
    fill(k, "keyed", rows, "-p", "1")
    k.on_cluster("topic", "create", "wider", "-p", "4")
    words(k, "replay keyed --into wider --partitioner crc32")
    places = {one["key"]: one["partition"] for one in k.json("cat", "wider")}
    same(places, {row["key"]: zlib.crc32(row["key"].encode()) % 4 for row in rows})


def test_a_name_belongs_to_its_filter_and_its_source(k):
    for topic in ("first", "other"):
        fill(k, topic, numbered(0, 3), "-p", "1")
    same(words(k, "replay first --name own --key a --key b"), [])
    same(words(k, "replay first --name own --key b --key a"), [])
    c.require("another filter" in refusal(k, "replay first --name own", 6), "filter")
    failed = receipt(k, "replay other --name own --key a --key b", code=6)
    same((failed["complete"], "has read topic first" in failed["error"]), (False, True))
    fill(k, "first", numbered(3, 4))
    same(words(k, "replay first --name own --retarget") + words(k, "replay first --name own"), ["3"])
    k.on_cluster("topic", "delete", "first")
    fill(k, "first", numbered(0, 2), "-p", "1")
    refusal(k, "replay first --name own", 6)
    k.on_cluster("group", "delete", "replay.own")
    same(words(k, "replay first --name own"), ["0", "1"])


def test_a_position_of_version_0_5_0_continues(k):
    fill(k, "old", numbered(0, 4), "-p", "1")
    k.on_cluster("topic", "create", "old-copy")
    metadata = "topic old-copy," + k.json("topic", "list", "^old-copy$")[0]["id"]
    k.on_cluster("offsets", "set", "replay.old", "old", "--to", "0", "--yes")
    topics = [{"name": "old", "partitions": [{"offset": 2, "metadata": metadata}]}]
    with kafka_wire.Connection(k, 1) as connection:
        kafka_table.call(connection, "OffsetCommit", group="replay.old", generation=-1, topics=topics)
    refusal(k, "replay old --name old", 6)
    words(k, "replay old --name old --into old-copy --grep [0-9]")
    same(words(k, "cat old-copy"), ["2", "3"])
    refusal(k, "replay old --name old --into old-copy", 6)


def test_a_position_outlives_the_offsets_of_groups():
    with c.Cluster(1, {"offsets.retention": "2s", "group.initial.rebalance.delay.ms": "0"}) as k:
        fill(k, "t", numbered(0, 2), "-p", "1")
        same(words(k, "replay t --name kept"), ["0", "1"])
        k.on_cluster("offsets", "set", "plain", "t", "--to", "end", "--yes")
        c.wait_for("the later group expires", lambda: "plain" not in words(k, "group list -o names"))
        same(words(k, "replay t --name kept"), [])


def test_a_compacted_target_with_records_needs_force(k):
    fill(k, "changes", [{"key": "order", "value": "open"}], "-p", "1")
    k.on_cluster("topic", "create", "table", "-p", "1", "-c", "cleanup.policy=compact")
    words(k, "replay changes --into table --name table")
    fill(k, "changes", [{"key": "order", "value": "paid"}])
    words(k, "replay changes --into table --name table")
    for more in ("", "--name again"):
        c.require("--force" in refusal(k, f"replay changes --to 1 --into table {more}", 6), more)
    same(words(k, "cat table"), ["open", "paid"])
    words(k, "replay changes --to 1 --into table --force")
    same(words(k, "cat table"), ["open", "paid", "open"])
    then = moment()
    fill(k, "table", [{"key": "other", "value": "new"}])
    k.on_cluster("topic", "compact", "table")
    c.require("no append times" in refusal(k, f"replay table --to @{then}", 2), "a compacted end")
    same(words(k, f"replay table --to record-time:{then}"), ["open"])


def test_missing_permissions_stop_a_copy_before_it_begins():
    with c.Cluster(1, secure=True) as k:
        for topic in ("source", "target"):
            fill(k, topic, [{"value": topic}], "-p", "1")
        key = secure.create_user(k, "app", "read --topic source", "write --topic target")
        line = f"--key-file {key} replay source --into target --name job"
        words(k, "acl create app read --group replay.job")
        c.require("describe-configs" in refusal(k, line, 6), "a target that may be compacted")
        words(k, "acl create app describe-configs --topic target")
        c.require("replay.job" in refusal(k, line, 5), "the transactional ID")
        words(k, "acl create app write --transactional-id replay.job")
        words(k, line)
        same(words(k, "cat target"), ["target", "source"])


def test_an_export_has_every_key_although_a_pass_runs(k):
    k.on_cluster("topic", "create", "prices", "-p", "1", "-c", "cleanup.policy=compact")
    lines = "".join(f"key-{n}:{os.urandom(2000).hex()}\n" for n in range(8000))
    web.produce(k, "prices", lines.encode(), "-K", ":", "-z", "none")
    reader = k.launch("-s", k.servers, "cat", "prices", "-f", "%k %v\\n", stdout=subprocess.PIPE)
    keys = {reader.stdout.readline().split()[0]}
    web.produce(k, "prices", b"key-7990:new\n", "-K", ":")
    k.on_cluster("topic", "compact", "prices")
    keys |= {line.split()[0] for line in reader.stdout}
    same((reader.wait(c.DEADLINE), len(keys)), (0, 8000))


def test_a_reader_that_empties_the_pipe_and_leaves_commits_nothing(k):
    fill(k, "headed", numbered(0, 50), "-p", "1")
    for line in ("consume headed -g head --follow=false", "replay headed --name head"):
        process = k.launch("-s", k.servers, *line.split(), stdout=subprocess.PIPE, bufsize=0)
        # The command is stopped meanwhile, so that the reader leaves at once on any machine.
        select.select([process.stdout], [], [], c.DEADLINE)
        process.send_signal(signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)
        c.require(os.read(process.stdout.fileno(), 65536).startswith(b"0\n"), line)
        process.stdout.close()
        process.send_signal(signal.SIGCONT)
        same((process.wait(c.DEADLINE), len(words(k, line))), (1, 50), line)


def test_a_queue_is_rewound_and_created_at_a_time(k):
    k.on_cluster("topic", "create", "jobs", "-p", "2")
    k.on_cluster("queue", "create", "mail", "--topic", "jobs")
    fill(k, "jobs", [{"value": "a", "partition": 0}, {"value": "b", "partition": 1}])
    since = moment()
    fill(k, "jobs", [{"value": "c", "partition": 0}, {"value": "d", "partition": 1}])
    rewind = f"queue rewind mail --to @{since}"
    c.require("would skip" in refusal(k, f"{rewind} --yes", 6), "unfinished jobs")
    same(sorted(queue_steps.work(k, "mail")), [b"a", b"b", b"c", b"d"])
    words(k, rewind, code=2)
    same(queue_steps.work(k, "mail"), [])
    words(k, f"{rewind} --yes")
    words(k, f"queue create later --topic jobs --from @{since}")
    for name in ("mail", "later"):
        same(sorted(queue_steps.work(k, name)), [b"c", b"d"])
    words(k, "queue rewind mail --to start --yes")
    words(k, "queue rewind mail --to 1 -p 0 --force --yes")
    same(sorted(queue_steps.work(k, "mail")), [b"b", b"c", b"d"])
    k.launch("-s", k.servers, "queue", "work", "mail", "--", "true")
    c.wait_for("a worker", lambda: k.json("queue", "describe", "mail")["members"], quietly=True)
    c.require("has workers" in refusal(k, "queue rewind mail --to start --yes", 6), "workers")


if __name__ == "__main__":
    cases.main(__file__)
