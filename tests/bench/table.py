"""One table of the features through their interfaces, each beside its peer or its physical limit.

The kafka rows need a JDK and the jars of tests/compat/clients/pom.xml in KAFKA_LIBS. The data goes to TMPDIR.
"""

import argparse
import contextlib
import os
import signal
import statistics
import sys
from functools import partial
from unittest import mock

from rows import Figures

import cluster as c
import rows_archive
import rows_command
import rows_disk
import rows_kafka
import rows_keys

# Kafka comes last, because its idle brokers would slow the other rows down.
GROUPS = {
    "produce": rows_disk.produce_rows,
    "compaction": rows_disk.compaction_rows,
    "rebuild": rows_disk.rebuild_rows,
    "archive": rows_archive.archive_rows,
    "command": rows_command.command_rows,
    "encryption": rows_command.encryption_rows,
    "keys": rows_keys.key_rows,
    "kafka": rows_kafka.kafka_rows,
}
COLUMNS = ("Per second", "p99, ms", "Brokers' CPU, µs each", "Client's CPU, µs each")


def with_programs(directory, run):
    with mock.patch.object(c, "BIN", directory):
        return run()


def medians(runs):
    columns = zip(*runs, strict=True)
    return Figures(*(None if None in column else statistics.median(column) for column in columns))


def take_turns(row, options):
    """The medians of this build, of the other system, and of a baseline."""
    sides = [row.run, row.run_other]
    if options.baseline:
        sides.append(partial(with_programs, options.baseline, row.run))
    turns = [[run() for run in sides] for _ in range(options.repetitions)]
    return [medians(runs) for runs in zip(*turns, strict=True)]


def number(value):
    return "-" if value is None else f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def cells(row, ours, other, *baselines):
    figures = (
        number(own) + (f" ({number(its)})" if its else "") for own, its in zip(ours, other, strict=True)
    )
    ratios = (f"{ours.rate / one.rate:.2f}" for one in (other, *baselines))
    return (row.feature, row.interface, row.size, row.other, row.unit, *figures, *ratios)


def parse_options():
    parser = argparse.ArgumentParser(prog="tools/bench --all", description=__doc__)
    add = parser.add_argument
    add("--all", action="store_true", help=argparse.SUPPRESS)
    add("--rows", nargs="+", choices=GROUPS, default=list(GROUPS), help="default: all of them")
    add("--repetitions", type=int, default=3, help="default 3")
    add("--duration", type=int, default=5, help="seconds of each timed run (default 5)")
    add("--warm", type=int, default=300, help="least seconds of Kafka's warm-up; 0: none (default 300)")
    add("--baseline", metavar="DIR", type=os.path.abspath, help="an earlier build, which takes turns too")
    options = parser.parse_args()
    if min(options.repetitions, options.duration) < 1 or options.warm < 0:
        parser.error("--repetitions and --duration must be at least 1, and --warm at least 0")
    return options


def main():
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that no broker stays behind
    show = partial(print, file=sys.stdout, flush=True)
    head = ["Feature", "Interface", "Input", "Beside", "Unit", *COLUMNS, "Rate over the other's"]
    head += ["Rate over the baseline's"] if options.baseline else []
    show("|", " | ".join(head), "|\n" + "|---" * len(head) + "|")
    groups = GROUPS | {"kafka": partial(GROUPS["kafka"], warm_seconds=options.warm)}
    with contextlib.redirect_stdout(sys.stderr):
        for name in filter(options.rows.__contains__, groups):
            with contextlib.closing(groups[name](options.duration)) as rows:
                for row in rows:
                    show("|", " | ".join(cells(row, *take_turns(row, options))), "|")


if __name__ == "__main__":
    try:
        main()
    except c.Failed as error:
        sys.exit(f"tools/bench: {error}")
