#!/usr/bin/env python3
"""Transactions on real brokers: isolation, fencing, timeouts, late batches and the commands."""

import concurrent.futures
import json
import signal
import struct
import subprocess
import time

import cases
import cluster as c
import confluent_kafka
import kafka_table as table
import kafka_wire as wire
import pytest
import web
from kafka_programs import begin_with, new_producer

COORDINATOR_LOAD_IN_PROGRESS, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, PRODUCER_FENCED = 14, 47, 48, 90
CONCURRENT_TRANSACTIONS = 51


def read(k, *options, topic="t", code=0):
    return k.on_cluster("cat", topic, *options, code=code).stdout.decode().split()


def read_before_open_transaction(k):
    def attempt():  # a busy broker can take longer than that second
        done = k.on_cluster("cat", "t", "--wait-timeout", "1s", code=None)
        return done if done.returncode != 4 else None

    done = c.wait_for("the broker responds in time", attempt, quietly=True)
    c.require(done.returncode == (7 if b"an open transaction" in done.stderr else 0), done)
    return done.stdout.decode().split()


def expect_records(k, *values):
    c.wait_for(f"the topic has {values}", lambda: read(k) == list(values), quietly=True)


def expect_no_commit(producer):
    try:
        producer.commit_transaction(c.DEADLINE)
    except confluent_kafka.KafkaException:
        return
    raise c.Failed("the producer committed an aborted transaction")


def test_a_stuck_transaction_is_found_and_ended():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t")
        stuck = new_producer(k, "stuck")
        begin_with(stuck, "stuck")
        web.produce(k, "t", b"plain\n")
        k.dev("kill", 1)
        k.dev("start", 1)
        c.require(read(k, "--wait-timeout", "3s", code=7) == [], "a reader passed an open transaction")
        c.require(read(k, "--read-uncommitted") == ["stuck", "plain"], "--read-uncommitted differs")
        for where in (["--open"], ["--topic", "t"]):
            listed = k.json("txn", "list", *where)
            c.require([one["transactional_id"] for one in listed] == ["stuck"], listed)
        described = k.json("txn", "describe", "stuck")
        c.require(described["partitions"] == [{"topic": "t", "partition": 0}], described)
        c.require(web.api(k, 1, "transactions")["transactions"][0]["state"] == "Ongoing", "the API differs")
        c.require(web.metrics(k, 1)["strandlog_transactions_open"] == 1, "the metrics differ")
        k.on_cluster("txn", "abort", "stuck")
        expect_records(k, "plain")
        expect_no_commit(stuck)

        live = new_producer(k, "live")
        begin_with(live, "live")
        producer_id = str(k.json("txn", "list", "--topic", "t")[0]["producer_id"])
        in_one = ("txn", "abort", "--topic", "t", "-p", "0", "--producer-id")
        for number, why in ((producer_id, b'ID "live"'), ("1", b"has no open transaction")):
            refused = k.on_cluster(*in_one, number, code=None)
            c.require(refused.returncode != 0 and why in refused.stderr, refused)
        live.commit_transaction(c.DEADLINE)
        expect_records(k, "plain", "live")
        k.dev("stop", 1)
        c.require(k.run("log", "cat", k.data(1), "t").stdout == b"plain\nlive\n", "log cat differs")


def commit_each(k, *values):
    k.on_cluster("topic", "create", "t")
    producer = new_producer(k)
    for value in values:
        begin_with(producer, value)
        producer.commit_transaction(c.DEADLINE)
    expect_records(k, *values)
    return producer


def offsets_of(k, group):
    done = k.on_cluster("offsets", "get", group, "-o", "json", code=None)
    return [one["offset"] for one in json.loads(done.stdout)] if done.returncode == 0 else []


def test_tail_counts_records_and_not_markers():
    with c.Cluster(1) as k:
        values = list("abcdefghij")
        commit_each(k, *values)
        for count in (0, 1, 7, 10, 11):
            last = k.on_cluster("tail", "t", "-n", str(count), "--follow=false").stdout.decode().split()
            c.require(last == values[max(len(values) - count, 0) :], f"tail -n {count}: {last}")


def test_saved_positions_pass_markers():
    with c.Cluster(1) as k:
        producer = commit_each(k, "a")
        k.on_cluster("replay", "t", "--name", "r")
        c.require(offsets_of(k, "replay.r") == [2], "the replay stopped before the marker")
        k.launch("-s", k.servers, "consume", "t", "-g", "g", stdout=subprocess.DEVNULL)
        c.wait_for("the group has read", lambda: offsets_of(k, "g") == [2], quietly=True)
        begin_with(producer, "aborted")
        producer.abort_transaction(c.DEADLINE)
        c.wait_for("the group has no lag", lambda: offsets_of(k, "g") == [4], quietly=True)


