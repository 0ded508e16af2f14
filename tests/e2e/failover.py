#!/usr/bin/env python3
"""What clients notice when leaderships move and disks are filled again: gaps and latencies.

For tools/accept, which compares them with their limits; E2E_SECONDS and E2E_MEGABYTES say how often
and how much.
"""
import glob
import mmap
import os
import shutil
import statistics
import time

import apart
import cases
import cluster as c
import flow
import pytest

pytestmark = pytest.mark.standalone

MIB = 1 << 20
TURNS = 3
SECONDS_OF_A_SPAN = max(2, round(c.SECONDS / 6))  # all of them are over before a disk is filled
TRIES = max(3, round(c.SECONDS * 5 / 6))  # 50 in 60 s


def report_gaps(what, gaps, median, most):
    ordered = sorted(1000 * gap for gap in gaps)
    c.report(f"{what}: gap, median of {len(gaps)}", statistics.median(ordered), "ms", limit=median)
    c.report(f"{what}: gap, 99th percentile", ordered[round(0.99 * (len(ordered) - 1))], "ms",
             limit=most)
    print("   the longest:", ", ".join(f"{gap:.0f}" for gap in ordered[-5:]), "ms")


def gaps_of(k, stream, strike, mend):
    """How long nothing arrived, each time a leader is struck."""
    gaps = []
    for _ in range(TRIES):
        stream.flows(quietly=True)
        leader = c.wait_for("a leader", lambda: k.leader("t"), quietly=True)
        began = time.monotonic()
        strike(leader)
        stream.flows(quietly=True)
        gaps.append(stream.longest_gap(began))
        mend(leader)
        c.wait_for("in sync", lambda: all(k.in_sync("t", broker) for broker in (1, 2, 3)),
                   quietly=True)
    return gaps


def test_leaders_are_killed_one_after_the_other():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "1", "-r", "3")
        with flow.Flow(k, "t") as stream:
            gaps = gaps_of(k, stream, lambda n: k.dev("kill", n), lambda n: k.dev("start", n))
        report_gaps("leader killed", gaps, 250, 500)


def test_leaderships_move_as_planned():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "1", "-r", "3")

        def transfer(leader):
            k.on_cluster("partition", "transfer-leader", "t/0", "--to", str(leader % 3 + 1))

        with flow.Flow(k, "t") as stream:
            gaps = gaps_of(k, stream, transfer, lambda n: None)
        report_gaps("leadership transferred", gaps, 50, 50)


def test_leaders_are_paused_one_after_the_other():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "1", "-r", "3")
        with flow.Flow(k, "t") as stream:
            gaps = gaps_of(k, stream, lambda n: k.dev("pause", n), lambda n: k.dev("resume", n))
        report_gaps("leader paused", gaps, 1500, 1500)


@pytest.mark.needs("namespaces")
def test_leaders_are_cut_off_one_after_the_other():
    with apart.Apart() as k:
        k.on_cluster("topic", "create", "t", "-p", "1", "-r", "3")
        with flow.Flow(k, "t") as stream:
            gaps = gaps_of(k, stream, k.net.isolate, lambda n: k.net.heal())
        report_gaps("leader cut off", gaps, 1500, 1500)


