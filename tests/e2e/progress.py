#!/usr/bin/env python3
"""Real clients on their defaults keep working while links between three brokers are cut.

The cut 1to3 drops connections from broker 1 to the peer port of broker 3. Clients reach all brokers.
Each cut gets a new cluster. Each library has three clients running before the cut, three that start
2 s into it, and three that start after 35 s. From any moment in the first --hold seconds, every client
must produce, consume and commit a new record in every partition within 45 s.

The table shows the longest such wait in seconds, as running/early/late. About 3 s means no interruption.
Without arguments, it runs the two cuts that are also cases for pytest.
"""

import argparse
import contextlib
import itertools
import math
import multiprocessing
import multiprocessing.connection
import signal
import subprocess
import sys

import cluster as c
import netns
import pytest
from progress_trial import BROKERS, LIMIT, WAVES, Trial, build_java

EXIT_SKIPPED = 77
LIBRARIES = ["java", "librdkafka", "cpp"]
LINKS = {f"{source}to{target}": (source, target) for source, target in itertools.permutations(BROKERS, 2)}
ISOLATED = ((1, 3), (2, 3), (3, 1), (3, 2))
NO_INBOUND = ((1, 3), (2, 3))


def all_cuts():
    """Every cut that leaves two brokers connected both ways, up to renaming. Those two are 1 and 2."""
    cuts = {}
    for size in range(1, len(ISOLATED) + 1):
        for cut in itertools.combinations(ISOLATED, size):
            renamings = frozenset(
                frozenset((names[source - 1], names[target - 1]) for source, target in cut)
                for names in itertools.permutations(BROKERS)
            )
            cuts.setdefault(renamings, cut)
    return list(cuts.values())


def cut_name(cut):
    return ",".join(f"{source}to{target}" for source, target in cut) or "none"


@pytest.mark.long
@pytest.mark.needs("namespaces")
@pytest.mark.parametrize("cut", [ISOLATED, NO_INBOUND], ids=cut_name)
def test_clients_keep_working(cut):
    Trial(cut, 3, argparse.Namespace(clients=["librdkafka", "cpp"], hold=40, debug=False)).run()


def parse_cut(text):
    try:
        return () if text == "none" else tuple(LINKS[link] for link in text.split(","))
    except KeyError as error:
        raise argparse.ArgumentTypeError(f"{error} is not one of {', '.join(LINKS)}") from None


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    add = parser.add_argument
    add("--full", action="store_true", help="default to all cuts and clients, as tools/test-progress does")
    add("--list", action="store_true", help="print the cuts and exit")
    add("--cuts", nargs="+", type=parse_cut, default=[ISOLATED, NO_INBOUND], metavar="CUT",
        help="such as 1to3,3to1; none is a control without a fault")
    add("--clients", nargs="+", choices=LIBRARIES, default=["librdkafka", "cpp"])
    add("--controller", nargs="+", type=int, choices=BROKERS, default=[3],
        help="repeat each cut with the controller on each of these brokers (default: 3)")
    add("--hold", type=int, default=40, help="minimum seconds of a cut (default: 40, or 60 with --full)")
    add("--jobs", type=int, default=3, help="clusters at a time (default: 3)")
    add("--debug", action="store_true", help="turn on the Kafka clients' debug logs")
    if parser.parse_args().full:
        parser.set_defaults(cuts=all_cuts(), clients=LIBRARIES, hold=60)
    options = parser.parse_args()
    if options.jobs < 1 or options.hold < WAVES["late"]:
        parser.error(f"--jobs must be at least 1, and --hold at least {WAVES['late']}")
    return options


def table_row(cut, controller, cells, result):
    return f"{cut:<21}{controller:<12}{''.join(f'{cell:<19}' for cell in cells)}{result}"


def seconds_text(seconds):
    return {None: "-", math.inf: "stuck"}.get(seconds) or str(math.ceil(seconds))


def run_trial(cut, controller, options):
    """Needs its own process, because namespaces are named after the process ID."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the parent sends SIGTERM instead
    trial, result = Trial(cut, controller, options), "ok"
    with open(trial.k.path("trial.log"), "w", buffering=1) as log, contextlib.redirect_stdout(log):
        try:
            trial.run()
        except (c.Failed, subprocess.SubprocessError, OSError) as error:
            result = f"FAILED, logs in {trial.k.work}\n{error}".replace("\n", "\n    ")
            print(f"cut {cut_name(cut)}, controller {controller}: {result}")
    cells = [
        "/".join(seconds_text(trial.seconds.get((library, wave))) for wave in WAVES)
        for library in options.clients
    ]
    print(table_row(cut_name(cut), controller, cells, result), flush=True)
    sys.exit(0 if result == "ok" else 1)


def run_trials(options):
    """Returns the trials' exit codes."""
    processes = []
    try:
        for controller, cut in itertools.product(options.controller, options.cuts):
            while len(active := multiprocessing.active_children()) >= options.jobs:
                multiprocessing.connection.wait([process.sentinel for process in active])
            process = multiprocessing.get_context("fork").Process(
                target=run_trial, args=(cut, controller, options)
            )
            process.start()
            processes.append(process)
        for process in processes:
            process.join()
    finally:
        for process in multiprocessing.active_children():
            process.terminate()
    return [process.exitcode for process in processes]


def main():
    options = parse_options()
    if options.list:
        print("\n".join(map(cut_name, options.cuts)))
        return 0
    if reason := netns.missing():
        print(f"skipped: no network namespaces here: {reason}")
        return EXIT_SKIPPED
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    netns.remove_leftovers()  # otherwise the trials race to do it
    if "java" in options.clients:
        build_java()
    print(f"Longest wait in seconds (limit {LIMIT}), as {'/'.join(WAVES)} clients")
    print(table_row("cut", "controller", options.clients, "result"), flush=True)
    codes = run_trials(options)
    print(f"{codes.count(0)} passed, {len(codes) - codes.count(0)} failed")
    return 1 if any(codes) else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except c.Failed as failure:
        sys.exit(str(failure))
