#!/usr/bin/env python3
"""Every verb of Kafka's administration tools works, or fails with a message that names our way."""

import json
import pathlib
import re
import subprocess

import confluent_kafka
from peers import c, cases, java

TOOLS = {
    "topics": "org.apache.kafka.tools.TopicCommand",
    "configs": "org.apache.kafka.tools.ConfigCommand",
    "consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
    "groups": "org.apache.kafka.tools.GroupsCommand",
    "cluster": "org.apache.kafka.tools.ClusterTool",
    "features": "org.apache.kafka.tools.FeatureCommand",
    "metadata-quorum": "org.apache.kafka.tools.MetadataQuorumCommand",
    "transactions": "org.apache.kafka.tools.TransactionsCommand",
    "get-offsets": "org.apache.kafka.tools.GetOffsetShell",
    "reassign": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
}

# A command, and a pattern that its output must have. After "=>" it must succeed. After "!>" it may fail.
SCRIPT = r"""
topics --create --topic new --partitions 2 --config compression.type=lz4 => Created topic new
topics --create --topic placed --replica-assignment 1:2,2:3 => Created topic placed
topics --list => (?m)^placed$
topics --alter --topic new --partitions 3 =>
topics --describe --topic new => PartitionCount: 3.*compression.type=lz4
topics --describe --under-replicated-partitions => ^$
topics --delete --topic new =>
configs --alter --topic t --add-config retention.ms=5000000,min.insync.replicas=2 => Completed
configs --describe --topic t => min.insync.replicas=2
configs --alter --topic t --delete-config retention.ms => Completed
configs --describe --entity-type topics --all => retention.ms=604800000
configs --alter --broker-defaults --add-config log.retention.ms=700000000 => Completed
configs --describe --broker-defaults => log.retention.ms=700000000
configs --alter --broker 2 --add-config num.io.threads=9 => Completed
configs --describe --entity-type brokers => num.io.threads=9
configs --describe --broker 2 --all => default.replication.factor=3
configs --alter --broker 2 --add-config max.connections=9 !> each broker's file
configs --describe --broker-logger 1 !> log.level
configs --alter --broker-logger 1 --add-config root=DEBUG !> log.level
configs --alter --group g --add-config consumer.session.timeout.ms=50000 => Completed
configs --describe --entity-type groups => consumer.session.timeout.ms=50000
configs --alter --client app --add-config producer_byte_rate=1000000 => Completed
configs --describe --entity-type clients => 'app' are producer_byte_rate=1000000
configs --alter --client app --delete-config producer_byte_rate => Completed
configs --describe --entity-type users !> strandlog help security
configs --alter --user alice --add-config producer_byte_rate=1000 !> strandlog help security
configs --describe --entity-type ips =>
configs --alter --ip 127.0.0.1 --add-config connection_creation_rate=9 !> a user, a client ID
configs --describe --entity-type client-metrics =>
configs --alter --client-metrics m --add-config interval.ms=9000 !> cannot push metrics
consumer-groups --list --state --type => g +Classic +Empty
consumer-groups --describe --group g => g +t +0 +1 +
consumer-groups --describe --group g --members --verbose => no active members
consumer-groups --describe --group g --state => Empty
consumer-groups --reset-offsets --group g --topic t --to-earliest --execute => g +t +0 +0
consumer-groups --validate-regex t.* => is valid
groups --list => g +Classic
consumer-groups --delete-offsets --group g --topic t:1 => Successful
consumer-groups --delete --group g => was successful
cluster cluster-id => Cluster ID: \w
cluster list-endpoints --include-fenced-brokers => 3 +127.0.0.1 .*unfenced
cluster unregister --id 3 !> strandlog broker remove
features describe => strandlog.feature.level
features upgrade --feature group.version=1 => group.version was upgraded
features downgrade --feature transaction.version=1 !> feature.level.max
features disable --feature group.version !> feature.level.max
features version-mapping --release-version 4.0 => group.version=1
features feature-dependencies --feature group.version=1 => no dependencies
metadata-quorum describe --status => LeaderId: +[123]
metadata-quorum describe --replication => Follower
transactions list => open\s.*Ongoing
transactions describe --transactional-id open => t-0
transactions describe-producers --topic t --partition 0 => CurrentTransactionStartOffset\s+\d
transactions find-hanging --broker-id 1 => ProducerId
transactions abort --topic t --partition 0 --start-offset 2 =>
transactions forceTerminateTransaction --transactionalId open =>
get-offsets --topic t --time earliest => t:0:0
get-offsets --topic t --time latest => t:0:[45]
get-offsets --topic t --time max-timestamp => t:0:2
get-offsets --topic t --time earliest-local => t:0:0
get-offsets --topic t --time latest-tiered =>
reassign --generate --topics-to-move-json-file topics.json --broker-list 1,2,3 => Proposed partition
reassign --execute --reassignment-json-file moves.json --throttle 1000000 => Successfully started
reassign --list => reassignments
reassign --verify --reassignment-json-file moves.json => placed-0 is (completed|still)
reassign --cancel --reassignment-json-file moves.json => cancelled|None of the specified
"""


def prepare(k):
    """Returns a producer whose transaction is open in t/0, after two plain records."""
    k.on_cluster("topic", "create", "t", "-p", "2")
    plain = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers})
    for value in "ab":
        plain.produce("t", value, partition=0)
    plain.flush()
    consumer = confluent_kafka.Consumer({"bootstrap.servers": k.kafka_servers, "group.id": "g"})
    consumer.committed([confluent_kafka.TopicPartition("t", 0)])
    consumer.commit(offsets=[confluent_kafka.TopicPartition("t", 0, 1)], asynchronous=False)
    consumer.close()
    settings = {"transactional.id": "open", "transaction.timeout.ms": 900_000, "log_level": 0}
    producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers} | settings)
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("t", "c", partition=0)
    producer.flush()
    moves = [{"topic": "placed", "partition": 0, "replicas": [3, 1]}]
    pathlib.Path(k.path("moves.json")).write_text(json.dumps({"version": 1, "partitions": moves}))
    pathlib.Path(k.path("topics.json")).write_text(json.dumps({"version": 1, "topics": [{"topic": "t"}]}))
    return producer


def test_every_verb_works_or_names_our_way():
    failed = []
    with c.Cluster() as k:
        _producer = prepare(k)
        for line in SCRIPT.strip().splitlines():
            command, arrow, pattern = re.split(" ([=!]>) ?", line)
            tool, *words = command.split()
            at = 1 if tool == "cluster" else 0
            words[at:at] = ["--bootstrap-server", k.kafka_servers]
            done = subprocess.run(
                java(TOOLS[tool], *words),
                cwd=k.work,
                capture_output=True,
                text=True,
                timeout=c.DEADLINE,
                check=False,
            )
            output = re.sub("(?m)^SLF4J.*\n", "", done.stdout + done.stderr)
            if not re.search(pattern, output) or (arrow == "=>" and done.returncode != 0):
                failed.append(command)
                print(f"   {command}: exit {done.returncode}\n{output[:600]}", flush=True)
        c.require(not failed, f"{len(failed)} commands failed")


if __name__ == "__main__":
    cases.main(__file__)
