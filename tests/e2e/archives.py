#!/usr/bin/env python3
"""The identity of an archive, its moves, and who deletes its objects."""

import shutil
import subprocess

import cases
import cluster as c
import web
from archive_steps import FAST, await_eviction, create_tiered, directory, read, restore
from cluster import await_health, same

EXPIRING = FAST | {"backup.interval": "1s", "backup.retention": "2s"}


def evict(k, *values):
    for value in values:
        web.produce(k, "t", value, "-z", "none")
        await_eviction(k, "t")


def begin_tiered(k, *values):
    """Returns the archive's ID."""
    create_tiered(k, "t")
    evict(k, *values)
    k.on_cluster("backup", "create")
    return k.json("backup", "status")["archive"]


def restart_with(k, settings):
    k.dev("stop", "all")
    k.env["STRANDLOG_ARCHIVE_URL"] = settings["archive.url"]
    k.dev("start", "all")


def await_report(k, words):
    c.wait_for(f"health says {words}", lambda: words in k.on_cluster("health", code=None).stdout)


def holding(path, value):
    found = subprocess.run(["grep", "-rls", value, path], capture_output=True, text=True, check=False)
    return found.stdout.split()


def copy_objects(source, target):
    """Leaves out the temporary files of uploads, which vanish while a broker runs."""
    shutil.copytree(source, target, ignore=shutil.ignore_patterns(".upload-*"), dirs_exist_ok=True)


def await_expiry(k, is_gone):
    c.wait_for("it has expired", lambda: k.on_cluster("backup", "create") and is_gone())


def test_an_unmounted_share_is_not_the_archive(archive_path):
    with c.Cluster(1, FAST | {"archive.url": f"file://{archive_path}/mnt"}) as k:
        old = begin_tiered(k, b"a")
        k.dev("stop", 1)
        (archive_path / "mnt").rename(archive_path / "share")
        k.dev("start", 1)
        web.produce(k, "t", b"b")
        await_report(k, b"does not find the archive")
        k.on_cluster("backup", "create", "--wait-timeout=2s", code=4)
        k.on_cluster("backup", "check", code=7)
        same((k.partitions("t")[0]["local_start"], (archive_path / "mnt").exists()), (1, False))
        (archive_path / "share").rename(archive_path / "mnt")
        await_eviction(k, "t")
        await_health(k)
        same(read(k, "t"), ["0:a", "1:b"])

        (archive_path / "mnt").rename(
            archive_path / "lost"
        )  # in one step, because the broker is still writing there
        k.on_cluster("backup", "new-archive", code=2)
        same(k.json("backup", "new-archive", "--yes")["old"], old)
        k.on_cluster("backup", "create")
        c.wait_for("the loss", lambda: "tiered records" in (k.json("backup", "status")["error"] or ""))
        k.on_cluster("topic", "trim", "t", "--before=2", "--yes")
        k.on_cluster("backup", "create")
        await_health(k)


def test_a_new_url_pins_the_old_archive_and_reports_its_loss():
    with directory() as (old, settings), directory() as (_, other), c.Cluster(1, settings | FAST) as k:
        first = begin_tiered(k, b"a")
        restart_with(k, other)
        k.on_cluster("backup", "create")
        same(k.json("backup", "status")["sources"], [f"{first} at file://{old}"])
        same([one["origin"] for one in k.json("backup", "archives")], [f"fork of {first}"])
        k.run("backup", "retire", first, f"--url=file://{old}", "--force", "--yes", code=6)
        shutil.rmtree(old / "logs")
        (old / "logs").touch()  # now unreadable, rather than missing
        k.on_cluster("backup", "create")
        await_report(k, b"backups fail")


def test_a_move_waits_for_the_whole_copy_and_restores_anywhere():
    with directory() as (old, settings), directory() as (new, moved), directory() as (_, third):
        with c.Cluster(1, settings | FAST) as k:
            archive = begin_tiered(k, b"a")
            copy_objects(old, new)
            k.on_cluster("backup", "create")
            restart_with(k, moved)
            c.wait_for("refused", lambda: "incomplete copy" in (k.json("backup", "status")["error"] or ""))
            copy_objects(old, new)
            k.on_cluster("backup", "create")
            same(k.json("backup", "status")["archive"], archive)
            retire = ("backup", "retire", archive, f"--url=file://{old}", "--force", "--yes")
            page = next(new.glob("logs/*/*/*-page-*"))
            page.rename(new / "aside")
            k.on_cluster(*retire, code=6)
            (new / "aside").rename(page)
            k.on_cluster(*retire)
        shutil.rmtree(old / "logs")
        (old / "logs").touch()
        with c.Cluster(1, third) as k:
            restore(k, moved)
            same(read(k, "t"), ["0:a"])
            k.on_cluster("backup", "create")
            k.on_cluster("backup", "verify")


