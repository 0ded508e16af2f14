#!/usr/bin/env python3
"""Disks that fail once, stop short, or are in the middle of something when the process dies.

The history of what goes on meanwhile is checked: nothing acknowledged is lost or out of order.
"""
import contextlib
import filecmp
import glob
import json
import os
import shutil
import subprocess
import time

import cases
import cluster as c
import damage
import faults
import flow
import load
import pytest

# Small enough that files are begun, filled and used again within seconds.
SMALL = {"journal.file.bytes": "1MiB", "journal.max.bytes": "24MiB", "segment.bytes": "1MiB",
         "delete.grace": "0s"}
# In this order: a journal grows at first only.
RUNNING = ("journal-grow", "journal-directory", "journal-write", "journal-flush", "segment-write",
           "segment-flush", "segment-directory")
STARTING = ("journal-write", "journal-flush", "state-write", "state-rename")
FIRST = ("format-rename", "identity-write", "identity-rename", "journal-grow", "journal-directory",
         "journal-flush", "state-rename")


def ask_for(k, broker, failpoint, action):
    faults.set_rule(k.path("fault"), k.data(broker), failpoint, action)


def happened(k):
    return faults.has_happened(k.path("fault"))


def is_gone(k, broker):
    status = json.loads(k.run("dev", "status", "--dir", k.dir, "-o", "json").stdout)
    return next(b for b in status if b["broker"] == broker)["state"] == "stopped"


def log_of(k, broker):
    with open(os.path.join(k.dir, f"broker-{broker}.log"), errors="replace") as lines:
        return lines.read()


def revive(k, broker):
    k.dev("start", broker)
    c.wait_for(f"broker {broker} in sync", lambda: k.in_sync(load.TOPIC, broker))


def test_failed_flush_is_never_acknowledged():
    """EIO of one flush, then all is well: the process ends without an answer (D11)."""
    with c.Cluster(1, faults=True) as k:
        k.on_cluster("topic", "create", "t")
        for name in ("first", "second"):
            with open(k.path(name), "w") as out:
                out.write(name + "\n")
        k.produced(k.start_produce("t", k.path("first"), "-p", "0"))
        for failpoint in ("journal-flush", "journal-write"):
            ask_for(k, 1, failpoint, "EIO")
            producer = k.start_produce("t", k.path("second"), "-p", "0", "--wait-timeout", "10s")
            c.wait_for(f"EIO at {failpoint} ends the broker", lambda: is_gone(k, 1))
            c.require(happened(k), "it ended by something else")
            k.produced(producer, code=4)
            c.require("errno 5" in log_of(k, 1), "its log does not say why")
            k.dev("start", 1)
            c.wait_for("led again", lambda: k.all_led("t"))
            with open(k.consume("t")) as lines:
                c.require(lines.readline() == "first\n", "what was acknowledged is gone")
        k.produced(k.start_produce("t", k.path("second"), "-p", "0"))


def test_short_writes_are_completed():
    """Half a write is no error: the rest follows, and a broker that has it alone keeps it (D12)."""
    with c.Cluster(1, faults=True, settings=SMALL) as k:
        k.on_cluster("topic", "create", "t", "-p", "1")
        whole = k.path("whole")
        # A journal is read again when it is still needed, a segment when its journal is not.
        for failpoint, megabytes in (("journal-write", 1), ("segment-write", 48)):
            source, pid = k.corpus(megabytes), k.pid(1)
            with open(source, "rb") as lines, open(whole, "ab") as out:
                shutil.copyfileobj(lines, out)
            ask_for(k, 1, failpoint, "short")
            k.produced(k.start_produce("t", source, "-p", "0", "-z", "none"))
            c.wait_for(f"a short {failpoint}", lambda: happened(k))
            c.require(k.pid(1) == pid, "the broker was started again")
            k.dev("kill", 1)
            k.dev("start", 1)
            c.wait_for("led again", lambda: k.all_led("t"))
            c.require(filecmp.cmp(whole, k.consume("t"), shallow=False), "it came back changed")


def killed_while_a_topic_comes_and_goes(k, broker):
    k.on_cluster("topic", "create", "gone")
    uid = dict(replicas_of(k, ["gone"]))[broker]
    ask_for(k, broker, "partitions-directory", "kill-after")
    k.produced(k.start_produce("gone", k.corpus(4), "-z", "none"))
    c.wait_for(f"broker {broker} dies: kill-after partitions-directory", lambda: is_gone(k, broker))
    c.require(happened(k), "it died of something else")
    revive(k, broker)

    def its_files():
        return glob.glob(os.path.join(k.data(broker), "partitions", str(uid), "*"))

    c.wait_for("its records are filed", its_files)
    ask_for(k, broker, "segment-remove", "kill")
    k.on_cluster("topic", "delete", "gone")
    c.wait_for(f"broker {broker} dies: kill segment-remove", lambda: is_gone(k, broker))
    c.require(happened(k), "it died of something else")
    revive(k, broker)
    c.wait_for("its files are gone", lambda: not its_files())


