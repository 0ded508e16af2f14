"""What everyday traffic costs: Java clients on their defaults, small keyed records, many partitions.

This build, an optional earlier one, and a warm Kafka that does not flush run in turns. It needs a JDK, and
Kafka's jars in KAFKA_LIBS or KAFKA_HOME/libs.
"""

import argparse
import contextlib
import os
import pathlib
import shutil
import signal
import statistics
import sys
import time
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import kafka_peer
import peer_systems
import processes
import workload
from workload import Driver, Traffic


class Load(NamedTuple):
    partitions: int
    traffic: Traffic
    is_headline: bool = True  # runs by default, and against Kafka


LOADS = {
    "keyed": Load(100, Traffic(rate=5000, members=2)),
    "services": Load(100, Traffic(rate=600, producers=30, members=5)),
    "fanout": Load(6, Traffic(rate=200, record_bytes=1024, groups=10)),
    "sparse": Load(1000, Traffic(rate=200)),
    "keyed-max": Load(100, Traffic(rate=0, members=2)),
    "sparse-100": Load(100, Traffic(rate=200), is_headline=False),
    "sparse-10000": Load(10000, Traffic(rate=200), is_headline=False),
}
BUILD, BASELINE, KAFKA = "This build", "Baseline", "Kafka"
BROKERS_CPU, LOOPS_CPU = "brokers' CPU µs/record", "loops' CPU µs/record"
CLIENTS_CPU = "clients' CPU µs/record"
WARM_UP_SECONDS = 15  # of one run
KAFKA_DELETES_PER_SECOND = 200  # partitions
NEEDS_JAVA = (
    "everyday traffic needs a JDK 25 and Kafka 4's jars: "
    "unpack a release from https://kafka.apache.org/downloads and set KAFKA_LIBS to its libs directory"
)

Figures = dict[str, float]
Clocks = dict[str, Callable[[], float]]  # CPU microseconds so far, by figure
System = Callable[[Load, int], Figures]


def cpu_microseconds(pids: list[int]) -> float:
    return 1e6 * float(sum(map(processes.cpu_seconds, pids)))


def loops_microseconds(pids: list[int]) -> float:
    return float(sum(used for pid in pids for name, used, _ in processes.threads(pid) if name == "loop"))


def measure(driver: Driver, load: Load, seconds: int, clocks: Clocks, servers: str, topic: str) -> Figures:
    marks: list[tuple[float, Figures]] = []
    clocks = {**clocks, CLIENTS_CPU: partial(cpu_microseconds, [driver.jvm.pid])}

    def mark() -> None:
        marks.append((time.monotonic(), {name: read() for name, read in clocks.items()}))

    result = driver.run(servers, topic, seconds, load.traffic, mark)
    c.require(result.records_per_s, "no record arrived in the measured time; try a longer --duration")
    (began, before), (ended, after) = marks
    records = result.records_per_s * (ended - began)
    costs = {name: (after[name] - before[name]) / records for name in clocks}
    return {
        "records/s": result.records_per_s,
        "p50 ms": result.p50_ms,
        "p99 ms": result.p99_ms,
        **costs,
        "clients' pauses ms": result.pauses_ms,
        "clients' longest pause ms": result.longest_pause_ms,
    }


def on_build(driver: Driver, programs: str, load: Load, seconds: int) -> Figures:
    with peer_systems.Build(programs) as k:
        k.on_cluster("topic", "create", "bench", "-p", str(load.partitions), "--timeout", "120s")
        pids = [k.pid(node) for node in peer_systems.NODES]
        clocks: Clocks = {
            BROKERS_CPU: partial(cpu_microseconds, pids),
            LOOPS_CPU: partial(loops_microseconds, pids),
        }
        return measure(driver, load, seconds, clocks, k.kafka_servers, "bench")


def on_kafka(driver: Driver, kafka: peer_systems.Kafka, load: Load, seconds: int) -> Figures:
    clocks: Clocks = {BROKERS_CPU: partial(cpu_microseconds, kafka.pids)}
    work = partial(measure, driver, load, seconds, clocks)
    figures: Figures = kafka_peer.on_kafka(kafka, work, load.partitions)
    # Kafka deletes and writes back in the background. The next system must not pay for that.
    time.sleep(1 + load.partitions / KAFKA_DELETES_PER_SECOND)
    os.sync()
    return figures


def warm_up(kafka: System, least_seconds: int) -> None:
    print(f"warming Kafka up for {least_seconds} s, and then until its rate stops rising")
    kafka(LOADS["fanout"], least_seconds)  # many small requests compile the hot paths soonest
    peer_systems.until_steady(lambda: kafka(LOADS["keyed-max"], WARM_UP_SECONDS)["records/s"], "records/s")


