"""What a case that fails leaves for the person who must find the cause."""

import pathlib
import re
import shutil
import subprocess
import sys

import cases
import cluster as c
import pytest

FAILING = {
    "in_a_block": "def test_it():\n    with c.Cluster(2):\n        c.same(1, 2)\n",
    "with_a_fixture": "def test_it(command_cluster):\n    c.same(1, 2)\n",
}


@pytest.mark.parametrize("kind", FAILING)
def test_a_failure_shows_the_logs_and_stops_the_brokers(kind, tmp_path):
    (tmp_path / "failing.py").write_text("import cluster as c\n" + FAILING[kind])
    shutil.copy(f"{c.ROOT}/tests/conftest.py", tmp_path)
    words = [sys.executable, "-m", "pytest", "-c", f"{c.ROOT}/pytest.ini", "-p", "no:cacheprovider"]
    done = subprocess.run([*words, tmp_path / "failing.py"], capture_output=True, text=True, check=False)
    c.same(done.returncode, 1, done.stdout + done.stderr)
    c.require("got 1, wanted 2" in done.stdout, done.stdout)
    kept = pathlib.Path(re.search("^kept: (.*)", done.stdout, re.MULTILINE)[1])
    for broker in (1, 2):
        last = (kept / f"cluster/broker-{broker}.log").read_text().splitlines()[-1]
        c.require(last in done.stdout and "stopped" in last, f"{last}\n{done.stdout}")
    shutil.rmtree(kept)


if __name__ == "__main__":
    cases.main(__file__)