def test_offsets_after_an_open_transaction_exist():
    with c.Cluster(1) as k:
        producer = commit_each(k)
        begin_with(producer, "open")
        web.produce(k, "t", b"a\nb\n")
        for position, offset in (("2", 2), ("end", 3)):
            k.on_cluster("offsets", "set", "g", "t", "--to", position, "--yes")
            c.require(offsets_of(k, "g") == [offset], f"--to {position}: {offsets_of(k, 'g')}")
        early = k.on_cluster("consume", "t", "--from", "2", "--to", "end", "--wait-timeout", "3s",
                             code=7).stdout
        c.require(early == b"", "a reader passed an open transaction")


def test_a_timeout_and_a_successor_abort():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t")
        # librdkafka also gives up its record after that time.
        slow, old = new_producer(k, "slow", timeout_ms=10_000), new_producer(k)
        begin_with(slow, "slow")
        begin_with(old, "old")
        new = new_producer(k)
        begin_with(new, "new")
        new.commit_transaction(c.DEADLINE)
        expect_records(k, "new")
        k.tells(1, "transaction-timed-out")
        expect_no_commit(slow)
        expect_no_commit(old)


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 * (crc & 1))
    return crc ^ 0xFFFFFFFF


def test_a_late_batch_opens_no_transaction():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t")
        producer = new_producer(k)
        begin_with(producer, "first")
        producer.commit_transaction(c.DEADLINE)
        expect_records(k, "first")
        state = k.json("txn", "describe", "p")
        fields = struct.pack(">hiqqqhii", 0x10, 0, 0, 0, state["producer_id"], state["epoch"], 1, 1)
        checked = fields + b"\x14\0\0\0\x01\x08late\0"
        batch = struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, crc32c(checked)) + checked
        body = (
            wire.string("p") + struct.pack(">hi", -1, 10_000) + wire.one_partition("t", 0, wire.blob(batch))
        )
        with wire.Connection(k, 1) as connection:
            (error,) = struct.unpack(">h", connection.call(wire.frame(0, 3, body))[-22:-20])
        c.require(error == INVALID_TXN_STATE, f"the late batch got error {error}")
        c.require(read(k, "--read-uncommitted") == ["first"], "the late batch was stored")


class BareProducer:
    def __init__(self, k, connection):
        k.on_cluster("topic", "create", "t")
        table.call(connection, "FindCoordinator", keys=["p"])
        self.ids = {"transactional_id": "p"}

        def initializes():
            response = table.call(connection, "InitProducerId", transaction_timeout_ms=60_000, **self.ids)
            if response["error"] == 0:
                self.take_epoch(response)
            return response["error"] == 0

        c.wait_for("the producer has an ID", initializes, quietly=True)

    def take_epoch(self, response):
        c.require(response["error"] == 0, response)
        self.ids = self.ids | {name: response[name] for name in ("producer_id", "producer_epoch")}

    def produce(self, connection, version, value, sequence=0, ids=None):
        ids = ids or self.ids
        fields = struct.pack(
            ">hiqqqhii", 0x10, 0, 0, 0, ids["producer_id"], ids["producer_epoch"], sequence, 1
        )
        checked = fields + b"\x0e\0\0\0\x01\x02" + value + b"\0"
        batch = struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, crc32c(checked)) + checked
        topics = [{"name": "t", "partitions": [{"records": batch}]}]
        response = table.call(
            connection, "Produce", version, acks=-1, timeout_ms=10_000, topics=topics, **ids
        )
        return response["topics"][0]["partitions"][0]["error"]

    def send_offset(self, connection, version, offset, ids=None):
        topics = [{"name": "t", "partitions": [{"offset": offset}]}]
        response = table.call(
            connection, "TxnOffsetCommit", version, group="g", topics=topics, **(ids or self.ids)
        )
        return response["topics"][0]["partitions"][0]["error"]


def expect_offset(k, offset):
    def is_committed():
        done = k.on_cluster("offsets", "get", "g", "-o", "json", code=None)
        return done.returncode == 0 and [one["offset"] for one in json.loads(done.stdout)] == [offset]

    c.wait_for(f"the group is at {offset}", is_committed, quietly=True)


def test_version_2_gives_each_transaction_an_epoch():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        producer = BareProducer(k, connection)
        c.require(
            b"transaction.version\0\2" in table.call(connection, "ApiVersions")[2], "it is not finalized"
        )
        late = producer.ids
        c.require(producer.produce(connection, 12, b"a") == 0, "Produce did not add its partition")
        producer.take_epoch(table.call(connection, "EndTxn", commits=False, **producer.ids))
        c.require(producer.produce(connection, 12, b"b") == 0, "the next transaction did not begin")
        c.require(producer.send_offset(connection, 5, 2) == 0, "TxnOffsetCommit did not add its group")
        errors = (
            table.call(connection, "EndTxn", commits=False, **late)["error"],
            producer.produce(connection, 12, b"x", 1, late),
            producer.send_offset(connection, 5, 1, late),
        )
        c.require(errors == (PRODUCER_FENCED, INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_EPOCH), errors)
        producer.take_epoch(table.call(connection, "EndTxn", commits=True, **producer.ids))
        expect_records(k, "b")
        expect_offset(k, 2)