def test_a_lost_tiered_object_shows_in_health(archive, archive_path):
    with c.Cluster(1, archive | FAST) as k:
        begin_tiered(k, b"first-record", b"b")
        subprocess.check_call(["rm", *holding(archive_path, "first-record")])
        k.launch("-s", k.servers, "cat", "t")
        await_report(k, b"missing or corrupt objects")
        k.on_cluster("backup", "create")
        await_report(k, b"backups fail")


def test_an_unreadable_adopted_archive_is_reported():
    with directory() as (path, old), directory() as (_, new):
        with c.Cluster(1, old | EXPIRING) as k:
            source = begin_tiered(k, b"record")
        with c.Cluster(1, new | EXPIRING) as k:
            k.on_cluster("backup", "create")
            k.on_cluster("backup", "adopt", source, "--url", old["archive.url"], "--yes")
            (path / "owners").rename(path / "elsewhere")
            await_expiry(k, lambda: b"--undo" in k.on_cluster("backup", "status", code=None).stdout)
            await_report(k, b"backups fail")
            k.on_cluster("backup", "adopt", source, "--undo", code=2)
            k.on_cluster("backup", "adopt", source, "--undo", "--yes")
            await_expiry(k, lambda: k.on_cluster("health", code=None).returncode == 0)
            k.on_cluster("backup", "adopt", source, "--undo", "--yes", code=3)


def test_every_object_has_an_owner_that_deletes_it(archive, archive_path):
    with c.Cluster(1, archive | EXPIRING) as k:
        source = begin_tiered(k, b"first-record", b"second-record")
    with c.Cluster(1) as k:
        restore(k, archive)
        drill = k.json("backup", "status")["archive"]
    with c.Cluster(1, archive | EXPIRING) as k:
        restore(k, archive)
        k.on_cluster("backup", "create")
        own = k.json("backup", "status")["archive"]
        same(
            {one["archive"]: (one["state"], one["origin"]) for one in k.json("backup", "archives")},
            {
                source: ("claimed", "new cluster"),
                drill: ("pins-only", ""),
                own: ("own", f"restore of {source}"),
            },
        )
        for command in ("adopt", "retire", "release-pins"):
            k.on_cluster("backup", command, own, "--yes", code=6)
        k.on_cluster("backup", "adopt", source, code=2)
        k.on_cluster("backup", "adopt", source, "--yes")
        k.on_cluster("topic", "trim", "t", "--before=1", "--yes")
        k.on_cluster("backup", "release-pins", drill, "--yes", code=6)
        k.on_cluster("backup", "release-pins", drill, "--force", code=2)
        await_expiry(k, lambda: not (archive_path / "points" / source).exists())
        c.require(holding(archive_path, "first-record"), "the drill's pin was ignored")
        k.on_cluster("backup", "release-pins", drill, "--force", "--yes")
        await_expiry(k, lambda: not holding(archive_path, "first-record"))
        same(read(k, "t"), ["1:second-record"])
        k.on_cluster("topic", "delete", "t")
        await_expiry(k, lambda: not (archive_path / "owners" / source).exists())
        k.dev("stop", 1)
        retire = ("backup", "retire", own, "--url", archive["archive.url"], "--timeout=1s")
        k.run(*retire, "--yes", code=6)
        k.run(*retire, "--force", code=2)
        k.run(*retire, "--force", "--yes")
        same([one for one in archive_path.rglob("[!.]*") if one.is_file()], [])


def test_a_share_needs_no_hard_links(archive, archive_path):
    source = b"#include <errno.h>\nint link() { errno = EOPNOTSUPP; return -1; }\n"
    k = c.Cluster(1)
    k.env["LD_PRELOAD"] = k.path("share.so")
    for more in (b"", b"int renameat2() { errno = EINVAL; return -1; }"):
        build = ["cc", "-shared", "-fPIC", "-xc", "-o", k.path("share.so"), "-"]
        subprocess.run(build, input=source + more, check=True)
        printed = k.run("backup", "check", "--url", archive["archive.url"], "-o", "table").stdout
        c.require(b"conditional write" in printed and b"no:" not in printed, printed)
    with k:
        restart_with(k, archive)
        c.wait_for("a point", lambda: k.on_cluster("backup", "create", code=None).returncode == 0)
        c.require(list(archive_path.glob("owners/*/0*")), "there is no claim")


if __name__ == "__main__":
    cases.main(__file__)
