"""Brokers that a test starts itself, to choose their program, settings and surroundings."""
import json
import os
import signal
import subprocess

import cluster as c


class Daemons(c.Cluster):
    """A Cluster without `strandlog dev`. Nothing runs until start()."""

    def __init__(self, brokers=1):
        super().__init__(brokers)
        self.processes = {}
        os.mkdir(self.dir)

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        for process in self.started:
            process.kill()
            process.wait()
        self.forget(error)

    def port(self, broker):
        return self.base + 10 * (broker - 1)

    def peer(self, broker):
        return f"127.0.0.1:{self.port(broker) + 100}"

    def arguments(self, broker, programs=c.BIN, listen=None):
        seeds = ",".join(self.peer(other) for other in range(1, self.brokers + 1))
        return [os.path.join(programs, "strandlogd"), "--broker.id", str(broker),
                "--data.dir", self.data(broker), "--listen", listen or self.server(broker),
                "--listen.peer", self.peer(broker),
                *(["--dev"] if self.brokers == 1 else ["--seeds", seeds])]

    def log_path(self, broker):
        return os.path.join(self.dir, f"broker-{broker}.log")

    def log(self, broker=1):
        with open(self.log_path(broker), errors="replace") as file:
            return file.read()

    def start(self, broker=1, *settings, programs=c.BIN, listen=None, before=(), env=None,
              stderr=None):
        """`before`: a command that runs the broker, such as prlimit."""
        with open(self.log_path(broker), "ab") as log:
            self.processes[broker] = subprocess.Popen(
                [*before, *self.arguments(broker, programs, listen), *settings],
                env={**self.env, **(env or {})}, stdin=subprocess.DEVNULL, stderr=stderr or log)
        self.started.append(self.processes[broker])
        return self.processes[broker]

    def stop(self, broker=1):
        process = self.processes.pop(broker)
        process.send_signal(signal.SIGTERM)
        c.require(process.wait(timeout=c.DEADLINE) == 0, f"broker {broker}: {process.returncode}")

    def state(self, broker):
        done = self.run("-s", self.server(broker), "--timeout", "1s", "status", "-o", "json",
                        code=None)
        return json.loads(done.stdout)["state"] if done.returncode == 0 else ""

    def wait_healthy(self):
        def is_healthy():
            for broker, process in self.processes.items():
                c.require(process.poll() is None, f"broker {broker} exited: {process.returncode}")
            return self.on_cluster("--timeout", "1s", "health", code=None).returncode == 0

        c.wait_for("healthy", is_healthy, quietly=True)

    def initialize(self):
        c.wait_for("all brokers respond", lambda: all(map(self.state, self.processes)),
                   quietly=True)
        self.on_cluster("cluster", "init")
        self.wait_healthy()

    def produce(self, topic, data, *flags):
        with open(self.path("input"), "wb") as file:
            file.write(data)
        with open(self.path("input"), "rb") as file:
            self.on_cluster("produce", topic, *flags, stdin=file)

    def lines(self, topic, *flags):
        return self.on_cluster("cat", topic, *flags).stdout.splitlines()
