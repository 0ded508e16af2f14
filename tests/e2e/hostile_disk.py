"""A disk that is full: what was taken is read, nothing more is taken, and it goes on later."""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import time

import apart
import cases
import cluster as c
import flow
import processes
import pytest
import volume
from meanwhile import Meanwhile, MIB

pytestmark = pytest.mark.needs("mounts")

class SmallDisk:
    """One broker, founded by itself, whose directory is a file system of 96 MiB."""

    def __init__(self, k):
        self.k, self.mount = k, k.path("small")
        self.here = f"127.0.0.1:{k.base + 5}"

    def __enter__(self):
        os.mkdir(self.mount, 0o700)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=96m,mode=0700", "none", self.mount],
                       check=True, stderr=subprocess.PIPE)
        with open(os.path.join(self.mount, "filler"), "wb") as file:
            for _ in range(48):
                file.write(bytes(MIB))
        self.start()
        try:
            c.wait_for("a topic on the small disk", lambda: self.run(
                "topic", "create", "t", code=None).returncode in (0, 6))
        except BaseException as error:
            self.__exit__(type(error), error, None)
            raise
        return self

    def start(self):
        with open(self.k.path("small.log"), "ab") as log:
            self.broker = subprocess.Popen(
                [os.path.join(c.BIN, "strandlogd"), "--dev", "--data.dir",
                 os.path.join(self.mount, "broker"), "--listen", self.here, "--listen.peer",
                 f"127.0.0.1:{self.k.base + 105}", "--disk.reserve.bytes", "16MiB",
                 "--journal.max.bytes", "24MiB", "--journal.file.bytes", "2MiB", "--segment.bytes",
                 "4MiB"], env=self.k.env, stdin=subprocess.DEVNULL, stderr=log)

    def take_the_rest(self):
        """As another program would: to the last byte."""
        with contextlib.suppress(OSError), open(os.path.join(self.mount, "rest"), "ab") as file:
            while True:
                os.write(file.fileno(), bytes(4096))

    def __exit__(self, kind, error, trace):
        self.broker.terminate()
        try:
            self.broker.wait(timeout=c.DEADLINE)
        except subprocess.TimeoutExpired:
            self.broker.kill()
            self.broker.wait()
        if error is not None:
            with open(self.k.path("small.log"), errors="replace") as lines:
                print("-- the small broker\n" + "".join(lines.readlines()[-10:]), flush=True)
        subprocess.run(["umount", self.mount], check=True)

    def run(self, *words_, **more):
        return self.k.run("-s", self.here, "--timeout", "30s", *words_, **more)

    def end(self):
        return json.loads(self.run("topic", "describe", "t", "-o", "json").stdout)[
            "partitions"][0]["end"]

    def fill(self):
        """Produces until nothing more is taken; leaves the producer trying again."""
        source = self.k.corpus(64)
        self.err = self.k.path("small.err")
        with open(source, "rb") as lines, open(self.err, "wb") as err:
            self.producer = subprocess.Popen(
                [self.k.tool, "-s", self.here, "produce", "t", "-z", "none", "-o", "json"],
                env=self.k.env, stdin=lines, stderr=err)
        seen = [0, time.monotonic()]

        def stands_still():
            end = self.end()
            if end != seen[0]:
                seen[:] = [end, time.monotonic()]
            is_full = json.loads(self.run("status", "-o", "json").stdout)["counters"]["disk_full"]
            return is_full and end > 0 and time.monotonic() - seen[1] > 1.5

        c.wait_for("the disk is full", stands_still)
        c.require(self.producer.poll() is None, "the producer ended; nothing was refused")
        left = os.statvfs(self.mount)
        print(f"   {seen[0]} records taken, {left.f_bavail * left.f_frsize / MIB:.1f} MiB free, "
              f"16 reserved", flush=True)
        return source, seen[0]


@contextlib.contextmanager
def small_disk():
    with c.Cluster(brokers=1) as k, Meanwhile(k), SmallDisk(k) as disk:
        try:
            yield disk
        finally:
            if hasattr(disk, "producer"):
                disk.producer.kill()
                disk.producer.wait()


