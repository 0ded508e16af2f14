"""What the soak's topics must hold. Pure.

Each topic has one idempotent producer, which sends record N to partition N % partitions. So a partition
and an offset determine the record, and any lost, repeated or reordered record shifts those after it.
"""

import dataclasses
import hashlib
import statistics
import typing

import cluster as c

TABLE_KEYS, JOB_KEYS = 3000, 30  # multiples of their topics' partition counts
TIERED = ("remote.storage.enable=true", "local.retention.ms=20s", "segment.ms=20000")


def noise(number, size):
    return hashlib.shake_128(b"%d" % number).hexdigest(size // 2).encode()


def event(number):
    return b"%d" % number, noise(number, 100_000 if number % 499 == 0 else 1000)


def row(number):
    """Some keys are deleted, and some are never written again."""
    key = number if number % 101 == 0 else number % TABLE_KEYS
    return b"%d" % key, b"" if number % 7 == 0 else noise(number, 300)


def job(number):
    return b"%d" % (number % JOB_KEYS), b"%d" % number


def transfer(number):
    return number, number % 50, 50 + number % 47, 1 + number % 997


@dataclasses.dataclass(frozen=True)
class Topic:
    name: str
    partitions: int
    rate: int  # records per second
    make: typing.Callable  # the key and value of record N; an empty value stands for null
    configs: tuple
    kept: int | None = None  # retention must keep so many of a partition's last records; None: all

    def record(self, partition, offset):
        return self.make(offset * self.partitions + partition)

    def check(self, partition, offset, key, value):
        is_same = (key, value or b"") == self.record(partition, offset)
        c.require(is_same, f"{self.name}/{partition} has the wrong record at offset {offset}: key {key}")

    def check_log(self, partition, end, records):
        """`records` are all that the partition has, as (offset, key, value)."""
        where, offsets = f"{self.name}/{partition}", [record[0] for record in records]
        for record in records:
            self.check(partition, *record)
        c.require(offsets == sorted(set(offsets)), f"{where} repeats or reorders offsets")
        if "cleanup.policy=compact" in self.configs:
            found = live_rows(record[1:] for record in records)
            expected = live_rows(self.record(partition, offset) for offset in range(end))
            c.require(found == expected, f"{where} has wrong keys: {[k for k, _ in found ^ expected][:5]}")
            return
        start = 0 if self.kept is None else min([*offsets[:1], max(0, end - self.kept)])
        wrong = sorted(set(offsets) ^ set(range(start, end)))
        c.require(not wrong, f"{where} ends at {end}, with {len(wrong)} lost or extra offsets: {wrong[:5]}")


def live_rows(records):
    return {(key, value) for key, value in dict(records).items() if value}


EVENTS = Topic("events", 6, 150, event, TIERED)
COMPACTED = ("cleanup.policy=compact", "segment.ms=10000", "delete.retention.ms=30000")
TOPICS = {
    topic.name: topic
    for topic in (
        EVENTS,
        Topic("recent", 6, 200, event, (f"retention.bytes={3 << 20}",), kept=2000),
        Topic("expiring", 2, 100, event, (*TIERED, f"retention.bytes={6 << 20}"), kept=4000),
        Topic("table", 3, 100, row, COMPACTED),
        Topic("jobs", 3, 50, job, TIERED),
        Topic("transfers", 8, 5, lambda number: (b"t", b"%d %d %d %d" % transfer(number)), TIERED),
    )
}


INBOUND = Topic("inbound", 3, 50, event, ("segment.ms=20000",))  # a link copies it into the cluster


def levels(samples):
    """The medians of the second and the last third. Steady growth from zero makes their ratio 1.67."""
    third = len(samples) // 3
    return statistics.median(samples[third:-third]), statistics.median(samples[-third:])


def levels_off(samples, tolerance=1.15):
    middle, last = levels(samples)
    return last <= tolerance * middle


def returns(samples, allowance):
    """Whether the last third comes back down to the second's median, which steady growth never does."""
    return min(samples[-(len(samples) // 3) :]) <= levels(samples)[0] + allowance
