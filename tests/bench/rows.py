"""What a row of tools/bench --all is, and how its runs are metered."""

import pathlib
import resource
import sys
import time
from collections.abc import Callable
from typing import NamedTuple

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import processes


class Figures(NamedTuple):
    """The rate is in the row's units per second, and the CPU times are microseconds per unit."""

    rate: float
    p99_ms: float | None = None
    brokers_us: float | None = None
    client_us: float | None = None


class Row(NamedTuple):
    feature: str
    interface: str
    size: str
    unit: str
    run: Callable[[], Figures]  # with the programs in cluster.BIN
    other: str
    run_other: Callable[[], Figures]


class Meter:
    """Time and CPU time in a `with` block, of the brokers and of the clients that end in it."""

    def __init__(self, pids: list[int]) -> None:
        self.pids = pids
        self.before = self.read()

    def read(self) -> tuple[float, float, float]:
        clients = resource.getrusage(resource.RUSAGE_CHILDREN)
        brokers = sum(map(processes.cpu_seconds, self.pids))
        return time.monotonic(), brokers, clients.ru_utime + clients.ru_stime

    def figures(self, units: float, rate: float | None = None, p99_ms: float | None = None) -> Figures:
        """A client that warms up first gives its own `rate`."""
        seconds, brokers, client = self.used
        return Figures(rate or units / seconds, p99_ms, 1e6 * brokers / units, 1e6 * client / units or None)

    def __enter__(self) -> Meter:
        return self

    def __exit__(self, *_: object) -> None:
        self.used = [now - then for now, then in zip(self.read(), self.before, strict=True)]


def meter_of(k) -> Meter:
    return Meter([k.pid(broker) for broker in range(1, k.brokers + 1)])


def records_in(k, topic: str) -> int:
    return sum(partition["end"] for partition in k.partitions(topic))
