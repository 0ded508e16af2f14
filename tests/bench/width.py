"""What many partitions and catching up cost. The figures are counts and CPU times."""

import argparse
import concurrent.futures
import contextlib
import os
import pathlib
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import confluent_kafka.admin
import processes
from probed import Probed, Reader, Writer

Figures = dict[str, float]


def padding(programs: str) -> Figures:
    """Single records in 1,000 partitions. The first spills, which create the files, do not count."""

    def sizes() -> tuple[int, int]:
        time.sleep(2)
        files = sum(path.stat().st_size for path in pathlib.Path(k.data(1), "partitions").glob("*/*"))
        return files, k.total("disk_logs_bytes") - k.total("unsegmented_bytes")

    with Probed(programs, 1) as k:
        k.create("t", 1000)
        writer = Writer(k, "t", 1000, **{"linger.ms": 0})
        writer.write(70_000, 200)
        files_before, log_before = sizes()
        writer.write(50_000, 200)
        files, log = sizes()
        return {"bytes of files per byte of log": (files - files_before) / (log - log_before)}


def opens(programs: str) -> Figures:
    with Probed(programs, 1) as k:
        k.create("t", 2000)
        k.probe.loop_opens = 0
        Writer(k, "t", 2000).write(20_000, 8000, at_once=1000)
        Reader(k, "t", 2000).read(20_000)
        return {"files that the loop opens": k.probe.loop_opens}


def sessionless(programs: str) -> Figures:
    figures, sent = {}, 0
    with Probed(programs, 1) as k:
        k.create("t", 1000)
        writer = Writer(k, "t", 10, **{"linger.ms": 0})
        for assigned in (10, 1000):
            reader = Reader(k, "t", assigned)
            writer.write(50, 200)
            reader.read(sent + 50)
            before = k.loops_us()
            for _ in range(500):
                writer.write(1, 200)
                reader.read(1)
            figures[f"loop µs per record, {assigned} assigned"] = (k.loops_us() - before) / 500
            sent += 550
            reader.client.close()
    return figures


def consumer(programs: str) -> Figures:
    """The C++ library of this build, also against the baseline's brokers."""
    with Probed(programs, 1) as k:
        k.create("t", 4000)
        command = [os.path.join(c.BIN, "consumer_width"), k.servers, "t"]
        return {
            f"client µs per record, {assigned} assigned": float(subprocess.check_output([*command, assigned]))
            for assigned in ("1", "4000")
        }


def catch_up(programs: str) -> Figures:
    slower = 8

    def commit_ms(lasts: Callable[[], bool]) -> float:
        before = k.json("status")["histograms"]["journal_write_us"]
        while lasts():
            live.write(1, 200)
            time.sleep(live.dice.uniform(0, 0.08))
        after = k.json("status")["histograms"]["journal_write_us"]
        return float(after["sum"] - before["sum"]) / float(after["count"] - before["count"]) / 1000 / slower

    with Probed(programs, 1) as k, concurrent.futures.ThreadPoolExecutor() as threads:
        k.create("old", 12)
        k.create("live", 1)
        Writer(k, "old", 12).write(25_000, 16_000, at_once=1000)
        live = Writer(k, "live", 1, **{"linger.ms": 0})
        k.await_rest()
        k.slow_down(slower)
        began = time.monotonic() + 5
        alone = commit_ms(lambda: time.monotonic() < began)
        reading = threads.submit(Reader(k, "old", 12).read, 15_000)
        beside = commit_ms(lambda: not reading.done())
        reading.result()
        rate = 15_000 * 16_000 * slower / (time.monotonic() - began) / 1e6
        return {"commit ms alone": alone, "commit ms beside a consumer": beside, "consumer MB/s": rate}


def catch_up_memory(programs: str) -> Figures:
    with Probed(programs, 1) as k:
        k.create("t", 100)
        writer = Writer(k, "t", 100)
        writer.write(25_000, 16_000, at_once=1000)
        k.slow_down(4)
        readers = [Reader(k, "t", 100) for _ in range(30)]
        writer.write(8000, 16_000, at_once=1000)
        for reader in readers:
            reader.read(1)
            reader.client.close()
        return {"peak MiB with 30 consumers": k.peak_mib()}