def test_a_commit_that_overtakes_its_batches_is_retried():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        producer = BareProducer(k, connection)
        for value in (b"a", b"b"):
            early = table.call(connection, "EndTxn", commits=True, **producer.ids)
            c.require(early["error"] == CONCURRENT_TRANSACTIONS, early)
            c.require(producer.produce(connection, 12, value) == 0, "the batch was refused")
            producer.take_epoch(table.call(connection, "EndTxn", commits=True, **producer.ids))
        expect_records(k, "a", "b")


def test_a_replaced_connection_cannot_end_a_transaction():
    with c.Cluster(1) as k, wire.Connection(k, 1) as old, wire.Connection(k, 1) as new:
        producer = BareProducer(k, old)
        topics = [{"name": "t", "partitions": [0]}]
        for sequence, value in enumerate((b"a", b"b")):
            table.call(new, "AddPartitionsToTxn", topics=topics, **producer.ids)
            table.call(new, "AddOffsetsToTxn", group="g", **producer.ids)
            c.require(producer.produce(new, 9, value, sequence) == 0, "the batch was refused")
            c.wait_for("the offset is sent", lambda: producer.send_offset(new, 3, 2) == 0, quietly=True)
            if value == b"b":
                late_end = table.call(old, "EndTxn", 3, commits=False, **producer.ids)
                errors = {late_end["error"], producer.send_offset(old, 3, 1)}
                c.require(errors == {COORDINATOR_LOAD_IN_PROGRESS}, errors)
            c.require(
                table.call(new, "EndTxn", 3, commits=value == b"b", **producer.ids)["error"] == 0, value
            )
        expect_records(k, "b")
        expect_offset(k, 2)


def test_an_operator_finds_and_aborts_a_transaction():
    def described():
        response = table.call(connection, "DescribeProducers", topics=topics)
        (one,) = response["topics"][0]["partitions"][0]["producers"]
        return one["id"], one["last_sequence"], one["transaction_start"]

    def end(**fields):
        response = table.call(
            connection, "WriteTxnMarkers", markers=[producer.ids | {"topics": topics} | fields]
        )
        return response["markers"][0]["topics"][0]["partitions"][0]["error"]

    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        producer, topics = BareProducer(k, connection), [{"name": "t", "partitions": [0]}]
        c.wait_for("the record is stored", lambda: producer.produce(connection, 12, b"a") == 0, quietly=True)
        c.require((end(commits=True), end(producer_epoch=-1)) == (42, 47), "a wrong marker was accepted")
        c.require(described() == (producer.ids["producer_id"], 0, 0), described())
        c.require(end() == 0 and described()[2] == -1, "the transaction is still open")


def test_the_highest_timestamp_is_a_records():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t")
        producer = new_producer(k)
        producer.begin_transaction()
        producer.produce("t", "old", timestamp=1000)
        producer.commit_transaction()
        expect_records(k, "old")
        topics = [{"name": "t", "partitions": [{"timestamp": -3}]}]
        for _ in range(2):  # the first lookup completes the index
            found = table.call(connection, "ListOffsets", topics=topics)["topics"][0]["partitions"][0]
            c.require((found["offset"], found["timestamp"]) == (0, 1000), found)


def test_added_partitions_do_not_count_as_progress_after_add_offsets():
    with c.Cluster(1) as k, wire.Connection(k, 1) as stuck:
        producer = BareProducer(k, stuck)
        table.call(stuck, "AddOffsetsToTxn", 0, group="g", **producer.ids)
        table.call(stuck, "AddPartitionsToTxn", 0, topics=[{"name": "t", "partitions": [0]}], **producer.ids)
        c.require(stuck.is_closed_by_broker(), "librdkafka would not wake up")


