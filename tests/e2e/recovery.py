#!/usr/bin/env python3
"""Brokers that come back: far behind, with a full journal, damaged, or after a clean stop."""
import json
import os
import shutil
import subprocess
import time

import cases
import cluster as c
import flow
import pytest

MIB = 1 << 20
# Large appends bypass the journal and take earlier entries along to the segment.
ALL_IN_JOURNAL = {"direct.write.bytes": "1GiB"}


@pytest.mark.long
def test_stopped_broker_catches_up():
    """It missed up to 200 MB; a small tail cache, a leader restarted, 50 MB/s going on."""
    missed, rate, beside_seconds = min(200, c.MEGABYTES), 50, c.SECONDS / 3
    with c.Cluster(settings={"tail.cache.bytes": "16MiB"}) as k:
        k.on_cluster("topic", "create", "t", "-p", "2", "-r", "3")
        k.dev("stop", 2)
        source, beside = k.path("missed"), k.path("beside")
        count = flow.lines_of_a_kibibyte(source, missed, 1)
        first = k.produced(k.start_produce("t", source, "-z", "none"))
        leader = k.leader("t")
        for verb in ("stop", "start"):
            k.dev(verb, leader)
        c.wait_for("led after its leader was restarted", lambda: k.all_led("t"))
        flow.lines_of_a_kibibyte(beside, int(rate * beside_seconds), count + 1)
        producer = k.start_produce("t", beside, "-z", "none", "--rate",
                                   f"{rate * 1000 * 1000 // 1024}/s")
        began = time.monotonic()
        k.dev("start", 2)
        c.wait_for(f"caught up {missed} MB since its start", lambda: k.in_sync("t", 2), began=began)
        flowed = "still flowed" if producer.poll() is None else "had ended"
        second = k.produced(producer)
        print(f"   the {rate} MB/s beside it {flowed} then; a tail cache of "
              f"{k.counters(2)['tail_cache_bytes'] / MIB:.0f} MiB", flush=True)
        c.report("rate of the produce beside it",
                 second["bytes"] / second["seconds"] / 1e6, "MB/s")
        c.require(first["failed"] == 0 and second["failed"] == 0, "records failed")
        c.wait_for("in sync in the end", lambda: k.has_whole_log("t", 2))
        k.dev("stop", 1)
        c.wait_for("led without broker 1", lambda: k.all_led("t"))
        with open(source, "ab") as out, open(beside, "rb") as more:
            out.write(more.read())
        c.check_same_lines(k, source, "t", 2,
                           first["possible_duplicates"] + second["possible_duplicates"])
        k.dev("stop", 2)
        report, held = k.verified(2, "t")
        c.require(report["ok"] and held >= first["acked"] + second["acked"], f"{report}")


