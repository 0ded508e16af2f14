"""Clients and commands that must keep working while disks or brokers are lost."""

import shutil

import cases
import cluster as c
import confluent_kafka
from daemons import Daemons


def start(k, broker, *settings):
    k.start(broker, f"--listen.kafka=127.0.0.1:{k.port(broker) + 1}", *settings)


def start_all(k, *settings):
    for broker in (1, 2, 3):
        start(k, broker, *settings)
    k.initialize()
    k.on_cluster("topic", "create", "t", "-p", "1")


def test_an_idempotent_producer_continues_after_a_forced_recovery():
    errors = []

    def send(value):
        producer.produce("t", value, callback=lambda error, _: errors.append(error))
        assert producer.flush(c.DEADLINE) == 0

    with Daemons(3) as k:
        start_all(k)
        producer = confluent_kafka.Producer(
            {"bootstrap.servers": k.kafka_servers, "enable.idempotence": True}
        )
        send("kept")
        c.wait_for("all have it", lambda: k.has_whole_log("t", 1, 2, 3))
        k.stop(3)
        send("lost")
        for broker in (1, 2):
            k.stop(broker)
            shutil.rmtree(k.data(broker))
        for broker in (1, 2, 3):
            start(k, broker)
        c.wait_for("a plan", lambda: b"ready" in k.on_cluster("restore", "plan", code=None).stdout)
        assert [(row["lost"], row["silent"]) for row in k.json("restore", "plan")] == [([1, 2], [])] * 2
        assert b"ready" not in k.on_cluster("restore", "force", "--yes").stdout
        assert k.on_cluster("consume", "t", "--from", "start", "-n", "1").stdout == b"kept\n"
        send("first")
        send("second")
        assert errors == [None] * 4
        assert k.on_cluster("cat", "t", code=7).stdout.split() == [b"kept", b"first", b"second"]


def test_a_recovery_that_leaves_a_transaction_open_exits_7_and_finishes_later():
    with Daemons(3) as k:
        start_all(k)
        producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "transactional.id": "x"})
        producer.init_transactions(c.DEADLINE)
        producer.begin_transaction()
        producer.produce("t", "open")
        assert producer.flush(c.DEADLINE) == 0
        c.wait_for("all have it", lambda: k.has_whole_log("t", 1, 2, 3))
        for broker in (1, 2):
            k.stop(broker)
            shutil.rmtree(k.data(broker))
        for broker in (1, 2):
            start(k, broker)
        c.wait_for("a plan", lambda: b"ready" in k.on_cluster("restore", "plan", code=None).stdout)
        without_groups = k.on_cluster("restore", "force", "__catalog/0", "t/0", "--yes", code=7)
        assert b"cannot end the transactions" in without_groups.stderr
        assert b"cannot end the transactions" in k.on_cluster("health", code=None).stdout
        k.on_cluster("restore", "force", "--yes")
        assert k.json("txn", "list", "--topic", "t") == []


def test_a_partition_without_replicas_cannot_be_moved():
    with Daemons(3) as k:
        start_all(k)
        k.on_cluster("topic", "create", "single", "-p", "1", "-r", "1")
        holder = k.leader("single")
        k.stop(holder)
        shutil.rmtree(k.data(holder))
        start(k, holder)
        c.wait_for("a plan", lambda: b"no replica" in k.on_cluster("restore", "plan", code=None).stdout)
        words = ["partition", "move", "single/0", f"--from={holder}", f"--to={holder % 3 + 1}", "--yes"]
        refused = k.on_cluster(*words, code=None)
        assert refused.returncode != 0 and b"lost its majority" in refused.stderr


def test_a_topic_is_restored_while_a_broker_is_down(tmp_path):
    archive = f"--archive.url=file://{tmp_path}"
    with Daemons(3) as k:
        start_all(k, archive)
        k.produce("t", b"record\n")
        k.on_cluster("backup", "create")
        k.stop(3)
        k.on_cluster("backup", "restore-topic", "t", "--as", "copy")
        assert k.lines("copy") == [b"record"]
        start(k, 3, archive)
        c.wait_for("it has all replicas", lambda: k.has_whole_log("copy", 1, 2, 3))


if __name__ == "__main__":
    cases.main(__file__)
