"""The rows of tools/bench --all for topics with an index of keys.

Those beside NATS JetStream need nats-server on the PATH, and the jars of tests/compat/clients/pom.xml in
KAFKA_LIBS.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from functools import partial

from rows import Figures, Meter, Row, meter_of

import cluster as c
import peer_systems
import processes
import queue_peers

LOOKUP_KEYS = 20_000
INDEXED = ("--config=key.index=true", "--config=retention.ms=-1")


def measured(meter: Meter, command: list[str]) -> Figures:
    with meter:
        done = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True)
    rate, p99_ms, count = map(float, done.stdout.split())
    return meter.figures(count, rate, p99_ms or None)


def key_load(k: c.Cluster, *words: object) -> Figures:
    return measured(meter_of(k), [os.path.join(c.BIN, "key_load"), k.servers, "t", *map(str, words)])


def indexed_records(k: c.Cluster) -> int:
    return min(k.counters(broker).get("key_index_records_total", 0) for broker in (1, 2, 3))


def is_idle(k: c.Cluster) -> bool:
    with meter_of(k) as meter:
        time.sleep(1)
    return meter.used[1] < 0.05


def on_strandlog(kind: str, in_flight: int, seconds: int, keys: int = LOOKUP_KEYS) -> Figures:
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", *INDEXED)
        if kind == "lookups":
            key_load(k, "fill", 0, keys)
            c.wait_for("the keys are indexed", lambda: indexed_records(k) >= keys, quietly=True)
            c.wait_for("the runs are merged", lambda: is_idle(k), 10 * c.DEADLINE, quietly=True)
        figures = key_load(k, kind, in_flight, seconds, keys)
        largest = max(processes.resident_bytes(k.pid(broker)) for broker in (1, 2, 3))
        print(f"{kind}: the largest broker has {largest >> 20} MiB", file=sys.stderr)
        return figures


def on_nats(kind: str, in_flight: int, seconds: int) -> Figures:
    with peer_systems.Nodes() as nats:
        peer_systems.start_nats(nats, is_synced=True)
        c.wait_for("NATS is up", lambda: queue_peers.has_logged(nats, "metadata leader") == 3)
        time.sleep(2)  # until the leader knows the others' storage
        source = str(pathlib.Path(__file__).with_name("Keys.java"))
        command = peer_systems.java(source, nats.address(1), kind, in_flight, seconds, LOOKUP_KEYS)
        return Figures(*measured(Meter(nats.pids), command)[:2])


def fill(records: int, is_indexed: bool) -> Figures:
    """The time ends when every replica has indexed all but the records that wait for its next scan."""
    partitions, unscanned = 6, 65_536
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", str(partitions), *(INDEXED if is_indexed else ()))
        with meter_of(k) as meter:
            key_load(k, "fill", 0, records)
            if is_indexed:
                wanted = records - partitions * unscanned
                c.wait_for("the keys are indexed", lambda: indexed_records(k) >= wanted, quietly=True)
        return meter.figures(records)


def key_rows(seconds: int) -> Iterator[Row]:
    records = 2_000_000 * seconds
    indexed, plain = partial(fill, records, True), partial(fill, records, False)
    yield Row("indexed produce", "C++", "90 B records", "records", indexed, "no index", plain)
    many, fewer = (partial(on_strandlog, "lookups", 1, seconds, keys) for keys in (10**7, 10**6))
    yield Row("lookups", "C++", "10 million keys", "lookups", many, "1 million", fewer)
    if not shutil.which("nats-server") or not peer_systems.kafka_jars():
        print("NATS is not installed: skipped", file=sys.stderr)
        return
    features = {"conditions": "conditional appends", "ids": "message IDs", "lookups": "lookups"}
    for kind, feature in features.items():
        for in_flight in (1, 256):
            ours, theirs = (partial(run, kind, in_flight, seconds) for run in (on_strandlog, on_nats))
            yield Row(feature, "C++", f"{in_flight} in flight", "calls", ours, "NATS", theirs)