@pytest.mark.long
def test_full_journal_is_recovered():
    """kill -9 of everything at full speed once journals have taken 256 MiB."""
    # A checkpoint comes after one file at the earliest, so large files make the replay long.
    with c.Cluster(settings={**ALL_IN_JOURNAL, "journal.file.bytes": "64MiB"}) as k:
        k.on_cluster("topic", "create", "t", "-p", "6", "-r", "3")
        producer = subprocess.Popen(
            [k.tool, "-s", k.servers, "bench", "produce", "-t", "t", "--duration", "120s"],
            env=k.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        sizes = {}

        def full():
            sizes.update({b: k.counters(b).get("journal_round_bytes_total", 0) for b in (1, 2, 3)})
            c.require(producer.poll() is None, f"the producer ended; journals: {sizes}")
            return min(sizes.values()) >= 256 * MIB

        c.wait_for("journals are full", full)
        acked = sum(p["high_watermark"] for p in k.partitions("t"))
        k.dev("kill", "all")
        producer.kill()
        producer.wait()
        print(f"   written to the journals when killed: {[size // MIB for size in sizes.values()]} MiB, at least "
              f"{acked} records committed", flush=True)
        began = time.monotonic()
        k.run("dev", "up", "-n", "3", "--dir", k.dir)
        c.wait_for("all partitions led, from the start on", lambda: k.all_led("t"), limit=3,
                   began=began)
        c.wait_for("every replica in sync", lambda: k.has_whole_log("t", 1, 2, 3))
        ends = sum(p["end"] for p in k.partitions("t"))
        c.require(ends >= acked > 0, f"{ends} records after the kill, {acked} were committed")
        k.dev("stop", "all")
        for broker in (1, 2, 3):
            report, held = k.verified(broker, "t")
            c.require(report["ok"] and held >= acked, f"broker {broker}: {held} of {acked}")


def flip_where(folder, text):
    """Flips a bit of the first place in a folder's files where `text` stands; returns the file."""
    for name in sorted(os.listdir(folder)):
        path = os.path.join(folder, name)
        with open(path, "r+b") as file:
            at = file.read().find(text)
            if at >= 0:
                file.seek(at)
                file.write(bytes([text[0] ^ 1]))
                return path
    raise c.Failed(f"{text!r} stands nowhere in {folder}")


def test_only_copy_that_rots_is_told_as_lost():
    """A flipped bit in a record that no other broker has: readers hear of a gap and go on."""
    marker = b"here a bit will flip"
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "-p", "1", "-r", "1")
        for line in (b"before", marker, b"behind"):
            with open(k.path("line"), "wb") as out:
                out.write(line + b"\n")
            k.produced(k.start_produce("t", k.path("line"), "-z", "none"))
        k.dev("kill", 1)
        flip_where(os.path.join(k.data(1), "journal"), marker)
        k.dev("start", 1)
        c.wait_for("led again", lambda: k.all_led("t"))
        done = k.on_cluster("consume", "t", "--from", "start", "--to", "end", code=None)
        told = done.stderr.decode()
        print(f"   exit {done.returncode}: {told.strip()}", flush=True)
        c.require(done.stdout == b"before\nbehind\n", f"read {done.stdout}")
        c.require("offsets 1 to 2 cannot be read" in told and done.returncode != 0, told)
        more = k.produced(k.start_produce("t", k.path("line")))
        c.require(more["acked"] == 1, f"{more}")


@pytest.mark.long
def test_record_that_all_lost_holds_up_no_repair():
    """The same bit of each copy flips: who is made anew then lacks that record, and no other."""
    marker = b"here a bit will flip"
    with c.Cluster(settings=ALL_IN_JOURNAL) as k:
        k.on_cluster("topic", "create", "t", "-p", "1", "-r", "3")
        for line in (b"before", marker, b"behind"):
            with open(k.path("line"), "wb") as out:
                out.write(line + b"\n")
            k.produced(k.start_produce("t", k.path("line"), "-z", "none"))
        c.wait_for("in sync", lambda: k.has_whole_log("t", 1, 2, 3))
        k.dev("kill", "all")
        for broker in (1, 2, 3):
            flip_where(os.path.join(k.data(broker), "journal"), marker)
        k.run("dev", "up", "--dir", k.dir)

        def is_read():
            done = k.on_cluster("consume", "t", "--from", "start", "--to", "end", code=None)
            told = "offsets 1 to 2 cannot be read" in done.stderr.decode()
            return done.stdout == b"before\nbehind\n" and told

        c.wait_for("read but for one record", is_read)
        for broker in (1, 2, 3):
            k.dev("kill", broker)
            k.dev("wipe", broker)
            k.dev("start", broker)
            c.wait_for(f"broker {broker} has a copy again", lambda: k.in_sync("t", broker))
            c.wait_for("the catalog has its voters again", lambda: k.json("restore", "status") == [])
        c.wait_for("read again from new disks alone", is_read)
        more = k.produced(k.start_produce("t", k.path("line")))
        c.require(more["acked"] == 1, f"{more}")