def same_as_the_source(disk, source, count):
    with open(disk.k.path("small.out"), "wb") as out:
        disk.run("consume", "t", "--from", "start", "--to", "end", stdout=out)
    with open(disk.k.path("small.out"), "rb") as out, open(source, "rb") as lines:
        came = 0
        for line in out:
            c.require(line == lines.readline(), f"record {came} came back changed")
            came += 1
    c.require(came >= count, f"{came} records of {count} came back")
    print(f"   {came} records read, as they were sent", flush=True)


def test_full_disk_still_reads():
    with small_disk() as disk:
        source, count = disk.fill()
        same_as_the_source(disk, source, count)
        c.require(disk.broker.poll() is None, "the broker ended")
        health = disk.run("health", code=None)
        print(f"   health: {health.returncode}, {health.stdout.decode().strip()[:200]}", flush=True)
        cpu = processes.cpu_share(disk.broker.pid)
        print(f"   {cpu:.2f} s of CPU a second while it refuses", flush=True)
        c.require(cpu < 0.5, f"{cpu:.2f} s of CPU a second while it refuses")


def test_full_disk_keeps_its_reserve():
    with small_disk() as disk:
        disk.fill()
        left = os.statvfs(disk.mount)
        free = left.f_bavail * left.f_frsize
        # A checkpoint may take one journal file of 2 MiB out of it; records may not.
        c.require(free >= 14 * MIB, f"{16 * MIB - free} bytes of the reserve are used")


@pytest.mark.long
def test_full_disk_is_started_on():
    """Killed, killed again and stopped where not a byte is left: it starts there, serves, goes on."""
    with small_disk() as disk:
        source, count = disk.fill()
        for way in (signal.SIGKILL, signal.SIGKILL, signal.SIGTERM):
            disk.broker.send_signal(way)
            disk.broker.wait(timeout=c.DEADLINE)
            disk.take_the_rest()
            disk.start()
            c.wait_for(f"it serves after {way.name}", lambda: disk.run(
                "topic", "describe", "t", code=None).returncode == 0)
            same_as_the_source(disk, source, count)
        end = disk.end()
        for name in ("rest", "filler"):
            os.unlink(os.path.join(disk.mount, name))
        c.wait_for("writes go on", lambda: disk.end() > end)


def test_full_disk_is_not_healthy():
    with small_disk() as disk:
        disk.fill()
        health = disk.run("health", code=None)
        c.require(health.returncode in (10, 11), f"health: {health.returncode} {health.stdout!r}")


def test_freed_disk_writes_again():
    with small_disk() as disk:
        disk.fill()
        count = disk.end()
        os.unlink(os.path.join(disk.mount, "filler"))
        c.wait_for("writes go on", lambda: disk.end() > count)


def end_of(k, topic):
    return sum(p["end"] for p in k.partitions(topic))


def comes_to_rest(k, topic, last=0):
    """The end of a topic that is beyond `last` and has not moved for two seconds."""
    seen = [last, time.monotonic()]

    def rests():
        end = end_of(k, topic)
        if end > seen[0]:
            seen[:] = [end, time.monotonic()]
        return seen[0] > last and time.monotonic() - seen[1] > 2

    c.wait_for(f"{topic} grows until disks are full", rests)
    return seen[0]


@pytest.mark.long
@pytest.mark.needs("namespaces")
def test_full_disks_are_made_room_on():
    """Two of three disks are full: a trim and the deletion of a topic free space, and it goes on."""
    settings = {"disk.reserve.bytes": "16MiB", "journal.max.bytes": "24MiB",
                "journal.file.bytes": "2MiB", "segment.bytes": "4MiB"}
    disks = {broker: (volume.Memory, 128 * MIB) for broker in (1, 2)}
    with apart.Apart(3, settings, disks) as k:
        for topic in ("old", "new"):
            k.on_cluster("topic", "create", topic, "-p", "1")
        k.produced(k.start_produce("old", k.corpus(32), "-z", "none"))
        producer = k.start_produce("new", k.corpus(256), "-z", "none", "--wait-timeout", "10m")
        end = comes_to_rest(k, "new")
        k.on_cluster("topic", "delete", "old")
        end = comes_to_rest(k, "new", end)
        k.on_cluster("topic", "trim", "new", "--before", "end", "--yes")
        comes_to_rest(k, "new", end)
        c.require(producer.poll() is None, "the producer ended; nothing was refused")


