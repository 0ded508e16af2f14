"""A cluster of real brokers for end-to-end tests: started, broken, asked and compared.

Waiting is polling a condition under one generous deadline; the time taken is reported, never
asserted: tools/accept compares what was reported with the limits. Everything lives in one temporary
directory and on 127.0.0.1.
"""
import glob
import json
import os
import shutil
import signal
import subprocess
import tempfile
import threading
import time
import unittest

import corpus_cache
import ports

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BIN = os.environ.get("STRANDLOG_BIN", os.path.join(ROOT, "build"))
MANUAL = os.environ.get("E2E_MANUAL", ROOT)  # the tree whose documented commands are run
MEGABYTES = int(os.environ.get("E2E_MEGABYTES", "64"))
SECONDS = float(os.environ.get("E2E_SECONDS", "15"))
DEADLINE = 120.0
POLL = os.environ.get("E2E_POLL_TIMEOUT", "1s")  # of one request in a polling loop
polling = threading.local()  # `active` while wait_for() asks
SANITIZERS = ("ERROR: AddressSanitizer", "ERROR: LeakSanitizer", "WARNING: ThreadSanitizer",
              "runtime error:")


class Failed(Exception):
    """A row does not hold."""


class Skipped(unittest.SkipTest):
    """A row cannot be run here, and why."""


def require(condition, text):
    __tracebackhide__ = True  # pytest shows the caller
    if not condition:
        raise Failed(text)


def same(got, wanted, text=""):
    require(got == wanted, f"got {got!r:.500}, wanted {wanted!r:.500} {text}".rstrip())


def note(**line):
    """Adds a line to the file that tools/accept reads, when it runs this."""
    if "E2E_REPORT" in os.environ:
        with open(os.environ["E2E_REPORT"], "a") as out:
            out.write(json.dumps(line) + "\n")


def report(what, value, unit, limit=None):
    """Prints a figure; beyond its limit or not is for tools/accept to say."""
    asked = "" if limit is None else f" (limit {limit:g})"
    print(f"   {what}: {value:.2f} {unit}{asked}", flush=True)
    note(what=what, value=value, unit=unit, limit=limit)


def poll_once(condition, is_last):
    """A request that has timed out gives an empty result, which the condition may index."""
    was_active, polling.active = getattr(polling, "active", False), True
    try:
        return condition()
    except LookupError:
        if is_last:
            raise
        return None
    finally:
        polling.active = was_active


def wait_for(what, condition, deadline=DEADLINE, limit=None, began=None, quietly=False):
    """Polls until condition() is true-ish, reports how long it took, returns its value.

    Time counts from `began`, or from now; the deadline always counts from now. `quietly`: no report.
    """
    now = time.monotonic()
    began = now if began is None else began
    while True:
        is_last = time.monotonic() - now >= deadline
        value = poll_once(condition, is_last)
        end = time.monotonic()
        if value:
            if not quietly:
                report(what, end - began, "s", limit)
            return value
        require(not is_last, f"{what}: not within {deadline:.0f} s")
        # Most conditions start a process. Only a time with a limit needs to be precise.
        share, longest = (0.25, 0.5) if limit is None else (0.05, 0.25)
        time.sleep(min(max(0.05, (end - now) * share), longest))


def patience(words, code):
    """Options for a command that must succeed at its one attempt, also if the machine stalls."""
    has_timeout = any(str(word).split("=")[0] == "--timeout" for word in words)
    return [] if code != 0 or has_timeout else ["--timeout", "30s"]


def free_port_base(brokers):
    require(100 + 10 * brokers <= ports.BLOCK_PORTS, f"a block of ports is too small for {brokers} brokers")
    return wait_for("a block of ports is free", ports.lease, quietly=True)


