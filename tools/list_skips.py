"""Prints the cases that CTest's last run skipped, which it hides in the output of passing tests.

    list_skips.py BUILD_DIRECTORY

With STRANDLOG_FORBID_SKIPS in the environment, an unexpected skip gives exit code 1.
"""

import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path

# These depend on the build or the processor. Any other skip means that the machine lacks something.
EXPECTED_REASONS = {"sanitizers replace malloc", "this is no x86-64 machine"}


def skips(log: str) -> Iterator[tuple[str, str]]:
    """Yields the name and the reason of each skip."""
    test = previous = ""
    for line in filter(None, log.splitlines()):
        if found := re.match(r"\d+/\d+ Test: (\S+)", line):
            test = found[1]
        elif found := re.match(r"SKIPPED \[\d+\] \S+ (.*)", line):  # pytest's summary
            yield test, found[1]
        elif found := re.match(r"\[  SKIPPED \] (\S+).* \(\d+ ms\)", line):
            yield f"{test} {found[1]}", previous
        previous = line


def main() -> int:
    log = Path(sys.argv[1], "Testing/Temporary/LastTest.log")
    found = list(skips(log.read_text(errors="replace")))
    unexpected = sum(reason not in EXPECTED_REASONS for _, reason in found)
    for name, reason in found:
        print(f"skipped {name}: {reason}")
    print(f"{len(found)} cases of CTest's run were skipped, {unexpected} of them unexpectedly")
    return 1 if unexpected and os.environ.get("STRANDLOG_FORBID_SKIPS") else 0


if __name__ == "__main__":
    sys.exit(main())
