"""How commands end that nobody wants any more: by Ctrl-C, by closed pipes and full disks."""
import array
import fcntl
import glob
import json
import signal
import subprocess
import termios
import time

import cases
import cluster as c
import pytest
from command_line import end, holds, k, produce, run, same, start, topic, values

pytestmark = pytest.mark.usefixtures("command_cluster")

def has_begun(process):
    """Its own handlers are there, and the library's threads."""
    with open(f"/proc/{process.pid}/status") as status:
        fields = dict(line.split(":", 1) for line in status)
    return int(fields["SigCgt"], 16) & 2 and int(fields["Threads"]) > 2


def has_a_summary_to_print(process):
    """A signal no longer just ends it."""
    for task in glob.glob(f"/proc/{process.pid}/task/*/comm"):
        try:
            with open(task) as name:
                if name.read() == "interrupts\n":
                    return True
        except OSError:
            pass  # it has ended
    return False


def interrupted(process, what, most=1.0, ready=has_a_summary_to_print):
    c.wait_for("it is at work", lambda: ready(process))
    process.send_signal(signal.SIGINT)
    done, took = end(process, 130)
    c.report(f"{what}: the end after Ctrl-C", took, "s", limit=most)
    return done


def test_ctrl_c_ends_produce():
    t = topic()
    waits = start("produce", t, "-o", "json", stdin=subprocess.PIPE)
    waits.stdin.write(b"a\nb\n")
    waits.stdin.flush()
    c.wait_for("both lines arrived", lambda: len(values(t)) == 2)
    same(interrupted(waits, "waiting for input").summary()["acked"], 2)
    raw = start("produce", t, "-o", "json", "--format", "raw", stdin=subprocess.PIPE)
    raw.stdin.write(b"part")
    raw.stdin.flush()
    same(interrupted(raw, "gathering one record").summary()["records"], 0)
    half = start("produce", t, "-o", "json", stdin=subprocess.PIPE)
    half.stdin.write(b"half a line")
    half.stdin.flush()
    same(interrupted(half, "in the middle of a line").summary()["records"], 0)
    paced = start("produce", t, "-o", "json", "--rate", "1/s", stdin=subprocess.PIPE)
    paced.stdin.write(b"a\n" * 3600)
    paced.stdin.flush()
    interrupted(paced, "held down by --rate")
    nobody = start("-s", "127.0.0.1:1", "produce", t, "-o", "json", "--timeout", "1h",
                   stdin=subprocess.PIPE, servers=False)
    same(interrupted(nobody, "no broker there").summary()["records"], 0)


def test_ctrl_c_ends_produce_when_brokers_fall_silent():
    t = topic(1, 3)
    source = subprocess.Popen(["yes", "x" * 1000], stdout=subprocess.PIPE)
    flood = start("produce", t, "-o", "json", "-z", "none", stdin=source.stdout)
    source.stdout.close()
    c.wait_for("records flow", lambda: len(values(t, "-n", "1")) == 1)
    k.dev("pause", "all")
    try:
        time.sleep(1.5)  # enough for the buffer to fill; the row holds as well if it has not
        summary = interrupted(flood, "every broker silent, buffer full").summary()
    finally:
        k.dev("resume", "all")
    same(summary["records"], summary["acked"] + summary["failed"])
    c.require(summary["acked"] > 0, summary)
    source.wait()
    c.wait_for("all led again", lambda: k.all_led(t))
    # Nobody counts a record that is not there.
    c.require(len(values(t)) >= summary["acked"], "acknowledged records are missing")


