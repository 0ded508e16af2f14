#!/usr/bin/env python3
"""What `make install` installs: an outside project is built against it, and does what it says."""
import os
import pathlib
import re
import signal
import subprocess
import time

import cases
import cluster as c
import ports
from cluster import same
from outside_projects import EXAMPLES, run

WRITTEN_FOR_030 = b"""
#include <strandlog/admin.h>
#include <strandlog/producer.h>
#include <strandlog/queue.h>
using namespace strandlog::client;
namespace detail { constexpr int kOwn = 1; }
int own() { return detail::kOwn; }
"""


class Installed:
    """The examples, built outside with what is installed below `k`."""

    def __init__(self, k):
        self.k = k
        self.prefix = k.path("prefix")
        self.first = k.servers.split(",")[0]
        run("cmake", "--install", c.BIN, "--prefix", self.prefix)
        self.build = k.path("outside")
        run("cmake", "-S", EXAMPLES, "-B", self.build, f"-DCMAKE_PREFIX_PATH={self.prefix}",
            "-DCMAKE_CXX_FLAGS=" + pathlib.Path(c.BIN, "warnings.txt").read_text())
        run("cmake", "--build", self.build, "-j2")
        self.env = dict(k.env, PATH=f"{self.prefix}/bin:{os.environ['PATH']}")

    def library(self):
        return next(os.path.join(at, name) for at, _, names in os.walk(self.prefix)
                    for name in names if re.fullmatch(r"libstrandlog\.so\.\d+\.\d+\.\d+", name))

    def start(self, name, *words, **more):
        return subprocess.Popen([os.path.join(self.build, name), self.first, *words], env=self.env,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, **more)

    def example(self, name, *words):
        return run(os.path.join(self.build, name), self.first, *words, env=self.env,
                   stdin=subprocess.DEVNULL)


def produce_lines(k, topic, lines):
    with open(k.path("lines"), "w") as out:
        out.write("".join(line + "\n" for line in lines))
    k.produced(k.start_produce(topic, k.path("lines")))


def sends_and_reads(k, i):
    for _ in range(2):
        out = i.example("05_create_topic", "t")
        same(len(re.findall(r"^t/\d: leader [123], offsets 0 to 0$", out, re.M)), 3, out)
    same(len(re.findall(r"partition \d, offset \d", i.example("01_produce", "t"))), 10)
    lines = "".join(i.example("02_consume", "t", p) for p in "012")
    same(sorted(line.split(" ", 1)[1] for line in lines.splitlines()),
         [f"hello {n}" for n in range(10)])
    k.on_cluster("topic", "create", "many", "-p", "1")
    out = i.example("03_send_and_wait", "many")
    c.require("1001 acknowledged, 0 failed" in out, out)
    for since, count in (("999", 2), ("-600", 1001), ("5000", 1001)):
        follow = i.start("04_follow", "many", since, stderr=subprocess.DEVNULL)
        for n in range(1001 - count, 1001):
            same(follow.stdout.readline().split()[0], b"%d" % n)
        out, _ = follow.communicate(b"\n", timeout=c.DEADLINE)
        c.require(b"next time: 1001" in out, out)
    same(i.example("07_keyed_order", "t").count("100 in order"), 3)


def replays_and_counts(k, i):
    k.on_cluster("topic", "create", "text", "-p", "2")
    with open(os.path.join(c.ROOT, "LICENSE")) as text:
        lines = [line for line in text.read().splitlines() if line]
    produce_lines(k, "text", lines)
    same(sorted(i.example("08_replay", "text", "-600", str(time.time() + 0.1)).splitlines()), sorted(lines))
    same(i.example("08_replay", "text", "0", "-600"), "")
    wanted = len(re.findall(r"\bthe\b", " ".join(lines), re.I))
    same(i.example("10_word_count", "text", "1").split(), [str(wanted), "the"])


def runs_until_it_is_stopped(k, i):
    for name in ("file", "copy"):
        k.on_cluster("topic", "create", name, "-p", "1")
    log = k.path("log")
    tail = i.start("09_tail", "file", log)
    for name in ("a\nb\n", "c\n"):
        with open(log + ".new", "w") as out:
            out.write(name)
        os.replace(log + ".new", log)
        c.wait_for("the file's lines are there",
                   lambda last=name[-2].encode(): last in k.on_cluster("consume", "file", "--to", "end").stdout)
    tail.send_signal(signal.SIGINT)
    same(tail.communicate(timeout=c.DEADLINE)[0], b"3 lines\n")
    pipe = i.start("12_pipe", "file", "copy", "pipe")
    group = i.start("06_group", "copy", "readers", stderr=subprocess.DEVNULL)
    same([group.stdout.readline() for _ in range(3)], [b"0/0 a\n", b"0/1 b\n", b"0/2 c\n"])
    for one in (pipe, group):
        one.send_signal(signal.SIGINT)
        one.communicate(timeout=c.DEADLINE)
        same(one.returncode, 0)
    chat = i.start("11_event_loop", "copy")
    chat.stdin.write(b"hello\n")
    chat.stdin.flush()
    same(chat.stdout.readline(), b"hello\n")
    chat.communicate(timeout=c.DEADLINE)


