#!/usr/bin/env python3
"""Completion in bash, zsh and fish, each in a terminal, and the output of a narrow one."""

import fcntl
import os
import pty
import re
import select
import struct
import subprocess
import termios

import cases
import cluster as c
import pytest

ODD_GROUP = "odd $(touch hacked) a:b"
SHELLS = {
    "bash": (["bash", "--norc", "--noprofile", "-i"], "source <(strandlog completion bash)"),
    "zsh": (["zsh", "-f", "-i"], "autoload -U compinit; compinit -u -D; source <(strandlog completion zsh)"),
    "fish": (["fish", "--no-config", "-i"], "strandlog completion fish | source"),
}


class Terminal:
    def __init__(self, k, words, columns=200):
        self.main, other = pty.openpty()
        fcntl.ioctl(other, termios.TIOCSWINSZ, struct.pack("HHHH", 24, columns, 0, 0))
        env = k.env | {"PATH": f"{c.BIN}:{k.env['PATH']}", "TERM": "xterm", "HOME": k.work}
        self.process = subprocess.Popen(
            ["setsid", "--ctty", *words], stdin=other, stdout=other, stderr=other, env=env, cwd=k.work
        )
        k.started.append(self.process)
        os.close(other)
        self.shown = b""

    def read(self):
        """False once the program has ended."""
        try:
            while select.select([self.main], [], [], 0.05)[0]:
                self.shown += os.read(self.main, 65536)
        except OSError:
            return False
        return True

    def type(self, keys):
        os.write(self.main, keys.encode())

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.main)


@pytest.fixture(scope="module")
def k():
    with c.Cluster(1) as cluster:
        cluster.on_cluster("topic", "create", "orders", "a-topic-with-a-name-" + "that-is-long-" * 6)
        cluster.on_cluster("queue", "create", "mailer", "--topic", "orders")
        for group in ("billing", ODD_GROUP, "sly;touch hacked"):
            cluster.on_cluster("offsets", "set", group, "orders", "--to", "start", "--yes")
        cluster.run("profile", "create", "staging", "-s", cluster.servers)
        open(cluster.path("topics.yaml"), "w").close()
        yield cluster


def candidates(k, *words):
    return k.run("__complete", "bash", *words).stdout.decode().split()


def test_commands_and_options_are_completed(k):
    c.same(sorted(candidates(k, "top")), ["top", "topic"])
    c.same(candidates(k, "-s", "a", ":", "1", "bro"), ["broker"])
    c.same(sorted(candidates(k, "restore", "")), ["discard", "force", "pause", "plan", "resume", "status"])
    c.same(candidates(k, "partition", "st"), ["status"])
    c.same(candidates(k, "cluster", "config", ""), ["list", "set", "unset"])
    c.same(candidates(k, "--key-file", "x", "topic", "und"), ["undelete"])
    c.same(candidates(k, "cluster", "init", "--se"), ["--server"])
    c.same(candidates(k, "produce", "x", "--wait"), ["--wait-timeout"])
    c.same(candidates(k, "topic", "set-replicas", "x", "--un"), [])
    c.same(candidates(k, "topic", "create", "ord"), [])
    c.same(candidates(k, "help", "topic", "und"), ["undelete"])
    c.same(candidates(k, "-s", "127.0.0.1", ":", "1", "cat", ""), [])


@pytest.mark.parametrize("shell", SHELLS)
def test_a_shell_completes_names(k, shell):
    """The completed line runs with a stand-in for the program, which writes down its arguments."""
    words, setup = SHELLS[shell]
    with open(k.path("record"), "w") as script:
        script.write('#!/bin/sh\nshift; printf "%s|" "$@" > new; mv new arguments\n')
    os.chmod(k.path("record"), 0o700)
    terminal = Terminal(k, words)

    def enter(keys):
        if os.path.exists(k.path("arguments")):
            os.remove(k.path("arguments"))
        terminal.type(keys + "\x01./record \r")
        c.wait_for(keys, lambda: terminal.read() and os.path.exists(k.path("arguments")), quietly=True)
        with open(k.path("arguments")) as file:
            return file.read()

    try:
        terminal.type(setup + "\r")
        c.same(enter("strandlog ready"), "ready|")
        for keys, wanted in (
            ("topi\tdesc\tord\t", "topic|describe|orders|"),
            (f"-s {k.servers} group describe bil\t", f"-s|{k.servers}|group|describe|billing|"),
            ("group describe od\t", f"group|describe|{ODD_GROUP}|"),
            ("queue pause ma\t", "queue|pause|mailer|"),
            ("--profile sta\thea\t", "--profile|staging|health|"),
            ("cat orders --output=nam\t", "cat|orders|--output=names|"),
            ("topic apply topics.y\t--che\t", "topic|apply|topics.yaml|--check|"),
        ):
            c.same(enter("strandlog " + keys), wanted, terminal.shown[-1500:])
        for typed in ('"sl"', '"sl', "'sl", 's"l"', "s\\l"):
            enter(f"strandlog group describe {typed}\t")
        c.same(enter("strandlog done"), "done|")
        c.require(not os.path.exists(k.path("hacked")), "a group's name ran as a command")
    finally:
        terminal.close()


@pytest.mark.parametrize("columns", [60, 80])
@pytest.mark.parametrize("command", ["help", "cluster info"])
def test_an_overview_fits_one_screen(k, command, columns):
    terminal = Terminal(k, [k.tool, *command.split()], columns)
    c.wait_for("the end of the output", lambda: not terminal.read(), quietly=True)
    terminal.close()
    lines = re.split("\r\n", terminal.shown.decode().rstrip())
    c.require(8 < len(lines) < 24 and max(map(len, lines)) <= columns, "\n".join(lines))


if __name__ == "__main__":
    cases.main(__file__)
