"""Kafka requests that several tests send over a bare connection."""

import cluster as c
import kafka_table as table
import kafka_wire as wire
from kafka.record.default_records import DefaultRecordBatchBuilder

TOPIC, BROKER = 2, 4
OWN, STATIC, DEFAULT = 1, 4, 5
SET, DELETE, APPEND, SUBTRACT = range(4)
GROUP = 32


def batch(value, producer=-1, sequence=-1, key=None):
    builder = DefaultRecordBatchBuilder(2, 0, 0, producer, 0 if producer >= 0 else -1, sequence, 1 << 21)
    builder.append(0, 1, key, value, [])
    return bytes(builder.build())


def create(connection, name, configs=None, **fields):
    """The error code."""
    topic = {"name": name, "partitions": 1, "replication_factor": -1} | fields
    topic["configs"] = [{"name": key, "value": value} for key, value in (configs or {}).items()]
    return table.call(connection, "CreateTopics", topics=[topic], timeout_ms=20_000)["topics"][0]["error"]


def described(connection, name, kind=TOPIC):
    resources = [{"type": kind, "name": name}]
    response = table.call(connection, "DescribeConfigs", resources=resources, include_synonyms=True)
    return {one["name"].decode(): one for one in response["resources"][0]["configs"]}


def produce(k, topic, records, acks=-1):
    """The partition's response."""
    topics = [{"name": topic, "partitions": [{"records": records}]}]
    with wire.Connection(k, k.leader(topic)) as connection:
        response = table.call(connection, "Produce", acks=acks, timeout_ms=30_000, topics=topics)
    return response["topics"][0]["partitions"][0]


def alter(connection, kind, name, key, value=None):
    """Without a value, it deletes the config. Returns the error code."""
    configs = [{"name": key, "operation": DELETE if value is None else SET, "value": value}]
    resources = [{"type": kind, "name": name, "configs": configs}]
    return table.call(connection, "IncrementalAlterConfigs", resources=resources)["resources"][0]["error"]


def prepare(k, connection):
    """Creates the topic "t", and waits for the coordinator of the group "g"."""
    k.on_cluster("topic", "create", "t")
    table.call(connection, "FindCoordinator", keys=["g"])
    c.wait_for("the coordinator", lambda: fetch_offsets(connection)["error"] == 0, quietly=True)


def fetch_offsets(connection):
    return table.call(connection, "OffsetFetch", groups=[{"group": "g"}])["groups"][0]


def heartbeat(connection, member, epoch=0, **fields):
    if epoch == 0:
        fields |= {"topic_names": ["t"], "rebalance_timeout_ms": 60_000, "owned": []}
    return table.call(
        connection, "ConsumerGroupHeartbeat", group="g", member_id=member, member_epoch=epoch, **fields
    )


def fetch_request(partitions, offset=0, limit=1 << 20, **more):
    items = [{"index": index, "offset": offset, "max_bytes": limit} for index in partitions]
    return {"max_bytes": 50 << 20, "min_bytes": 1, "topics": [{"name": "t", "partitions": items}], **more}
