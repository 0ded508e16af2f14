#!/usr/bin/env python3
"""Compares Strandlog with NATS JetStream and Apache Kafka, in alternating runs on this machine.

NATS runs if nats-server and nats are on the PATH. Kafka 4 runs if java is, and if KAFKA_LIBS,
KAFKA_HOME/libs or /opt/kafka/libs has its jars. The data goes to TMPDIR (default /var/tmp).
"""

import argparse
import contextlib
import json
import os
import statistics
import subprocess
import sys
from functools import partial
from xml.sax.saxutils import escape

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "e2e"))

import cluster as c
import peer_systems as systems
from peer_systems import Load

LOADS = {
    load.name: load
    for load in (Load("16k", 6, 16384, 256), Load("128k", 6, 131072, 64), Load("wide", 1000, 16384, 256))
}
ACKNOWLEDGED = {"nats": "page cache", "nats-sync": "synced", "kafka-java": "page cache"}
COLUMNS = {"mb_per_s": "MB/s", "cpu_s_per_gb": "CPU s/GB", "written_per_byte": "written/byte"}


def options():
    parser = argparse.ArgumentParser(
        prog="tools/bench --peers", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--peers", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument(
        "--loads", nargs="+", choices=LOADS, default=["16k", "128k"], help="default: 16k 128k"
    )
    parser.add_argument("--repetitions", type=int, default=3, help="of each run (default 3)")
    parser.add_argument("--duration", type=int, default=5, help="seconds of each run (default 5)")
    parser.add_argument("--warm", type=int, default=300, help="seconds of load on Kafka first (default 300)")
    parser.add_argument("--baseline", metavar="DIR", help="also run the programs of another build")
    parser.add_argument("--chart", metavar="FILE", help="write the throughput as an SVG bar chart")
    parser.add_argument("-o", "--output", choices=("table", "json"), default="table")
    asked = parser.parse_args()
    if asked.repetitions < 1 or asked.duration < 1:
        parser.error("--repetitions and --duration must be at least 1")
    return asked


def planned_runs(asked, stack):
    """{(load, system): a function of load and seconds}"""
    runs = {}
    for load in asked.loads:
        runs[load, "strandlog"] = systems.measure_strandlog
        if asked.baseline:
            runs[load, "baseline"] = partial(systems.measure_strandlog, programs=asked.baseline)
        if load == "16k" and systems.has_nats():
            runs[load, "nats"] = partial(systems.measure_nats, is_synced=False)
            runs[load, "nats-sync"] = partial(systems.measure_nats, is_synced=True)
        elif load == "16k":
            print("NATS is not installed: skipped")
        if load == "128k" and systems.kafka_jars():
            kafka = stack.enter_context(systems.Kafka())
            kafka.launch(asked.warm)
            runs[load, "strandlog-java"] = partial(systems.measure_strandlog, by_java=True)
            runs[load, "kafka-java"] = kafka.measure
        elif load == "128k":
            print("Kafka is not installed: skipped")
    return runs


def measure(asked):
    results = {}
    with contextlib.ExitStack() as stack:
        runs = planned_runs(asked, stack)
        for _ in range(asked.repetitions):
            for (load, system), run in runs.items():
                figures = run(LOADS[load], asked.duration)
                os.sync()  # what a system left in the page cache must not slow down the next one
                print(f"{load} {system}: {figures['mb_per_s']:.1f} MB/s", flush=True)
                results.setdefault((load, system), []).append(figures)
    rows = [
        {"load": load, "system": system, "acknowledged": ACKNOWLEDGED.get(system, "flushed"), "runs": runs}
        | {name: statistics.median(run[name] for run in runs) for name in runs[0]}
        for (load, system), runs in results.items()
    ]
    ours = {row["load"]: row["mb_per_s"] for row in rows if row["system"] == "strandlog"}
    return [row | {"strandlog_ratio": ours[row["load"]] / row["mb_per_s"]} for row in rows]


def table(rows):
    columns = COLUMNS | {"strandlog_ratio": "strandlog/this"}
    lines = [["load", "system", "acknowledged", *columns.values()]]
    for row in rows:
        lines.append([row["load"], row["system"], row["acknowledged"], *(f"{row[n]:.2f}" for n in columns)])
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    return "\n".join("  ".join(map(str.rjust, line, widths, strict=True)) for line in lines)


def chart(rows):
    left, width, height = 260, 380, 26
    most = max(row["mb_per_s"] for row in rows)
    parts = []
    for number, row in enumerate(rows):
        top, length = 10 + number * height, width * row["mb_per_s"] / most
        label = escape(f"{row['load']}: {row['system']} ({row['acknowledged']})")
        color = "#1f6feb" if row["system"].startswith("strandlog") else "#8b949e"
        parts += [
            f'<text x="{left - 8}" y="{top + 14}" text-anchor="end">{label}</text>',
            f'<rect x="{left}" y="{top}" width="{length:.0f}" height="{height - 8}" fill="{color}"/>',
            f'<text x="{left + length + 6:.0f}" y="{top + 14}">{row["mb_per_s"]:.0f} MB/s</text>',
        ]
    size = f'width="{left + width + 80}" height="{len(rows) * height + 14}"'
    head = f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="13">'
    return "\n".join([head, f'<rect {size} fill="white"/>', *parts, "</svg>\n"])


def main():
    asked = options()
    try:
        with contextlib.redirect_stdout(sys.stderr):
            rows = measure(asked)
        print(
            json.dumps({"cores": os.cpu_count(), "results": rows}) if asked.output == "json" else table(rows)
        )
        if asked.chart:
            with open(asked.chart, "w") as file:
                file.write(chart(rows))
    except (c.Failed, subprocess.SubprocessError, OSError) as error:
        sys.exit(f"tools/bench: {error}")


if __name__ == "__main__":
    main()
