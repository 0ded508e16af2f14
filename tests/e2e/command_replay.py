"""What `replay` gives out, and how it goes on."""
import json
import random
import signal
import subprocess
import time

import cases
import cluster as c
import pytest
from command_line import end, holds, k, produce, records, run, same, start, topic, values

pytestmark = pytest.mark.usefixtures("command_cluster")


def now_ms():
    return int(time.time() * 1000)


def timed(name, times, *flags):
    """A record for each time, which is its value, too."""
    produce(name, b"".join(b'{"value":"%d","timestamp":%d}\n' % (ms, ms) for ms in times),
            "--format", "jsonl", *flags)


def test_a_range_is_replayed():
    t, again = topic(3), topic(3)
    for i in range(6):  # a partition each in turn, so that only time tells their order
        produce(t, b"%d\n" % i, "-p", i % 3, "-k", f"k{i}", "-H", f"n={i}")
        before = time.time()
        c.wait_for("the clock went on", lambda: time.time() - before > 0.003)
    same(run("replay", t).lines(), [b"%d" % i for i in range(6)])
    same(run("replay", t, "-f", "%h\\n").lines(), [b"n=%d" % i for i in range(6)])
    same(run("replay", t, "--from", "+1", "--key", "k4").lines(), [b"4"])
    same(run("replay", t, "--speed", "100x", "--to", "1").lines(), [b"0", b"1", b"2"])
    same(run("replay", t, "--order", "partition").lines(), b"0 3 1 4 2 5".split())
    run("replay", t, "--order", "partition", "--speed", "2x", code=2)
    run("replay", t, "--speed", "fast", code=2)
    run("replay", t, "--from", "3", code=3)
    for i in range(3):  # by a name it goes on where it was
        holds(f"{0 if i else 6} records", run("replay", t, "--into", again, "--name", "copy").err)
    bare = lambda name: [{k: v for k, v in r.items() if k not in ("topic", "append_time")} for r in records(name)]
    sort = lambda rows: sorted(rows, key=lambda r: (r["partition"], r["offset"]))
    same(sort(bare(again)), sort(bare(t)), "keys, headers, timestamps and places are kept")