@pytest.mark.long
def test_killed_at_every_failpoint():
    """Before the call and after it: what was promised is there again (P5, D16)."""
    with contextlib.ExitStack() as stack:
        k = stack.enter_context(c.Cluster(faults=True, settings=SMALL))
        records = stack.enter_context(load.Load(k, clients=3, padding=4000))
        records.flows()
        for i, failpoint in enumerate(RUNNING):
            # The first was kept from growing, and has to afterwards.
            broker, action = 1 + max(i - 1, 0) % 3, ("kill", "kill-after")[i % 2]
            ask_for(k, broker, failpoint, action)
            c.wait_for(f"broker {broker} dies: {action} {failpoint}", lambda: is_gone(k, broker))
            c.require(happened(k), "it died of something else")
            revive(k, broker)
        for i, failpoint in enumerate(STARTING):
            broker, action = 1 + i % 3, ("kill-after", "kill")[i % 2]
            k.dev("kill", broker)
            ask_for(k, broker, failpoint, action)
            k.run("dev", "start", str(broker), "--dir", k.dir, code=None)
            c.wait_for(f"broker {broker} dies at its start: {action} {failpoint}",
                       lambda: is_gone(k, broker))
            c.require(happened(k), "it died of something else")
            revive(k, broker)
        killed_while_a_topic_comes_and_goes(k, 1)
        records.flows()


def test_stuck_disk_costs_leaderships_alone():
    """A flush that does not come back: others lead until it does, and nobody is started (D18)."""
    with c.Cluster(settings={"disk.stall": "1s"}, faults=True) as k, load.Load(k, clients=3) as records:
        records.flows()
        for led in (False, True):
            leader = k.leader(load.TOPIC)
            stuck = leader if led else leader % 3 + 1
            pid = k.pid(stuck)
            ask_for(k, stuck, "journal-flush", "stuck")
            c.wait_for("its disk is stuck", lambda: faults.is_stuck(k.path("fault")))
            if led:
                c.wait_for("another leads", lambda: k.leader(load.TOPIC) not in (None, stuck))
            records.flows("records are acknowledged without it")
            until = time.monotonic() + (c.SECONDS if c.SECONDS > 30 else 0)  # a minute in `accept`
            c.wait_for("it stayed stuck", lambda: time.monotonic() >= until, quietly=True)
            records.flows("records are still acknowledged")
            k.tells(stuck, "disk-stalled")
            faults.release(k.path("fault"))
            c.wait_for("it is in sync again", lambda: k.in_sync(load.TOPIC, stuck))
            c.require(k.pid(stuck) == pid, "the broker was started again")


def hurt(files):
    """Three files of each broker, by its number; of everything in them the others have copies."""
    half = lambda path: os.path.getsize(path) // 2
    flipped, zeroed, cut = files[1]
    damage.flip(flipped, half(flipped))
    damage.zero(zeroed, half(zeroed))
    damage.cut(cut, half(cut))
    one, another, deleted = files[2]
    damage.swap(one, another)
    os.remove(deleted)
    emptied, flipped, zeroed = files[3]
    damage.cut(emptied, 0)
    damage.flip(flipped, half(flipped))
    damage.zero(zeroed, half(zeroed))


def wait_until_the_journal_has_let_go(k):
    """A segment counts only once a checkpoint names it: until then the journal has its entries."""
    checkpoints = lambda: [k.counters(broker)["checkpoints_total"] for broker in (1, 2, 3)]
    before = checkpoints()
    k.on_cluster("topic", "create", "filler", "-p", "8", "-r", "3")

    def has_two_more():  # the first may have begun earlier
        # Larger appends would bypass the journal, and checkpoints would come only once a minute.
        k.on_cluster("bench", "produce", "-t", "filler", "--batch-bytes", "16384", "--inflight", "1",
                     "--duration", "1s")
        return all(now >= then + 2 for now, then in zip(checkpoints(), before))

    c.wait_for("checkpoints name those segments", has_two_more)