class Cluster:
    """Brokers made by `strandlog dev`, in a directory that goes away when the test succeeds.

    `settings` are options of strandlogd by name, for all brokers and every start; with `slow_disk`
    the file of that name in `work` says how many milliseconds every flush takes longer, with
    `faults` the file "fault" what shall go wrong (faults.py).
    """

    default_settings = {}  # `settings` override them

    def __init__(self, brokers=3, settings=None, slow_disk=False, faults=False, secure=False):
        self.brokers = brokers
        self.secure = secure
        self.inside = []  # words in front of every command that decide where it runs
        self.started = []
        self.work = tempfile.mkdtemp(prefix="strandlog-e2e.", dir=os.environ.get("TMPDIR", "/var/tmp"))
        os.chmod(self.work, 0o700)
        self.dir = os.path.join(self.work, "cluster")
        self.base = free_port_base(brokers)
        self.env = {k: v for k, v in os.environ.items() if not k.startswith("STRANDLOG_")}
        self.env.update(AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull)
        for name, value in (self.default_settings | (settings or {})).items():
            self.env["STRANDLOG_" + name.upper().replace(".", "_")] = value
        if slow_disk:
            self.env["LD_PRELOAD"] = os.path.join(BIN, "slow_disk.so")
            self.env["SLOW_DISK_FILE"] = self.path("slow_disk")
        if faults:
            self.env["LD_PRELOAD"] = os.path.join(BIN, "faults.so")
            self.env["FAULT_RULE"] = self.path("fault")
        self.env["XDG_CONFIG_HOME"] = os.path.join(self.work, "config")
        os.mkdir(self.env["XDG_CONFIG_HOME"])

    def __enter__(self):
        began = time.monotonic()
        try:
            self.run("dev", "up", "-n", str(self.brokers), "--dir", self.dir, "--port-base",
                     str(self.base), *(["--secure"] if self.secure else []))
        except BaseException as error:
            self.__exit__(type(error), error, None)
            raise
        if self.secure:  # also for programs that read no profile
            self.env["STRANDLOG_KEY_FILE"] = os.path.join(self.dir, "security", "admin.key")
        self.up_seconds = time.monotonic() - began
        print(f"   {self.brokers} brokers up: {self.up_seconds:.2f} s", flush=True)
        return self

    def __exit__(self, kind, error, trace):
        subprocess.run([self.tool, "dev", "down", "--dir", self.dir], env=self.env,
                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, timeout=DEADLINE)
        self.forget(error)

    def forget(self, error):
        """Removes the directory, or shows where it is and how the logs end."""
        for process in self.started:
            process.kill()  # does nothing to who has ended
        ports.release(self.base)
        interrupted = isinstance(error, (KeyboardInterrupt, SystemExit, Skipped))  # nobody will look at it
        if error is None:
            self.require_no_sanitizer_report()
        if error is None or interrupted:
            shutil.rmtree(self.work)
            return
        for i in range(1, self.brokers + 1):
            log = os.path.join(self.dir, f"broker-{i}.log")
            if os.path.exists(log):
                with open(log, errors="replace") as lines:
                    print(f"-- the end of {log}\n" + "".join(lines.readlines()[-20:]))
        print(f"kept: {self.work}", flush=True)

    def require_no_sanitizer_report(self):
        """A cluster outlives one broker, and leaks are reported only at exit, so read the logs."""
        for log in glob.glob(os.path.join(self.dir, "broker-*.log")):
            with open(log, errors="replace") as file:
                text = file.read()
            for marker in SANITIZERS:
                if marker in text:
                    raise Failed(f"{log}:\n{text[text.index(marker):][:8000]}")

    @property
    def tool(self):
        return os.path.join(BIN, "strandlog")

    @property
    def servers(self):
        return ",".join(f"127.0.0.1:{self.base + 10 * i}" for i in range(self.brokers))

    @property
    def kafka_servers(self):
        return ",".join(f"127.0.0.1:{self.base + 10 * i + 1}" for i in range(self.brokers))

    def http(self, broker):
        scheme = "https" if self.secure else "http"
        return f"{scheme}://127.0.0.1:{self.base + 10 * (broker - 1) + 2}"

    def path(self, name):
        return os.path.join(self.work, name)

    def data(self, broker):
        return os.path.join(self.dir, f"broker-{broker}")

    def run(self, *words, code=0, stdin=None, stdout=None):
        """Runs the command to its end; its exit code must be `code` (None: any)."""
        done = subprocess.run([*self.inside, self.tool, *words], env=self.env,
                              stdin=stdin or subprocess.DEVNULL, stdout=stdout or subprocess.PIPE,
                              stderr=subprocess.PIPE, timeout=20 * DEADLINE)
        text = done.stderr.decode(errors="replace")
        require(not any(report_ in text for report_ in SANITIZERS),
                f"strandlog {' '.join(words)}:\n{text[:8000]}")
        require(code is None or done.returncode == code,
                f"strandlog {' '.join(words)}: exit {done.returncode}, wanted {code}\n"
                + text[-2000:])
        return done

    def launch(self, *words, **more):
        """Runs the command beside the test. It ends with the cluster at the latest."""
        process = subprocess.Popen([*self.inside, self.tool, *words], env=self.env, **more)
        self.started.append(process)
        return process

    def on_cluster(self, *words, **more):
        return self.run("-s", self.servers, *patience(words, more.get("code", 0)), *words, **more)

    def json(self, *words):
        return json.loads(self.on_cluster(*words, "-o", "json").stdout)

    def dev(self, verb, *brokers):
        return self.run("dev", verb, *map(str, brokers), "--dir", self.dir)

    def server(self, broker):
        """Where clients reach this broker."""
        return self.servers.split(",")[broker - 1]

    def pid(self, broker):
        status = json.loads(self.run("dev", "status", "--dir", self.dir, "-o", "json").stdout)
        return next(b["pid"] for b in status if b["broker"] == broker)

    def query(self, *words):
        """With a short timeout, and again with a long one unless wait_for() is going to repeat it."""
        done = self.run("--timeout", POLL, *words, code=None)
        if done.returncode == 4 and not getattr(polling, "active", False):
            done = self.run("--timeout", "10s", *words, code=None)
        return done

    def limit_rebuilds(self, rate, *brokers):
        """Sets the rate at which they send, without a restart. 0 lifts the limit."""
        name = "restore.max.bytes.per.second"
        for broker in brokers:
            with open(os.path.join(self.dir, f"broker-{broker}.conf"), "r+") as config:
                kept = config.read().partition(name)[0]
                config.seek(0)
                config.write(f"{kept}{name} = {rate}\n")
                config.truncate()
            os.kill(self.pid(broker), signal.SIGHUP)

    def counters(self, broker):
        """What `status` counts; empty while the broker does not answer."""
        done = self.query("-s", self.server(broker), "status", "-o", "json")
        return json.loads(done.stdout)["counters"] if done.returncode == 0 else {}

    def events(self, broker):
        """Their names, oldest first; none while the broker does not answer."""
        done = self.query("events", self.server(broker), "-o", "names")
        return done.stdout.decode().split()

    def tells(self, broker, *names):
        """Waits until the broker has had these events, in this order."""
        def has_had():
            events = iter(self.events(broker))
            return all(name in events for name in names)

        wait_for(f"broker {broker} tells of {', '.join(names)}", has_had, quietly=True)

    def partitions(self, topic):
        """What `topic describe` says of each; none while it cannot be asked.

        A paused broker must not hold up those who poll, so patience is short.
        """
        done = self.query("-s", self.servers, "topic", "describe", topic, "-o", "json")
        return json.loads(done.stdout)["partitions"] if done.returncode == 0 else []

    def topics(self, broker):
        """The names of all topics as this broker knows them."""
        done = self.run("-s", self.servers.split(",")[broker - 1], "topic", "list", "-o", "json",
                        code=None)
        return sorted(t["topic"] for t in json.loads(done.stdout)) if done.returncode == 0 else None

    def counter(self, broker, name):
        """As the broker itself tells it; None while it is not ready."""
        done = self.run("-s", self.servers.split(",")[broker - 1], "status", "-o", "json", code=None)
        status = json.loads(done.stdout) if done.returncode == 0 else {}
        return status["counters"][name] if status.get("state") == "ready" else None

    def replayed(self, broker):
        """Catalog entries that this broker had to apply again since its start; None: not ready."""
        return self.counter(broker, "catalog_entries_replayed")

    def leader(self, topic, partition=0):
        """Waits out an election. Within wait_for(), which asks again, that gives None."""
        def ask():
            return next((p["leader"] for p in self.partitions(topic) if p["partition"] == partition),
                        None)

        if getattr(polling, "active", False):
            return ask()
        return wait_for(f"{topic}/{partition} has a leader", ask, quietly=True)

    def all_led(self, topic):
        partitions = self.partitions(topic)
        return bool(partitions) and all(p["leader"] for p in partitions)

    def states(self, topic, broker):
        """The states of the broker's replicas, by partition."""
        return {p["partition"]: r["state"] for p in self.partitions(topic) for r in p["replicas"]
                if r["broker"] == broker}

    def uids(self, topic):
        """Of all replicas, by broker and partition; none while it cannot be asked."""
        return {(r["broker"], p["partition"]): r["uid"] for p in self.partitions(topic)
                for r in p["replicas"]}

    def in_sync(self, topic, broker):
        states = self.states(topic, broker)
        return bool(states) and all(s == "in_sync" for s in states.values())

    def has_whole_log(self, topic, *brokers):
        """Their replicas have flushed all that any replica has. One that is in sync may lag by 30 s."""
        partitions = self.partitions(topic)
        return bool(partitions) and all(
            r["state"] == "in_sync" and r["match"] == max(other["match"] for other in p["replicas"])
            for p in partitions for r in p["replicas"] if r["broker"] in brokers)

    def is_rebuilt(self, topic, broker, old_uid):
        """Of partition 0. Right after a start, in_sync() may still describe the old replica."""
        return self.uids(topic)[broker, 0] != old_uid and self.has_whole_log(topic, broker)

    def verified(self, broker, topic, code=0):
        """`log verify` of a stopped broker: its report, and the records it holds of the topic."""
        report_ = json.loads(self.run("log", "verify", self.data(broker), "-o", "json",
                                      code=code).stdout)
        return report_, sum(p["records"] for p in report_["partitions"] if p["topic"] == topic)

    def corpus(self, megabytes=MEGABYTES):
        path = self.path("in")
        corpus_cache.write(path, megabytes)
        return path

    def start_produce(self, topic, path, *more):
        said = self.path(os.path.basename(path) + ".err")
        with open(path, "rb") as lines, open(said, "wb") as err:
            process = self.launch("-s", self.servers, "produce", topic, "-o", "json", *more,
                                  stdin=lines, stdout=subprocess.DEVNULL, stderr=err)
        process.said = said
        return process

    def produced(self, process, code=0):
        """Waits for the producer and returns its summary."""
        process.wait(timeout=20 * DEADLINE)
        with open(process.said) as lines:
            text = lines.read()
        require(process.returncode == code, f"produce: exit {process.returncode}\n{text[-2000:]}")
        summary = json.loads(text.strip().splitlines()[-1])
        print(f"   produced: {summary}", flush=True)
        return summary

    def consume(self, topic, partition=None, code=0):
        name = self.path("out" if partition is None else f"out.{partition}")
        where = [] if partition is None else ["-p", str(partition)]
        with open(name, "wb") as out:
            self.on_cluster("consume", topic, "--from", "start", "--to", "end", *where, stdout=out,
                            code=code)
        return name


