#!/usr/bin/env python3
"""A broker on a real machine: its clock, signals, log reader, limits, file system and clients."""
import contextlib
import glob
import os
import shutil
import signal
import socket
import struct
import subprocess
import time

import cases
import cluster as c
import processes
import pytest
import zmtp
from daemons import Daemons

MIB = 1 << 20


@contextlib.contextmanager
def one_broker(*settings, **surroundings):
    """A healthy broker with a topic "t"."""
    with Daemons() as k:
        k.start(1, *settings, **surroundings)
        k.wait_healthy()
        k.on_cluster("topic", "create", "t")
        yield k


def still_serves(k):
    marker = str(time.monotonic()).encode()
    k.produce("t", marker + b"\n")
    c.require(k.lines("t")[-1] == marker, "the record did not come back")


def peak_mib(pid):
    with open(f"/proc/{pid}/status") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmHWM")) / 1024


# ---------------------------------------------------------------------------------------- process


def test_sighup_stops_nothing():
    with one_broker() as k:
        k.processes[1].send_signal(signal.SIGHUP)
        c.wait_for("it is logged", lambda: "reloaded the settings" in k.log(), quietly=True)
        still_serves(k)


def test_unread_log_stops_nothing():
    reader, writer = os.pipe()
    with one_broker(stderr=writer) as k:
        own = os.open(f"/proc/self/fd/{writer}", os.O_WRONLY | os.O_NONBLOCK)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(own, b"x")
        k.on_cluster("topic", "create", "many", "-p", "200")
        still_serves(k)
        c.require("log_lines_dropped_total" in k.counters(1), "drops are not counted")
        k.stop()
    for end in (reader, writer, own):
        os.close(end)


def test_group_access_is_accepted():
    with one_broker() as k:
        k.produce("t", b"one\n")
        k.stop()
        subprocess.run(["chmod", "-R", "g+rwX", k.data(1)], check=True)
        subprocess.run(["find", k.data(1), "-type", "d", "-exec", "chmod", "g+s", "{}", "+"],
                       check=True)
        k.start()
        k.wait_healthy()
        c.require(k.lines("t") == [b"one"], "the record is gone")
        c.require("directory-copied" not in k.events(1), "it was taken for a copy")


def test_few_descriptors_are_enough():
    with one_broker("--tail.cache.bytes", "1MiB", before=["prlimit", "--nofile=200"]) as k:
        k.on_cluster("topic", "create", "wide", "-p", "500")
        data = b"".join(b"%d:%s\n" % (i, os.urandom(500).hex().encode()) for i in range(20_000))
        k.produce("wide", data, "-K", ":")
        crowd = []
        for _ in range(300):
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):  # refused at once
                crowd.append(socket.create_connection(("127.0.0.1", k.port(1))))
        c.wait_for("it warns", lambda: "refusing connections" in k.log(), quietly=True)
        for connection in crowd:
            connection.close()
        k.produce("wide", data, "-K", ":")
        c.require(len(k.lines("wide")) == 40_000, "records are missing")
        c.require(k.counters(1)["idle_files_closed_total"] > 0, "no file was closed")
        c.require("running low on file descriptors" in k.log(), "no warning")
        k.stop()
        c.require(k.verified(1, "wide")[1] == 40_000, "records are not on the disk")


def test_starts_without_fallocate():
    preload = {"LD_PRELOAD": os.path.join(c.BIN, "faults.so"), "FAULT_NO_FALLOCATE": "1"}
    with one_broker(env=preload) as k:
        still_serves(k)
        c.require("does not support fallocate" in k.log(), "the fallback is not logged")


@pytest.mark.needs("x86_64")
@pytest.mark.long
def test_runs_on_a_processor_without_sse42():
    with one_broker(before=["qemu-x86_64", "-cpu", "qemu64"]) as k:
        still_serves(k)


def test_listens_on_a_name():
    with Daemons() as k:
        k.start(1, "--security.allow.plaintext", listen=f"localhost:{k.port(1)}")
        k.wait_healthy()
        k.run("-s", f"localhost:{k.port(1)}", "topic", "create", "t")
        still_serves(k)


# ----------------------------------------------------------------------------------------- growth


def test_deleted_partitions_free_their_memory():
    with one_broker("--delete.grace", "0s", "--tail.cache.bytes", "1MiB") as k:
        first = processes.resident_bytes(k.processes[1].pid)
        for _ in range(8):
            k.on_cluster("topic", "create", "churn", "-p", "3000", "--timeout", "60s")
            k.on_cluster("topic", "delete", "churn")
        c.wait_for("a checkpoint has dropped them", lambda: k.counters(1)["checkpoints_total"] > 0)
        time.sleep(2)
        k.stop()
        k.start(1, "--tail.cache.bytes", "1MiB")
        k.wait_healthy()
        grown = (processes.resident_bytes(k.processes[1].pid) - first) / MIB
        c.require(grown < 40, f"{grown:.0f} MiB more than before")


