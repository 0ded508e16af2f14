#!/usr/bin/env python3
"""Returns migrated topics and their consumer groups to Kafka. See docs/RETURN_TO_KAFKA.md."""

import argparse
import array
import bisect
import contextlib
import dataclasses
import fcntl
import json
import os
import sys
import time
import warnings
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource  # type: ignore[attr-defined]

TIMEOUT = 60  # seconds, for a request or the next record
SETTLE = 10  # seconds in which Kafka can still append the last request of a killed run
LOG_APPEND_TIME = 2
NOT_RETURNED = "queues and share groups, ACLs, users, quotas, configs, positions stored outside the cluster"
Record = Any  # a Message, whose type hints make every field optional


class Refusal(Exception):
    """The program cannot continue safely."""


def require(condition: object, text: str) -> None:
    if not condition:
        raise Refusal(text)


class Cluster:
    def __init__(self, name: str, properties: Path) -> None:
        self.name = name
        lines = [line.strip() for line in properties.read_text().splitlines()]
        pairs = [line.partition("=") for line in lines if line and not line.startswith("#")]
        self.settings: dict[str, Any] = {"log_level": 3} | {k.strip(): v.strip() for k, _, v in pairs}
        self.admin = AdminClient(self.settings)
        self.metadata = self.admin.list_topics(timeout=TIMEOUT)
        self.committed = self.consumer()
        self.uncommitted = self.consumer(isolation="read_uncommitted")

    def consumer(self, group: str = "return-to-kafka", isolation: str = "read_committed") -> Consumer:
        """It never joins its group."""
        fixed = {
            "group.id": group,
            "isolation.level": isolation,
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "auto.offset.reset": "error",
            "fetch.wait.max.ms": 10,
            "check.crcs": True,
        }
        return Consumer(self.settings | fixed)

    def partitions(self, topic: str) -> int:
        found = self.metadata.topics.get(topic)
        require(found and not found.error, f"{self.name} lacks the topic {topic}, or hides it from this user")
        return len(self.metadata.topics[topic].partitions)

    def bounds(self, topic: str, index: int) -> tuple[int, int]:
        start, end = self.uncommitted.get_watermark_offsets(TopicPartition(topic, index), TIMEOUT)
        _, stable = self.committed.get_watermark_offsets(TopicPartition(topic, index), TIMEOUT)
        require(stable == end, f"{topic}/{index}: {self.name} has an open transaction or a running producer")
        return start, end

    def read(self, topic: str, index: int, start: int, end: int, aborted: bool = False) -> Iterator[Record]:
        if start >= end:
            return
        consumer = self.uncommitted if aborted else self.committed
        consumer.assign([TopicPartition(topic, index, start)])
        while True:
            record: Record = consumer.poll(TIMEOUT)
            require(record is not None, f"{topic}/{index}: {self.name} sends no records")
            if record.error() and record.error().code() != KafkaError._PARTITION_EOF:
                raise Refusal(f"{topic}/{index}: cannot read from {self.name}: {record.error().str()}")
            if record.error() or record.offset() >= end:
                consumer.unassign()
                return
            yield record

    def last(self, topic: str, index: int, start: int, end: int) -> Record | None:
        """The last committed record in a range that may end with any number of gaps."""
        found, step = None, 16
        while found is None and end > start:
            for record in self.read(topic, index, max(start, end - step), end):
                found = record
            end, step = end - step, step * 4
        return found

    def compacts(self, topic: str) -> bool:
        (future,) = self.admin.describe_configs([ConfigResource("topic", topic)]).values()
        return "compact" in future.result(TIMEOUT)["cleanup.policy"].value

    def groups(self, topics: list[str]) -> dict[str, list[TopicPartition]]:
        """The committed offsets in these topics. No group that uses one of them may have members."""
        wanted = [TopicPartition(topic, index) for topic in topics for index in range(self.partitions(topic))]
        names = [len(topic).to_bytes(2, "big") + topic.encode() for topic in topics]  # as in a subscription
        found: dict[str, list[TopicPartition]] = {}
        with warnings.catch_warnings(action="ignore"):  # its successor omits the members' subscriptions
            groups: Any = self.admin.list_groups(timeout=TIMEOUT)
        for group in groups:
            require(not group.error, f"{self.name} cannot describe the group {group.id}: {group.error}")
            with contextlib.closing(self.consumer(group.id)) as consumer:
                try:
                    offsets = consumer.committed(wanted, TIMEOUT)
                except KafkaException as error:
                    if error.args[0].code() == KafkaError.GROUP_ID_NOT_FOUND:
                        continue  # a share group
                    raise
            for one in offsets:
                require(not one.error, f"{self.name} cannot read the offsets of {group.id}: {one.error}")
            if offsets := [one for one in offsets if one.offset >= 0]:
                found[group.id] = offsets
            for member in group.members:
                subscription = (member.metadata or b"") + (member.assignment or b"")
                is_involved = offsets or any(name in subscription for name in names)
                require(not is_involved, f"the group {group.id} has members at {self.name}")
        return found

    def commit(self, group: str, offsets: list[TopicPartition]) -> None:
        with contextlib.closing(self.consumer(group)) as consumer:
            try:
                errors = [one.error for one in consumer.commit(offsets=offsets, asynchronous=False)]
            except KafkaException as failure:
                errors = [failure.args[0]]
        for error in filter(None, errors):
            require(error.code() != KafkaError.UNKNOWN_MEMBER_ID, f"the group {group} has members at Kafka")
            raise Refusal(f"Kafka rejects the offsets of the group {group}: {error.str()}")