def test_damaged_entry_is_mended():
    """A flipped bit in an old round: the entry is written anew, and every replica stays."""
    marker = b"here a bit will flip"
    with c.Cluster(settings=ALL_IN_JOURNAL) as k:
        k.on_cluster("topic", "create", "t", "-p", "3", "-r", "3")
        with open(k.path("marked"), "wb") as out:
            out.write(marker + b"\n")
        k.produced(k.start_produce("t", k.path("marked"), "-p", "1", "-z", "none"))
        source = k.path("lines")
        count = flow.lines_of_a_kibibyte(source, 3)
        k.produced(k.start_produce("t", source, "-z", "none"))
        c.wait_for("every replica in sync", lambda: k.has_whole_log("t", 3))
        before = k.uids("t")
        k.dev("kill", 3)
        damaged = flip_where(os.path.join(k.data(3), "journal"), marker)
        print(f"   flipped a bit in {os.path.basename(damaged)}", flush=True)
        report, _ = k.verified(3, "t", code=8)
        hurt = [(p["topic"], p["partition"]) for p in report["partitions"] if p["damage"]]
        c.require(hurt == [("t", 1)], f"log verify says damaged: {hurt}")
        k.dev("start", 3)
        c.wait_for("what is damaged was mended", lambda: k.counters(3).get("mends_total", 0) > 0)
        k.tells(3, "entries-damaged", "entries-mended")
        c.wait_for("every replica in sync again", lambda: k.in_sync("t", 3))
        c.require(k.uids("t") == before, f"replicas {before} are {k.uids('t')}")
        again = k.produced(k.start_produce("t", source, "-z", "none"))
        c.require(again["failed"] == 0, f"{again}")
        lines = sum(sum(1 for _ in open(k.consume("t", p), "rb")) for p in range(3))
        c.require(lines == 2 * count + 1, f"{lines} lines of {2 * count + 1}")
        c.wait_for("nothing is out of service", lambda: k.counters(3)["replicas_faulty"] == 0)
        # Without broker 1 every partition needs broker 3 for a majority.
        k.dev("stop", 1)
        c.wait_for("led without broker 1", lambda: k.all_led("t"))
        few = k.produced(k.start_produce("t", source))
        c.require(few["failed"] == 0, f"without broker 1: {few}")
        k.dev("stop", 3)
        report, _ = k.verified(3, "t")
        c.require(report["ok"], f"damage is left: {report}")


def lose_the_head_of_a_round(folder, text):
    """Of the one that holds `text`: rounds begin on a page, with these four letters."""
    for name in sorted(os.listdir(folder)):
        with open(os.path.join(folder, name), "r+b") as file:
            whole = file.read()
            at = whole.find(text)
            while at >= 0:
                at -= at % 4096
                if whole[at:at + 4] == b"SRND":
                    file.seek(at + 20)
                    file.write(bytes([whole[at + 20] ^ 1]))
                    return
                at -= 1
    raise c.Failed(f"no round in {folder} holds {text!r}")


def test_rounds_lost_in_each_journal_come_from_the_others():
    """All brokers were down; each journal has lost the head of another round."""
    with c.Cluster(settings=ALL_IN_JOURNAL) as k:
        k.on_cluster("topic", "create", "t", "-r", "3")
        source = k.path("lines")
        count = flow.lines_of_a_kibibyte(source, 1)
        markers = {broker: b"only the others have round %d" % broker for broker in (1, 2, 3)}
        for marker in markers.values():
            with open(k.path("marked"), "wb") as out:
                out.write(marker + b"\n")
            k.produced(k.start_produce("t", k.path("marked"), "-z", "none"))
            k.produced(k.start_produce("t", source, "-z", "none"))
        c.wait_for("every replica in sync", lambda: k.has_whole_log("t", 1, 2, 3))
        before = k.uids("t")
        k.dev("kill", "all")
        for broker, marker in markers.items():
            lose_the_head_of_a_round(os.path.join(k.data(broker), "journal"), marker)
            report, _ = k.verified(broker, "t", code=8)
            c.require(not report["ok"], f"log verify finds nothing: {report}")
        k.dev("start", "all")
        c.wait_for("led, and every replica in sync again", lambda: k.in_sync("t", 3))
        for broker in markers:
            with open(os.path.join(k.dir, f"broker-{broker}.log"), encoding="utf-8") as log:
                c.require("event=journal-corrupt" in log.read(), f"broker {broker}")
        c.require(k.uids("t") == before, f"replicas {before} are {k.uids('t')}")
        with open(k.consume("t", 0), "rb") as back:
            lines = back.read().splitlines()
        c.require(len(lines) == 3 * count + 3, f"{len(lines)} lines of {3 * count + 3}")
        c.require(all(marker in lines for marker in markers.values()), "a marked line is missing")


