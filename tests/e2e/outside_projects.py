"""Building programs outside the checkout."""

import os
import shutil
import subprocess

import cluster as c

EXAMPLES = os.path.join(c.ROOT, "examples")


def run(*words, **more):
    done = subprocess.run(words, capture_output=True, check=False, timeout=c.DEADLINE * 5, **more)
    c.require(
        done.returncode == 0,
        f"{' '.join(words)}: exit {done.returncode}\n"
        + (done.stdout + done.stderr).decode(errors="replace")[-3000:],
    )
    return done.stdout.decode()


def commit_working_tree(repository):
    """So that the test sees uncommitted changes, too."""
    for name in ("base", "wire", "client", "cmake", "broker", "store", "raft", "tools", "docs"):
        shutil.copytree(os.path.join(c.ROOT, name), os.path.join(repository, name))
    shutil.copy(os.path.join(c.ROOT, "CMakeLists.txt"), repository)
    for words in (
        ("init", "-b", "main"),
        ("add", "."),
        ("-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-m", "all"),
    ):
        run("git", *words, cwd=repository)
