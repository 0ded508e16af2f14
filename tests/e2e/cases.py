"""Lets a test file run as a program, through pytest: FILE [--list | CASE...] [PYTEST OPTION...].

A case is named by its function without `test_`, or by the ID of its parameter.
"""

import itertools
import sys

import cluster as c
import pytest


def name_of(item):
    return item.callspec.id if hasattr(item, "callspec") else item.name.removeprefix("test_")


class NamedCases:
    """A pytest plugin."""

    def __init__(self, names, only_lists):
        self.names, self.only_lists = set(names), only_lists

    def pytest_collection_modifyitems(self, items):
        def names_of(item):
            return {name_of(item), item.originalname.removeprefix("test_")}

        if unknown := self.names.difference(*map(names_of, items)):
            raise pytest.UsageError(f"no such case: {', '.join(sorted(unknown))}; --list shows them")
        if self.names:
            items[:] = [item for item in items if names_of(item) & self.names]
        if self.only_lists:
            print(*map(name_of, items), sep="\n")

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self, item):
        """Gives tools/accept the outcome of each case."""
        self.reports = []
        c.note(row=name_of(item))
        yield
        c.note(
            held=bool(self.reports) and all(report.passed for report in self.reports),
            skipped=any(report.skipped for report in self.reports),
            seconds=sum(report.duration for report in self.reports),
        )

    def pytest_runtest_logreport(self, report):
        self.reports.append(report)


def main(*files):
    words = sys.argv[1:]
    names = list(itertools.takewhile(lambda word: not word.startswith("-"), words))
    options = ["-v", "-s", *words[len(names) :]]
    only_lists = words == ["--list"]
    if only_lists:
        options = ["-s", "--collect-only", "-p", "no:terminal", "-o", "addopts="]
    sys.exit(pytest.main([*options, *map(str, files)], [NamedCases(names, only_lists)]))
