"""The systems that tools/bench --peers compares. Each runs three nodes on loopback, with three replicas."""

import base64
import contextlib
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass

import cluster as c
import processes

NODES = (1, 2, 3)
RECORD_BYTES = 1024
JAVA_WARM_SECONDS = 15
JAVA_WINDOW_SECONDS = 5  # between two reports of Kafka's producer


@dataclass(frozen=True)
class Load:
    name: str
    partitions: int
    batch_bytes: int
    inflight: int


class Meter:
    """CPU time and disk writes of some processes, from now on."""

    def __init__(self, pids):
        self.pids = pids
        self.before = self.read()

    def read(self):
        cpu = sum(map(processes.cpu_seconds, self.pids))
        return cpu, sum(map(processes.bytes_written, self.pids)), time.monotonic()

    def per_byte(self, payload_bytes=None, bytes_per_second=None):
        cpu, written, seconds = (now - then for now, then in zip(self.read(), self.before, strict=True))
        payload = payload_bytes or bytes_per_second * seconds
        return {"cpu_s_per_gb": cpu / payload * 1e9, "written_per_byte": written / payload / len(NODES)}


def output_of(*command, env=None):
    done = subprocess.run(
        command, check=False, capture_output=True, text=True, timeout=20 * c.DEADLINE, env=env
    )
    c.require(done.returncode == 0, f"{command[0]}: exit {done.returncode}: {done.stderr[-1000:]}")
    return done.stdout


