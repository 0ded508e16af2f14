#!/usr/bin/python3
"""What programs can rely on may only grow. interface.txt lists it.

interface.py                    compares the programs with the list
interface.py --add [SOURCE]     adds their new facts to the list, and never removes one
interface.py --print [SOURCE]   prints their facts

SOURCE is the tree from which the programs in STRANDLOG_BIN were built, if that is not this one.
"""

import contextlib
import pathlib
import sys
import tempfile

import cases
import cluster as c
import interface_facts
from interface_list import LIST, listed, require_only_grown


def test_the_interface_only_grows():
    require_only_grown()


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
    if sys.argv[1:2] in (["--add"], ["--print"]):
        with contextlib.redirect_stdout(sys.stderr):
            found = interface_facts.facts(sys.argv[2] if sys.argv[2:] else c.ROOT)
        if sys.argv[1] == "--add":
            LIST.write_text("".join(f"{fact}\n" for fact in sorted(found | listed())))
        else:
            print(*sorted(found), sep="\n")
    else:
        cases.main(__file__)
