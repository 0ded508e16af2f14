"""Groups of consumers and their offsets, as the command shows and moves them."""
import signal
import subprocess

import cases
import cluster as c
import pytest
from command_line import end, holds, in_every_form, k, produce, run, same, start, topic, values

pytestmark = pytest.mark.usefixtures("command_cluster")


def members_of(group):
    """None before the group is there."""
    told = run("group", "members", group, "-o", "json", code=None)
    return told.json() if told.code == 0 else []


def test_a_group_shows_who_reads_what():
    t = topic(2)
    produce(t, b"a\nb\n", "-p", "1")
    reader = start("consume", t, "-g", "watched")
    both = [{"topic": t, "partition": p} for p in (0, 1)]
    c.wait_for("it reads both", lambda: [m["partitions"] for m in members_of("watched")] == [both])
    member, = members_of("watched")
    same(member["topics"], [t])
    holds(f"{t}/0 {t}/1", run("group", "members", "watched").out.decode())
    same(run("group", "members", "watched", "-o", "names").out.decode().split(), [member["member"]])
    whole = run("group", "describe", "watched", "-o", "json").json()
    same(whole["members"], [member])
    same([p["member"] for p in whole["partitions"]], [member["member"]] * 2)
    c.require(whole["coordinator"] in (1, 2, 3), whole)
    for words in (["list"], ["describe", "watched"], ["members", "watched"]):
        in_every_form("group", *words)
    run("offsets", "set", "watched", t, "--to", "start", "--yes", code=6)
    reader.send_signal(signal.SIGINT)
    end(reader, 130)
    same(members_of("watched"), [])


def test_a_member_reads_what_is_left_and_ends():
    t = topic(3)
    produce(t, b"a\nb\n", "-p", "1")
    left = lambda group, *flags: run("consume", t, "-g", group, *flags).lines()
    same(left("once", "--follow=false"), [b"a", b"b"])
    same(left("once", "--follow=false"), [])
    produce(t, b"c\n", "-p", "2")
    same(left("once", "--to", "end"), [b"c"])
    same(left("late", "--from", "end", "--follow=false"), [])
    source = subprocess.Popen(["yes"], stdout=subprocess.PIPE)
    flood = start("produce", t, "--rate", "5000/s", stdin=source.stdout)
    source.stdout.close()
    c.wait_for("it flows", lambda: len(values(t)) > 1000)
    c.require(len(left("busy", "--follow=false")) > 1000, "too little, though it ends in time")
    flood.kill()
    flood.communicate()
    source.wait()
    for flags in (["--to", "1"], ["-p", "0"], ["--from", "1"], ["--follow", "--to", "end"]):
        run("consume", t, "-g", "once", *flags, code=2)
    run("consume", "^t", "-g", "once", "--follow=false", code=2)


def test_a_member_does_not_wait_for_ever():
    t = topic()
    other = start("consume", t, "-g", "held")
    c.wait_for("it has the partition", lambda: any(m["partitions"] for m in members_of("held")))
    other.send_signal(signal.SIGSTOP)
    produce(t, b"a\n")
    told = run("consume", t, "-g", "held", "--follow=false", "--wait-timeout", "3s", code=4)
    holds(f"{t}/0 is at 0 of 1", told.err)
    other.send_signal(signal.SIGCONT)
    other.send_signal(signal.SIGINT)
    end(other, 130)


def test_a_member_that_saw_nothing_leaves_no_gap():
    t = topic()
    produce(t, b"old\n")
    reader = start("consume", t, "-g", "gapless", "--from", "end")
    begun = f'"{t}","partition":0,"offset":1'
    c.wait_for("the group knows where it begins",
               lambda: begun in run("offsets", "export", "gapless", code=None).out.decode())
    reader.send_signal(signal.SIGINT)
    end(reader, 130)
    produce(t, b"new\n")
    same(run("consume", t, "-g", "gapless", "--from", "end", "-n", "1").lines(), [b"new"])


def test_offsets_in_every_form():
    t = topic()
    produce(t, b"a\nb\n")
    groups = [f"form.{form}" for form in ("table", "json", "jsonl", "names")]
    for group in groups:
        run("offsets", "set", group, t, "--to", "1", "--yes")
    saved = run("offsets", "export", groups[0]).out
    with open(k.path("saved"), "wb") as out:
        out.write(saved)
    for verb in (["get", groups[0]], ["export", groups[0]]):
        in_every_form("offsets", *verb)
    for verb in (["set", groups[0], t, "--to", f"group:{groups[1]}"],
                 ["import", groups[0], k.path("saved")]):
        in_every_form("offsets", *verb, code=2)
        in_every_form("offsets", *verb, "--yes")
    same(run("offsets", "export", groups[0]).out, saved)
    for group in groups:
        holds(group, run("group", "delete", group, "-o", group.split(".")[1]).out.decode())
    run("group", "members", groups[0], code=3)


def test_offsets_are_kept_and_put_back():
    t = topic(2)
    produce(t, b"a\nb\nc\n", "-p", "1")
    same(len(run("consume", t, "-g", "kept", "-n", "3").lines()), 3)
    saved = run("offsets", "export", "kept").out
    holds(f'"{t}","partition":1,"offset":3', saved.decode())
    holds(f"{t}/1", run("offsets", "get", "kept").out.decode())
    run("offsets", "set", "kept", t, "--to", "start", "--yes")
    same(len(run("consume", t, "-g", "kept", "-n", "2").lines()), 2)
    same(len(run("consume", f"^{t}$", "-g", "matching", "-n", "3").lines()), 3)
    holds("missing )", run("consume", "^(", "-g", "matching", code=2).err)
    holds("nothing changed", run("offsets", "import", "kept", stdin=saved, code=2).err)
    run("offsets", "import", "kept", "--yes", stdin=saved)
    same(run("offsets", "export", "kept").out, saved)
    for bad in (b"", b"x\n", b'{"topic":"a"}\n', saved.replace(b":3}", b":-3}")):
        run("offsets", "import", "kept", "--yes", stdin=bad, code=2)
    run("offsets", "import", "kept", "--yes", stdin=saved.replace(b":3}", b":4}"), code=3)
    run("offsets", "get", "nobody", code=3)


def test_a_group_that_expired_says_so():
    with c.Cluster(1, settings={"offsets.retention": "2s"}) as own:
        own.on_cluster("topic", "create", "t")
        own.produced(own.start_produce("t", own.corpus(1)))
        own.on_cluster("offsets", "set", "idle", "t", "--to", "5", "--yes")
        c.wait_for("it expires", lambda: own.json("group", "list") == [])
        holds("expired", own.on_cluster("group", "describe", "idle", code=3).stderr.decode())
        own.dev("kill", 1)
        own.dev("start", 1)
        said = own.on_cluster("consume", "t", "-g", "idle", "-n", "1").stderr.decode()
        holds("reset: t/0: the group's offsets expired", said)
        holds("at offset 0", said)


if __name__ == "__main__":
    cases.main(__file__)
