#!/usr/bin/env python3
"""Every reader of a partition against every kind of range in its offsets.

Each case builds logs of several kinds, and `check` runs all READERS on each.
"""

import json
import subprocess
import time

import cases
import cluster as c
import web
from archive_steps import FAST
from cluster import await_health, same
from link_steps import add_source, with_sources
from log_model import Log, numbers
from queue_steps import work

EARLIEST, LATEST, MAX_TIMESTAMP = -2, -1, -3


def native_fetch(log):
    same(log.printed("cat"), log.values)
    for offset, rest in log.positions():
        same(log.printed("consume", f"--from={offset}", "--to=end"), rest)


def kafka_fetch(log):
    kcat = ["kcat", "-C", "-e", "-q", "-b", log.k.kafka_servers, "-t", log.name, "-X", "fetch.wait.max.ms=10"]
    for offset, rest in [("beginning", log.values), *log.positions()]:
        same(numbers(subprocess.check_output([*kcat, "-o", str(offset)], timeout=c.DEADLINE).split()), rest)


def offset_lookups(log):
    same(log.offset_at(LATEST), log.end())
    same(log.printed("consume", f"--from={log.offset_at(EARLIEST)}", "--to=end"), log.values)
    same(log.printed("consume", "--from=@1", "--skip-deleted", "--to=end"), log.values)
    same(log.printed("consume", f"--from=@{int(time.time()) + 3600}", "--to=end"), [])


def time_lookups(log):
    for value in range(log.values[-1] + 2):
        wanted = next((at for later, at in log.offsets.items() if later >= value), -1)
        same(log.offset_at(log.timestamp(value)), wanted)
    same(log.offset_at(MAX_TIMESTAMP), max(log.offsets.values()))


def counts(log):
    for offset, rest in [("start", log.values), *log.positions()]:
        log.k.on_cluster("offsets", "set", log.name, log.name, f"--to={offset}", "--yes")
        lag = log.k.json("group", "describe", log.name)["partitions"][0]["lag"]
        # No count reads the archive, so one that begins inside an object with holes includes its start.
        most = len(log.values) if log.name == "copied-remote" and rest else len(rest)
        c.require(len(rest) <= lag <= most, f"the lag at {offset} is {lag}, not {len(rest)}")


def queue(log):
    name = f"{log.name}-jobs"
    log.k.on_cluster("queue", "create", name, f"--topic={log.name}", "--from=start")
    # A queue counts the markers and the holes of a copy that it has not read yet.
    markers = log.end() - len(log.values) if log.name.startswith(("markers", "copied")) else 0
    waiting = log.k.json("queue", "describe", name)["waiting"]
    c.require(0 <= waiting - len(log.values) <= markers, f"{waiting} jobs wait, not {len(log.values)}")
    same(numbers(work(log.k, name)), log.values)
    same(log.k.json("queue", "describe", name)["waiting"], 0)


def replay(log):
    same(log.printed("replay"), log.values)


def tail(log):
    for count in range(1, len(log.values) + 2):
        same(log.printed("tail", "-n", str(count), "--follow=false"), log.values[-count:])


def relative_positions(log):
    for count in range(1, len(log.values) + 2):
        same(log.printed("consume", f"--from=-{count}", "--to=end"), log.values[-count:])
    same(log.printed("consume", "--from=+3", "--to=end"), log.values[3:])


def console(log):
    rows = log.page("offset=0")
    same([row for row in rows if row is not None], log.values)
    for limit in range(1, len(rows) + 2):
        same(log.page(f"limit={limit}"), rows[-limit:])


READERS = (
    counts,
    console,
    native_fetch,
    kafka_fetch,
    offset_lookups,
    time_lookups,
    queue,
    replay,
    tail,
    relative_positions,
)


def check(k, *logs):
    # After a restart, no reader is helped by what the broker saw during the appends.
    k.dev("kill", "all")
    k.dev("start", "all")
    await_health(k)
    failures = []
    for log in logs:
        for reader in READERS:
            try:
                reader(log)
            except c.Failed as failure:
                failures.append(f"{reader.__name__} of {log.name}: {failure}")
    c.require(not failures, "\n".join(failures))


