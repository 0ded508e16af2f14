#!/usr/bin/python3
"""Runs the last release's own tests against today's programs and headers; tools/upgrade-test starts it.

STRANDLOG_OLD_BIN is the build directory inside the release's source tree.
"""

import concurrent.futures
import os
import pathlib
import re
import subprocess
import tempfile

import cases
import cluster as c
import expected_differences
import interface_list
import pytest

pytestmark = pytest.mark.standalone

OLD_BIN = pathlib.Path(os.environ["STRANDLOG_OLD_BIN"])
OLD = OLD_BIN.parent
# Those about the command, HTTP, Kafka and the installed library. The others test durability and repair.
SCRIPTS = re.compile(
    r"command.*|http.*|kafka.*|installed|archives|backups|compaction|decoding|groups|links|operations|"
    r"queues|queue_defaults|readers|security|transactions"
)


def run(*words, **more):
    return subprocess.run(
        words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **more
    )


def require_expected(program, failures):
    """`failures` has the output of each failed case."""
    expected = {name for name in expected_differences.of("tests") if program(name.split()[0])}
    for name, output in failures.items():
        print(f"   expected: {name}" if name in expected else f"-- {name}\n{output[-3000:]}", flush=True)
    c.require(set(failures) <= expected, f"these differ: {sorted(set(failures) - expected)}")
    c.require(expected <= set(failures), f"these no longer differ: {sorted(expected - set(failures))}")


def failures_of_script(name):
    long_cases = re.findall(r"^[a-z]\w* (\w+)", (OLD / "tests/e2e/long_cases.txt").read_text(), re.M)
    environment = os.environ | {"STRANDLOG_BIN": c.BIN, "E2E_WITHOUT": ":".join(long_cases)}
    done = run("/usr/bin/python3", OLD / f"tests/e2e/{name}.py", env=environment)
    summaries = re.findall(r"^\d+ passed.*", done.stdout, re.M)
    print(f"   {name}: {summaries[-1] if summaries else 'no summary'}", flush=True)
    failed = dict(re.findall(r"^FAILED (\w+): (.*?)^(?:== |\d+ passed)", done.stdout, re.M | re.S))
    if not failed and (done.returncode != 0 or not summaries):
        failed = {"as a whole": done.stdout}
    return {f"{name} {case}": output for case, output in failed.items()}


def test_its_scripts_pass():
    rows = re.findall(r"set\(rows ([^)]*)\)", (OLD / "tests/e2e/CMakeLists.txt").read_text())
    names = list(filter(SCRIPTS.fullmatch, rows[-1].split()))
    c.require("command" in names, f"cannot find the release's scripts: {names}")
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        failures = {
            name: text for found in pool.map(failures_of_script, names) for name, text in found.items()
        }
    require_expected(SCRIPTS.fullmatch, failures)


def test_its_library_tests_pass():
    with tempfile.TemporaryDirectory() as work:
        unit, program = pathlib.Path(work, "all.cc"), f"{work}/library_test"
        unit.write_text("".join(f'#include "{path}"\n' for path in sorted(OLD.glob("tests/library/*.cc"))))
        folders = (f"{c.BIN}/client", f"{c.BIN}/broker/embedded")
        built = run(
            *("c++", "-std=c++20", unit, "-o", program, f'-DSTRANDLOG_SOURCE_DIR="{OLD}"'),
            *(f"-I{c.ROOT}/client/include", f"-I{c.ROOT}/broker/include", f"-I{OLD}"),
            *(f"-L{folder}" for folder in folders),
            *(f"-Wl,-rpath,{folder}" for folder in folders),
            *("-lstrandlog-broker", "-lstrandlog", "-lrocksdb", "-lgmock", "-lgtest", "-lgtest_main"),
        )
        c.require(built.returncode == 0, built.stdout[-3000:])
        done = run(program)
    summary = re.search(r"^\[  PASSED  \] .*", done.stdout, re.M)
    c.require(summary, done.stdout[-3000:])
    print(f"   {summary[0]}", flush=True)
    failed = re.findall(r"^\[ RUN +\] (\S+)\n((?:(?!\[ RUN).)*?)^\[  FAILED  \] \1", done.stdout, re.M | re.S)
    require_expected("library_test".__eq__, {f"library_test {case}": output for case, output in failed})


def test_its_interface_is_in_the_list():
    """So no line can be deleted from the list to make tools/test pass."""
    words = ("/usr/bin/python3", f"{c.ROOT}/tests/e2e/interface.py", "--print", OLD)
    released = subprocess.check_output(words, text=True, env=os.environ | {"STRANDLOG_BIN": str(OLD_BIN)})
    interface_list.require_kept(set(released.splitlines()), interface_list.listed())
    interface_list.require_only_grown()


if __name__ == "__main__":
    cases.main(__file__)
