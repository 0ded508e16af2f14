#!/usr/bin/env python3
"""Data directories that earlier versions wrote open whole.

    upgrade_fixtures.py                       opens every fixture
    upgrade_fixtures.py --make PROGRAMS NAME  writes fixtures/NAME.tar.xz with those programs
"""
import glob
import os
import subprocess
import sys
import tarfile

import cluster as c
from daemons import Daemons

FIXTURES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "fixtures")
# The fixtures grow older, and must not expire.
SETTINGS = ("--journal.file.bytes", "1MiB", "--journal.max.bytes", "20MiB", "--segment.bytes", "1MiB",
            "--retention.ms", "-1", "--offsets.retention", "3650d")
TOPIC_SETTINGS = {"max.message.bytes": "500000", "retention.ms": "-1"}
RECORDS, TRIMMED, COMMITTED = 6000, 1000, 2500
KEYED = [b"k%d:v%d" % (i % 7, i) for i in range(50)]


def record(offset):
    return b"%d " % offset + b"x" * 1000


def make(programs, name):
    with Daemons() as k:
        k.start(1, *SETTINGS, programs=programs)
        k.wait_healthy()
        k.on_cluster("topic", "create", "long",
                     *(f"--config={key}={value}" for key, value in TOPIC_SETTINGS.items()))
        k.on_cluster("topic", "create", "keyed", "-p", "3")
        k.on_cluster("topic", "create", "deleted")
        k.on_cluster("topic", "delete", "deleted")
        for first in range(0, RECORDS, 500):
            k.produce("long", b"".join(record(i) + b"\n" for i in range(first, first + 500)),
                      "-z", "none")
        k.on_cluster("topic", "trim", "long", "--before", str(TRIMMED), "--yes")
        k.on_cluster("offsets", "set", "readers", "long", "--to", str(COMMITTED), "--yes")
        k.produce("keyed", b"\n".join(KEYED), "-K", ":", "-z", "zstd")  # in the journal alone
        k.stop()
        subprocess.run(["tar", "-cJf", os.path.join(FIXTURES, name + ".tar.xz"), "--sort=name",
                        "--owner=0", "--group=0", "--numeric-owner", "-C", k.data(1), "."],
                       check=True)


def check_contents(k, appended):
    c.require(k.topics(1) == ["__groups", "keyed", "long"], k.topics(1))
    c.require(k.lines("long") == [record(i) for i in range(TRIMMED, RECORDS + appended)],
              "the records of long differ")
    c.require(sorted(k.lines("keyed", "-f", r"%k:%v\n")) == sorted(KEYED), "keyed differs")
    c.require(k.json("topic", "describe", "long")["settings"] == TOPIC_SETTINGS, "settings differ")
    offsets = k.json("offsets", "get", "readers")
    c.require(offsets == [{"topic": "long", "partition": 0, "offset": COMMITTED}], offsets)


def opens(path):
    with Daemons() as k:
        os.mkdir(k.data(1), 0o700)
        subprocess.run(["tar", "-xJf", path, "--no-same-owner", "-C", k.data(1)], check=True)
        with tarfile.open(path) as archive:
            names = archive.getnames()
        c.require(sum(name.endswith(".seg") for name in names) > 1, "the fixture lacks segments")
        for appended in (0, 1):  # the second start reads what the first one wrote
            k.start(1, *SETTINGS)
            k.wait_healthy()
            check_contents(k, appended)
            k.produce("long", record(RECORDS + appended) + b"\n")
            k.stop()
        k.verified(1, "long")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--make"]:
        make(*sys.argv[2:])
    else:
        paths = sorted(glob.glob(os.path.join(FIXTURES, "*.tar.xz")))
        c.main({os.path.basename(path).split(".")[0]: lambda path=path: opens(path)
                for path in paths})
