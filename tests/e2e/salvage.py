"""Holes in the journal cost only the records that they held."""

import fcntl
import json
import os
import pathlib
import shutil
import struct
import subprocess

import apart
import cases
import cluster as c
import pytest
import volume
from daemons import Daemons

PAGE = 4096
RECORDS = [b"record-%02d" % n for n in range(30)]


def group_commits(k, broker):
    """The file, position and content of each group commit, oldest first."""
    found = []
    for path in pathlib.Path(k.data(broker), "journal").glob("*.jnl"):
        data = path.read_bytes()
        for at in range(0, len(data), PAGE):
            if data.startswith(b"SRND", at):
                number, size = struct.unpack_from("<Q32xI", data, at + 24)
                found.append((number, path, at, data[at : at + size]))
    return [one[1:] for one in sorted(found)]


def zero(k, broker, first, last=None):
    """Erases the group commits from the one with `first` to the one with `last`, or to the end."""
    commits = group_commits(k, broker)

    def index_of(text):
        return next(i for i, (_, _, content) in enumerate(commits) if text in content)

    for path, at, content in commits[index_of(first) : index_of(last) + 1 if last else None]:
        with path.open("r+b") as file:
            file.seek(at)
            file.write(bytes(len(content)))


def fill(k, *settings):
    for broker in range(1, k.brokers + 1):
        k.start(broker, *settings)
    if k.brokers > 1:
        k.initialize()
    k.wait_healthy()
    for topic in ("other", "t"):
        k.on_cluster("topic", "create", topic, "-p", "1")
    k.produce("other", b"untouched\n")
    for record in RECORDS:
        k.produce("t", record + b"\n")


def wait_for_operator(k, partition):
    def names_it():
        done = k.on_cluster("--timeout", "1s", "health", code=None)
        return partition in done.stdout and b"restore force" in done.stdout

    c.wait_for("health names the way out", names_it)


def offsets(k, code):
    lines = k.on_cluster("cat", "t", "-o", "jsonl", code=code).stdout.splitlines()
    return {one["value"].encode(): one["offset"] for one in map(json.loads, lines) if "value" in one}


def test_three_journals_with_holes_heal_each_other():
    with Daemons(3) as k:
        fill(k)
        c.wait_for("all have the records", lambda: all(k.in_sync("t", broker) for broker in (1, 2, 3)))
        for process in k.processes.values():
            process.kill()
            process.wait()
        for broker in (1, 2, 3):
            zero(k, broker, RECORDS[7 * broker], RECORDS[7 * broker + 3])
            k.start(broker)
        k.wait_healthy()
        assert k.lines("t") == RECORDS
        assert k.lines("other") == [b"untouched"]
        assert not any("set-aside" in k.log(broker) for broker in (1, 2, 3))


def test_a_single_broker_continues_with_the_records_after_a_hole():
    intact = RECORDS[:10] + RECORDS[13:]
    with Daemons() as k:
        fill(k)
        k.stop()
        zero(k, 1, RECORDS[10], RECORDS[12])
        exported = k.run("log", "cat", k.data(1), "t", code=8)
        assert exported.stdout.split() == intact
        assert b"offsets 10 to 12 of t/0 are lost" in exported.stderr
        k.start()
        wait_for_operator(k, b"t/0")
        assert k.lines("other") == [b"untouched"]
        assert b"t/0" in k.on_cluster("restore", "force", code=2).stdout
        k.on_cluster("restore", "force", "--yes")
        k.produce("t", b"new\n")
        expected = {record: RECORDS.index(record) for record in intact} | {b"new": 30}
        assert offsets(k, 7) == expected
        k.stop()
        k.start()
        k.wait_healthy()
        assert offsets(k, 7) == expected


def test_a_second_hole_needs_a_second_decision():
    with Daemons() as k:
        fill(k)
        for round_ in range(2):
            later = [b"later-%d-%d" % (round_, n) for n in range(3)]
            for record in later:
                k.produce("t", record + b"\n")
            k.stop()
            zero(k, 1, later[1], later[1])
            k.start()
            wait_for_operator(k, b"t/0")
            k.on_cluster("restore", "force", "--yes")
            k.wait_healthy()
            assert later[2] in offsets(k, 7)