def start_systems(stack: contextlib.ExitStack, options: argparse.Namespace) -> dict[str, System]:
    # The default collector's concurrent threads would compete with the brokers.
    driver = stack.enter_context(workload.driver("-XX:+UseParallelGC", heap="2g"))
    systems: dict[str, System] = {BUILD: partial(on_build, driver, c.BIN)}
    if options.baseline:
        systems[BASELINE] = partial(on_build, driver, options.baseline)
    if not options.no_kafka and any(LOADS[name].is_headline for name in options.loads):
        kafka = stack.enter_context(peer_systems.Kafka())
        kafka.launch(0)
        systems[KAFKA] = partial(on_kafka, driver, kafka)
        if options.warm:
            warm_up(systems[KAFKA], options.warm)
    return systems


def take_turns(
    name: str, systems: dict[str, System], options: argparse.Namespace
) -> dict[str, list[Figures]]:
    load = LOADS[name]
    runs: dict[str, list[Figures]] = {system: [] for system in systems if load.is_headline or system != KAFKA}
    for turn in range(-options.warm_up_turns, options.repetitions):
        for system, measured in runs.items():
            figures = systems[system](load, options.duration)
            text = ", ".join(f"{number(value)} {figure}" for figure, value in figures.items())
            print(f"{name}, {'warm-up' if turn < 0 else f'turn {turn + 1}'}, {system}: {text}")
            if turn >= 0:
                measured.append(figures)
    return runs


def number(value: float) -> str:
    return f"{value:.0f}" if value >= 100 else f"{value:.3g}"


def print_table(results: dict[str, dict[str, list[Figures]]]) -> None:
    print("| Load | Figure | System | Median | Over the baseline | Over Kafka | Runs |\n" + "|---" * 7 + "|")
    for name, runs in results.items():
        for figure in runs[BUILD][0]:
            values = {system: [r[figure] for r in own] for system, own in runs.items() if figure in own[0]}
            medians = {system: statistics.median(singles) for system, singles in values.items()}
            for system, median in medians.items():
                ratios = (
                    f"{median / medians[other]:.2f}" if other != system and medians.get(other) else ""
                    for other in (BASELINE, KAFKA)
                )
                singles = ", ".join(map(number, values[system]))
                print("|", " | ".join((name, figure, system, number(median), *ratios, singles)), "|")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/bench --everyday", description=__doc__)
    headline = [name for name, load in LOADS.items() if load.is_headline]
    add = parser.add_argument
    add("--everyday", action="store_true", help=argparse.SUPPRESS)
    add("--loads", nargs="+", choices=LOADS, default=headline, help=f"default {' '.join(headline)}")
    add("--repetitions", type=int, default=3, help="default 3")
    add("--duration", type=int, default=30, help="measured seconds of each run (default 30)")
    add("--warm-up-turns", type=int, default=1, help="unmeasured turns of each load (default 1)")
    add("--baseline", metavar="DIR", type=os.path.abspath, help="an earlier build")
    add("--warm", type=int, default=300, help="least seconds of Kafka's warm-up; 0: none (default 300)")
    add("--no-kafka", action="store_true", help="start no Kafka brokers; the clients still need the jars")
    options = parser.parse_args()
    if min(options.repetitions, options.duration) < 1 or min(options.warm, options.warm_up_turns) < 0:
        parser.error("--repetitions and --duration must be at least 1, --warm and --warm-up-turns at least 0")
    for program in ("strandlog", "strandlogd"):
        if options.baseline and not shutil.which(program, path=options.baseline):
            parser.error(f"{options.baseline} has no {program}")
    return options


def can_run_clients() -> bool:
    """Java compiles Workload.java at its start, which not every runtime can."""
    if not peer_systems.kafka_jars():
        return False
    try:
        return "jdk.compiler" in peer_systems.output_of("java", "--list-modules")
    except c.Failed:
        return False


def main() -> None:
    options = parse_options()
    if not can_run_clients():
        c.require(len(sys.argv) == 1, NEEDS_JAVA)
        print(f"tools/bench: {NEEDS_JAVA}. Running --batches instead.", file=sys.stderr, flush=True)
        os.execv(sys.executable, [sys.executable, str(pathlib.Path(__file__).with_name("bench.py"))])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that no broker stays behind
    with contextlib.redirect_stdout(sys.stderr), contextlib.ExitStack() as stack:
        systems = start_systems(stack, options)
        results = {name: take_turns(name, systems, options) for name in options.loads}
    print_table(results)


if __name__ == "__main__":
    try:
        main()
    except c.Failed as error:
        sys.exit(f"tools/bench: {error}")