def test_small_retention_bytes_frees_space():
    with one_broker("--retention.check.interval", "200ms") as k:
        k.on_cluster("topic", "set", "t", "retention.bytes=1MiB", "--yes")
        k.produce("t", (b"x" * 999 + b"\n") * 20_000, "-z", "none")

        def kept():  # a consumer would report a gap if retention overtook it
            (partition,) = k.json("topic", "describe", "t")["partitions"]
            return partition["end"] - partition["start"]

        def bytes_on_disk():
            with contextlib.suppress(FileNotFoundError):
                return sum(map(os.path.getsize, glob.glob(k.data(1) + "/partitions/*/*")))
            return 20 * MIB

        c.wait_for("the space is free", lambda: bytes_on_disk() < 5 * MIB and kept() < 4000)
        c.require(len(k.lines("t")) >= 1000, "less than retention.bytes is kept")


# ---------------------------------------------------------------------------------------- clients


def test_endless_messages_are_cut_off():
    """With large frames and with empty ones, on both ports. The broker stays below 512 MiB."""
    with one_broker() as k:
        for port in (k.port(1), k.port(1) + 100):
            for frames in (zmtp.frame(bytes(MIB), 1), zmtp.frame(b"", 1) * (MIB // 2)):
                client = zmtp.Hostile(port).shake_hands()
                for _ in range(1024):
                    if client.send(frames).end:
                        break
                c.require(client.end, "the connection is still open after 1 GiB")
                client.close()
        peak = peak_mib(k.processes[1].pid)
        c.report("peak memory", peak, "MiB")
        c.require(peak < 512, f"the broker took {peak:.0f} MiB")
        still_serves(k)


def test_floods_with_heartbeats_and_resets_abort_nothing():
    request = zmtp.frame(zmtp.control(zmtp.message(*zmtp.request())))
    flood = (request * 50 + zmtp.frame(b"\x04PING\x00\x00", 4)) * 2000
    with one_broker() as k:
        for _ in range(3):
            client = zmtp.Hostile(k.port(1)).shake_hands()
            client.send(flood)
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.close()
        k.wait_healthy()
        still_serves(k)


def test_unknown_request_is_answered_with_its_id():
    words = zmtp.request()
    words[7] = 999  # the tag of the body
    with one_broker() as k:
        client = zmtp.Hostile(k.port(1)).shake_hands()
        client.send(zmtp.frame(zmtp.control(zmtp.message(*words))))
        c.require(client.read_until(lambda: b"unknown request" in client.got), client.fate())
        c.require(struct.pack("<Q", 4711) in client.got, "the response lacks the request's ID")


# ---------------------------------------------------------------------------------- three brokers


def test_wrong_clock_deletes_nothing_and_shows_in_health():
    library = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0]
    with Daemons(3) as k:
        k.start(1, "--retention.check.interval", "200ms",
                env={"LD_PRELOAD": library, "FAKETIME": "+8d", "FAKETIME_DONT_FAKE_MONOTONIC": "1"})
        k.start(2)
        k.start(3)
        c.wait_for("all brokers respond", lambda: all(map(k.state, (1, 2, 3))), quietly=True)
        k.on_cluster("cluster", "init")
        k.tells(1, "clock-skew")
        k.on_cluster("topic", "create", "t", "-r", "3")
        k.produce("t", b"first\n")
        k.on_cluster("partition", "transfer-leader", "t/0", "--to", "1")
        k.produce("t", b"second\n")
        time.sleep(1)
        c.require(k.lines("t") == [b"first", b"second"], "records were deleted")
        ahead = k.on_cluster("consume", "t", "--from", f"@{int(time.time()) + 60}", "--to", "end")
        c.require(ahead.stdout == b"", "a record has an append time in the future")
        health = k.on_cluster("health", code=None)
        c.require(health.returncode != 0 and b"clock skew" in health.stdout, health.stdout)


def test_copied_directory_waits_for_all_voters_or_the_operator():
    with Daemons(3) as k:
        for broker in (1, 2, 3):
            k.start(broker)
        k.initialize()
        k.on_cluster("topic", "create", "t", "-r", "3")
        k.produce("t", b"one\n")
        for broker in (1, 2, 3):
            k.stop(broker)
        shutil.copytree(k.data(1), k.path("copy"))
        shutil.rmtree(k.data(1))
        shutil.copytree(k.path("copy"), k.data(1))
        k.start(2)
        for _ in range(2):  # a restart does not end the wait
            k.start(1)
            c.wait_for("it waits for broker 3", lambda: "reach broker 3;" in k.state(1))
            time.sleep(2)
            c.require(not k.all_led("t"), "the copy has voted")
            k.stop(1)
        k.start(1, "--accept-copied-directory")
        k.produce("t", b"two\n")
        k.stop(1)
        k.start(1)
        k.produce("t", b"three\n")
        c.require(k.lines("t") == [b"one", b"two", b"three"], "records are missing")


@pytest.mark.long
def test_a_development_cluster_starts_on_a_slow_disk():
    k = c.Cluster(1, {"disk.stall": "10s"}, slow_disk=True)
    with open(k.path("slow_disk"), "w") as out:
        out.write("1100")  # milliseconds per flush
    try:
        k.__enter__()
    finally:
        os.remove(k.path("slow_disk"))
        k.__exit__(None, None, None)


if __name__ == "__main__":
    cases.main(__file__)