def wide_load(programs: str) -> Figures:
    figures = {}
    for partitions in (6, 1000):
        with Probed(programs, 3) as k:
            k.create("bench", partitions)
            k.on_cluster("bench", "produce", "--duration", "5s")
            loops, writes, produced = k.loops_us(), k.probe.segment_writes, k.total("produce_bytes_total")
            k.on_cluster("bench", "produce", "--duration", "10s")
            megabytes = (k.total("produce_bytes_total") - produced) / 1e6
            figures |= {
                f"MB/s, {partitions} partitions": megabytes / 10,
                f"loop ms per MB, {partitions} partitions": (k.loops_us() - loops) / 1000 / megabytes,
                f"writes per MB, {partitions} partitions": (k.probe.segment_writes - writes) / 3 / megabytes,
            }
    return figures


def messages(programs: str) -> Figures:
    with Probed(programs, 3) as k:
        k.create("t", 1000)
        writer = Writer(k, "t", 1000, **{"linger.ms": 0})
        k.await_rest()
        before = k.total("raft_messages_sent_total")
        writer.write(3000, 200)
        return {"Raft messages per lone append": (k.total("raft_messages_sent_total") - before) / 3000}


def creation(programs: str) -> Figures:
    def topic_ms(prefix: str) -> float:
        k.await_rest()
        costs = []
        for number in range(100):
            before = k.loops_us()
            (created,) = admin.create_topics(
                [confluent_kafka.admin.NewTopic(f"{prefix}{number}", 1)]
            ).values()
            created.result(60)
            costs.append((k.loops_us() - before) / 1000)
        return statistics.median(costs)

    with Probed(programs, 3) as k:
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": k.kafka_servers})
        figures = {"loop ms per topic, empty cluster": topic_ms("early")}
        for name in ("a", "b"):
            k.create(name, 10_000)
        return figures | {"loop ms per topic, 20,000 partitions": topic_ms("late")}


def iterations(programs: str) -> Figures:
    def longest_ms() -> float:
        k.await_rest()
        longest, k.probe.longest_iteration_us = k.probe.longest_iteration_us, 0
        return float(longest) / 1000

    with Probed(programs, 3) as k:
        longest_ms()
        k.create("t", 10_000)
        figures = {"longest iteration ms, creating 10,000 partitions": longest_ms()}
        os.kill(k.pids.pop(), signal.SIGKILL)
        return figures | {"longest iteration ms, after a broker's death": longest_ms()}


def idle(programs: str) -> Figures:
    with Probed(programs, 3) as k:
        for number in range(5):
            k.create(f"t{number}", 10_000)
        time.sleep(15)
        before = sum(map(processes.cpu_seconds, k.pids))
        time.sleep(10)
        return {
            "% of a core, 50,000 partitions": (sum(map(processes.cpu_seconds, k.pids)) - before) * 10 / 3,
            "MiB, 50,000 partitions": statistics.mean(map(processes.resident_bytes, k.pids)) / (1 << 20),
        }


PARTS = {
    part.__name__.replace("_", "-"): part
    for part in (
        padding,
        opens,
        sessionless,
        consumer,
        catch_up,
        catch_up_memory,
        wide_load,
        messages,
        creation,
        iterations,
        idle,
    )
}


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench --width", description=__doc__)
    parser.add_argument("--width", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--baseline", metavar="DIR", type=os.path.abspath, help="an earlier build")
    parser.add_argument("--repetitions", type=int, default=3, help="default 3")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that no broker stays behind
    builds = [c.BIN, options.baseline] if options.baseline else [c.BIN]
    print("| Part | Figure | This build |" + " Baseline |" * (len(builds) - 1))
    print("|---" * (2 + len(builds)) + "|")
    for name in options.parts:
        with contextlib.redirect_stdout(sys.stderr):
            turns = [[PARTS[name](build) for build in builds] for _ in range(max(options.repetitions, 1))]
        for figure in turns[0][0]:
            medians = (statistics.median(run[figure] for run in runs) for runs in zip(*turns, strict=True))
            print(
                f"| {name} | {figure} |", " | ".join(f"{median:.2f}" for median in medians), "|", flush=True
            )


if __name__ == "__main__":
    try:
        main()
    except c.Failed as error:
        sys.exit(f"tools/bench: {error}")
