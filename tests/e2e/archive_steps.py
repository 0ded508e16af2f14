"""Steps that tests of backups and tiered topics share."""

import contextlib
import pathlib
import subprocess
import tempfile

import cluster as c

FAST = {"retention.check.interval": "200ms", "delete.grace": "0"}
TIERED = ("remote.storage.enable=true", "local.retention.ms=0")


@contextlib.contextmanager
def directory():
    with tempfile.TemporaryDirectory(dir="/var/tmp") as path:
        yield pathlib.Path(path), {"archive.url": f"file://{path}"}


def restore(k, settings, *flags, code=0):
    return k.on_cluster("cluster", "init", "--from-backup", settings["archive.url"], *flags, code=code)


def read(k, topic, *flags):
    return k.on_cluster("cat", topic, "-f", r"%o:%v\n", *flags).stdout.decode().split()


def create_tiered(k, topic, *flags):
    k.on_cluster("topic", "create", topic, *(f"--config={one}" for one in TIERED), *flags)


def await_eviction(k, topic):
    def is_remote():
        logs = k.partitions(topic)
        return logs and all(one["local_start"] == one["end"] > 0 for one in logs)

    c.wait_for(f"{topic} is only in the archive", is_remote, quietly=True)


def kcat(k, topic):
    words = ["kcat", "-C", "-e", "-q", "-b", k.kafka_servers, "-X", "check.crcs=true", "-t", topic]
    return subprocess.check_output(words, timeout=c.DEADLINE).split()
