"""The rows of tools/bench --all for backups, tiered storage and links. The archive is a directory."""

from collections.abc import Iterator
from functools import partial

from rows import Figures, Row, meter_of, records_in

import archive_steps
import cluster as c
import link_steps
import rows_disk


def fill(k: c.Cluster, seconds: int) -> float:
    """Returns the megabytes in the topic."""
    rows_disk.bench_produce(k, 128 << 10, 64, seconds)
    return records_in(k, "t") * rows_disk.RECORD_BYTES / 1e6


def restore(partitions: int, seconds: int) -> Figures:
    with archive_steps.directory() as (_, settings):
        with c.Cluster(settings=settings) as k:
            rows_disk.create_topic(k, partitions)
            megabytes = fill(k, seconds)
            k.on_cluster("backup", "create")
        with c.Cluster() as k, meter_of(k) as meter:
            archive_steps.restore(k, settings)
    return meter.figures(megabytes)


def consume(seconds: int, is_tiered: bool) -> Figures:
    with archive_steps.directory() as (_, settings), c.Cluster(settings=settings | archive_steps.FAST) as k:
        if is_tiered:
            archive_steps.create_tiered(k, "t", "-p6")
        else:
            rows_disk.create_topic(k, 6)
        megabytes = fill(k, seconds)
        k.on_cluster("backup", "create")
        if is_tiered:
            archive_steps.await_eviction(k, "t")
        with meter_of(k) as meter:
            result = k.json("bench", "consume", "-t", "t")
    return meter.figures(megabytes, result["mb_per_s"])


def copy(partitions: int, seconds: int) -> Figures:
    """The source has one broker."""
    with c.Cluster(1) as source, link_steps.with_sources() as k:
        rows_disk.create_topic(source, partitions)
        megabytes, records = fill(source, seconds), records_in(source, "t")
        link_steps.add_source(k, "source", source.kafka_servers)
        with meter_of(k) as meter:
            k.on_cluster("link", "create", "source", "--topics=t")
            c.wait_for("the copy", lambda: k.all_led("t") and records_in(k, "t") >= records, quietly=True)
    return meter.figures(megabytes)._replace(client_us=None)


def archive_rows(seconds: int) -> Iterator[Row]:
    limit = partial(rows_disk.bandwidth_limit, rows_disk.REPLICAS)
    for feature, run in (("restore", restore), ("link", copy)):
        for partitions in (6, 1000):
            size = f"{partitions:,} partitions"
            yield Row(feature, "broker", size, "MB", partial(run, partitions, seconds), "disk / 3", limit)
    tiered, local = (partial(consume, seconds, is_tiered) for is_tiered in (True, False))
    yield Row("tiered consume", "C++", "128 KiB batches", "MB", tiered, "local", local)
