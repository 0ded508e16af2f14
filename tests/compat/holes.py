#!/usr/bin/env python3
"""Nine Kafka clients read logs with each kind of hole, and get exactly the written records.

A program takes the servers and several runs, each as ISOLATION:TOPIC:OFFSET with its own consumer. It
prints `RUN ready`, and then `RUN OFFSET HEX` for each record. A client that tells when it has reached the
end of the partition prints `RUN end`. Any other line is an error.
"""

import contextlib
import functools
import os
import subprocess
import tempfile
import time
import types

import pytest
from peers import DOWNLOADS, SOURCES, c, cases, java, kafka_node

# isort: split
import confluent_kafka.admin
import hole_histories as holes

PYTHON = [DOWNLOADS / "venv/bin/python", SOURCES / "read_holes.py"]
GO = DOWNLOADS / "go/read_holes"
CLIENTS = {
    "java": java(SOURCES / "ReadHoles.java"),
    "librdkafka": [*PYTHON, "librdkafka"],
    "franz-go": [GO, "franz-go"],
    "sarama": [GO, "sarama"],
    "kafka-go": [GO, "kafka-go"],
    # This release does not run on a current Python.
    "kafka-python-2.0": ["env", f"PYTHONPATH={DOWNLOADS}/old", "/usr/bin/python3", PYTHON[1], "kafka-python"],
    "kafka-python": [*PYTHON, "kafka-python"],
    "aiokafka": [*PYTHON, "aiokafka"],
    "kafkajs": ["node", "--no-warnings", SOURCES / "read_holes.js"],
}
TELL_THE_END = ("java", "librdkafka")
SETTLE_SECONDS = 3  # for several fetches at the end of the log


class Reader:
    def __init__(self, stack, name, servers, histories):
        levels = ("uncommitted",) if name == "kafka-python-2.0" else ("uncommitted", "committed")
        self.name = name
        self.runs = {
            f"{level}:{history.topic}:{start}": (history, start)
            for level in levels
            for history in histories
            for start in history.starts()
        }
        self.output = stack.enter_context(tempfile.NamedTemporaryFile("r"))  # noqa: SIM115
        with open(self.output.name, "a") as output:
            self.process = subprocess.Popen(
                [*CLIENTS[name], servers, *self.runs],
                stdout=output,
                env=os.environ | {"NODE_PATH": str(DOWNLOADS / "node_modules")},
            )
        stack.callback(self.process.wait)
        stack.callback(self.process.kill)

    def printed(self, run):
        self.output.seek(0)
        lines = self.output.read().splitlines()
        return [line.split(" ", 1)[1] for line in lines if line.startswith(run + " ")]

    def records(self, run):
        return [line for line in self.printed(run) if line not in ("ready", "end")]

    def expected(self, run):
        history, start = self.runs[run]
        return [f"{offset} {value.encode().hex()}" for offset, value in history.records_from(start)]

    def unfinished(self):
        c.require(self.process.poll() is None, f"{self.name} has exited")
        signs = {"ready", "end"} if self.name in TELL_THE_END else {"ready"}
        return [run for run in self.runs if not signs | set(self.expected(run)) <= set(self.printed(run))]


def await_readers(readers):
    with contextlib.suppress(c.Failed):
        c.wait_for("all records", lambda: not any(reader.unfinished() for reader in readers), deadline=120)
    stuck = {reader.name: reader.unfinished() for reader in readers}
    c.same({name: runs for name, runs in stuck.items() if runs}, {})
    time.sleep(SETTLE_SECONDS)


def read_all(k, histories):
    """Returns what each client has printed beyond the written records."""
    with contextlib.ExitStack() as stack:
        readers = [Reader(stack, name, k.kafka_servers, histories) for name in CLIENTS]
        await_readers(readers)
        for history in histories:
            history.write(k, "next")
        await_readers(readers)
        others = {}
        for reader in readers:
            for run in reader.runs:
                got, expected = reader.records(run), reader.expected(run)
                c.same([line for line in got if line in expected], expected, f"{reader.name}, {run}")
                others[reader.name, run] = [line for line in got if line not in expected]
        return {cell: lines for cell, lines in others.items() if lines}


@functools.cache
def markers_delivered_by_kafka():
    """The cells in which a client takes a real Kafka's final transaction marker for a record."""
    with kafka_node() as address:
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": address})
        admin.create_topics([confluent_kafka.admin.NewTopic("end", 1, 1)])["end"].result(c.DEADLINE)
        kafka = types.SimpleNamespace(kafka_servers=address, partitions=lambda _: [{"end": 4}])
        history = holes.History("end", hole=range(3, 4))
        history.write(kafka, "one", "two")
        history.write(kafka, "last", outcome="commit")
        return set(read_all(kafka, [history]))


@pytest.mark.parametrize("kind", holes.KINDS)
def test_every_client_gets_the_written_records(kind):
    with holes.KINDS[kind]() as (k, histories):
        others = read_all(k, histories)
    if kind == "compacted-transactions":
        for cell in markers_delivered_by_kafka():
            assert [line.split()[0] for line in others.pop(cell, ["3"])] == ["3"]
    assert others == {}


if __name__ == "__main__":
    cases.main(__file__)
