"""Drives Workload.java, which runs Kafka's Java clients in one JVM for all runs."""

import contextlib
import pathlib
import subprocess
from collections.abc import Callable, Iterator
from typing import NamedTuple

import cluster as c
import peer_systems


class Traffic(NamedTuple):
    """The last fields of Workload.Run, in its order."""

    rate: int
    record_bytes: int = 200
    producers: int = 1
    groups: int = 1
    members: int = 1
    is_bulk: bool = False


class Result(NamedTuple):
    records_per_s: float
    p50_ms: float
    p99_ms: float
    p999_ms: float
    pauses_ms: float
    longest_pause_ms: float


class Driver:
    def __init__(self, jvm: subprocess.Popen[str]) -> None:
        self.jvm = jvm

    def run(
        self, servers: str, topic: str, seconds: int, traffic: Traffic, mark: Callable[[], None] | None = None
    ) -> Result:
        """Calls `mark` when the measured time begins, and when it ends."""
        assert self.jvm.stdout
        print(servers, topic, seconds, *traffic, file=self.jvm.stdin, flush=True)
        for word in ("begin", "end"):
            line = self.jvm.stdout.readline().strip()
            c.require(line == word, f"the Java clients failed: {line or 'see above'}")
            if mark:
                mark()
        figures = self.jvm.stdout.readline().split()
        c.require(figures, "the Java clients failed")
        return Result(*map(float, figures))


@contextlib.contextmanager
def driver(*jvm_options: str, heap: str = "512m") -> Iterator[Driver]:
    source = pathlib.Path(__file__).with_name("Workload.java")
    java, *arguments = peer_systems.java(str(source), heap=heap)
    command = [java, *jvm_options, *arguments]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as jvm:
        try:
            yield Driver(jvm)
        finally:
            jvm.kill()
