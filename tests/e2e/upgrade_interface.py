#!/usr/bin/env python3
"""What the last release documented, and interface.txt has lost, has an upgrade step.

tools/upgrade-test runs it. E2E_MANUAL names the release's source tree.
"""

import pathlib
import re

import cases
import cluster as c
import pytest

pytestmark = pytest.mark.standalone

# The first pattern that matches a line gives the name that a page would show.
NAMES = (
    r"field \S*?(\w+)(?:\[\])?$",
    r"^symbol .*?(\w+)(?:\[abi:\w+\])?\(",
    r"^columns .*\| (.+) \(table",
    r"column \d+ is (.+)",
    r"^strandlogd flag --(\w+\.[\w.]+)",  # the manual shows it as a setting
    r"^(?:command [^:]+:|\w+ flag)(?: -\w,)? (--[\w-]+)",
    r"^(?:topic config|group config|\w+) ([^:]+)",
)


def without_upgrade_step(lines, manual, changes):
    def shows(text, line):
        name = next(found[1] for pattern in NAMES if (found := re.search(pattern, line)))
        return re.search(rf"(?<![\w-])(strandlog_)?{re.escape(name)}(?![\w-])", text)

    return sorted(line for line in lines if shows(manual, line) and not shows(changes, line))


def interface_of(root):
    return set(pathlib.Path(root, "tests/e2e/interface.txt").read_text().splitlines())


def manual_of(root):
    pages = [page for page in root.glob("docs/**/*.md") if page.parent.name not in ("adr", "design")]
    return "".join(page.read_text() for page in (root / "README.md", *pages))


def test_each_documented_removal_has_an_upgrade_step():
    release = pathlib.Path(c.MANUAL)
    version = re.search(r"^## .*\n", (release / "CHANGELOG.md").read_text(), re.M)[0]
    changes = pathlib.Path(c.ROOT, "CHANGELOG.md").read_text().partition(version)[0]
    changes = re.search(r"^### Upgrade steps\n(.*?)(?=^#|\Z)", changes, re.M | re.S)[1]
    lost = without_upgrade_step(interface_of(release) - interface_of(c.ROOT), manual_of(release), changes)
    c.require(not lost, "the changelog does not name these:\n" + "\n".join(lost))


def test_a_removal_is_noticed_unless_the_changelog_names_it():
    lines = {
        "command produce: --acks default all",
        "event peer-refused",
        "command produce: --no-such default 1",
    }
    manual = manual_of(pathlib.Path(c.MANUAL))
    c.same(without_upgrade_step(lines, manual, "`peer-refused` is gone"), [min(lines)])
    c.require(len(without_upgrade_step(interface_of(c.MANUAL), manual, "")) > 4000, "few lines are found")


if __name__ == "__main__":
    cases.main(__file__)