def await_health(k):
    wait_for("healthy", lambda: k.on_cluster("health", code=None).returncode == 0, quietly=True)


def numbers(path):
    """The number in front of each line that tests/e2e/corpus wrote."""
    with open(path, "rb") as lines:
        return [int(line.split(b" ", 1)[0]) for line in lines]


def check_same_lines(cluster, source, topic, partitions, possible_duplicates):
    """Every line is there, in order per partition; what came twice is within what was announced."""
    with open(source, "rb") as lines:
        wanted = {int(line.split(b" ", 1)[0]): hash(line) for line in lines}
    seen, twice = set(), 0
    for partition in range(partitions):
        highest, here = 0, set()
        with open(cluster.consume(topic, partition), "rb") as lines:
            for line in lines:
                number = int(line.split(b" ", 1)[0])
                require(wanted.get(number) == hash(line), f"line {number} came back changed")
                if number > highest:
                    highest = number
                else:
                    require(number in here,
                            f"partition {partition}: line {number} first stands after {highest}")
                    twice += 1
                here.add(number)
        seen |= here
    require(len(seen) == len(wanted), f"{len(wanted) - len(seen)} of {len(wanted)} lines are missing")
    require(twice <= possible_duplicates, f"{twice} lines twice, {possible_duplicates} announced")
    print(f"   {len(seen)} lines came back, {twice} twice, in order", flush=True)
