#!/usr/bin/env python3
"""A Java exactly-once pipeline continues after the loss of two disks, and of all three."""

import pathlib
import subprocess

import pytest
from peers import c, cases, java

# isort: split
import state_steps

PIPELINE = pathlib.Path(__file__).with_name("clients") / "Pipeline.java"


def pipeline(k, end, size):
    done = subprocess.run(
        java(PIPELINE, k.kafka_servers, end, size), capture_output=True, text=True, timeout=120, check=False
    )
    c.require(done.returncode == 0, done.stderr[-3000:])


@pytest.mark.parametrize("works_after_the_point", [False, True], ids=["exact", "later"])
def test_java_continues_without_two_disks(works_after_the_point):
    state_steps.lose_two_disks(pipeline, works_after_the_point)


def test_java_continues_without_all_disks():
    state_steps.lose_all_disks(pipeline)


if __name__ == "__main__":
    cases.main(__file__)