def test_a_single_broker_without_its_journal_keeps_what_its_segments_have():
    settings = ["--journal.file.bytes=1MiB", "--journal.max.bytes=20MiB"]
    records = [b"%03d" % n + b"x" * 100_000 for n in range(60)] + [b"only in the journal"]
    with Daemons() as k:
        k.start(1, *settings)
        k.wait_healthy()
        k.on_cluster("topic", "create", "t", "-p", "1")
        for record in records:
            if record is records[-1]:  # a checkpoint writes a long tail to its segment, but no short one
                k.stop()
                k.start(1, *settings)
                k.wait_healthy()
            k.produce("t", record + b"\n", "-z", "none")
        k.stop()
        for path in pathlib.Path(k.data(1), "journal").iterdir():
            path.unlink()
        exported = k.run("log", "cat", k.data(1), "t", code=8).stdout.split()
        assert 50 < len(exported) < len(records) and exported == records[: len(exported)]
        k.start(1, *settings)
        wait_for_operator(k, b"t/0")
        k.on_cluster("restore", "force", "--yes")
        k.produce("t", b"new\n")
        assert k.on_cluster("cat", "t", code=None).stdout.split() == [*exported, b"new"]


def test_a_single_broker_repairs_a_segment_from_its_journal():
    settings = ["--journal.file.bytes=1MiB", "--journal.max.bytes=20MiB"]
    records = [b"<%03d>" % n + b"x" * 20_000 for n in range(200)]

    def in_both():
        root = pathlib.Path(k.data(1))
        journal = b"".join(path.read_bytes() for path in root.glob("journal/*"))
        return [
            (path, at)
            for path in root.glob("partitions/*/*.seg")
            for record in records
            if record in journal and (at := path.read_bytes().find(record)) >= 0
        ]

    with Daemons() as k:
        k.start(1, *settings)
        k.wait_healthy()
        k.on_cluster("topic", "create", "t", "-p", "1")
        for record in records:
            k.produce("t", record + b"\n", "-z", "none")
        k.stop()
        path, at = in_both()[0]
        with path.open("r+b") as file:
            file.seek(at)
            file.write(b"wrong")
        k.start(1, *settings)
        c.wait_for("all records", lambda: k.on_cluster("cat", "t", code=None).stdout.split() == records)
        assert "from=journal" in k.log(1)
        k.wait_healthy()


def test_a_replica_without_any_trace_is_rebuilt():
    with Daemons(3) as k:
        fill(k)
        k.on_cluster("topic", "create", "unseen-name", "-p", "1")
        k.produce("unseen-name", b"record\n")
        c.wait_for("all have it", lambda: k.has_whole_log("unseen-name", 1, 2, 3))
        old = k.uids("unseen-name")[3, 0]
        end = pathlib.Path(k.data(3), "END")
        recorded = end.read_bytes()
        k.produce("t", b"more\n")
        c.wait_for("the end is recorded again", lambda: end.read_bytes() != recorded)
        k.processes[3].kill()
        k.processes[3].wait()
        os.remove(os.path.join(k.data(3), "METADATA"))
        zero(k, 3, b"unseen-name")
        k.start(3)
        c.wait_for("it is rebuilt", lambda: k.is_rebuilt("unseen-name", 3, old))
        k.wait_healthy()
        assert "set-aside" not in k.log(3)


def test_a_faulty_sole_replica_is_given_up_only_if_it_is_named():
    with Daemons(3) as k:
        fill(k)
        k.on_cluster("topic", "create", "unseen-name", "-p", "1", "-r", "1")
        k.produce("unseen-name", b"unseen-record\n")
        broker = k.leader("unseen-name")
        k.stop(broker)
        os.remove(os.path.join(k.data(broker), "METADATA"))
        zero(k, broker, b"unseen-name", b"unseen-record")
        k.start(broker)
        c.wait_for("a plan", lambda: b"corrupt" in k.on_cluster("restore", "plan", code=None).stdout)
        assert k.on_cluster("restore", "force", "--yes", "--wait-timeout=2s", code=None).returncode != 0
        k.on_cluster("restore", "force", "unseen-name/0", "--yes")
        k.produce("unseen-name", b"new\n")
        assert k.on_cluster("cat", "unseen-name", code=7).stdout == b"new\n"


