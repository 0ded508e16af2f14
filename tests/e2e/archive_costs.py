#!/usr/bin/env python3
"""Counts three brokers' requests while every partition takes a record for each restore point.

Twelve restore points stand for an hour, because all periodic requests follow their number. Tails get
their own objects from hour 22 to 43, and most packs expire after that. So a whole run needs
E2E_PARTITIONS=1000 E2E_HOURS=48.
"""

import os

import cases
import cluster as c
import confluent_kafka
import web
from cluster import same

PARTITIONS = int(os.environ.get("E2E_PARTITIONS", "100"))
HOURS = int(os.environ.get("E2E_HOURS", "2"))
POINTS_PER_HOUR, MAX_REQUESTS = 12, 600


def requests(k):
    names = [f"strandlog_archive_{verb}_requests_total" for verb in ("put", "get", "list", "delete")]
    pages = [web.metrics(k, broker) for broker in (1, 2, 3)]
    return sum(page.get(name, 0) for page in pages for name in names)


def test_trickle_costs_few_requests(archive, archive_path):
    fast = {"backup.interval": "1s", "backup.retention": "10s"}
    with c.Cluster(3, archive | fast) as k:
        k.on_cluster("topic", "create", "t", "-p", str(PARTITIONS), "--timeout=60s")
        producer = confluent_kafka.Producer(
            {"bootstrap.servers": k.kafka_servers, "enable.idempotence": True}
        )

        def newest():
            return max((int(one.name[:20]) for one in archive_path.glob("points/*/0*")), default=0)

        hourly, records = [], 0
        for _ in range(HOURS):
            first, before = newest(), requests(k)
            while (point := newest()) < first + POINTS_PER_HOUR:
                for partition in range(PARTITIONS):
                    producer.produce("t", b"x" * 100, partition=partition)
                same(producer.flush(c.DEADLINE), 0)
                records += PARTITIONS
                c.wait_for("the next restore point", lambda seen=point: newest() > seen, quietly=True)
            hourly.append(round((requests(k) - before) * POINTS_PER_HOUR / (newest() - first)))
        print("   requests in each hour:", hourly)
        # In the first, each leader lists its partitions' folders.
        c.require(0 < max(hourly[1:]) <= MAX_REQUESTS, "too many requests")
        k.on_cluster("backup", "create")
        k.on_cluster("backup", "restore-topic", "t", "--as=u")
        same(k.on_cluster("cat", "u").stdout.count(b"\n"), records)


if __name__ == "__main__":
    cases.main(__file__)