def lose_the_journal(directory):
    shutil.rmtree(os.path.join(directory, "journal"))


def fill_the_journal_with_noise(directory):
    journal = os.path.join(directory, "journal")
    for name in os.listdir(journal):
        path = os.path.join(journal, name)
        size = os.path.getsize(path)
        with open(path, "wb") as out:
            out.write(os.urandom(size))


def empty_the_journals_files(directory):
    journal = os.path.join(directory, "journal")
    for name in os.listdir(journal):
        os.truncate(os.path.join(journal, name), 0)


def lose_whose_it_is(data):
    for name in ("identity", "identity.copy"):
        os.unlink(os.path.join(data, name))


def test_untrusted_store_is_set_aside():
    """Nobody types anything but the same start; what was there is kept while there is a place."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "3", "-r", "3")
        source = k.corpus(4)
        sent = [k.produced(k.start_produce("t", source))]
        for count, harm in enumerate(
                (lose_the_journal, fill_the_journal_with_noise, empty_the_journals_files,
                 lose_whose_it_is), 1):
            k.dev("kill", 3)
            harm(k.data(3))
            for name in ("END", "METADATA"):  # with them, the broker would do without its journal
                if os.path.exists(path := os.path.join(k.data(3), name)):
                    os.unlink(path)
            began = time.monotonic()
            k.dev("start", 3)
            c.wait_for(f"whole again after {harm.__name__}", lambda: k.in_sync("t", 3), began=began)
            lost = lambda: os.listdir(os.path.join(k.data(3), "lost"))
            c.require(len(lost()) in (count, 3, 2), f"lost/ holds {lost()}")
            if count == 3:
                c.wait_for("the oldest leaves its place to the next", lambda: len(lost()) == 2)
            sent.append(k.produced(k.start_produce("t", source)))
        c.require(all(one["failed"] == 0 for one in sent), f"{sent}")
        c.wait_for("nothing moves", lambda: k.counter(1, "replica_moves") == 0)
        k.dev("stop", 1)
        c.wait_for("led without broker 1", lambda: k.all_led("t"))
        lines = sum(len(c.numbers(k.consume("t", p))) for p in range(3))
        wanted = len(sent) * len(c.numbers(source))
        duplicates = sum(one["possible_duplicates"] for one in sent)
        c.require(wanted <= lines <= wanted + duplicates, f"{lines} lines, {wanted} were sent")


def test_older_copy_is_replaced():
    """A backup of a disk comes back while records flow; its broker notices, and gets all it lacks."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "3", "-r", "3")
        source = k.corpus(4)
        sent = [k.produced(k.start_produce("t", source))]
        k.dev("stop", 2)
        backup = k.path("backup")
        shutil.copytree(k.data(2), backup)
        k.dev("start", 2)
        c.wait_for("in sync again", lambda: k.in_sync("t", 2))
        sent.append(k.produced(k.start_produce("t", source)))
        c.wait_for("it has more than the backup", lambda: k.has_whole_log("t", 2))
        k.dev("kill", 2)
        shutil.rmtree(k.data(2))
        shutil.copytree(backup, k.data(2))
        began = time.monotonic()
        flowing = k.start_produce("t", source)
        k.dev("start", 2)
        c.wait_for("the copy is set aside", lambda: os.listdir(os.path.join(k.data(2), "lost")),
                   began=began)
        c.wait_for("whole again", lambda: k.in_sync("t", 2), began=began)
        k.tells(2, "started", "older-copy", "set-aside", "started", "wiped", "move-done")
        sent.append(k.produced(flowing))
        c.require(all(one["failed"] == 0 for one in sent), f"{sent}")
        lines = sum(len(c.numbers(k.consume("t", p))) for p in range(3))
        wanted = len(sent) * len(c.numbers(source))
        duplicates = sum(one["possible_duplicates"] for one in sent)
        c.require(wanted <= lines <= wanted + duplicates, f"{lines} lines, {wanted} were sent")