def test_a_partition_that_starts_empty_twice_uses_no_offset_again():
    with Daemons(3) as k:
        fill(k)
        k.on_cluster("topic", "create", "lone", "-p", "1", "-r", "1")
        used = []
        for _ in range(3):
            if used:
                broker = k.leader("lone")
                k.stop(broker)
                shutil.rmtree(k.data(broker))
                k.start(broker)
                c.wait_for(
                    "a plan", lambda: b"no replica" in k.on_cluster("restore", "plan", code=None).stdout
                )
                k.on_cluster("restore", "force", "--yes")
                k.wait_healthy()
            k.produce("lone", b"record\n")
            used.append(k.json("partition", "describe", "lone/0")["high_watermark"])
        assert used[0] < used[1] < used[2]
        k.on_cluster("cat", "lone", code=7)


def test_a_loss_of_all_records_stays_reported():
    with Daemons() as k:
        fill(k)
        k.stop()
        zero(k, 1, RECORDS[0])
        k.start(1, "--retention.check.interval=100ms")
        wait_for_operator(k, b"t/0")
        k.on_cluster("restore", "force", "--yes")
        k.on_cluster("topic", "set", "other", "retention.ms=1s", "--yes")
        c.wait_for("retention has run", lambda: not k.lines("other"))
        k.on_cluster("cat", "t", code=7)


def test_brokers_that_have_quarantined_their_data_advise_no_new_cluster():
    with Daemons(3) as k:
        fill(k)
        for broker in (1, 2, 3):
            k.stop(broker)
            shutil.rmtree(os.path.join(k.data(broker), "journal"))
        for broker in (1, 2, 3):
            k.start(broker)
        c.wait_for("all say why", lambda: all("quarantined" in k.state(broker) for broker in (1, 2, 3)))
        for command in (["health"], ["topic", "list"]):
            done = k.on_cluster("--timeout", "1s", *command, code=None)
            assert b"cluster init" not in done.stdout + done.stderr


def test_a_lost_end_is_reported_and_its_offsets_are_not_reused():
    with Daemons() as k:
        fill(k)
        k.stop()
        zero(k, 1, RECORDS[20])
        k.run("log", "verify", k.data(1), code=8)
        k.start()
        wait_for_operator(k, b"t/0")
        k.on_cluster("restore", "force", "--yes")
        k.produce("t", b"new\n")
        found = offsets(k, 7)
        assert found.pop(b"new") >= len(RECORDS)
        assert list(found) == RECORDS[:20]


def test_a_single_replica_takes_the_lost_records_from_the_archive(tmp_path):
    archive = f"--archive.url=file://{tmp_path}"
    with Daemons() as k:
        fill(k, archive)
        k.on_cluster("backup", "create")
        k.stop()
        zero(k, 1, RECORDS[10], RECORDS[12])
        k.start(1, archive)
        c.wait_for("a plan", lambda: b"ready" in k.on_cluster("restore", "plan", code=None).stdout)
        k.on_cluster("restore", "force", "--yes")
        assert k.on_cluster("cat", "t", code=None).stdout.split() == RECORDS


@pytest.mark.parametrize("log", ["__groups", "__catalog"])
def test_an_internal_log_continues_after_a_hole(log):
    def change(name):
        if log == "__groups":
            k.on_cluster("consume", "t", "-g", name, "-n", "1")
        else:
            k.on_cluster("topic", "create", name)

    with Daemons() as k:
        fill(k)
        change("kept-name")
        change("lost-name")
        k.stop()
        zero(k, 1, b"lost-name")
        os.remove(os.path.join(k.data(1), "METADATA"))  # it has a copy of the catalog's entries
        k.start()
        c.wait_for("a plan", lambda: log.encode() in k.on_cluster("restore", "plan", code=None).stdout)
        k.on_cluster("restore", "force", "--yes")
        change("lost-name")
        assert k.lines("t") == RECORDS


def test_verify_checks_the_older_checkpoint_and_both_file_headers():
    with Daemons() as k:
        k.start(1, "--journal.file.bytes=1MiB", "--journal.max.bytes=20MiB")
        k.wait_healthy()
        k.on_cluster("topic", "create", "t", "-p", "1")
        while sum(content[6] & 1 for _, _, content in group_commits(k, 1)) < 2:
            for _ in range(20):
                k.produce("t", b"x" * 25_000 + b"\n")
        k.stop()
        k.run("log", "verify", k.data(1))
        path, at, _ = [one for one in group_commits(k, 1) if one[2][6] & 1][-2]
        whole = path.read_bytes()
        for position in (at, PAGE):
            path.write_bytes(whole[:position] + bytes(PAGE) + whole[position + PAGE :])
            k.run("log", "verify", k.data(1), code=8)


