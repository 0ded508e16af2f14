"""Compares the programs with interface.txt."""

import pathlib

import cluster as c
import expected_differences
import interface_facts

LIST = pathlib.Path(__file__).with_name("interface.txt")


def listed():
    return set(LIST.read_text().splitlines())


def require_kept(promised, facts):
    excused = set(expected_differences.of("interface"))
    lost = sorted(promised - facts - excused)
    c.require(not lost, "programs rely on these, which no longer hold:\n" + "\n".join(lost))


def require_only_grown():
    facts = interface_facts.facts(c.ROOT)
    require_kept(listed(), facts)
    # A busy broker can show more, such as the fields of a condition.
    new = sorted(fact for fact in facts - listed() if not fact.startswith(("run ", "http ")))
    c.require(not new, "run tests/e2e/interface.py --add to promise these too:\n" + "\n".join(new))
