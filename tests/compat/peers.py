"""A real Kafka node, and one interface for requests to it and to a Strandlog broker."""

import contextlib
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import types

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cases  # noqa: E402, F401 (for the scripts that import this file)
import cluster as c
import kafka_table as table
import kafka_wire as wire

DOWNLOADS = pathlib.Path(os.environ.get("COMPAT_DOWNLOADS", pathlib.Path(c.ROOT, "build-compat")))
SOURCES = pathlib.Path(__file__).with_name("clients")
CLOSED = {"error": "closed"}


def java(main, *arguments):
    options = ["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dlog4j2.disableJmx=true"]
    return ["java", *options, "-cp", str(DOWNLOADS / "libs/*"), main, *map(str, arguments)]


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def kafka_node():
    """Yields its address. It has Kafka's defaults, except those that need three brokers or much time."""
    port = c.free_port_base(1)
    with tempfile.TemporaryDirectory(prefix="strandlog-compat.") as work:
        settings = pathlib.Path(work, "server.properties")
        lines = [
            "process.roles=broker,controller",
            "node.id=1",
            f"controller.quorum.voters=1@127.0.0.1:{port + 1}",
            "controller.listener.names=CONTROLLER",
            f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1}",
            f"advertised.listeners=PLAINTEXT://127.0.0.1:{port}",
            f"log.dirs={work}/data",
            "metric.reporters=",
            "auto.create.topics.enable=false",
            "group.initial.rebalance.delay.ms=0",
            "log.cleaner.dedupe.buffer.size=16777216",
            "offsets.topic.replication.factor=1",
            "offsets.topic.num.partitions=1",
            "share.coordinator.state.topic.replication.factor=1",
            "share.coordinator.state.topic.min.isr=1",
            "share.coordinator.state.topic.num.partitions=1",
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1",
            "transaction.state.log.num.partitions=1",
        ]
        settings.write_text("\n".join(lines))
        formatting = java("kafka.tools.StorageTool", "format", "-t", "A" * 21 + "Q", "-c", settings)
        subprocess.run(formatting, check=True, capture_output=True)
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        with subprocess.Popen(java("kafka.Kafka", settings), **quiet) as node:
            try:
                c.wait_for("Kafka is up", lambda: listens(port))
                yield f"127.0.0.1:{port}"
            finally:
                node.kill()


class Peer:
    """Topics are named in requests and responses, also in the versions that carry IDs."""

    def __init__(self, address):
        self.address = types.SimpleNamespace(kafka_servers=address)
        self.connection = wire.Connection(self.address, 1)
        self.ids = {}

    def reconnect(self):
        self.connection.socket.close()
        self.connection = wire.Connection(self.address, 1)

    def call(self, api, version=None, /, **values):
        codec = table.Codec(api, version, self.ids)
        frame = codec.frame(values)
        try:
            codec.data = self.connection.call(frame)
        except (c.Failed, ConnectionError):
            self.reconnect()
            return CLOSED
        codec.at = codec.is_flexible and api != "ApiVersions"
        return codec.read("")
