"""One trial of progress.py: a new cluster, its clients, and one cut."""

import collections
import itertools
import math
import os
import pathlib
import shutil
import subprocess
import sys
import time

import apart
import cluster as c
import netns
from progress_worker import PARTITIONS, spawn
from zmtp import crc32c

BROKERS = (1, 2, 3)
KAFKA_PORT = 9092
LIMIT = 45
SETUP_TIMEOUT = ("--timeout", "60s")  # for the commands of the test itself, on a busy machine
# When clients start, in seconds after the cut. Brokers forget a silent peer after 30 s.
WAVES = {"running": 0, "early": 2, "late": 35}
HERE = pathlib.Path(__file__).resolve().parent
JAVA_BUILD = pathlib.Path(c.ROOT, "build-progress")


def build_java():
    for program in ("java", "javac", "mvn"):
        c.require(shutil.which(program), f"install {program}, or pass --clients librdkafka cpp")
    sources, libs = HERE / "progress_java", JAVA_BUILD / "libs"
    compiled = JAVA_BUILD / "Progress.class"
    if compiled.exists() and all(f.stat().st_mtime < compiled.stat().st_mtime for f in sources.iterdir()):
        return
    shutil.rmtree(JAVA_BUILD, ignore_errors=True)  # it may hold another version of the client
    for command in (
        ["mvn", "-B", "-q", "validate", "dependency:copy-dependencies", f"-DoutputDirectory={libs}"],
        ["javac", "-cp", libs / "*", "-d", JAVA_BUILD, "Progress.java"],
    ):
        done = subprocess.run(command, cwd=sources, capture_output=True, text=True, check=False)
        c.require(done.returncode == 0, f"{command[0]} failed:\n{done.stdout}{done.stderr}")


def java_command(debug):
    logger = {"defaultLogLevel": "debug" if debug else "info", "showShortLogName": "true",
              "showDateTime": "true", "dateTimeFormat": "HH:mm:ss.SSS"}
    return ["java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
            *(f"-Dorg.slf4j.simpleLogger.{name}={value}" for name, value in logger.items()),
            "-cp", f"{JAVA_BUILD}:{JAVA_BUILD}/libs/*", "Progress"]


class Cluster(apart.Apart):
    @property
    def kafka_servers(self):
        return ",".join(f"{self.net.address(broker)}:{KAFKA_PORT}" for broker in BROKERS)

    def arguments(self, broker):
        return [*super().arguments(broker), "--listen.kafka", f"{self.net.address(broker)}:{KAFKA_PORT}"]

    def drop_link(self, source, target):
        """Drops the packets of connections from `source` to the peer port of `target`, and no others."""
        for sender, receiver, port in ((source, target, "dport"), (target, source, "sport")):
            match = f"ip saddr {self.net.address(sender)} tcp {port} {apart.PEER_PORT}"
            netns.run(*self.net.inside(receiver), "nft", "-f", "-", text=f"""
                add table ip links
                add chain ip links input {{ type filter hook input priority 0; }}
                add rule ip links input {match} drop
                """)

    def leaders(self):
        """By topic and partition."""
        leaders = collections.defaultdict(dict)
        for row in self.json(*SETUP_TIMEOUT, "partition", "list"):
            leaders[row["topic"]][row["partition"]] = row["leader"]
        return leaders

    def has_even_leaders(self, topics):
        time.sleep(1)  # listing all partitions is too costly for wait_for's own pace
        leaders = self.leaders()
        counts = [collections.Counter(leaders[topic].values()) for topic in topics]
        return all(set(led) == set(BROKERS) and max(led.values()) - min(led.values()) <= 1 for led in counts)

    def move_controller(self, broker):
        self.on_cluster("partition", "transfer-leader", "__catalog/0", "--to", str(broker), code=None)
        return self.json(*SETUP_TIMEOUT, "partition", "describe", "__catalog/0")["leader"] == broker


class Client:
    """A producer and a consumer with their own topic and group.

    `broker` coordinates the group before the cut, and comes first in the bootstrap list.
    """

    def __init__(self, library, wave, broker):
        self.library, self.wave, self.broker = library, wave, broker
        self.name = f"{library}-{wave}-{broker}"
        self.group = None
        self.began = None  # the time of the cut, or of the client's start if that is later
        stages = ("consume", "commit") if library == "cpp" else ("produce", "consume", "commit")
        # For each record: when it was created, and when it passed the stage.
        self.events = {key: [] for key in itertools.product(stages, PARTITIONS)}

    def choose_group(self, coordinators):
        names = (f"{self.name}-g{number}" for number in itertools.count())
        self.group = next(
            name for name in names if coordinators[crc32c(name.encode()) % len(coordinators)] == self.broker
        )

    def waits(self, until):
        return {key: longest_wait(events, self.began, until) for key, events in self.events.items()}

    def is_decided(self, until):
        """Whether every stage of every partition has either reached `until` or exceeded the limit."""
        return all(
            seconds < math.inf or time.monotonic() - since > LIMIT
            for seconds, since in self.waits(until).values()
        )


def longest_wait(events, since, until):
    """The longest time from a moment between `since` and `until` until a newer record passed.

    Returns the seconds and that moment. The seconds are infinite if the wait has not ended.
    """
    longest = (0, since)
    for created, passed in events:
        if created > since:
            longest = max(longest, (passed - since, since))
            since = created
            if since >= until:
                return longest
    return math.inf, since


