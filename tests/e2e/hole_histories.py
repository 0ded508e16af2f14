"""Logs with each kind of hole at their start, in their middle and at their end.

Each function in KINDS is a context manager that yields a running cluster and its histories.
"""

import contextlib
import dataclasses
import functools
import glob
import subprocess
import tempfile

import cluster as c
import confluent_kafka
from daemons import Daemons
from damage_steps import corrupt, push_into_segments
from link_steps import add_source

PLACES = ("start", "middle", "end")
AGES = {"seconds": 0, "hours": 3 * 3600, "month": 30 * 86400}
KEEP = ("-c", "retention.ms=-1", "-c", f"message.timestamp.after.max.ms={2**62}")


@dataclasses.dataclass
class History:
    """One partition. Its topic is named after the place of its hole."""

    topic: str
    records: dict = dataclasses.field(default_factory=dict)  # the values, by offset
    hole: range = range(0)

    def write(self, k, *values, key=None, outcome=None):
        """With an `outcome`, "commit" or "abort", it writes a transaction. Returns the offsets."""
        settings = {"transactional.id": self.topic} if outcome else {}
        producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "log_level": 0} | settings)
        written = {}

        def note(error, record):
            c.same(error, None)
            written[record.offset()] = record.value().decode()

        if outcome:
            producer.init_transactions(c.DEADLINE)
            producer.begin_transaction()
        for value in values:
            producer.produce(self.topic, value, key or value, partition=0, callback=note)
        c.same(producer.flush(c.DEADLINE), 0)
        if outcome:
            getattr(producer, outcome + "_transaction")(c.DEADLINE)
            c.wait_for("the marker", lambda: self.end(k) > max(written) + 1, quietly=True)
        if outcome != "abort":
            self.records |= written
        return sorted(written)

    def end(self, k):
        return k.partitions(self.topic)[0]["end"]

    def starts(self):
        """Before the hole, inside it and after it."""
        hole = self.hole
        return sorted({max(hole.start - 2, 0), (hole.start + hole.stop) // 2, hole.stop})

    def records_from(self, start):
        return [(offset, value) for offset, value in sorted(self.records.items()) if offset >= start]


def begin(k, *flags):
    histories = [History(place) for place in PLACES]
    for history in histories:
        k.on_cluster("topic", "create", history.topic, *KEEP, *flags)
        if history.topic != "start":
            history.write(k, "one", "two")
        history.hole = range(history.end(k), 0)
    return histories


def finish(k, histories):
    """The jump of a restore or a failover comes only with the next record."""
    for history in histories:
        end = history.end(k) if history.topic == "end" else history.write(k, "three", "four")[0]
        history.hole = range(history.hole.start, end)
        assert history.hole or history.topic == "end", history
    return k, histories


def start(k, *settings, age=0, programs=c.BIN):
    """The broker's clock is `age` seconds behind."""
    clock = {
        "LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0],
        "FAKETIME": f"-{age}",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    }
    own = (f"--listen.kafka={k.kafka_servers}", f"--link.sources.dir={k.work}")
    k.start(1, *own, *settings, env=clock if age else {}, programs=programs)
    c.wait_for("it serves", lambda: k.state(1).startswith("ready"), quietly=True)


def await_link(source, copy, histories):
    add_source(copy, "source", source.kafka_servers)
    copy.on_cluster("link", "create", "source")
    await_ends(source, copy, histories)


def await_ends(source, copy, histories):
    for history in histories:
        c.wait_for("the copy", lambda one=history: one.end(copy) == one.end(source), quietly=True)


def recover_from_broker_2(k):
    k.dev("stop", "all")
    k.dev("wipe", 1, 3)
    starting = k.launch("dev", "start", "all", "--dir", k.dir, stdout=subprocess.DEVNULL)
    c.wait_for("the plan", lambda: b"ready for" in k.on_cluster("restore", "plan", code=None).stdout)
    k.on_cluster("restore", "force", "--yes")
    starting.wait(c.DEADLINE)


@contextlib.contextmanager
def compaction(outcome=None):
    """Only a transaction's marker can leave a hole at the end."""
    with Daemons() as k:
        start(k)
        histories = [one for one in begin(k, "-c", "cleanup.policy=compact") if outcome or one.topic != "end"]
        for history in histories:
            if history.topic == "end":
                history.hole = range(history.write(k, "last", outcome=outcome)[0] + 1, 0)
                continue
            for offset in history.write(k, "old", "older", "oldest", key="three", outcome=outcome):
                del history.records[offset]
        finish(k, histories)
        for history in histories:
            k.on_cluster("topic", "compact", history.topic)
        yield k, histories


@contextlib.contextmanager
def link():
    with Daemons() as source, Daemons() as k:
        start(source)
        start(k)
        histories = begin(source)
        for history in histories:
            history.write(source, "aborted", "aborted", outcome="abort")
        finish(source, histories)
        await_link(source, k, histories)
        k.on_cluster("link", "promote", "source", "--yes", "--quiet-for=0")
        yield k, histories


@contextlib.contextmanager
def forced_recovery():
    with c.Cluster(3, {"balance.enable": "false"}) as k:
        histories = begin(k)
        for history in histories:
            c.wait_for("broker 2 has all", lambda one=history: k.has_whole_log(one.topic, 2), quietly=True)
        recover_from_broker_2(k)
        c.await_health(k)
        c.wait_for("the gap", lambda: histories[-1].end(k) > 2, quietly=True)
        yield finish(k, histories)


@contextlib.contextmanager
def restore(age):
    with tempfile.TemporaryDirectory() as archive, Daemons() as old, Daemons() as k:
        start(old, f"--archive.url=file://{archive}", age=age)
        histories = begin(old)
        old.on_cluster("backup", "create")
        old.stop()
        start(k)
        for history in histories:
            k.on_cluster("backup", "restore-topic", history.topic, f"--url=file://{archive}")
        yield finish(k, histories)


@contextlib.contextmanager
def failover(age):
    with Daemons() as source, Daemons() as k:
        start(source, age=age)
        start(k, age=age)
        histories = begin(source)
        await_link(source, k, histories)
        source.stop()
        k.stop()
        start(k)
        k.on_cluster("link", "failover", "source", "--yes")
        yield finish(k, histories)


@contextlib.contextmanager
def copied_jump(age):
    """A copy ends with the jump if the source's first records after it are aborted."""
    with restore(age) as (source, histories), Daemons() as k:
        start(k)
        last = histories[-1]
        last.write(source, "aborted", outcome="abort")
        last.hole = range(last.hole.start, last.end(source))
        await_link(source, k, histories)
        k.on_cluster("link", "promote", "source", "--yes", "--quiet-for=0")
        yield k, histories


@contextlib.contextmanager
def corruption(is_accepted=True):
    small_journal = ("--journal.file.bytes=1MiB", "--journal.max.bytes=20MiB")
    with Daemons() as k:
        start(k, *small_journal)
        histories = begin(k)
        for history in histories:
            for offset in history.write(k, "corrupted-value"):
                del history.records[offset]
        finish(k, histories)
        for _ in range(3):
            push_into_segments(k, "filler", "--create", "-z", "none")
        k.stop()
        corrupt(k, 1, b"corrupted-value", ("*.seg", "*.jnl"))
        start(k, *small_journal)
        for history in histories if is_accepted else ():
            k.on_cluster("topic", "set", history.topic, f"accepted.corruption=0:{history.hole[-1]}")
        yield k, histories


KINDS = {
    "compaction": compaction,
    "compacted-transactions": functools.partial(compaction, "commit"),
    "link": link,
    "forced-recovery": forced_recovery,
    "corruption": corruption,
    **{f"restore-{name}": functools.partial(restore, age) for name, age in AGES.items()},
    **{f"failover-{name}": functools.partial(failover, age) for name, age in AGES.items()},
    **{f"copied-jump-{name}": functools.partial(copied_jump, age) for name, age in AGES.items()},
}
