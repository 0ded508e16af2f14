#!/usr/bin/env python3
"""Current Kafka clients, on their defaults.

Each program creates a topic, aborts one transaction, and commits the numbers 0 to 99 in another. It
then reads them in a group, prints them, and commits its offsets.
"""

import os
import subprocess

import pytest
from peers import DOWNLOADS, SOURCES, c, cases, java

JAVA = java(str(SOURCES / "RoundTrip.java"))
PYTHON = [DOWNLOADS / "venv/bin/python", SOURCES / "round_trip.py"]
PROGRAMS = {
    "java": (JAVA, "classic"),
    "java-848": (JAVA, "consumer"),
    "librdkafka": (PYTHON, "classic"),
    "librdkafka-848": (PYTHON, "consumer"),
    "kafka-python": (PYTHON,),
    "franz-go": ([DOWNLOADS / "go/round_trip"],),
    "kafkajs": (["node", SOURCES / "round_trip.js"],),
}


def round_trip(name, program, *arguments):
    with c.Cluster() as k:
        done = subprocess.run(
            [*program, k.kafka_servers, name, *arguments],
            env=os.environ | {"NODE_PATH": str(DOWNLOADS / "node_modules")},
            capture_output=True,
            text=True,
            timeout=c.DEADLINE,
            check=False,
        )
        c.require(done.returncode == 0, done.stderr[-2000:])
        c.require(sorted(done.stdout.split()) == sorted(map(str, range(100))), done.stdout)
        committed = sum(one["offset"] for one in k.json("offsets", "get", name))
        c.require(committed > 100, f"the group's offsets add up to {committed}")


@pytest.mark.parametrize("name", PROGRAMS)
def test_round_trip(name):
    round_trip(name, *PROGRAMS[name])


if __name__ == "__main__":
    cases.main(__file__)