class Trial:
    def __init__(self, cut, controller, options):
        self.cut, self.controller, self.options = cut, controller, options
        self.k = Cluster()
        self.clients = [Client(*key) for key in itertools.product(options.clients, WAVES, BROKERS)]
        self.workers = {}
        self.seconds = {}  # the longest wait, by library and wave

    def run(self):
        """Raises Failed, and keeps the cluster's directory, unless every client makes progress."""
        with self.k:
            for library in self.options.clients:
                self.start_worker(library)
            self.prepare()
            self.save_leaders("before")
            for link in self.cut:
                self.k.drop_link(*link)
            cut_at = time.monotonic()
            print(f"cut at {time.strftime('%T')} ({time.time():.3f})")
            for wave, delay in WAVES.items():
                time.sleep(max(0, cut_at + delay - time.monotonic()))
                for client in self.wave(wave):
                    client.began = time.monotonic()
                    if delay:
                        self.start_client(client)
            until = cut_at + self.options.hold
            while not all(client.is_decided(until) for client in self.clients):
                time.sleep(0.5)
            problems = self.judge(cut_at, until)
            self.save_leaders("after")
            c.require(not problems, "\n".join(problems))
            for library, worker in self.workers.items():
                worker.stdin.close()
                c.require(worker.wait(LIMIT) == 0, f"a producer failed; see {library}.log")

    def wave(self, name):
        return [client for client in self.clients if client.wave == name]

    def prepare(self):
        """Gives every broker the same roles, so that one cut stands for all its renamings."""
        k, running = self.k, self.wave("running")
        c.wait_for("a healthy cluster", k.is_healthy)
        c.wait_for("the controller has moved", lambda: k.move_controller(self.controller))
        topics = [client.name for client in self.clients]
        for topic in topics:
            k.on_cluster(*SETUP_TIMEOUT, "topic", "create", topic, "-p", str(len(PARTITIONS)))
        first_commit = ("offsets", "set", "setup", topics[0], "--to", "start", "--yes")
        c.wait_for("__groups exists", lambda: k.on_cluster(*first_commit, code=None).returncode == 0)
        # Manual transfers would be faster, but the balancer would then ignore those partitions in the cut.
        c.wait_for("even leaders", lambda: k.has_even_leaders(["__groups", *topics]))
        coordinators = k.leaders()["__groups"]
        for client in self.clients:
            client.choose_group(coordinators)
        for client in running:
            self.start_client(client)
        c.wait_for("progress before the cut", lambda: all(all(one.events.values()) for one in running))
        wanted = {(client.group, client.broker) for client in running}
        actual = {(row["group"], row["coordinator"]) for row in k.json(*SETUP_TIMEOUT, "group", "list")}
        c.require(wanted <= actual, f"coordinators moved before the cut: {wanted - actual}")
        c.wait_for("the controller is in place", lambda: k.move_controller(self.controller))

    def start_worker(self, library):
        if library == "java":
            command = java_command(self.options.debug)
        else:
            command = [sys.executable, HERE / "progress_worker.py", library, self.k.kafka_servers]
            command += ["--debug"] if self.options.debug else []
        with open(self.k.path(f"{library}.log"), "w") as log:
            worker = subprocess.Popen(
                [*self.k.inside, *command], env={**self.k.env, "STRANDLOG_BIN": os.path.abspath(c.BIN)},
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
            )
        self.k.started.append(worker)
        self.workers[library] = worker
        spawn(self.read_events, worker)

    def read_events(self, worker):
        clients = {client.name: client for client in self.clients}
        for line in worker.stdout:
            name, stage, partition, created = line.split()
            clients[name].events[stage, int(partition)].append((float(created), time.monotonic()))

    def start_client(self, client):
        addresses = self.k.servers if client.library == "cpp" else self.k.kafka_servers
        servers = collections.deque(addresses.split(","))
        servers.rotate(1 - client.broker)
        worker = self.workers[client.library]
        print(client.name, client.group, ",".join(servers), file=worker.stdin, flush=True)

    def save_leaders(self, when):
        for broker in BROKERS:
            with open(self.k.path(f"partitions-{when}-{broker}.txt"), "w") as out:
                self.k.on_broker(broker, "--timeout", c.POLL, "partition", "list", stdout=out, code=None)

    def judge(self, cut_at, until):
        """Fills in `seconds`. Returns a line for each client that was too slow, with its first slow stage."""
        problems = [f"broker {broker} exited" for broker in BROKERS if not self.k.is_up(broker)]
        for client in self.clients:
            waits, column = client.waits(until), (client.library, client.wave)
            self.seconds[column] = max(self.seconds.get(column, 0), max(waits.values())[0])
            slow = collections.defaultdict(list)
            for (stage, partition), (seconds, since) in waits.items():
                if seconds > LIMIT:
                    end = "" if seconds == math.inf else f" to {since + seconds - cut_at:.0f}"
                    slow[stage].append(f"partition {partition} from {since - cut_at:.0f}{end} s")
            if stage := next(iter(slow), None):
                problems.append(f"{client.name} did not {stage}: {', '.join(slow[stage])}")
        return problems