@pytest.mark.needs("namespaces")
def test_one_full_disk_of_three_stops_nothing():
    """Of the leader, then of a follower: others go on, and it has all again once there is space."""
    disks = {broker: (volume.Memory, 400 * MIB) for broker in (1, 2, 3)}
    with apart.Apart(3, {}, disks) as k:
        k.on_cluster("topic", "create", "t", "-p", "1", "-r", "3")
        full_ones = lambda: json.loads(k.on_cluster("health", "-o", "json", code=None)
                                       .stdout)["disk_full"]
        with flow.Flow(k, "t") as stream:
            stream.flows()
            for leads in (True, False):
                leader = k.leader("t")
                full = leader if leads else next(b for b in k.all() if b != leader)
                k.volumes[full].leave_free(4 * MIB)
                if leads:
                    c.wait_for("another one leads", lambda: k.leader("t") not in (None, full))
                c.wait_for("it says that it is full", lambda: full_ones() == [full])
                stream.flows()
                k.volumes[full].leave_free(None)
                c.wait_for("it has all again", lambda: not full_ones() and k.in_sync("t", full))
                k.tells(full, "disk-full", "disk-has-room")


@pytest.mark.needs("namespaces")
def test_what_was_set_aside_makes_room():
    """A disk has no room for both what its broker had and what it gets back."""
    settings = {"disk.reserve.bytes": "16MiB", "journal.max.bytes": "24MiB",
                "journal.file.bytes": "2MiB", "segment.bytes": "4MiB"}
    with apart.Apart(3, settings, {3: (volume.Memory, 128 * MIB)}) as k:
        k.on_cluster("topic", "create", "t", "-p", "1")
        k.produced(k.start_produce("t", k.corpus(56), "-z", "none"))
        c.wait_for("in sync", lambda: k.has_whole_log("t", 3))
        old = k.uids("t")[3, 0]
        k.kill(3)
        shutil.rmtree(os.path.join(k.data(3), "journal"))
        began = time.monotonic()
        k.start(3)
        c.wait_for("whole again", lambda: k.is_rebuilt("t", 3, old), began=began)
        c.wait_for("all of it goes", lambda: not os.listdir(os.path.join(k.data(3), "lost")))


def test_produce_can_be_interrupted():
    """One interrupt ends a produce that only waits for answers, within the five seconds it has."""
    with small_disk() as disk:
        disk.fill()
        disk.producer.kill()
        disk.producer.wait()
        disk.take_the_rest()  # a journal file that comes free leaves room for more than a batch
        with open(disk.k.path("few"), "wb") as out:
            out.write(b"x" * 900_000 + b"\n")
        with open(disk.k.path("few"), "rb") as lines:
            waiting = subprocess.Popen(
                [disk.k.tool, "-s", disk.here, "produce", "t", "-z", "none", "--wait-timeout", "10m"],
                env=disk.k.env, stdin=lines, stderr=subprocess.PIPE)
        c.wait_for("it has read its input", lambda: processes.input_offset(waiting.pid) > 900_000)
        began = time.monotonic()
        waiting.send_signal(signal.SIGINT)
        try:
            _, text = waiting.communicate(timeout=60)
        except subprocess.TimeoutExpired:
            waiting.kill()
            waiting.communicate()
            raise c.Failed("produce is still running a minute after an interrupt") from None
        print(f"   ended after {time.monotonic() - began:.1f} s: {text.decode().strip()}")
        c.require(waiting.returncode == 130, f"exit {waiting.returncode}")


if __name__ == "__main__":
    cases.main(__file__)