def test_local_and_compacted_ranges():
    with c.Cluster(1) as k:
        check(
            k,
            Log(k, "local").produce("ab").produce("cd"),
            Log(k, "markers").produce("ab", in_transaction=True).produce("cd", in_transaction=True),
            Log(k, "deleted").produce("abc").produce("de").delete_below(2),
            Log(k, "compacted").produce("abccccd").compact(3, 4, 5).produce("ef"),
        )


def test_remote_and_skipped_ranges(archive):
    with c.Cluster(1, archive | FAST) as k:
        source = Log(k, "source").produce("ab")
        once = source.restored_as("skipped").produce("cd")
        check(
            k,
            Log(k, "remote").produce("ab").evict().produce("cd").evict().produce("ef"),
            Log(k, "remote-deleted").produce("abcd").evict().produce("e").delete_below(2),
            once,
            once.restored_as("skipped-twice").produce("ef"),
            once.restored_as("skipped-remote").produce("ef").evict().produce("g"),
            source.restored_as("skipped-compacted").produce("ccd").compact(3).produce("e"),
            source.restored_as("skipped-deleted").produce("cd").delete_below(2),
        )


def test_copied_ranges(archive):
    """Gaps and thinned batches, as a link has stored them and after each feature that moves them."""
    with c.Cluster(1) as source, with_sources(1, archive | FAST) as k:
        originals = [
            Log(source, name)
            .produce("abccccd")
            .compact(3, 4, 5)
            .abort(100)
            .produce("ef", in_transaction=True)
            for name in ("copied", "copied-remote", "copied-compacted")
        ]
        originals.append(Log(source, "copied-deleted").produce("abcd").delete_below(2).abort(3).produce("e"))
        add_source(k, "source", source.kafka_servers)
        k.on_cluster("migrate", "source", "--yes", "--quiet-for=0")
        plain, remote, compacted, deleted = (Log(k, log.name, log.offsets) for log in originals)
        k.on_cluster("topic", "set", remote.name, "cleanup.policy=delete")
        check(
            k,
            plain,
            deleted,
            plain.restored_as("copied-restored"),
            remote.evict().produce("g"),
            compacted.produce("a").compact(1),
        )


def test_lost_ranges(archive):
    with c.Cluster(settings=archive | FAST | {"balance.enable": "false"}) as k:
        local, remote = (Log(k, name).produce("abc") for name in ("lost", "lost-remote"))
        for log in (local, remote):
            c.wait_for("broker 2 has all", lambda log=log: log.printed("cat", "--copy-on=2") == log.values)
        k.dev("kill", "all")
        k.dev("wipe", 1, 3)
        starting = k.launch("dev", "start", "all", "--dir", k.dir, stdout=subprocess.DEVNULL)

        def is_planned():
            done = k.on_cluster("restore", "plan", "-o", "json", code=None)
            plan = json.loads(done.stdout) if done.returncode == 0 else []
            return any(one["topic"] == "__catalog" and one["state"] == "ready" for one in plan)

        c.wait_for("the recovery is planned", is_planned)
        k.on_cluster("restore", "force", "--yes")
        starting.wait(c.DEADLINE)
        await_health(k)
        check(k, local.produce("de"), remote.produce("de").evict().produce("f"))


def test_the_newest_page_of_large_records_has_the_newest():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t")
        web.produce(k, "t", b"".join(b"x" * (10_000 + 300 * number) + b"\n" for number in range(100)))
        offsets = [record["offset"] for record in web.api(k, 1, "topics/t/records")["records"]]
        c.require(len(offsets) > 1, offsets)
        same(offsets, list(range(100 - len(offsets), 100)))


def test_a_source_that_compacts_its_last_marker_away_has_not_diverged():
    with c.Cluster(1) as old, with_sources(1) as new:
        old.on_cluster("topic", "create", "t", "--config=cleanup.policy=compact")
        log = Log(old, "t", {}).produce("aab", in_transaction=True)
        add_source(new, "old", old.kafka_servers)
        new.on_cluster("link", "create", "old")
        c.wait_for("the marker is copied", lambda: new.partitions("t")[0]["end"] == log.end())
        new.dev("stop", 1)
        log.compact(1)
        new.dev("start", 1)
        new.on_cluster("link", "promote", "old", "--yes")


if __name__ == "__main__":
    cases.main(__file__)