class Nodes(contextlib.AbstractContextManager):
    """Processes in a temporary directory, on ports of their own."""

    def __init__(self):
        self.work = tempfile.mkdtemp(prefix="strandlog-peers.", dir=os.environ.get("TMPDIR", "/var/tmp"))
        self.base = c.free_port_base(len(NODES))
        self.started = []

    def address(self, node, lane=0):
        return f"127.0.0.1:{self.base + 10 * (node - 1) + lane}"

    def write(self, name, lines):
        path = os.path.join(self.work, name)
        with open(path, "w") as file:
            file.write("\n".join(lines) + "\n")
        return path

    def start(self, *command):
        with open(os.path.join(self.work, f"{len(self.started) + 1}.log"), "w") as log:
            self.started.append(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    @property
    def pids(self):
        return [process.pid for process in self.started]

    def __exit__(self, *_):
        for process in self.started:
            process.kill()
            process.wait()
        shutil.rmtree(self.work)


# ------------------------------------------------------------------------------------------- Kafka


def kafka_jars():
    """The directory with Kafka's jars, or None."""
    libs = os.environ.get("KAFKA_LIBS") or os.path.join(os.environ.get("KAFKA_HOME", "/opt/kafka"), "libs")
    return libs if shutil.which("java") and glob.glob(os.path.join(libs, "kafka_2*.jar")) else None


def java(main, *arguments, heap="512m"):
    return ["java", f"-Xmx{heap}", "-cp", os.path.join(kafka_jars(), "*"), main, *map(str, arguments)]


def run_java_producer(servers, topic, load, pids, seconds, warm_seconds=JAVA_WARM_SECONDS):
    settings = (
        "acks=all",
        f"batch.size={load.batch_bytes}",
        f"buffer.memory={load.batch_bytes * load.inflight}",
    )
    amounts = ("--num-records", 10**9, "--record-size", RECORD_BYTES, "--throughput", -1)
    target = ("--bootstrap-server", servers, "--topic", topic)
    command = java(
        "org.apache.kafka.tools.ProducerPerformance", *target, *amounts, "--command-property", *settings
    )
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as producer:
        try:
            began, rates, meter = time.monotonic(), [], None
            for line in producer.stdout:
                found = re.search(r"([0-9.]+) records/sec", line)
                if found and meter:
                    rates.append(float(found[1]) * RECORD_BYTES)
                elif found and time.monotonic() - began >= warm_seconds:
                    meter = Meter(pids)
                if len(rates) * JAVA_WINDOW_SECONDS >= seconds:
                    rate = sum(rates) / len(rates)
                    return {"mb_per_s": rate / 1e6, **meter.per_byte(bytes_per_second=rate)}
        finally:
            producer.kill()
    raise c.Failed("Kafka's producer ended early")


def has_stopped_rising(rates):
    """None of the last three runs is more than 5% above the best one before them."""
    return len(rates) > 3 and max(rates[-3:]) <= 1.05 * max(rates[:-3])


def until_steady(run, unit="MB/s"):
    rates = []
    while not has_stopped_rising(rates):
        c.require(len(rates) < 60, f"Kafka's throughput does not settle: {rates}")
        rates.append(run())
        print(f"warming up: {rates[-1]:.1f} {unit}", file=sys.stderr, flush=True)


class Kafka(Nodes):
    """It stays up between runs, because a JVM is slow until it has compiled its hot paths."""

    def launch(self, warm_seconds):
        self.servers = ",".join(self.address(node) for node in NODES)
        cluster_id = "A" + base64.urlsafe_b64encode(os.urandom(16)).decode()[1:22]
        for node in NODES:
            settings = self.write(f"{node}.properties", self.settings(node))
            output_of(*java("kafka.tools.StorageTool", "format", "-t", cluster_id, "-c", settings))
            self.start(*java("kafka.Kafka", settings, heap="1g"))
        listing = self.topics("--list")
        c.wait_for(
            "Kafka is up", lambda: subprocess.run(listing, check=False, capture_output=True).returncode == 0
        )
        if warm_seconds:
            self.measure(Load("warm", 6, RECORD_BYTES, 1024), JAVA_WINDOW_SECONDS, warm_seconds)
            until_steady(lambda: self.measure(Load("warm", 6, 131072, 64), JAVA_WINDOW_SECONDS)["mb_per_s"])

    def settings(self, node):
        return [
            "process.roles=broker,controller",
            f"node.id={node}",
            "controller.quorum.voters=" + ",".join(f"{n}@{self.address(n, 1)}" for n in NODES),
            f"listeners=PLAINTEXT://{self.address(node)},CONTROLLER://{self.address(node, 1)}",
            "controller.listener.names=CONTROLLER",
            f"log.dirs={self.work}/{node}",
            "min.insync.replicas=2",
            "share.coordinator.state.topic.num.partitions=3",
            "log.segment.delete.delay.ms=0",
            # Otherwise a transaction waits 20 to 100 ms if its predecessor is still ending.
            "add.partitions.to.txn.retry.backoff.ms=2",
        ]

    def topics(self, *arguments):
        return java("org.apache.kafka.tools.TopicCommand", "--bootstrap-server", self.servers, *arguments)

    def measure(self, load, seconds, warm_seconds=JAVA_WARM_SECONDS):
        topic = f"bench-{time.time_ns()}"
        shape = ("--partitions", load.partitions, "--replication-factor", len(NODES))
        output_of(*self.topics("--create", "--topic", topic, *shape))
        figures = run_java_producer(self.servers, topic, load, self.pids, seconds, warm_seconds)
        output_of(*self.topics("--delete", "--topic", topic))
        return figures


# -------------------------------------------------------------------------------------------- NATS


def has_nats():
    return bool(shutil.which("nats-server") and shutil.which("nats"))


def start_nats(nodes, is_synced):
    routes = ",".join(f'"nats://{nodes.address(node, 1)}"' for node in NODES)
    for node in NODES:
        sync = ", sync_interval: always" if is_synced else ""
        settings = [
            f"server_name: n{node}",
            f'listen: "{nodes.address(node)}"',
            f'jetstream {{ store_dir: "{nodes.work}/{node}"{sync} }}',
            f'cluster {{ name: bench, listen: "{nodes.address(node, 1)}", routes: [{routes}] }}',
        ]
        nodes.start("nats-server", "-c", nodes.write(f"{node}.conf", settings))


def measure_nats(load, seconds, is_synced):
    """One JetStream stream on files. A message is as large as a batch of the other systems."""
    with Nodes() as nodes:
        start_nats(nodes, is_synced)
        env = {**os.environ, "XDG_CONFIG_HOME": nodes.work}
        publish = ["nats", "-s", nodes.address(1), "bench", "js", "pub", "async", "bench", "--no-progress"]
        publish += ["--create", "--replicas", "3", "--maxbytes", "8GB"]
        publish += ["--size", str(load.batch_bytes), "--batch", str(load.inflight), "--msgs"]

        def is_up():
            return subprocess.run([*publish, "1"], check=False, capture_output=True, env=env).returncode == 0

        def messages_per_second(count):
            text = output_of(*publish, str(count), env=env)
            return float(re.findall(r"([0-9,]+) msgs/sec", text)[-1].replace(",", ""))

        c.wait_for("NATS is up", is_up, quietly=True)
        count = max(int(messages_per_second(8 * load.inflight) * seconds), load.inflight)
        meter = Meter(nodes.pids)
        rate = messages_per_second(count)
        return {"mb_per_s": rate * load.batch_bytes / 1e6, **meter.per_byte(count * load.batch_bytes)}


# --------------------------------------------------------------------------------------- Strandlog


class Build(c.Cluster):
    """A dev cluster of the programs in another directory."""

    def __init__(self, programs):
        super().__init__(len(NODES))
        self.programs = programs

    @property
    def tool(self):
        return os.path.join(self.programs, "strandlog")


def measure_strandlog(load, seconds, programs=c.BIN, by_java=False):
    with Build(programs) as k:
        k.on_cluster("topic", "create", "bench", "-p", str(load.partitions), "--timeout", "60s")
        pids = [k.pid(node) for node in NODES]
        if by_java:
            return run_java_producer(k.kafka_servers, "bench", load, pids, seconds)
        sizes = ("--size", RECORD_BYTES, "--batch-bytes", load.batch_bytes, "--inflight", load.inflight)
        words = (
            "bench",
            "produce",
            "-t",
            "bench",
            *map(str, sizes),
            "--duration",
            f"{seconds}s",
            "-o",
            "json",
        )
        meter = Meter(pids)
        figures = json.loads(k.on_cluster(*words).stdout)
        stored = sum(p["end"] for p in k.json("topic", "describe", "bench")["partitions"]) * RECORD_BYTES
        return {name: figures[name] for name in ("mb_per_s", "p50_us", "p99_us")} | meter.per_byte(stored)