def hurt_every_replica(k, uids):
    """Each in another segment, as `log verify` says."""
    filed = lambda *one: damage.segments(k.data(one[0]), uids[one])
    c.wait_for("every replica has filled its segments",
               lambda: all(len(filed(*one)) > 6 for one in uids))
    wait_until_the_journal_has_let_go(k)
    k.dev("kill", "all")
    hurt({broker: [filed(broker, partition)[2 * (broker - 1)] for partition in (0, 1, 2)]
          for broker in (1, 2, 3)})
    os.remove(filed(1, 0)[-1])  # the newest, of which the journal may have all
    for broker in (1, 2, 3):
        held, _ = k.verified(broker, "t", code=8)
        found = sorted(p["partition"] for p in held["partitions"] if p["damage"])
        c.require(found == [0, 1, 2], f"log verify finds damage in partitions {found} alone")


def is_sound(k, broker):
    """Stops it, and starts it again."""
    k.dev("stop", broker)
    done = k.run("log", "verify", k.data(broker), code=None)
    k.dev("start", broker)
    return done.returncode == 0


def test_damage_is_found_and_never_served():
    """Each replica lacks something else: all is read, and all are whole again (D6, D9).

    Of one partition a reader finds it, of the others nobody but the brokers themselves.
    """
    with c.Cluster(settings={**SMALL, "scrub.interval": "1s"}) as k:
        k.on_cluster("topic", "create", "t", "-p", "3", "-r", "3")
        source, early = k.path("lines"), k.path("early")
        flow.lines_of_a_kibibyte(source, 36, 1)
        sent = k.produced(k.start_produce("t", source, "-z", "none"))
        before = k.uids("t")
        hurt_every_replica(k, before)
        k.run("dev", "up", "--dir", k.dir)
        with open(early, "wb") as lines:
            reader = subprocess.Popen([k.tool, "-s", k.servers, "consume", "t", "-p", "0", "--from",
                                       "start", "--to", "end"], env=k.env, stdout=lines)

        k.on_cluster("topic", "create", "calm", "-r", "3")
        with flow.Flow(k, "calm"):
            for broker in (1, 3):
                c.wait_for(f"broker {broker} mended some where it was",
                           lambda: k.counters(broker).get("mends_total", 0) > 0)
            # Files that are gone or another's cannot be: their replicas are made anew.
            c.wait_for("broker 2 has other replicas",
                       lambda: all(k.uids("t").get((2, p)) not in (None, before[2, p])
                                   for p in (0, 1, 2)))
            c.wait_for("healthy", lambda: k.on_cluster("health", code=None).returncode == 0)
        c.require(reader.wait(c.DEADLINE) == 0, f"consume: exit {reader.returncode}")
        c.check_same_lines(k, source, "t", 3, sent["possible_duplicates"])
        c.require(filecmp.cmp(early, k.consume("t", 0), shallow=False), "something else was read")
        for broker in (1, 2, 3):
            c.wait_for(f"all of broker {broker} is whole", lambda: is_sound(k, broker))


def half_of(path):
    return os.path.getsize(path) // 2


def swap_with_the_next(path):
    folder = os.path.dirname(path)
    others = [os.path.join(folder, name) for name in sorted(os.listdir(folder))]
    others = [other for other in others if other != path and os.path.isfile(other)]
    if others:
        damage.swap(path, others[0])
    else:
        os.remove(path)


