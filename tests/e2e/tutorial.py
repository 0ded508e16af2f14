"""Follows a page of the manual as a reader would, and compares the output with the page. manual.py runs it.

All `sh` blocks run in one shell. A `text` block directly after one is its output, with stdout and stderr
together. There, `...` matches any text within a line, or any number of lines if it stands alone. A `python`
block is saved under the name that the text before it gives.
"""

import contextlib
import os
import pathlib
import re
import signal
import subprocess

import cluster as c

STEP = re.compile(r"^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?", re.MULTILINE | re.DOTALL)
PROGRAM = re.compile(r"Save this program as `([\w.]+)`.*?^```python\n(.*?)^```", re.MULTILINE | re.DOTALL)
END_OF_STEP = "-- end of step --"


def lines_of(text):
    """The widths of a table's columns vary with their contents."""
    return [" ".join(line.split()) + "\n" for line in text.splitlines() if line.strip()]


def matches(expected, output):
    pattern = "".join(
        r"(?:.*\n)*" if line == "...\n" else ".*".join(map(re.escape, line.split("...")))
        for line in lines_of(expected)
    )
    return re.fullmatch(pattern, "".join(lines_of(output))) is not None


def run_script(k, script):
    log = pathlib.Path(k.path("output"))
    with log.open("w") as output:
        shell = subprocess.Popen(
            ["bash", "-e", "-o", "pipefail", "-c", script],
            cwd=k.work,
            env={**k.env, "PATH": c.BIN + os.pathsep + k.env["PATH"]},
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
    try:
        with contextlib.suppress(subprocess.TimeoutExpired):
            shell.wait(2 * c.DEADLINE)
    finally:
        if shell.poll() is None:
            os.killpg(shell.pid, signal.SIGKILL)  # with the client that it waits for
        for cluster in pathlib.Path(k.work).glob("*/dev.json"):
            k.run("dev", "down", "--dir", str(cluster.parent), code=None)
    c.require(shell.wait() == 0, f"the shell ended with {shell.returncode} after:\n{log.read_text()}")
    return log.read_text()


def follow(name, upgrade_steps=None):
    """`upgrade_steps` has the changelog's replacements for the page of an earlier release."""
    page = pathlib.Path(c.MANUAL, name).read_text()
    for old, new in (upgrade_steps or {}).items():
        page = page.replace(old, new)
    steps = STEP.findall(page)
    c.require(any(expected for _, expected in steps), f"{name} shows no output")
    k = c.Cluster()  # only for its directory and environment: the page starts the brokers
    k.dir = k.path(".strandlog-dev")
    try:
        for file, source in PROGRAM.findall(page):
            pathlib.Path(k.path(file)).write_text(source)
        script = "".join(f"{commands}echo '{END_OF_STEP}'\n" for commands, _ in steps)
        outputs = run_script(k, script).split(END_OF_STEP + "\n")[:-1]
        wrong = [
            f"{commands}-- printed:\n{output}-- but {name} shows:\n{expected}"
            for (commands, expected), output in zip(steps, outputs, strict=True)
            if expected and not matches(expected, output)
        ]
        c.require(not wrong, "\n".join(wrong))
    except BaseException as error:
        k.forget(error)
        raise
    k.forget(None)
