"""Kafka requests that build large groups and many topics."""

import struct

import cluster as c
import kafka_wire
from kafka_table import Codec, call

GROUP = "g"
COORDINATOR_ERRORS = (14, 15, 16)  # loading, not available, moved: clients retry these


def start(k, broker=1, env=None):
    kafka, http = k.kafka_servers.split(",")[broker - 1], k.http(broker).removeprefix("http://")
    k.start(broker, "--listen.kafka", kafka, "--listen.http", http, env=env)


def errors_in(value):
    """The error codes at any depth of a response."""
    if isinstance(value, list):
        return set().union(*map(errors_in, value))
    if isinstance(value, dict):
        return ({value.get("error", 0)} - {0}) | errors_in(list(value.values()))
    return set()


def check(name, response, allowed=()):
    errors = errors_in(response) - set(allowed)
    c.require(not errors, f"{name}: error {sorted(errors)} {response.get('message') or ''}")
    return response


def request(connection, name, version=None, /, retry=COORDINATOR_ERRORS, **values):
    """Repeats a request while it gets an error in `retry`. Any other error fails the test."""

    def attempt():
        response = check(name, call(connection, name, version, **values), retry)
        return None if errors_in(response) else response

    return c.wait_for(f"{name} succeeds", attempt, quietly=True)


def decode(name, response, allowed=()):
    codec = Codec(name)
    codec.data, codec.at = response, int(codec.is_flexible)
    return check(name, codec.read(""), allowed)


def connect_to_coordinator(k, group=GROUP, bootstrap=1):
    with kafka_wire.Connection(k, bootstrap) as connection:
        return kafka_wire.Connection(k, request(connection, "FindCoordinator", 3, key=group)["node_id"])


def topic_names(count):
    return [f"company.department.service.events.{number:011}" for number in range(count)]  # 45 characters


def create_topics(connection, names, partitions):
    """Returns their names by topic ID."""
    created = {}
    for first in range(0, len(names), 500):
        topics = [
            {"name": name, "partitions": partitions, "replication_factor": -1}
            for name in names[first : first + 500]
        ]
        response = request(connection, "CreateTopics", topics=topics, timeout_ms=100_000)
        created |= {topic["id"]: topic["name"].decode() for topic in response["topics"]}
    return created


def partitions_of(names, count):
    return [(name, index) for name in names for index in range(count)]


def commit(connection, partitions, offset, group=GROUP, **member):
    topics = [{"name": name, "partitions": [{"index": i, "offset": offset}]} for name, i in partitions]
    request(connection, "OffsetCommit", group=group, topics=topics, **member)


def committed(connection, group=GROUP):
    topics = request(connection, "OffsetFetch", 7, group=group)["topics"]
    return {(t["name"].decode(), p["index"]): p["offset"] for t in topics for p in t["partitions"]}


def encode_assignment(partitions):
    topics = [kafka_wire.string(name) + struct.pack(">ii", 1, index) for name, index in partitions]
    return bytes(2) + kafka_wire.array(topics) + kafka_wire.blob(b"")


def join_request(group, names):
    """Offers the two assignors that Java's consumer offers by default."""
    metadata = bytes(2) + kafka_wire.array(list(map(kafka_wire.string, names))) + kafka_wire.blob(b"")
    return {
        "group": group,
        "session_timeout_ms": 300_000,
        "rebalance_timeout_ms": 300_000,
        "protocol_type": "consumer",
        "protocols": [{"name": name, "metadata": metadata} for name in ("range", "cooperative-sticky")],
    }