@dataclasses.dataclass
class Partition:
    """Strandlog's record at offsets[n] gets the offset old_end + n at Kafka."""

    topic: str
    index: int
    old_end: int  # Kafka's end before the first run
    end: int  # Strandlog's end
    offsets: array.array[int]
    copied: int

    def translate(self, offset: int) -> int:
        return offset if offset <= self.old_end else self.old_end + bisect.bisect_left(self.offsets, offset)


def is_same(ours: Record, theirs: Record, is_appended: bool = False) -> bool:
    # A topic with LogAppendTime replaces the timestamp, and librdkafka replaces a timestamp of 0.
    is_restamped = is_appended and (theirs.timestamp()[0] == LOG_APPEND_TIME or ours.timestamp()[1] <= 0)
    return (is_restamped or ours.timestamp()[1] == theirs.timestamp()[1]) and (
        (ours.key(), ours.value(), ours.headers()) == (theirs.key(), theirs.value(), theirs.headers())
    )


def check_prefix(here: Cluster, kafka: Cluster, topic: str, index: int, old_end: int) -> None:
    """Both logs must have the same last record before Kafka's old end."""
    late = f"{topic}/{index}: Kafka got late writes: its log is not a prefix of Strandlog's"
    (our_start, our_end), (their_start, _) = here.bounds(topic, index), kafka.bounds(topic, index)
    start = max(our_start, their_start)
    ours = here.last(topic, index, start, min(old_end, our_end))
    keys = set()
    is_matched = ours is None
    for theirs in kafka.read(topic, index, start if ours is None else ours.offset(), old_end):
        if ours is not None and theirs.offset() == ours.offset():
            is_matched = is_same(ours, theirs)
        else:
            keys.add(theirs.key())
    require(is_matched, late)
    if keys:  # Only compaction may have removed them, in favor of later records with the same keys.
        require(here.compacts(topic), late)
        keys.difference_update(record.key() for record in here.read(topic, index, old_end, our_end))
        require(not keys, late + ", or Strandlog's compaction has removed a tombstone")
    if ours is None and old_end > 0:
        print(f"note: {topic}/{index} has no record on both sides, so a late write can go unnoticed")


def survey(here: Cluster, kafka: Cluster, topic: str, index: int, saved: list[int] | None) -> Partition:
    """Finds the records that Kafka needs, and checks those that it has got since the first run."""
    name = f"{topic}/{index}"
    (our_start, our_end), (their_start, their_end) = here.bounds(topic, index), kafka.bounds(topic, index)
    old_end = saved[0] if saved else their_end
    require(their_end >= old_end, f"{name}: Kafka's log has become shorter since the first run")
    require(our_start <= old_end, f"{name}: Strandlog has deleted records that Kafka lacks, from {old_end}")
    check_prefix(here, kafka, topic, index, old_end)

    offsets = array.array("q")
    appended = kafka.read(topic, index, max(old_end, their_start), their_end, aborted=True)
    theirs, difference = next(appended, None), None
    for ours in here.read(topic, index, old_end, our_end):
        if theirs is not None and theirs.offset() == old_end + len(offsets):
            if difference is None and not is_same(ours, theirs, is_appended=True):
                difference = theirs.offset()
            theirs = next(appended, None)
        offsets.append(ours.offset())
    if saved and their_end > old_end:
        is_unchanged = bisect.bisect_left(offsets, saved[1]) == saved[2]
        require(is_unchanged, f"{name}: Strandlog has compacted the records since the copy began")
    require(difference is None, f"{name}: Kafka got late writes: its record at {difference} differs")
    require(their_end <= old_end + len(offsets), f"{name}: Kafka got late writes after the copied records")
    return Partition(topic, index, old_end, our_end, offsets, their_end - old_end)


def copy(here: Cluster, kafka: Cluster, partitions: list[Partition]) -> None:
    # After a failed batch, no later one may arrive: Kafka's end is what tells a later run where to continue.
    fixed = {"enable.idempotence": True, "enable.gapless.guarantee": True, "max.in.flight": 1}
    sizes = {"message.max.bytes": 100_000_000, "queue.buffering.max.kbytes": 131_072}
    producer = Producer(sizes | kafka.settings | fixed)

    def delivered(error: KafkaError | None, record: Record) -> None:
        if error:
            raise Refusal(f"{record.topic()}/{record.partition()}: Kafka rejects a record: {error.str()}")

    for p in partitions:
        if p.copied == len(p.offsets):
            continue
        changed = f"{p.topic}/{p.index}: Strandlog has compacted the records since the copy began"
        for record in here.read(p.topic, p.index, p.offsets[p.copied], p.offsets[-1] + 1):
            require(record.offset() == p.offsets[p.copied], changed)
            fields = {"key": record.key(), "value": record.value(), "headers": record.headers() or []}
            fields |= {"partition": p.index, "timestamp": record.timestamp()[1], "on_delivery": delivered}
            while True:
                try:
                    producer.produce(p.topic, **fields)
                    break
                except BufferError:
                    producer.poll(1)
            producer.poll(0)
            p.copied += 1
        while producer.flush(1):
            pass
        print(f"{p.topic}/{p.index}: copied", flush=True)


