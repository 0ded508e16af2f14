#!/usr/bin/env python3
"""interface.txt is a snapshot of what programs can rely on, so that no change goes unnoticed.

interface.py            compares the programs with it
interface.py --update   writes it again
"""

import pathlib
import sys
import tempfile

import cases
import cluster as c
import interface_facts

SNAPSHOT = pathlib.Path(__file__).with_name("interface.txt")


def test_the_snapshot_is_current():
    facts, listed = interface_facts.facts(), set(SNAPSHOT.read_text().splitlines())
    # A busy broker can show more, such as the fields of a condition.
    new = [f"+ {fact}" for fact in sorted(facts - listed) if not fact.startswith(("run ", "http "))]
    gone = [f"- {fact}" for fact in sorted(listed - facts)]
    advice = "run tests/e2e/interface.py --update; a documented line that goes needs an upgrade step"
    c.require(not new and not gone, "\n".join([advice, *new, *gone]))


def test_a_moved_column_is_noticed_and_an_appended_one_is_not():
    def headers(columns):
        (tree / "tools/cli/a.cc").write_text(f"Table table({{{columns}}});")
        return set(interface_facts.of_table_headers())

    with tempfile.TemporaryDirectory() as directory:
        tree = interface_facts.reference_sources.ROOT = pathlib.Path(directory)
        (tree / "tools/cli").mkdir(parents=True)
        released = headers('"TOPIC", "LAST RECORD", "STATE"')
        c.require(released < headers('"TOPIC", "LAST RECORD", "STATE",\n "ARCHIVE"'), "it cannot grow")
        for changed in ('"TOPIC", "LAST RECORD", "ARCHIVE", "STATE"', '"LAST RECORD", "TOPIC", "STATE"'):
            c.require(released - headers(changed), f"{changed} passes")


if __name__ == "__main__":
    if sys.argv[1:] == ["--update"]:
        SNAPSHOT.write_text("".join(f"{fact}\n" for fact in sorted(interface_facts.facts())))
    else:
        cases.main(__file__)