def test_two_of_three_disks_are_gone():
    """Nobody may decide without a majority; the operator lets the one copy that is left go on."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "3", "-r", "3")
        # A broker saves its catalog once a second and when it stops. Without a majority, it knows only that.
        c.wait_for("created", lambda: k.has_whole_log("t", 1, 2, 3))
        k.dev("stop", 2)
        k.dev("start", 2)
        source = k.corpus(4)
        sent = [k.produced(k.start_produce("t", source))]
        c.wait_for("in sync", lambda: k.has_whole_log("t", 1, 2, 3))
        k.dev("kill", 1, 2, 3)
        k.dev("wipe", 1, 3)
        # It returns once all are ready, which takes a majority.
        start = subprocess.Popen([k.tool, "dev", "start", "1", "2", "3", "--dir", k.dir],
                                 stdout=subprocess.DEVNULL)

        def plan():
            done = k.on_cluster("restore", "plan", "-o", "json", code=None)
            return json.loads(done.stdout) if done.returncode == 0 else []

        c.wait_for("the plan names the copy that is left", lambda: any(
            one["topic"] == "__catalog" and one["state"] == "ready" for one in plan()))
        c.require(start.poll() is None, "it was ready without a majority")
        c.require(b"runbooks/recovery.md" in k.on_cluster("health", code=10).stdout, "no runbook")
        left = k.on_cluster("cat", "t", "--copy-on", "2").stdout
        c.require(sorted(left.splitlines()) == sorted(open(source, "rb").read().splitlines()),
                  "the copy that is left does not give what was sent")
        k.on_cluster("restore", "force", code=2)
        left = {one["partition"]: one["left"] for one in plan() if one["topic"] == "t"}
        c.require(len(left) == 3, "it went on without --yes")
        ages = [time.time() - copy[0]["last_ms"] / 1000 for copy in left.values()]
        c.require(all(0 <= age < c.DEADLINE for age in ages), f"last records: {left}")
        began = time.monotonic()
        k.on_cluster("restore", "force", "--yes")
        c.report("led again after restore force", time.monotonic() - began, "s")
        c.require(start.wait(c.DEADLINE) == 0, "they are not ready")
        sent.append(k.produced(k.start_produce("t", source)))
        c.wait_for("three copies again", lambda: k.on_cluster("health", code=None).returncode == 0,
                   began=began)
        c.require(plan() == [], f"{plan()}")
        c.require(all(one["failed"] == 0 for one in sent), f"{sent}")
        k.tells(2, "catalog-forced", "written-off")
        for verb in ("consume", "replay"):  # who stops before the gap misses nothing
            for partition, copies in left.items():
                k.on_cluster(verb, "t", "-p", str(partition), "--from", "start", "--to",
                             str(copies[0]["end"]))
        # Exit code 7: there is a gap, where records might have been lost.
        lines = sum(len(c.numbers(k.consume("t", p, code=7))) for p in range(3))
        wanted = len(sent) * len(c.numbers(source))
        duplicates = sum(one["possible_duplicates"] for one in sent)
        c.require(wanted <= lines <= wanted + duplicates, f"{lines} lines, {wanted} were sent")


def test_survivor_has_not_saved_its_catalog():
    """Only the catalog's log knows the topic, as after a crash in the second of its creation."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-r", "3")
        source = k.corpus(1)
        k.produced(k.start_produce("t", source))
        c.wait_for("in sync", lambda: all(k.has_whole_log(log, 2) for log in ("t", "__catalog")))
        k.dev("kill", 1, 2, 3)
        k.dev("wipe", 1, 3)
        shutil.rmtree(os.path.join(k.data(2), "state"))
        start = k.launch("dev", "start", "all", "--dir", k.dir, stdout=subprocess.DEVNULL)
        c.wait_for("the recovery is planned", lambda: b'"ready"' in k.on_cluster(
            "restore", "plan", "-o", "json", code=None).stdout)
        k.on_cluster("restore", "force", "--yes")
        start.wait(c.DEADLINE)
        c.wait_for("three copies again", lambda: k.on_cluster("health", code=None).returncode == 0)
        c.require(c.numbers(k.consume("t", 0, code=7)) == c.numbers(source), "records are missing")


