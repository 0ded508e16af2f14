"""The rows of tools/bench --all whose limit is the disk: native writes, compaction and rebuilds."""

import contextlib
import json
import mmap
import os
import statistics
import tempfile
import time
from functools import partial

from rows import Figures, Row, meter_of, records_in

import cluster as c
import sample_data

REPLICAS = 3
RECORD_BYTES = 1024


def write_durably(size, seconds, is_overwrite=False):
    """The seconds of each direct write with its flush."""
    block = mmap.mmap(-1, size)
    block.write(os.urandom(size))
    times = []
    with tempfile.TemporaryDirectory(dir=os.environ.get("TMPDIR", "/var/tmp")) as directory:
        file = os.open(f"{directory}/limit", os.O_CREAT | os.O_WRONLY | os.O_DIRECT | os.O_DSYNC)
        with contextlib.ExitStack() as stack:
            stack.callback(os.close, file)
            end = time.monotonic() + seconds
            while (began := time.monotonic()) < end:
                os.pwrite(file, block, 0 if is_overwrite else len(times) * size)
                times.append(time.monotonic() - began)
    return times


def flush_limit():
    times = write_durably(4096, 1, is_overwrite=True)
    return Figures(len(times) / sum(times), 1000 * statistics.quantiles(times, n=100)[-1])


def bandwidth_limit(passes):
    """MB/s of work that reads or writes each byte that many times."""
    size = 4 << 20
    return Figures(size / statistics.mean(write_durably(size, 1)) / passes / 1e6)


def bench_produce(k, batch_bytes, inflight, seconds):
    words = (f"--size={RECORD_BYTES}", f"--batch-bytes={batch_bytes}", f"--inflight={inflight}")
    done = k.on_cluster("bench", "produce", "-t", "t", *words, f"--duration={seconds}s", "-o", "json")
    return json.loads(done.stdout)


def create_topic(k, partitions):
    k.on_cluster("topic", "create", "t", "-p", str(partitions), "--timeout", "120s")


def produce(partitions, batch_bytes, inflight, seconds, secure=False):
    with c.Cluster(secure=secure) as k:
        create_topic(k, partitions)
        with meter_of(k) as meter:
            result = bench_produce(k, batch_bytes, inflight, seconds)
        records, p99_ms = records_in(k, "t"), result["p99_us"] / 1000
    if inflight == 1:
        return meter.figures(records, result["records_per_s"], p99_ms)
    return meter.figures(records * RECORD_BYTES / 1e6, result["mb_per_s"], p99_ms)


def compact(keys, value_bytes):
    """Every key is written twice."""
    with c.Cluster() as k:
        create_topic(k, 1)
        sample_data.load(k, keys, 2 * keys, value_bytes)
        consent = ["--yes"] if b"--yes" in k.run("help", "topic", "set").stdout else []  # not in 0.5.0
        with meter_of(k) as meter:
            k.on_cluster("topic", "set", "t", "cleanup.policy=compact", *consent)
            k.on_cluster("topic", "compact", "t")
    return meter.figures(2 * keys * (sample_data.KEY_BYTES + value_bytes) / 1e6)


def rebuild(partitions, seconds):
    with c.Cluster() as k:
        create_topic(k, partitions)
        bench_produce(k, 128 << 10, 64, seconds)
        megabytes, before = records_in(k, "t") * RECORD_BYTES / 1e6, set(k.uids("t").values())
        k.dev("kill", 1)
        k.dev("wipe", 1)
        k.dev("start", 1)

        def is_rebuilt():
            own = {uid for (broker, _), uid in k.uids("t").items() if broker == 1}
            return len(own - before) == partitions and k.has_whole_log("t", 1)

        with meter_of(k) as meter:
            c.wait_for("the broker is rebuilt", is_rebuilt, deadline=600)
    return meter.figures(megabytes)._replace(client_us=None)


def produce_rows(seconds):
    lone = partial(produce, 1, RECORD_BYTES, 1, seconds)
    yield Row("produce", "C++", "1 record in flight", "records", lone, "one flush", flush_limit)
    for size, shape in {
        "16 KiB batches": (6, 16 << 10, 256, seconds),
        "128 KiB batches": (6, 128 << 10, 64, seconds),
        "1,000 partitions": (1000, 16 << 10, 256, 2 * seconds),
    }.items():
        limit = partial(bandwidth_limit, REPLICAS)
        yield Row("produce", "C++", size, "MB", partial(produce, *shape), "disk / 3", limit)


def compaction_rows(_):
    limit = partial(bandwidth_limit, REPLICAS)
    for keys, value_bytes in ((1_000_000, 20), (200_000, 1000)):
        run = partial(compact, keys, value_bytes)
        yield Row("compaction", "broker", f"{value_bytes} B values", "MB", run, "disk / 3", limit)


def rebuild_rows(seconds):
    for partitions in (6, 1000):
        run, limit = partial(rebuild, partitions, seconds), partial(bandwidth_limit, 2)
        yield Row("rebuild", "broker", f"{partitions:,} partitions", "MB", run, "disk / 2", limit)