def check_library(path):
    """Its soname has its minor version; it shows what its headers say, and nothing else."""
    same(re.findall(r"SONAME.*\[(.*)\]", run("readelf", "-d", path)),
         [os.path.basename(path).rpartition(".")[0]])
    shown = [line.split(" ", 2)[2] for line in run("nm", "-DC", "--defined-only", path).splitlines()]
    classes = "Client|Producer|(Queue)?Consumer|Admin|Replay|KeyReader"
    public = rf"strandlog::client::(({classes})::[^:(]+|code_name|murmur2|set)[\[(]"
    ours = [name for name in shown if "strandlog::" in name or "std::" not in name]
    same([name for name in ours if not re.match(public, name)], [])
    c.require(len(ours) > 50, ours)


def run_cluster_example(i):
    """The example derives its ports from its process ID, so it starts only once those are leased."""
    words = ["sh", "-c", 'read -r go && exec "$0"', os.path.join(i.build, "13_cluster_in_a_test")]
    for _ in range(200):
        with subprocess.Popen(words, env=i.env, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as example:
            if base := ports.lease([20_000 + ports.BLOCK_PORTS * (example.pid % 60)]):
                output = example.communicate(b"\n", timeout=c.DEADLINE * 5)[0]
                ports.release(base)
                same(example.returncode, 0)
                return output
    raise c.Failed("none of the example's blocks of ports is free")


def pays_an_order_once(k, i):
    k.on_cluster("topic", "create", "orders", "receipts", "--config=key.index=true", "--config=retention.ms=-1")
    for _ in range(2):
        i.example("16_order_service", "place", "order-1", "first")
    payments = [i.start("16_order_service", "pay", "order-1", f"payment-{n}") for n in range(4)]
    same(sorted(one.wait(c.DEADLINE) for one in payments), [0, 1, 1, 1])
    for _ in range(2):
        i.example("17_outbox")
        k.on_cluster("group", "delete", "replay.outbox")
    same(k.on_cluster("cat", "orders").stdout, b"placed\npaid\n")
    same(k.on_cluster("cat", "receipts").stdout, b"thank you\n")


def test_outside_project():
    """By CMake and by pkg-config."""
    with c.Cluster() as k:
        i = Installed(k)
        check_library(i.library())
        package = os.path.join(os.path.dirname(i.library()), "pkgconfig")
        flags = run("pkg-config", "--cflags", "--libs", "strandlog",
                    env=dict(i.env, PKG_CONFIG_PATH=package)).split()
        run("g++", "-std=c++20", os.path.join(EXAMPLES, "01_produce.cc"), "-o", k.path("produce"),
            *flags)
        for header in os.listdir(i.prefix + "/include/strandlog"):
            old = subprocess.run(["g++", "-std=c++17", "-fsyntax-only", "-Wfatal-errors", "-xc++", "-", *flags],
                                 capture_output=True, input=f"#include <strandlog/{header}>\n".encode())
            c.require(b"-std=c++20" in old.stderr, f"the first error of {header} does not ask for C++20")
        run("g++", "-std=c++20", "-Wall", "-Werror", "-fsyntax-only", "-xc++", "-", *flags, input=WRITTEN_FOR_030)
        sends_and_reads(k, i)
        replays_and_counts(k, i)
        runs_until_it_is_stopped(k, i)
        k.on_cluster("queue", "create", "jobs", "--topic", "file", "--from", "start")
        same(i.start("14_queue_worker", "jobs").communicate(timeout=c.DEADLINE)[0], b"a\nb\nc\n")
        k.on_cluster("topic", "create", "numbers")
        k.on_cluster("queue", "create", "sums", "--topic", "numbers")
        same(sorted(i.example("15_asio", "numbers", "sums").split()), list("0123456789"))
        pays_an_order_once(k, i)
        same(run_cluster_example(i), b"before: 1, killed: 1, after: 1\n")


if __name__ == "__main__":
    cases.main(__file__)