def test_only_copy_is_wiped():
    """Nothing is left to continue from, so the partition starts again empty, behind a gap."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "1", "-r", "1")
        broker = c.wait_for("a leader", lambda: k.leader("t"))
        k.dev("kill", broker)
        k.dev("wipe", broker)
        k.dev("start", broker)
        c.wait_for("the plan says that no copy is left", lambda: b'"no_copy"' in k.on_cluster(
            "restore", "plan", "-o", "json", code=None).stdout)
        c.require(b"no replica is left" in k.on_cluster("restore", "force", code=2).stdout, "no warning")
        told = k.on_cluster("restore", "force", "--yes")
        c.require(b"recovered" in told.stdout, f"{told}")
        k.on_cluster("cat", "t", code=7)
        c.wait_for("well again", lambda: k.on_cluster("health", code=None).returncode == 0)


def test_clean_stop_hands_over():
    """A leader is stopped, then another killed, while records flow; how long nothing came."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "1", "-r", "3")
        with flow.Flow(k, "t") as stream:
            stream.flows()
            for verb, what in (("stop", "a clean stop"), ("kill", "a kill")):
                leader, began = k.leader("t"), time.monotonic()
                k.dev(verb, leader)
                c.wait_for(f"a leader after {what}", lambda: k.leader("t") not in (None, leader))
                stream.flows()
                c.report(f"longest gap at {what}", 1000 * stream.longest_gap(began), "ms")
                k.dev("start", leader)
                c.wait_for("in sync again", lambda: k.in_sync("t", leader))


@pytest.mark.long
def test_slow_flushes_cost_no_leadership():
    """Every flush takes longer than a leader may be silent, but less than disk.stall."""
    with c.Cluster(settings={"disk.stall": "1s"}, slow_disk=True) as k:
        k.on_cluster("topic", "create", "t", "-p", "3", "-r", "3")

        def counted(name):
            return sum(k.counters(b).get(name, 0) for b in (1, 2, 3))

        before = counted("elections_won_total")
        with open(k.path("slow_disk"), "w") as out:
            out.write("700")
        done = json.loads(k.on_cluster("bench", "produce", "-t", "t", "--duration", "10s", "-o",
                                       "json").stdout)
        os.remove(k.path("slow_disk"))
        c.require(done["acked"] > 0 and done["failed"] == 0, f"{done}")
        c.report("elections under flushes of 0.7 s", counted("elections_won_total") - before, "",
                 limit=0)
        c.report("writes beyond disk.stall", counted("disk_stalls_total"), "")
        c.wait_for("led", lambda: k.all_led("t"))


def test_absent_broker_is_replaced_elsewhere():
    """Records flow meanwhile; what it comes back with is replaced already, and goes."""
    with c.Cluster(4, settings={"replace.after": "2s", "balance.enable": "false"}) as k:
        k.on_cluster("topic", "create", "t", "-p", "4", "-r", "3")
        source = k.corpus(4)
        first = k.produced(k.start_produce("t", source))
        absent = next(b for b in (4, 3, 2) if k.states("t", b))
        k.dev("kill", absent)

        def whole_without_it():
            partitions = k.partitions("t")
            replicas = [r for p in partitions for r in p["replicas"]]
            return len(replicas) == 12 and all(
                r["broker"] != absent and r["state"] == "in_sync" for r in replicas)

        second = k.produced(k.start_produce("t", source))
        began = time.monotonic()
        c.wait_for("whole without it", whole_without_it)
        c.report("whole again without the absent broker", time.monotonic() - began, "s")
        c.require(first["failed"] == 0 and second["failed"] == 0, f"{first} {second}")
        k.dev("start", absent)
        c.wait_for("it is back", lambda: k.counter(absent, "replica_moves") == 0)
        lines = sum(len(c.numbers(k.consume("t", p))) for p in range(4))
        duplicates = first["possible_duplicates"] + second["possible_duplicates"]
        wanted = 2 * len(c.numbers(source))
        c.require(wanted <= lines <= wanted + duplicates, f"{lines} lines, {wanted} were sent")
        c.require(whole_without_it(), f"{k.partitions('t')}")


if __name__ == "__main__":
    cases.main(__file__)
