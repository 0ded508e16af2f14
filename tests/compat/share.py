#!/usr/bin/env python3
"""Share groups with Kafka's Java client and tools, librdkafka, and franz-go's own tests."""

import contextlib
import os
import pathlib
import re
import subprocess

from peers import DOWNLOADS, c, cases, java

CLIENTS = pathlib.Path(__file__).with_name("clients")
FRANZ_TESTS = (
    "ShareGroup",
    "ShareGroupETL",
    "ShareGroupAckOnClose",
    "ShareGroupOffsetsAdmin",
    "ConsumeRegexShareSkipsInternal",
)
# A class, its arguments, and a pattern that its output must have.
TOOLS = r"""
ConfigCommand --alter --group g --add-config share.auto.offset.reset=earliest => Completed
ConfigCommand --alter --group g --add-config share.retry.delays.ms=[1,2] => Completed
consumer.ConsoleShareConsumer --topic t --group g --max-messages 3000 => total of 3000
consumer.group.ShareGroupCommand --list --state => g +Empty
consumer.group.ShareGroupCommand --describe --group g --offsets --verbose => g +t +2 +\S+ +1000 +0
consumer.group.ShareGroupCommand --describe --group g --state => Empty +0
consumer.group.ShareGroupCommand --describe --group g --members => no (active )?members
consumer.group.ShareGroupCommand --reset-offsets --group g --topic t --to-earliest --execute => g +t +2 +0
consumer.group.ShareGroupCommand --describe --group g => g +t +2 +0 +1000
VerifiableShareConsumer --topic t --group-id g --max-messages 3000 --acknowledgement-mode sync => ss":true
consumer.group.ShareGroupCommand --describe --group g => (?s)( 1000 +0\b.*){3}
GroupsCommand --list => g +Share +share
consumer.group.ShareGroupCommand --delete-offsets --group g --topic t => Successful
consumer.group.ShareGroupCommand --delete --group g => was successful
"""


def output_of(words, **more):
    done = subprocess.run(words, capture_output=True, text=True, timeout=600, check=False, **more)
    c.require(done.returncode == 0, (done.stdout + done.stderr)[-3000:])
    return done.stdout + done.stderr


@contextlib.contextmanager
def cluster_with_jobs():
    with c.Cluster(settings={"balance.enable": "false"}) as k:
        k.on_cluster("topic", "create", "t", "-p", "3")
        for partition, codec in enumerate(("none", "lz4", "zstd")):
            jobs = "".join(f"{job}\n" for job in range(partition, 3000, 3))
            output_of(
                ["kcat", "-P", "-b", k.kafka_servers, "-t", "t", "-p", str(partition), "-z", codec],
                input=jobs,
            )
        yield k


def test_consumers_accept_release_and_reject():
    with cluster_with_jobs() as k:
        for name in ("batch_optimized", "record_limit", "librdkafka"):
            k.on_cluster(
                "queue", "create", name, "--topic=t", "--from=start", f"--dead-letter-topic=dlq.{name}"
            )
            target = (k.kafka_servers, "t", name)
            python = [DOWNLOADS / "venv/bin/python", CLIENTS / "share.py", *target]
            output_of(python if name == "librdkafka" else java(CLIENTS / "Share.java", *target, name))
            left = k.on_cluster("queue", "work", name, "--until-empty", "--", "cat").stdout
            dead = sorted(map(int, k.on_cluster("cat", f"dlq.{name}").stdout.split()))
            c.require(not left and dead == list(range(0, 3000, 100)), f"{name}: {left}, {dead}")


def test_kafkas_tools_work():
    with cluster_with_jobs() as k:
        for line in TOOLS.strip().splitlines():
            command, pattern = line.split(" => ")
            tool, *words = command.split()
            text = output_of(
                java(f"org.apache.kafka.tools.{tool}", "--bootstrap-server", k.kafka_servers, *words)
            )
            c.require(re.search(pattern, text), f"{command}:\n{text[-1500:]}")


def test_franz_go_passes_its_share_tests():
    with c.Cluster() as k:
        text = output_of(
            [DOWNLOADS / "go/kgo.test", "-test.v", "-test.run", f"^Test({'|'.join(FRANZ_TESTS)})$"],
            env={**os.environ, "KGO_SEEDS": k.kafka_servers, "KGO_LOG_LEVEL": "none"},
        )
        results = re.findall(r"(?m)^--- (\w+): Test(\w+)", text)
        print(f"   {results}")
        c.require(set(results) == {("PASS", name) for name in FRANZ_TESTS}, text[-3000:])


if __name__ == "__main__":
    cases.main(__file__)
