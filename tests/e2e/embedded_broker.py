#!/usr/bin/env python3
"""Projects outside the checkout run strandlog::broker, and strandlogd takes over their data."""

import pathlib
import re
import shutil
import subprocess
import tempfile

import cases
import cluster as c
import pytest
from cluster import same
from outside_projects import EXAMPLES, commit_working_tree, run


def build_examples(folder, option):
    shutil.copytree(f"{EXAMPLES}/embedded", folder / "source")
    run("cmake", "-G", "Ninja", "-S", f"{folder}/source", "-B", f"{folder}/build", option)
    subprocess.run(["ninja", "-j2", "-C", folder / "build", "cluster_test", "durable_log"], check=True)
    c.require("PASSED  ] 1 test" in run(f"{folder}/build/cluster_test"), "the test did not run")


def grow_and_lose_the_first(directory):
    with c.Cluster(3) as k:
        k.dev("kill", "all")
        k.dev("wipe", "all")
        shutil.rmtree(k.data(1), ignore_errors=True)
        shutil.move(directory, k.data(1))
        k.dev("start", "all")
        k.on_cluster("topic", "set-replicas", "lines", "-r", "3")

        def has_grown():
            partitions = k.partitions("lines") + k.partitions("__groups")
            return all(len(one["replicas"]) == 3 for one in partitions) and not k.json("restore", "status")

        c.wait_for("all have three replicas", has_grown)
        c.wait_for("it is healthy", lambda: k.on_cluster("health", code=None).returncode == 0)
        k.dev("kill", 1)
        k.dev("wipe", 1)
        same(k.on_cluster("cat", "lines", "--timeout=60s").stdout, b"a\nb\nc\n")
        c.require(k.json("offsets", "get", "printer", "--timeout=60s")[0]["offset"] >= 4, "offsets are lost")
        same(k.json("txn", "describe", "durable-log", "--timeout=60s")["state"], "CompleteCommit")


def test_from_the_installed_package():
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        run("cmake", "--install", c.BIN, "--prefix", f"{folder}/prefix")
        symbols = run("nm", "-DC", "--defined-only", str(next(folder.rglob("libstrandlog-broker.so"))))
        ours = [line for line in symbols.splitlines() if "strandlog::" in line or "std::" not in line]
        same(
            [one for one in ours if not re.search(r" T strandlog::(Broker|TestCluster)::[^:(]+[\[(]", one)],
            [],
        )
        build_examples(folder, f"-DCMAKE_PREFIX_PATH={folder}/prefix")
        same(run(f"{folder}/build/durable_log", f"{folder}/data", "a", "b"), "a\nb\n")
        same(run(f"{folder}/build/durable_log", f"{folder}/data", "c"), "c\n")
        grow_and_lose_the_first(folder / "data")


@pytest.mark.long
def test_from_a_git_url():
    with tempfile.TemporaryDirectory() as name:
        commit_working_tree(f"{name}/repository")
        build_examples(pathlib.Path(name), f"-DSTRANDLOG_GIT_URL=file://{name}/repository")


if __name__ == "__main__":
    cases.main(__file__)