def fill_disk(path):
    subprocess.run(
        ["dd", "if=/dev/zero", f"of={path}", "bs=4k", "conv=fsync"], capture_output=True, check=False
    )


@pytest.mark.needs("mounts")
def test_a_broker_that_started_on_a_full_disk_moves_its_tables_back():
    settings = ["--journal.max.bytes=24MiB", "--journal.file.bytes=2MiB", "--disk.reserve.bytes=16MiB"]
    with Daemons() as k:
        os.mkdir(k.data(1))
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=96m,mode=0700", "none", k.data(1)], check=True)
        try:
            fill(k, *settings)
            k.stop()
            fill_disk(filler := os.path.join(k.data(1), "filler"))
            k.start(1, *settings)
            c.wait_for(
                "health names it", lambda: b"tables in memory" in k.on_cluster("health", code=None).stdout
            )
            os.remove(filler)
            k.wait_healthy()
            assert k.lines("t") == RECORDS
            k.stop()
        finally:
            subprocess.run(["umount", "--lazy", k.data(1)], check=True)


@pytest.mark.needs("mounts", "namespaces")
def test_a_lost_partition_keeps_only_its_own_quarantined_replica():
    settings = {
        "disk.reserve.bytes": "16MiB",
        "journal.max.bytes": "24MiB",
        "journal.file.bytes": "2MiB",
        "segment.bytes": "4MiB",
    }
    with apart.Apart(3, settings, {3: (volume.Memory, 128 << 20)}) as k:
        k.on_cluster("topic", "create", "scratch", "-p", "3", "-r", "1")
        k.on_cluster("topic", "create", "t", "-p", "1")
        k.produced(k.start_produce("t", k.corpus(56), "-z", "none"))
        c.wait_for("in sync", lambda: k.has_whole_log("t", 3))
        old = k.uids("t")[3, 0]
        k.kill(3)
        shutil.copytree(os.path.join(k.data(3), "journal"), k.path("journal"))
        k.start(3)
        k.produced(k.start_produce("t", k.corpus(1), "-z", "none"))
        c.wait_for("in sync", lambda: k.has_whole_log("t", 3))
        k.kill(3)
        for file in pathlib.Path(k.data(3), "journal").iterdir():
            file.unlink()
        shutil.copytree(k.path("journal"), os.path.join(k.data(3), "journal"), dirs_exist_ok=True)
        os.remove(os.path.join(k.data(3), "END"))  # so that the directory is stale, not corrupt
        k.start(3)
        c.wait_for("whole again", lambda: k.is_rebuilt("t", 3, old))
        assert os.listdir(os.path.join(k.data(3), "lost"))


@pytest.mark.long
@pytest.mark.needs("mounts")
def test_the_journal_overwrites_in_place_on_btrfs():
    get_flags, no_cow = 0x80086601, 0x00800000

    def copies_on_write(path):
        with path.open("rb") as file:
            return not struct.unpack("l", fcntl.ioctl(file, get_flags, bytes(8)))[0] & no_cow

    with Daemons() as k:
        fill(k)
        k.stop()
        old, image = shutil.move(k.data(1), k.path("old")), k.path("image")
        with open(image, "wb") as file:
            file.truncate(900 << 20)
        os.mkdir(k.data(1))
        subprocess.run(["mkfs.btrfs", "--quiet", image], check=True)
        subprocess.run(["mount", "-o", "loop", image, k.data(1)], check=True)
        try:
            shutil.copytree(old, k.data(1), dirs_exist_ok=True)
            k.start()
            k.wait_healthy()
            assert k.lines("t") == RECORDS
            assert not any(map(copies_on_write, pathlib.Path(k.data(1), "journal").iterdir()))
            k.stop()
        finally:
            subprocess.run(["umount", "--lazy", k.data(1)], check=True)


if __name__ == "__main__":
    cases.main(__file__)
