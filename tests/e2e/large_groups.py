"""Consumer groups with many members or many topics, and a group in a cluster that grows.

The brokers have default settings, apart from those of --dev for a single broker.
E2E_MEMBERS and E2E_PATTERN_TOPICS set the sizes.
"""

import contextlib
import os
import resource
import select
import shutil
import subprocess

import cases
import cluster as c
import kafka_wire
import pytest
from daemons import Daemons
from group_requests import (
    COORDINATOR_ERRORS,
    GROUP,
    check,
    commit,
    committed,
    connect_to_coordinator,
    create_topics,
    decode,
    encode_assignment,
    errors_in,
    join_request,
    partitions_of,
    request,
    start,
    topic_names,
)
from kafka_table import Codec, call

MEMBERS = int(os.environ.get("E2E_MEMBERS", "2000"))
# More than one row of a member holds. tools/test-ageing takes the minutes to create 10,100 topics.
PATTERN_TOPICS = int(os.environ.get("E2E_PATTERN_TOPICS", "1100"))
SUBSCRIBED_TOPICS = 50
PARTITIONS = -(-MEMBERS // SUBSCRIBED_TOPICS)  # of each subscribed topic, so that no member is idle
PATTERN = "^company[.].*"
REBALANCE_IN_PROGRESS = 27
MEMBER_ID_REQUIRED = 79


@contextlib.contextmanager
def one_broker():
    with Daemons() as k:
        start(k)
        k.wait_healthy()
        yield k


def send(connection, name, /, **values):
    connection.socket.sendall(Codec(name).frame(values))


def receive(connection, name, allowed=()):
    return decode(name, connection.response()[1], allowed)


def check_offsets(connection, partitions, offset):
    found = committed(connection)
    c.require(
        found == dict.fromkeys(partitions, offset),
        f"expected offset {offset} in {len(partitions)} partitions: {set(found.values())} in {len(found)}",
    )


def check_description(k, assignments):
    """`group describe` must show these members, and each as the owner of its partitions."""
    group = k.json("group", "describe", GROUP)
    members = {member["member"] for member in group["members"]}
    c.require(members == set(assignments), f"group describe has {len(members)} of {len(assignments)} members")
    owners = {(p["topic"], p["partition"]): p["member"] for p in group["partitions"]}
    expected = {partition: member for member, owned in assignments.items() for partition in owned}
    c.require(owners == expected, f"group describe has {len(owners.items() ^ expected.items())} differences")


def allow_a_connection_per_member():
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard < 3 * MEMBERS:  # a broker gives less than half of its limit to Kafka connections
        raise c.Skipped(f"the limit on open files is only {hard}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def join_classic_group(connections, names):
    """Returns the connections by member ID, and the leader's response."""
    join = join_request(GROUP, names)
    members = {}
    for connection in connections:
        response = check("JoinGroup", call(connection, "JoinGroup", **join), [MEMBER_ID_REQUIRED])
        members[response["member_id"].decode()] = connection
    poll = select.poll()
    by_descriptor = {connection.socket.fileno(): member for member, connection in members.items()}
    for member, connection in members.items():
        poll.register(connection.socket, select.POLLIN)
        send(connection, "JoinGroup", member_id=member, **join)
    joined = {}

    # On a slow machine, a generation can form before the last members have joined.
    def all_have_joined():
        for descriptor, _ in poll.poll(0):
            member = by_descriptor[descriptor]
            joined[member] = receive(members[member], "JoinGroup")
        if len(joined) == len(members) and len({one["generation"] for one in joined.values()}) == 1:
            return True
        for member, one in list(joined.items()):
            identity = {"group": GROUP, "member_id": member, "generation": one["generation"]}
            if call(members[member], "Heartbeat", **identity)["error"] == REBALANCE_IN_PROGRESS:
                del joined[member]
                send(members[member], "JoinGroup", member_id=member, **join)
        return False

    c.wait_for(f"{len(members)} members join", all_have_joined)
    return members, next(one for one in joined.values() if one["leader"] == one["member_id"])


@pytest.mark.long
def test_a_large_classic_group_survives_a_restart():
    allow_a_connection_per_member()
    names = topic_names(SUBSCRIBED_TOPICS)
    partitions = partitions_of(names, PARTITIONS)
    with one_broker() as k, contextlib.ExitStack() as stack:
        with connect_to_coordinator(k) as connection:
            create_topics(connection, names, PARTITIONS)
            commit(connection, partitions, 0)
        connections = [stack.enter_context(kafka_wire.Connection(k, 1)) for _ in range(MEMBERS)]
        members, leader = join_classic_group(connections, names)
        c.require(len(leader["members"]) == MEMBERS, f"the leader sees {len(leader['members'])} members")
        assignments = {member: partitions[i::MEMBERS] for i, member in enumerate(members)}
        plan = [{"member_id": m, "assignment": encode_assignment(owned)} for m, owned in assignments.items()]
        group = {"group": GROUP, "generation": leader["generation"]}
        for member, connection in members.items():
            leads = member == leader["leader"].decode()
            send(connection, "SyncGroup", member_id=member, assignments=plan if leads else [], **group)
        for member, connection in members.items():
            received = receive(connection, "SyncGroup")["assignment"]
            c.require(received == encode_assignment(assignments[member]), f"{member} got {received}")
        check_description(k, assignments)

        k.stop()
        start(k)
        k.wait_healthy()
        with connect_to_coordinator(k) as connection:
            for member, owned in assignments.items():
                request(connection, "Heartbeat", member_id=member, **group)
                commit(connection, owned, 1, member_id=member, **group)
            check_offsets(connection, partitions, 1)
            described = request(connection, "DescribeGroups", groups=[GROUP])["groups"][0]["members"]
            c.require(len(described) == MEMBERS, f"DescribeGroups has {len(described)} members")
        check_description(k, assignments)


class Member:
    """A KIP-848 member that accepts each assignment at once. It sends only the fields that changed."""

    def __init__(self, number, **subscription):
        self.id = f"member-{number:015}"
        self.epoch = 0
        self.owned = []
        self.unsent = {"rebalance_timeout_ms": 300_000, "owned": [], **subscription}

    def send_heartbeat(self, connection):
        identity = {"group": GROUP, "member_id": self.id, "member_epoch": self.epoch}
        send(connection, "ConsumerGroupHeartbeat", **identity, **self.unsent)

    def receive_heartbeat(self, connection):
        """Returns whether the heartbeat succeeded and changed nothing."""
        response = receive(connection, "ConsumerGroupHeartbeat", COORDINATOR_ERRORS)
        if response["error"]:
            return False
        before = self.epoch, self.owned
        self.epoch, self.unsent = response["member_epoch"], {}
        if response["assignment"]:
            self.owned = self.unsent["owned"] = response["assignment"]["topics"]
        return (self.epoch, self.owned) == before

    def partitions(self, names):
        return [(names[topic["id"]], index) for topic in self.owned for index in topic["partitions"]]


def converge(members, names, partitions):
    """Sends heartbeats until the assignment is complete, even and stable. `members` maps to connections."""

    def is_stable():
        for member, connection in members.items():
            member.send_heartbeat(connection)
        unchanged = [member.receive_heartbeat(connection) for member, connection in members.items()]
        shares = [member.partitions(names) for member in members]
        owned = [partition for share in shares for partition in share]
        c.require(len(owned) == len(set(owned)), "a partition has two owners")
        is_even = max(map(len, shares)) - min(map(len, shares)) <= 1
        return all(unchanged) and is_even and set(owned) == set(partitions)

    c.wait_for(f"{len(partitions)} partitions are assigned", is_stable)
    return {member.id: member.partitions(names) for member in members}


@pytest.mark.long
def test_a_large_kip_848_group_converges():
    allow_a_connection_per_member()
    with one_broker() as k, connect_to_coordinator(k) as connection, contextlib.ExitStack() as stack:
        names = create_topics(connection, topic_names(SUBSCRIBED_TOPICS), PARTITIONS)
        members = {
            Member(number, topic_names=list(names.values())): stack.enter_context(kafka_wire.Connection(k, 1))
            for number in range(MEMBERS)
        }
        check_description(k, converge(members, names, partitions_of(names.values(), PARTITIONS)))
        described = request(connection, "ConsumerGroupDescribe", groups=[GROUP])["groups"][0]["members"]
        c.require(len(described) == MEMBERS, f"ConsumerGroupDescribe has {len(described)} members")


def test_patterns_match_many_topics():
    with one_broker() as k, connect_to_coordinator(k) as connection:
        names = create_topics(connection, ["unmatched", *topic_names(PATTERN_TOPICS)], 1)
        consume_by_pattern(k, "native")
        partitions = partitions_of(topic_names(PATTERN_TOPICS), 1)
        member = Member(0, topic_regex=PATTERN)
        assignments = converge({member: connection}, names, partitions)
        commit(connection, partitions, 0, member_id=member.id, generation=member.epoch)
        check_offsets(connection, partitions, 0)
        check_description(k, assignments)


def consume_by_pattern(k, group):
    names = topic_names(PATTERN_TOPICS)
    written = sorted({*names[:: max(len(names) // 10, 1)], names[-1]})
    for run in (1, 2):  # the second run must resume from the commits of the first
        for name in ["unmatched", *written]:
            k.produce(name, f"{name}/{run}\n".encode())
        words = ["consume", PATTERN, "-g", group, "-n", str(len(written))]
        consumer = k.launch("-s", k.servers, *words, stdout=subprocess.PIPE, text=True)
        lines = consumer.communicate(timeout=c.DEADLINE)[0].split()
        c.require(consumer.returncode == 0, f"consume: exit {consumer.returncode}")
        c.require(sorted(lines) == [f"{name}/{run}" for name in written], f"run {run} printed {lines}")
    described = k.json("group", "describe", group)["partitions"]
    consumed = sorted(p["topic"] for p in described if p["offset"] == 2)
    c.require(consumed == written, f"group describe shows commits for {consumed}")


def fetch_offset(k, group):
    """The group's entry for t/0, or None while the coordinator moves."""
    with connect_to_coordinator(k, group, bootstrap=2) as connection:
        response = call(connection, "OffsetFetch", 7, group=group, topics=[{"name": "t", "partitions": [0]}])
    check("OffsetFetch", response, COORDINATOR_ERRORS)
    return None if errors_in(response) else response["topics"][0]["partitions"][0]


def test_a_grown_cluster_keeps_offsets_without_its_first_broker():
    groups = [f"group-{number}" for number in range(100)]  # enough to use every partition of __groups
    with Daemons(3) as k:
        start(k)
        c.wait_for("broker 1 responds", lambda: k.state(1), quietly=True)
        k.run("-s", k.server(1), "cluster", "init")
        k.wait_healthy()
        with connect_to_coordinator(k) as connection:
            create_topics(connection, ["t"], 1)
            for offset, group in enumerate(groups):
                commit(connection, [("t", 0)], offset, group)
        start(k, 2)
        start(k, 3)
        c.wait_for("brokers 2 and 3 join", lambda: k.state(2) == k.state(3) == "ready")
        k.wait_healthy()

        k.processes[1].kill()
        k.processes[1].wait()
        shutil.rmtree(k.data(1))
        start(k)
        c.wait_for("broker 1 joins again", lambda: k.state(1) == "ready")
        for offset, group in enumerate(groups):
            found = c.wait_for(f"the offsets of {group}", lambda g=group: fetch_offset(k, g), quietly=True)
            c.require(found["offset"] == offset, f"{group} has offset {found['offset']}, not {offset}")


if __name__ == "__main__":
    cases.main(__file__)