def test_a_time_is_met_exactly():
    """By the clock of the log: what it took at that time is in, what it took before is not."""
    t = topic(2)
    began, ended = [], []
    for i in range(5):
        began.append(now_ms())
        produce(t, b"%d\n" % i * 3, "-p", i % 2)
        ended.append(now_ms())
        c.wait_for("the clock went on", lambda: now_ms() > ended[-1], quietly=True)
    given = lambda *flags: [int(line) for line in run("replay", t, *flags).lines()]
    steps = lambda first, last: [i for i in range(first, last) for _ in range(3)]
    for first, last in ((0, 4), (1, 2), (1, 4), (2, 3), (3, 3)):
        same(given("--from", f"@{began[first]}", "--to", f"@{began[last]}"), steps(first, last))
        same(given("--from", f"@{ended[first] + 1}"), steps(first + 1, 5))
    for i in range(5):  # of each partition the first record at that time or later
        run("offsets", "set", "timed", t, "--to", f"@{began[i]}", "--yes")
        same([p["offset"] for p in run("offsets", "get", "timed", "-o", "json").json()],
             [3 * ((i + 1) // 2), 3 * (i // 2)])


def test_a_replay_takes_its_time_and_ends_where_the_topic_ended():
    t = topic(2)
    timed(t, [0], "-p", 0)
    timed(t, [1500], "-p", 1)
    began = time.monotonic()
    replay = start("replay", t, "--speed", "2x")
    same(replay.stdout.readline(), b"0\n")
    for p in (0, 1):  # it has begun: these are too late
        timed(t, [1501], "-p", p)
    same(end(replay, 0)[0].out, b"1500\n")
    c.require(time.monotonic() - began >= 0.75, "faster than asked")


def test_an_interrupted_replay_goes_on():
    """By its name: nothing is left out, and nothing comes twice but what a kill made it forget."""
    t, copy = topic(2), topic(2)
    timed(t, range(50_000))
    copied = lambda: sorted(map(int, values(copy)))
    saved = lambda: sum(o["offset"] for o in json.loads(
        run("offsets", "get", "replay.on", "-o", "json", code=None).out or "[]"))
    again = lambda: start("replay", t, "--into", copy, "--name", "on", "--speed", "0.5x", "--exactly-once=false")
    replay = again()
    c.wait_for("it is at it", lambda: len(copied()) > 1000)
    replay.send_signal(signal.SIGINT)
    end(replay, 130)
    first = copied()
    c.require(len(first) < 50_000, "it was through")
    same((first, saved()), (list(range(len(first))), len(first)), "each once, and remembered")
    replay = again()
    c.wait_for("it remembers on the way", lambda: saved() > len(first))
    replay.kill()
    replay.communicate()
    known, given = saved(), len(copied())
    run("replay", t, "--into", copy, "--name", "on", "--exactly-once=false")
    all_ = copied()
    same(sorted(set(all_)), list(range(50_000)), "some were left out")
    c.require(len(all_) - 50_000 <= given - known, f"{len(all_)} records, {given - known} forgotten")


def test_a_replay_that_is_interrupted_before_its_copies_arrive_says_so():
    t, copy = topic(1), topic(1, 3)
    timed(t, [0, 1000])
    others = {1, 2, 3} - {k.leader(t)}
    replay = start("replay", t, "--into", copy, "--speed", "1x")
    c.wait_for("it is at it", lambda: values(copy))
    k.dev("pause", *others)
    try:
        time.sleep(2)  # mostly it has read all by then, and waits for the last copy
        was_through = replay.poll() == 0  # before the pause came
        replay.send_signal(signal.SIGINT)
        end(replay, 0 if was_through else 130)
    finally:
        k.dev("resume", *others)
    c.wait_for("well again", lambda: run("health", code=None).code == 0)


def test_a_name_counts_more_than_from():
    """What --from means has moved on by the second run: nothing in between is left out."""
    t = topic(2)
    more = lambda p, n: produce(t, b"".join(b"%d\n" % i for i in range(n)), "-p", p)
    given = lambda name, *flags, **kw: len(run("replay", t, "--name", name, *flags, **kw).lines())
    for p in (0, 1):
        more(p, 10)
    same((given("rest", "--from", -6), given("new", "--from", "end")), (12, 0))
    more(0, 20)
    same((given("rest", "--from", -6), given("new", "--from", "end")), (20, 20))
    same(given("part", "-p", 0, "--from", -2), 2)
    for n in (2, 1):  # a trim ends between batches
        more(1, n)
    again = run("replay", t, "--name", "part", "--from", -5)
    holds("1 of 2 partitions is new to \"part\"", again.err)
    same(len(again.lines()), 5)
    run("topic", "trim", t, "-p", 1, "--before", 12, "--yes")
    for _ in range(2):
        holds(f"deleted offsets 10 to 12 of {t}/1", run("replay", t, "--name", "new", code=3).err)
    same(given("new", "--skip-deleted"), 1, "two of three are trimmed")
    same(given("new"), 0)
    run("topic", "add-partitions", t, "-p", 3)
    more(2, 4)
    same(given("new", "--from", "end"), 4, "an added partition")
    holds("already past", run("replay", t, "--name", "new", "--to", "@-1h", code=6).err)
    holds("in the future", run("replay", t, "--to", "@2100-01-01", code=3).err)


def test_a_replay_ends_at_a_record_that_is_refused():
    """What came before it is remembered, and not copied again."""
    t, narrow = topic(), topic()
    run("topic", "set", narrow, "max.message.bytes=2000")
    small = [b"%d" % i for i in range(1000)]
    produce(t, b"\n".join(small))
    produce(t, random.Random(7).randbytes(5000).hex().encode())
    produce(t, b"behind\n" * 1000)
    copied = []
    replay = ("replay", t, "--into", narrow, "--name", "refused", "--exactly-once=false")
    for _ in range(3):
        again = run(*replay, code=1)
        holds(f"{t}/0 at 1000: ", again.err)
        copied.append(values(narrow))
    same(copied[0][:1000], small)
    same(copied[1:], copied[:1] * 2, "later runs copied more")
    run("topic", "set", narrow, "max.message.bytes=20000")
    run(*replay)
    same(values(narrow)[len(copied[0]):], values(t)[1000:], "it went on at that record")


def test_two_replays_by_one_name_hear_of_it():
    """Unless both are at the same offset whenever one looks."""
    t = topic()
    timed(t, range(0, 300_000, 50))
    both = [start("replay", t, "--speed", speed, "--name", "both", stdout=subprocess.DEVNULL)
            for speed in ("2x", "3x")]
    c.wait_for("one has ended", lambda: any(replay.poll() is not None for replay in both))
    for replay in both:
        if replay.poll() is None:
            replay.send_signal(signal.SIGINT)
    ended = sorted((replay.wait(c.DEADLINE), replay.stderr.read()) for replay in both)
    c.require(ended[0][0] == 6, f"none ended with a conflict: {ended}")
    holds('changed the saved position of replay "both"', ended[0][1].decode())


if __name__ == "__main__":
    cases.main(__file__)
