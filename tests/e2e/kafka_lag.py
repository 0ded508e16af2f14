#!/usr/bin/env python3
"""The command, the JSON API and the metrics agree on lag and record counts."""

import cases
import cluster as c
import confluent_kafka
import web


def require_counts(k, lag, records):
    def counts():
        described = k.json("group", "describe", "g")["partitions"]
        name = 'strandlog_group_lag_records{group="g",topic="t"}'
        return (
            sum(row["lag"] or 0 for row in described),
            web.api(k, 1, "groups/g")["lag"],
            sum(web.metrics(k, broker + 1).get(name, 0) for broker in range(k.brokers)),
            web.api(k, 1, "topics/t")["records"],
        )

    c.wait_for(f"lag {lag} of {records}", lambda: counts() == (lag, lag, lag, records))


def wait_healthy(k):
    c.wait_for("healthy", lambda: k.on_cluster("health", code=None).returncode == 0, quietly=True)


def test_markers_do_not_count_and_uncommitted_partitions_do():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t", "-p", "2")
        web.produce(k, "t", b"x\n" * 500, "-p", "1", "-k", "same")
        producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "transactional.id": "x"})
        producer.init_transactions(c.DEADLINE)
        for key in "abc":
            producer.begin_transaction()
            producer.produce("t", "x", key, partition=0)
            producer.commit_transaction(c.DEADLINE)
        del producer
        k.on_cluster("offsets", "set", "g", "t", "-p", "0", "--to", "3", "--yes")
        require_counts(k, 501, 503)
        k.dev("kill", 1)  # the index is not saved yet
        k.dev("start", 1)
        wait_healthy(k)
        require_counts(k, 501, 503)
        k.on_cluster("offsets", "set", "g", "t", "-p", "0", "--to", "end", "--yes")
        k.on_cluster("topic", "set", "t", "cleanup.policy=compact", "--yes")
        k.on_cluster("topic", "compact", "t")
        require_counts(k, 1, 4)


if __name__ == "__main__":
    cases.main(__file__)
