"""Reads tests/suites.toml, for tools/test, tools/check-release and the weekly workflow.

suites.py --list            prints the table
suites.py --weekly          prints the names of the weekly checks, as JSON
suites.py NAME [ARGUMENT…]  runs a suite
"""

import dataclasses
import json
import os
import pathlib
import shlex
import sys
import time
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[1]
SEEDS_PER_RUN = 500


@dataclasses.dataclass(frozen=True)
class Suite:
    name: str
    about: str
    command: str
    make: str = ""
    release: str | bool = True
    parts: int = 1
    weekly: bool = False

    def release_checks(self) -> dict[str, str]:
        """The commands of tools/check-release, by name."""
        if not self.release:
            return {}
        command = self.release if isinstance(self.release, str) else self.command
        if self.parts == 1:
            return {self.name: command}
        return {f"{self.name}-{part}": command for part in range(1, self.parts + 1)}


def load() -> list[Suite]:
    table = tomllib.loads((ROOT / "tests/suites.toml").read_text())
    return [Suite(name, **fields) for name, fields in table.items()]


def fresh_seed() -> int:
    return time.time_ns() // 10**6 * SEEDS_PER_RUN


def with_seeds(command: str, first: int) -> str:
    return command.replace("{first}", str(first)).replace("{last}", str(first + SEEDS_PER_RUN - 1))


def print_table(suites: list[Suite]) -> None:
    row = "{:<11}{:<15}{:<17}{}"
    print(row.format("SUITE", "MAKE TARGET", "RUNS", "WHAT"))
    for suite in suites:
        runs = ", ".join(when for when in ("release", "weekly") if getattr(suite, when))
        print(row.format(suite.name, suite.make or "-", runs or "-", suite.about))


def main(name: str = "--list", *arguments: str) -> int:
    suites = load()
    if name == "--list":
        print_table(suites)
        return 0
    if name == "--weekly":
        print(json.dumps([check for suite in suites if suite.weekly for check in suite.release_checks()]))
        return 0
    for suite in suites:
        if name and name in (suite.name, suite.make):
            command = " ".join([with_seeds(suite.command, fresh_seed()), *map(shlex.quote, arguments)])
            print(f"tools/test: {command}", file=sys.stderr)
            os.chdir(ROOT)
            os.execvp("bash", ["bash", "-c", command])
    print(f"tools/test: there is no suite {name!r}; tools/test --list shows them", file=sys.stderr)
    return 2


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
