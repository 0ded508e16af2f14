"""Ten times the churn must cost at most 1.5 times the disk space, memory and restart work.

One broker runs for one cycle, and another for ten, with the defaults of --dev. A cycle churns commits,
rebalances, groups, producers, transactional IDs and topics, and then advances the clock until they expire.
Both brokers therefore end with the same live state: one topic and one group.

libfaketime advances the monotonic clock too, because delete.grace and the expiry sweeps use it. Peers would
take such a jump for an outage, so the cluster has one broker. E2E_CHURN scales the work of a cycle.
"""

import contextlib
import glob
import os
import statistics
import time

import cases
import cluster as c
import group_requests as groups
import kafka_wire
import pytest
from daemons import Daemons
from group_requests import GROUP, request
from kafka.record.default_records import DefaultRecordBatchBuilder
from kafka_table import Codec

pytestmark = pytest.mark.standalone

# A cycle writes about 150 MB. That fills the journal and the cache, which would otherwise count as growth.
STEPS = int(100 * float(os.environ.get("E2E_CHURN", "1")))
COMMITS_PER_STEP = 14
CLIENTS_PER_STEP = 3  # of each kind
PARTITIONS = 100
OFFSET_METADATA = "m" * 1024
TOPIC = "live"
MAX_RATIO = 1.5
# A restart reads more or less of the journal, depending on how long ago the last checkpoint was.
ALLOWANCES = {"data read by a restart": 32}
DAY = 86_400
MIB = 1 << 20
CONCURRENT_TRANSACTIONS = 51


class AgeingBroker(Daemons):
    """One broker whose clock the test advances."""

    def __init__(self):
        libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not libraries:
            raise c.Skipped("libfaketime is not installed")
        super().__init__()
        self.clock_env = {
            "LD_PRELOAD": libraries[0],
            "FAKETIME_TIMESTAMP_FILE": self.path("clock"),
            "FAKETIME_CACHE_DURATION": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "0",
        }
        self.seconds_ahead = 0
        self.write_clock()

    def write_clock(self):
        with open(self.path("clock.new"), "w", encoding="ascii") as file:
            file.write(f"+{self.seconds_ahead}\n")
        os.replace(self.path("clock.new"), self.path("clock"))

    def advance(self, seconds):
        """Returns when the broker has seen the new time, which makes it close an idle connection."""
        with kafka_wire.Connection(self, 1) as idle:
            request(idle, "ApiVersions", 0)
            self.seconds_ahead += seconds
            self.write_clock()
            c.require(idle.is_closed_by_broker(), "the idle connection received data")
        self.wait_healthy()

    def boot(self):
        """Returns when the broker serves the live group's offsets."""
        groups.start(self, env=self.clock_env)
        self.wait_healthy()
        with groups.connect_to_coordinator(self) as connection:
            return groups.committed(connection)

    def disk_bytes(self, folder=""):
        total = 0
        for directory, _, names in os.walk(os.path.join(self.data(1), folder)):
            for name in [".", *names]:
                with contextlib.suppress(FileNotFoundError):
                    total += os.stat(os.path.join(directory, name)).st_blocks * 512
        return total

    def process_figure(self, file, name):
        with open(f"/proc/{self.processes[1].pid}/{file}", encoding="ascii") as lines:
            return next(int(line.split()[1]) for line in lines if line.startswith(name + ":"))


def commit_live_offsets(connection, offset, times=1):
    partitions = [{"index": i, "offset": offset, "metadata": OFFSET_METADATA} for i in range(PARTITIONS)]
    values = {"group": GROUP, "topics": [{"name": TOPIC, "partitions": partitions}]}
    request(connection, "OffsetCommit", **values)
    frame = Codec("OffsetCommit").frame(values)
    for response in {connection.call(frame) for _ in range(times - 1)}:  # decoding is slow
        groups.decode("OffsetCommit", response, groups.COORDINATOR_ERRORS)


def produce_as_new_producer(connection, topic, partition, transactional_id=None, commits=True):
    session = {
        "transactional_id": transactional_id,
        "retry": (*groups.COORDINATOR_ERRORS, CONCURRENT_TRANSACTIONS),
    }
    response = request(connection, "InitProducerId", transaction_timeout_ms=60_000, **session)
    producer, epoch = response["producer_id"], response["producer_epoch"]
    session |= {"producer_id": producer, "producer_epoch": epoch}
    if transactional_id:
        added = [{"name": topic, "partitions": [partition]}]
        request(connection, "AddPartitionsToTxn", topics=added, **session)
    batch = DefaultRecordBatchBuilder(2, 0, bool(transactional_id), producer, epoch, 0, MIB)
    batch.append(0, None, None, bytes(1000), [])
    topics = [{"name": topic, "partitions": [{"index": partition, "records": bytes(batch.build())}]}]
    request(connection, "Produce", 9, acks=-1, timeout_ms=60_000, topics=topics, **session)
    if transactional_id:
        request(connection, "EndTxn", 3, commits=commits, **session)