def pieces_of(paths, reads):
    """Their whole mebibytes, past the page cache; unless it `reads`, the first one as often."""
    piece = mmap.mmap(-1, MIB)  # aligned
    for path in paths:
        file = os.open(path, os.O_RDONLY | os.O_DIRECT)
        for number in range(os.path.getsize(path) // MIB):
            if reads or number == 0:
                os.readv(file, [piece])
            yield piece
        os.close(file)


def segments_of(k, broker):
    return glob.glob(os.path.join(k.data(broker), "partitions", "*", "*.seg"))


def disk_megabytes_per_second(k, reads):
    """Of a bare program that writes as much as a broker has, or copies it. Less would measure the
    cache of the disk, zeroes how it treats these."""
    paths = segments_of(k, 1)
    began = time.monotonic()
    file = os.open(k.path("bound"), os.O_WRONLY | os.O_CREAT | os.O_DIRECT)
    written = sum(os.write(file, piece) for piece in pieces_of(paths, reads))
    os.fdatasync(file)
    took = time.monotonic() - began
    os.close(file)
    os.remove(k.path("bound"))
    return written / 1e6 / took


def p99s_ms(k):
    """Until a record is acknowledged, at 1000 of 1 KiB a second; of some spans in a row."""
    spans = [k.json("bench", "latency", "-t", "calm", "--rate", "1000", "--size", "1024",
                    "--duration", f"{SECONDS_OF_A_SPAN}s") for _ in range(TURNS)]
    return [span["acked_p99_us"] / 1000 for span in spans]


def wipe(k, broker):
    k.dev("kill", broker)
    c.wait_for("others lead", lambda: k.all_led("t") and k.all_led("calm"), quietly=True)
    k.dev("wipe", broker)


def started_empty(k, broker):
    """Since when."""
    began = time.monotonic()
    k.dev("start", broker)
    c.wait_for("the broker is given replicas",
               lambda: k.counter(broker, "replicas") > 0, limit=5, began=began)
    return began


def report_filling(k):
    """In turns with the bare program: a shared disk changes its speed from minute to minute. The
    leaders read from the disk that is written to, so copying is what it can do."""
    megabytes = sum(map(os.path.getsize, segments_of(k, 1))) / 1e6  # less than was sent: compressed
    turns = []
    for _ in range(TURNS):
        wipe(k, 2)
        writing, copying = (disk_megabytes_per_second(k, reads) for reads in (False, True))
        began = started_empty(k, 2)
        c.wait_for("whole again", lambda: k.in_sync("t", 2), began=began, deadline=3600)
        turns.append((megabytes / (time.monotonic() - began), writing, copying))
        print("   filled, bare writing, bare copying: %.0f, %.0f, %.0f MB/s" % turns[-1], flush=True)
    rate, writing, copying = map(statistics.median, zip(*turns))
    c.report(f"filled again at, median of {TURNS}", rate, "MB/s")
    c.report("writing to that disk, over that rate", writing / rate, "")
    c.report("copying on that disk, over that rate", copying / rate, "", limit=1 / 0.7)


def report_filling_beside_others(k, source):
    """Somebody writes from before the loss on, as in a cluster that is in use."""
    k.on_cluster("topic", "create", "trickle", "-p", "1", "-r", "3")
    trickle = k.start_produce("trickle", source, "--rate", "10/s")
    copied = lambda: sum(k.counters(broker).get("restore_sent_bytes_total", 0)
                         for broker in (1, 3))
    before = p99s_ms(k)
    wipe(k, 2)
    first = copied()
    began = started_empty(k, 2)
    during = p99s_ms(k)
    rate = (copied() - first) / 1e6 / (time.monotonic() - began)
    c.require(not k.in_sync("t", 2), "it was whole before the latency was known")
    trickle.kill()
    c.wait_for("whole again once they stop", lambda: k.in_sync("t", 2), deadline=3600)
    print(f"   p99 before: {before}, meanwhile: {during} ms", flush=True)
    c.report("filled beside others at", rate, "MB/s")
    c.report(f"p99 of others before, median of {TURNS}", statistics.median(before), "ms")
    c.report("p99 of others meanwhile over before",
             statistics.median(during) / statistics.median(before), "", limit=2)


def report_times(k, topic, times):
    """How long it takes to find what came at a time in a long topic."""
    for what in ("offsets set timed {topic} --yes --to @{at}",
                 "replay {topic} --from @{at} --to @{next}"):
        took, said = [], 0
        for at in times:
            began = time.monotonic()
            said += len(k.on_cluster(*what.format(topic=topic, at=at, next=at + 5).split()).stdout)
            took.append(1000 * (time.monotonic() - began))
        c.require(said > 0, "nothing came at any of these times")
        c.report(f"{what.split()[0]} by time: median of {len(took)}", statistics.median(took), "ms",
                 limit=50)


def test_wiped_disk_is_filled_again():
    """20 times E2E_MEGABYTES: as fast as that goes, and while somebody writes a little."""
    megabytes, partitions = 20 * c.MEGABYTES, 6
    with c.Cluster() as k:
        needed = 3.5 * megabytes * 1e6  # three copies, and journals
        if shutil.disk_usage(k.work).free < needed:
            raise c.Skipped(f"it needs {needed / 1e9:.0f} GB of free disk")
        k.on_cluster("topic", "create", "t", "-p", str(partitions), "-r", "3")
        k.on_cluster("topic", "create", "calm", "-p", "1", "-r", "3")
        source, sent, times = k.path("source"), 0, []
        flow.lines_of_a_kibibyte(source, c.MEGABYTES)
        while sent < megabytes:
            summary = k.produced(k.start_produce("t", source))
            sent += summary["bytes"] / 1e6
            times.append(round(1000 * (time.time() - summary["seconds"] / 2)))
        c.wait_for("in sync", lambda: all(k.in_sync("t", broker) for broker in (1, 2, 3)))
        report_times(k, "t", times)
        report_filling(k)
        report_filling_beside_others(k, source)


def seconds_to_restart(k):
    k.dev("kill", 1, 2, 3)
    began = time.monotonic()
    k.dev("start", 1, 2, 3)
    took = time.monotonic() - began
    c.wait_for("all led", lambda: k.all_led("t"), began=began)
    return took


def test_many_partitions_are_ready_soon():
    """After kill -9 of all. A start reads the journal, which grows to its bound, and no segment:
    from there on the time must not depend on how much there is."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "1000", "-r", "3", "--timeout", "60s")
        source = k.path("source")
        flow.lines_of_a_kibibyte(source, c.MEGABYTES)
        sent, medians = 0, []
        for times in (0, 2, 10):
            for sent in range(sent + 1, times + 1):
                k.produced(k.start_produce("t", source))
            medians.append(statistics.median(seconds_to_restart(k) for _ in range(TURNS)))
            c.report(f"1000 partitions ready with {times * c.MEGABYTES} MB, median of {TURNS}",
                     medians[-1], "s", limit=2)
        c.report("with five times the bytes, over that time", medians[2] / medians[1], "", limit=1.5)


if __name__ == "__main__":
    cases.main(__file__)