def test_silence_after_add_offsets_closes_only_that_connection():
    with c.Cluster(1) as k, wire.Connection(k, 1) as stuck, wire.Connection(k, 1) as newer:
        producer = BareProducer(k, stuck)
        for connection, version in ((stuck, 0), (newer, 3)):
            added = table.call(connection, "AddOffsetsToTxn", version, group="g", **producer.ids)
            c.require(added["error"] == 0, added)
        c.require(stuck.is_closed_by_broker(), "librdkafka would not wake up")
        c.wait_for("the offset is sent", lambda: producer.send_offset(newer, 3, 2) == 0, quietly=True)
        c.require(table.call(newer, "EndTxn", 3, commits=True, **producer.ids)["error"] == 0, "no commit")
        expect_offset(k, 2)

        slow = new_producer(k, "slow")
        begin_with(slow, "slow")
        group = confluent_kafka.Consumer({"group.id": "g", "log_level": 0}).consumer_group_metadata()
        slow.send_offsets_to_transaction([confluent_kafka.TopicPartition("t", 0, 3)], group, c.DEADLINE)
        time.sleep(5)
        slow.commit_transaction(c.DEADLINE)
        expect_records(k, "slow")


def test_metadata_lists_a_broker_that_has_just_died():
    with c.Cluster() as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t", "-p", "3")
        k.dev("kill", 3)

        def listed_brokers():
            metadata = table.call(connection, "Metadata", topics=[{"name": "t"}])
            return metadata["topics"][0]["partitions"][0]["offline"] and metadata["brokers"]

        brokers = c.wait_for("broker 3 is offline", listed_brokers, quietly=True)
        c.require(len(brokers) == 3, "librdkafka would discard its coordinator")


@pytest.mark.long
def test_send_offsets_outlasts_a_leaderless_coordinator():
    """librdkafka gives up on FindCoordinator after three errors, and then waits for a new connection."""
    with concurrent.futures.ThreadPoolExecutor() as pool, c.Cluster(5, {"balance.enable": "false"}) as k:
        k.on_cluster("topic", "create", "t")
        producer = new_producer(k)
        c.wait_for("all coordinators are up", lambda: k.all_led("__groups"), quietly=True)
        logs = k.partitions("__groups")

        def brokers_of(name):
            return {one["broker"] for one in logs[crc32c(name.encode()) % len(logs)]["replicas"]}

        paused = set(range(1, 6)) - brokers_of("p")
        group = next(name for name in map(str, range(100)) if paused < brokers_of(name))
        consumer = confluent_kafka.Consumer({"group.id": group, "log_level": 0})
        k.dev("pause", *paused)
        with wire.Connection(k, min(brokers_of(group) - paused)) as raw:
            c.wait_for("no leader", lambda: table.call(raw, "FindCoordinator", 3, key=group)["error"] == 15)
            c.require(table.call(raw, "FindCoordinator", 2, key=group)["error"] == 0, "librdkafka would hang")
        reading = {"group.id": group, "enable.partition.eof": True, "log_level": 0}
        running = [one for n, one in enumerate(k.kafka_servers.split(","), 1) if n not in paused]
        reader = confluent_kafka.Consumer(reading | {"bootstrap.servers": ",".join(running)})
        reader.assign([confluent_kafka.TopicPartition("t", 0)])
        producer.begin_transaction()
        offsets = [confluent_kafka.TopicPartition("t", 0, 0)]
        sent = pool.submit(producer.send_offsets_to_transaction, offsets, consumer.consumer_group_metadata())
        time.sleep(5)  # past the close that follows AddOffsetsToTxn
        k.dev("resume", *paused)
        sent.result(c.DEADLINE)  # a hanging call ignores its own timeout
        producer.commit_transaction(c.DEADLINE)
        event = reader.poll(c.DEADLINE).error()
        c.require(event.code() == event._PARTITION_EOF, f"the consumer gave up on its offset: {event}")
        reader.close()


def test_a_killed_replay_repeats_nothing():
    with c.Cluster(1) as k:
        for topic in ("source", "t"):
            k.on_cluster("topic", "create", topic)
        values = [str(number) for number in range(8000)]
        source = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "enable.idempotence": True})
        for value in values:  # at their own pace, they outlast every wait below
            source.produce("source", value, timestamp=1000 + 100 * int(value))
        c.require(source.flush(c.DEADLINE) == 0, "the source is incomplete")

        def stops_in_a_transaction(process):
            process.send_signal(signal.SIGSTOP)
            if read(k, "--read-uncommitted")[-1] != read_before_open_transaction(k)[-1]:
                return True
            process.send_signal(signal.SIGCONT)
            return False

        replay = ("replay", "source", "--into", "t", "--name", "copy", "--exactly-once")
        for _ in range(2):
            before = len(read_before_open_transaction(k))
            process = k.launch("-s", k.servers, *replay, "--speed", "1x", stderr=subprocess.DEVNULL)
            c.wait_for("the replay has committed records",
                       lambda before=before: len(read_before_open_transaction(k)) > before)
            c.wait_for("it has written others", lambda process=process: stops_in_a_transaction(process))
            process.kill()
            process.wait()
        k.on_cluster(*replay)
        expect_records(k, *values)
        c.require(len(read(k, "--read-uncommitted")) > len(values), "no kill hit a transaction")


if __name__ == "__main__":
    cases.main(__file__)