HARMS = {"a flipped bit": lambda path: damage.flip(path, half_of(path)),
         "a zeroed sector": lambda path: damage.zero(path, half_of(path) // 512 * 512, 512),
         "its end cut off": lambda path: damage.cut(path, half_of(path)),
         "gone": os.remove,
         "swapped": swap_with_the_next}


def files_of_each_kind(directory, kinds):
    """The oldest, one in the middle and the newest of each, as far as there are."""
    chosen = []
    for kind in kinds:
        files = [f for f in sorted(glob.glob(os.path.join(directory, kind)))
                 if os.path.isfile(f) and os.path.getsize(f) > 0]
        chosen += sorted({files[0], files[len(files) // 2], files[-1]}) if files else []
    return chosen


def hurt_one(k, name, what):
    """That file of broker 2; if it is not there any more, the newest of its kind."""
    path = os.path.join(k.data(2), name)
    if not os.path.isfile(path):
        folders = "partitions/*" if name.startswith("partitions") else os.path.dirname(name)
        path = files_of_each_kind(k.data(2), [os.path.join(folders, "*")])[-1]
    HARMS[what](path)
    return f"{os.path.relpath(path, k.data(2))}, {what}"


def replicas_of(k, topics):
    """All, as (broker, uid)."""
    return {(broker, uid) for topic in topics for (broker, _), uid in
            c.wait_for("replicas", lambda: k.uids(topic), quietly=True).items()}


@pytest.mark.long
def test_each_file_of_a_broker_is_hurt_in_its_turn():
    """The others notice nothing, and it is whole again: one harm a file, in `accept` all of them."""
    with c.Cluster(settings={**SMALL, "scrub.interval": "1s"}) as k:
        for topic in ("t", "calm"):
            k.on_cluster("topic", "create", topic, "-r", "3")
        source = k.path("lines")
        flow.lines_of_a_kibibyte(source, 12, 1)
        sent = k.produced(k.start_produce("t", source, "-z", "none"))
        files = files_of_each_kind(k.data(2), ("*", "journal/*", "state/*", "partitions/*/*"))
        names = [os.path.relpath(path, k.data(2)) for path in files]

        may_go = set()
        with flow.Flow(k, "calm") as stream:
            for turn in range(len(names) * (len(HARMS) if c.SECONDS > 30 else 1)):
                what = list(HARMS)[(turn + turn // len(names)) % len(HARMS)]
                before = replicas_of(k, ("t", "calm"))
                k.dev("kill", 2)
                hurt = hurt_one(k, names[turn % len(names)], what)
                if hurt.startswith("partitions/"):  # it may be found in a later turn
                    may_go.add(int(hurt.split("/")[1]))
                elif hurt.startswith("journal/"):  # all replicas of its broker share it
                    may_go.update(uid for broker, uid in before if broker == 2)
                shutil.rmtree(os.path.join(k.data(2), "lost"))  # of what is set aside, three are kept
                k.dev("start", 2)
                c.wait_for(f"healthy after {hurt}",
                           lambda: k.on_cluster("health", code=None).returncode == 0)
                stream.flows(quietly=True)
                gone = {uid for _, uid in before - replicas_of(k, ("t", "calm"))}
                c.require(gone <= may_go, f"{hurt} cost replicas {gone - may_go}")
            c.wait_for("no damage is left", lambda: is_sound(k, 2))
        c.check_same_lines(k, source, "t", 1, sent["possible_duplicates"])


def test_files_are_hurt_under_a_running_broker():
    """A segment's header rots and the journal is deleted: alone, it has all after a kill."""
    with c.Cluster(brokers=1, settings={**SMALL, "scrub.interval": "1s"}) as k:
        k.on_cluster("topic", "create", "t", "-r", "1")
        source = k.path("lines")
        flow.lines_of_a_kibibyte(source, 12, 1)
        sent = k.produced(k.start_produce("t", source, "-z", "none"))
        segment = files_of_each_kind(k.data(1), ["partitions/*/*"])[-2]
        damage.flip(segment, 20)
        k.tells(1, "header-damaged")
        before = k.counters(1)["checkpoints_total"]
        for path in glob.glob(os.path.join(k.data(1), "journal", "*")):
            os.remove(path)
        k.tells(1, "journal-file-gone")
        c.wait_for("two base images", lambda: k.counters(1)["checkpoints_total"] >= before + 2)
        k.dev("kill", 1)
        k.run("log", "verify", k.data(1))
        k.dev("start", 1)
        c.check_same_lines(k, source, "t", 1, sent["possible_duplicates"])


def dies_at_first_and_serves_then(k, failpoint, action):
    address, fresh = f"127.0.0.1:{k.base + 5}", k.path(f"{failpoint}-{action}")
    words = [os.path.join(c.BIN, "strandlogd"), "--dev", "--data.dir", fresh, "--listen", address,
             "--listen.peer", f"127.0.0.1:{k.base + 105}"]
    faults.set_rule(k.path("fault"), fresh, failpoint, action)
    first = subprocess.run(words, env=k.env, stderr=subprocess.PIPE, timeout=c.DEADLINE)
    c.require(first.returncode == -9 and happened(k),
              f"{action} {failpoint}: exit {first.returncode} {first.stderr[-500:]}")
    with open(k.path("second.log"), "wb") as log:
        second = subprocess.Popen(words, env=k.env, stderr=log)
    try:
        create = ("-s", address, "--timeout", "1s", "topic", "create", "t")
        c.wait_for(f"it serves after {action} {failpoint}",
                   lambda: k.run(*create, code=None).returncode in (0, 6))  # 6: an earlier try made it
    finally:
        second.kill()
        second.wait()


def test_killed_at_its_first_start():
    """A directory that was being formatted is one afterwards, or is formatted anew."""
    with c.Cluster(1, faults=True) as k:
        for failpoint in FIRST:
            for action in ("kill", "kill-after"):
                dies_at_first_and_serves_then(k, failpoint, action)


if __name__ == "__main__":
    cases.main(__file__)