def join_and_leave(connection, group, member):
    """Causes two rebalances of a KIP-848 group."""
    identity = {"group": group, "member_id": member}
    subscription = {"topic_names": [TOPIC], "owned": [], "rebalance_timeout_ms": 60_000}
    request(connection, "ConsumerGroupHeartbeat", member_epoch=0, **identity, **subscription)
    request(connection, "ConsumerGroupHeartbeat", member_epoch=-1, **identity)


def rebalance_classic_group(connection, group, member, topic):
    """Subscribes the group's only member to another topic, and returns its ID."""
    joined = request(connection, "JoinGroup", 3, member_id=member, **groups.join_request(group, [topic]))
    identity = {"group": group, "member_id": joined["member_id"], "generation": joined["generation"]}
    plan = [{"member_id": joined["member_id"], "assignment": groups.encode_assignment([(topic, 0)])}]
    request(connection, "SyncGroup", assignments=plan, **identity)
    return joined["member_id"]


def churn(k, cycle):
    """Returns the peak disk use. A single sample would depend on the time since the last snapshot."""
    peak, classic_member = 0, ""
    with kafka_wire.Connection(k, 1) as connection:
        for step in range(STEPS):
            topic = f"topic-{cycle}-{step}"
            groups.create_topics(connection, [topic], 2)
            commit_live_offsets(connection, step, COMMITS_PER_STEP)
            join_and_leave(connection, GROUP, f"member-{cycle}-{step}")
            classic_member = rebalance_classic_group(connection, f"classic-{cycle}", classic_member, topic)
            for client in range(CLIENTS_PER_STEP):
                name = f"client-{cycle}-{step}-{client}"
                groups.commit(connection, groups.partitions_of([TOPIC], 10), step, name)
                produce_as_new_producer(connection, TOPIC, step % PARTITIONS)
                produce_as_new_producer(connection, TOPIC, step % PARTITIONS, name, commits=client > 0)
            produce_as_new_producer(connection, topic, 0)
            groups.commit(connection, groups.partitions_of([topic], 2), 0)
            request(connection, "DeleteTopics", 5, names=[topic], timeout_ms=60_000)
            peak = max(peak, k.disk_bytes())
        request(connection, "LeaveGroup", 2, group=f"classic-{cycle}", member_id=classic_member)
    return peak


def expire(k, live_replicas):
    """Passes eight days, in two parts so that the live group does not expire."""
    for _ in range(2):
        k.advance(4 * DAY)
        with kafka_wire.Connection(k, 1) as connection:
            commit_live_offsets(connection, STEPS)
    with kafka_wire.Connection(k, 1) as connection:
        for what, condition in {
            "idle groups expire": lambda: len(request(connection, "ListGroups")["groups"]) == 1,
            "transactional IDs expire": lambda: not request(connection, "ListTransactions")["transactions"],
            "deleted topics are purged": lambda: k.counters(1).get("replicas") == live_replicas,
        }.items():
            c.wait_for(what, condition, quietly=True)


def age(k, cycles):
    """Returns the costs by name and unit, and leaves the broker stopped."""
    k.boot()
    with kafka_wire.Connection(k, 1) as connection:
        groups.create_topics(connection, [TOPIC], PARTITIONS)
    live_replicas = k.counters(1)["replicas"]
    for cycle in range(cycles):
        disk = churn(k, cycle)
        journal = k.disk_bytes("journal") // MIB
        print(f"   cycle {cycle + 1} of {cycles}: {disk // MIB} MiB, {journal} of journal", flush=True)
        expire(k, live_replicas)
    memory = k.process_figure("status", "RssAnon")
    k.stop()
    offsets = k.boot()
    expected = dict.fromkeys(groups.partitions_of([TOPIC], PARTITIONS), STEPS)
    c.require(offsets == expected, f"the live group's offsets have changed: {offsets}")
    costs = {
        ("peak disk use", "MiB"): disk / MIB,
        ("memory", "MiB"): memory / 1024,
        ("data read by a restart", "MiB"): k.process_figure("io", "rchar") / MIB,
        ("catalog replay", "entries"): k.replayed(1),
    }
    k.stop()
    for (name, unit), value in costs.items():
        c.report(f"{name} at {cycles}x", value, unit)
    return costs


def seconds_to_start(k):
    began = time.monotonic()
    k.boot()
    seconds = time.monotonic() - began
    k.stop()
    return seconds


def test_costs_follow_the_live_state():
    with AgeingBroker() as first, AgeingBroker() as second:
        young, old = age(first, 1), age(second, 10)
        ratios = [seconds_to_start(second) / seconds_to_start(first) for _ in range(9)]
    c.report("restart time at 10x against 1x", statistics.median(ratios), "times", MAX_RATIO)
    grown = [
        f"{name} grew from {before:.0f} to {old[name, unit]:.0f} {unit}"
        for (name, unit), before in young.items()
        if old[name, unit] > MAX_RATIO * before + ALLOWANCES.get(name, 0)
    ]
    c.require(not grown, "; ".join(grown))


if __name__ == "__main__":
    cases.main(__file__)
