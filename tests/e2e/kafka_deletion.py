#!/usr/bin/python3
"""Topics that must not be deleted, and topics that were deleted by mistake."""

import cluster as c
import kafka_table as table
import kafka_wire as wire
from kafka_clients import same

DELETION_DISABLED = 73


def require_refusal(k, reason):
    done = k.on_cluster("topic", "delete", "t", code=None)
    c.require(done.returncode != 0 and reason in done.stderr.decode(), done.stderr)
    with wire.Connection(k, 1) as connection:
        response = table.call(connection, "DeleteTopics", topics=[{"name": "t"}], timeout_ms=20_000)
    same(response["topics"][0]["error"], DELETION_DISABLED)
    same(k.topics(1), ["t"])


def a_setting_forbids_deletion():
    with c.Cluster(1, {"delete.topic.enable": "false"}) as k:
        k.on_cluster("topic", "create", "t")
        require_refusal(k, "delete.topic.enable")


def a_protected_topic_stays():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "--config=deletion.protection=true")
        require_refusal(k, "deletion.protection")
        k.on_cluster("topic", "set", "t", "deletion.protection=false")
        k.on_cluster("topic", "delete", "t")
        k.tells(1, "topic-deleted")


if __name__ == "__main__":
    CASES = (
        a_setting_forbids_deletion,
        a_protected_topic_stays,
    )
    c.main({case.__name__: case for case in CASES})