def test_ctrl_c_ends_whatever_waits():
    t = topic()
    produce(t, b"a\n")
    reader = start("consume", t, "-o", "json")
    begin = reader.stdout.read(1)
    rest = interrupted(reader, "consume waiting for records").out
    same(json.loads(begin + rest)[0]["value"], "a", "the array is whole")
    for words in (("topic", "list"), ("consume", t), ("bench", "produce", "-t", t), ("health",),
                  ("status",), ("topic", "create", "x")):
        waiting = start("-s", "127.0.0.1:1", "--timeout", "1h", *words, servers=False)
        interrupted(waiting, " ".join(words), ready=has_begun)
    bench = start("bench", "produce", "-t", t, "--duration", "1h", "-o", "json")
    c.wait_for("it sends", lambda: values(t, "-n", "2")[1:])
    interrupted(bench, "bench").json()


def test_one_signal_ends_whoever_writes_to_nobody():
    t = topic()
    produce(t, b"".join(b"%d\n" % i for i in range(50000)))
    reader = start("cat", t)  # its pipe takes 64 KiB, and nobody reads
    waiting = array.array("i", [0])
    fills = lambda: fcntl.ioctl(reader.stdout, termios.FIONREAD, waiting) == 0 and waiting[0] > 60000
    c.wait_for("its pipe is full", fills)
    reader.send_signal(signal.SIGTERM)
    same(reader.wait(timeout=c.DEADLINE), 130)
    reader.communicate()


def test_a_signal_tears_no_record_for_a_slow_reader():
    t = topic()
    produce(t, b"".join(b"order-%06d-of-thirty-one-byte\n" % i for i in range(20000)))
    for words in (["cat", t], ["consume", t, "-g", t], ["cat", t, "-o", "jsonl"]):
        reader = start(*words)
        waiting = array.array("i", [0])
        fills = lambda: fcntl.ioctl(reader.stdout, termios.FIONREAD, waiting) == 0 and waiting[0] > 60000
        c.wait_for("its pipe is full", fills)
        reader.send_signal(signal.SIGTERM)
        same(reader.wait(timeout=c.DEADLINE), 130)
        printed, errors = reader.communicate()
        c.require(printed.endswith(b"\n") and b"closed" not in errors, f"{words}: {printed[-40:]} {errors}")


# --------------------------------------------------------------------- descriptors and their ends


def test_closed_pipe_ends_quietly():
    t = topic()
    produce(t, b"".join(b"%d\n" % i for i in range(50000)))
    for words in (["consume", t, "--from", "start"], ["cat", t], ["tail", t, "-n", "40000"]):
        reader = start(*words)
        line = reader.stdout.readline()
        reader.stdout.close()
        c.require(line.endswith(b"\n"), line)
        reader.stdout = None
        done, _ = end(reader, 0)
        same(done.err, "", " ".join(words))
    u = topic()
    produce(u, b"one\n")
    idle = start("consume", u)  # nothing more to write: it has to look
    idle.stdout.readline()
    idle.stdout.close()
    idle.stdout = None
    end(idle, 0)


def test_full_and_closed_descriptors():
    t = topic()
    produce(t, b"a\n")
    with open("/dev/full", "wb") as full:
        for words in (["cat", t], ["consume", t], ["topic", "list"], ["help"], ["version"]):
            holds("No space left", run(*words, stdout=full, code=1).err)
    shell = lambda line: subprocess.run(["sh", "-c", line, "sh", k.tool, k.servers, t], env=k.env,
                                        capture_output=True, timeout=c.DEADLINE)
    done = shell('"$1" -s "$2" produce "$3" -o json <&-')
    same(done.returncode, 1, "stdin closed")
    holds(b"reading the input failed", done.stderr)
    same(json.loads(done.stderr.splitlines()[-1])["records"], 0)
    done = shell('"$1" -s "$2" cat "$3" >&-')
    same(done.returncode, 1, "stdout closed")
    holds(b"writing the output failed", done.stderr)
    same(shell('"$1" -s "$2" cat "$3" 2>&-').stdout, b"a\n", "stderr closed")
    same(shell('printf "b\\n" | "$1" -s "$2" produce "$3" 2>/dev/full').returncode, 0)
    same(shell('"$1" -s "$2" produce "$3" < /').returncode, 1, "a directory as input")


if __name__ == "__main__":
    cases.main(__file__)