def moved(position: TopicPartition, offset: int) -> TopicPartition:
    """Without the leader epoch, which differs between the clusters."""
    metadata: list[Any] = [position.metadata] if position.metadata else []
    return TopicPartition(position.topic, position.partition, offset, *metadata)


def survey_all(here: Cluster, kafka: Cluster, state: dict[str, Any]) -> dict[tuple[str, int], Partition]:
    return {
        (topic, index): survey(here, kafka, topic, index, state["partitions"].get(f"{topic}/{index}"))
        for topic in state["topics"]
        for index in range(here.partitions(topic))
    }


def save(path: Path, state: dict[str, Any]) -> None:
    with open(f"{path}.new", "w") as file:
        json.dump(state, file)
        file.flush()
        os.fsync(file.fileno())
    os.replace(file.name, path)
    directory = os.open(path.parent, os.O_RDONLY)
    os.fsync(directory)
    os.close(directory)


def run(here: Cluster, kafka: Cluster, topics: list[str], path: Path, is_confirmed: bool) -> None:
    clusters = [here.metadata.cluster_id, kafka.metadata.cluster_id]
    require(clusters[0] != clusters[1], "both files lead to the same cluster")
    state: dict[str, Any] = {"clusters": clusters, "topics": topics, "partitions": {}, "finished": False}
    if path.exists():
        state = json.loads(path.read_text())
        is_ours = (state["clusters"], state["topics"]) == (clusters, topics)
        require(is_ours, f"{path} belongs to other clusters or topics; name another file with --state")
        if state["finished"]:
            print(f"{path} says that the return has finished; nothing was changed")
            return
        if is_confirmed:
            print(f"continuing an earlier run in {SETTLE} seconds", flush=True)
            time.sleep(SETTLE)
    for topic in topics:
        ours, theirs = here.partitions(topic), kafka.partitions(topic)
        require(ours == theirs, f"{topic} has {ours} partitions at Strandlog, but {theirs} at Kafka")
    groups, groups_at_kafka = here.groups(topics), kafka.groups(topics)
    plan = survey_all(here, kafka, state)
    for p in plan.values():
        print(f"{p.topic}/{p.index}: append {len(p.offsets) - p.copied} records at {p.old_end + p.copied}")
    for group, positions in sorted(groups.items()):
        for one in positions:
            offset = plan[one.topic, one.partition].translate(one.offset)
            print(f"group {group}: {one.topic}/{one.partition}: offset {one.offset} becomes {offset}")
    print(f"not returned: {NOT_RETURNED}", flush=True)
    if not is_confirmed:
        print("nothing was changed; add --yes to do this")
        return

    # Kafka does not list the members of a KIP-848 group here, but it rejects a commit while there are any.
    for group, positions in groups_at_kafka.items():
        kafka.commit(group, [moved(one, one.offset) for one in positions])
    state["partitions"] = {f"{p.topic}/{p.index}": [p.old_end, p.end, len(p.offsets)] for p in plan.values()}
    save(path, state)
    try:
        copy(here, kafka, list(plan.values()))
    except KafkaException as error:
        raise Refusal(f"Kafka rejects a record: {error.args[0].str()}") from error
    plan = survey_all(here, kafka, state)
    for p in plan.values():
        require(p.copied == len(p.offsets), f"{p.topic}/{p.index}: Strandlog got new records during the copy")
    for group, positions in here.groups(topics).items():
        kafka.commit(group, [moved(o, plan[o.topic, o.partition].translate(o.offset)) for o in positions])
    save(path, state | {"finished": True})
    print("Kafka has the records and the groups' offsets")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--strandlog", type=Path, required=True, metavar="FILE", help="librdkafka properties")
    parser.add_argument("--kafka", type=Path, required=True, metavar="FILE", help="librdkafka properties")
    parser.add_argument("--state", type=Path, default="return-to-kafka.json", help="default: %(default)s")
    parser.add_argument("--yes", action="store_true", help="carry out the plan instead of only printing it")
    parser.add_argument("topics", nargs="+", metavar="TOPIC")
    options = parser.parse_args()
    try:
        with open(f"{options.state}.lock" if options.yes else os.devnull, "w") as lock:
            if options.yes:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            here, kafka = Cluster("Strandlog", options.strandlog), Cluster("Kafka", options.kafka)
            run(here, kafka, sorted(set(options.topics)), options.state, options.yes)
    except BlockingIOError:
        print(f"error: another run is using {options.state}", file=sys.stderr)
    except (Refusal, KafkaException, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
    else:
        return 0
    return 1


if __name__ == "__main__":
    sys.exit(main())
