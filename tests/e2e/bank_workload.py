"""A bank-transfer pipeline, and the check of its results. As a program, this file is one worker.

Each worker reads one partition of `transfers`. For each transfer it commits one transaction with a
debit and a credit in `ledger`, its running total in the compacted topic `totals`, and its offset.
Before every tenth it aborts one. Half of the workers use librdkafka, the others are bank_worker.cc.
E2E_TRANSACTIONS sets the number of transfers.
"""

import collections
import json
import os
import subprocess
import sys
import time

import cluster as c
import confluent_kafka
import web

TRANSFERS = int(os.environ.get("E2E_TRANSACTIONS", "4000"))
WORKERS = 8
LEDGER_PARTITIONS = 4
LOGIN = "E2E_KAFKA_LOGIN"  # in the cluster's environment: further settings of librdkafka, as JSON


def restore_total(settings, worker):
    consumer = confluent_kafka.Consumer({**settings, "group.id": "unused", "enable.partition.eof": True})
    consumer.assign([confluent_kafka.TopicPartition("totals", worker, confluent_kafka.OFFSET_BEGINNING)])
    total = 0
    while not (message := consumer.poll()).error():
        total = int(message.value())
    c.require(message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF, message.error())
    consumer.close()
    return total


def work(servers, worker):
    common = {"bootstrap.servers": servers, "log_level": 0, "reconnect.backoff.max.ms": 500}
    common |= json.loads(os.environ.get(LOGIN, "{}"))
    producer = confluent_kafka.Producer({**common, "transactional.id": f"bank-{worker}", "linger.ms": 0})
    producer.init_transactions()
    reading = {**common, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
    total = restore_total(reading, worker)
    consumer = confluent_kafka.Consumer({**reading, "group.id": "bank"})
    consumer.assign([confluent_kafka.TopicPartition("transfers", worker)])
    while True:
        message = consumer.poll()
        if message.error():
            continue
        number, source, target, amount = map(int, message.value().split())
        for aborts in [True, False][message.offset() % 10 != 0 :]:
            producer.begin_transaction()
            name = "aborted" if aborts else number
            for account, change in ((source, -amount), (target, amount)):
                producer.produce(
                    "ledger", f"{name} {account} {change}", partition=account % LEDGER_PARTITIONS
                )
            producer.produce("totals", str(-1 if aborts else total + amount), "total", partition=worker)
            offsets = [confluent_kafka.TopicPartition("transfers", worker, message.offset() + 1)]
            producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
            if aborts:
                producer.flush()
                producer.abort_transaction()
            else:
                producer.commit_transaction()
        total += amount


class Workers:
    """A worker exits at any error, and starts again."""

    def __init__(self, k):
        self.k = k
        self.exits = 0
        self.processes = [self.start(worker) for worker in range(WORKERS)]

    def start(self, worker):
        native = [os.path.join(c.BIN, "bank_worker"), self.k.servers]
        words = native if worker % 2 else [sys.executable, __file__, self.k.kafka_servers]
        self.k.started.append(subprocess.Popen([*words, str(worker)], env=self.k.env))
        return self.k.started[-1]

    def kill(self, worker):
        self.processes[worker].kill()
        self.processes[worker].wait()
        self.processes[worker] = self.start(worker)

    def restart_failed(self):
        for worker, process in enumerate(self.processes):
            if process.poll() is not None:
                self.exits += 1
                self.processes[worker] = self.start(worker)

    def run_until(self, transfers):
        committed, changed = 0, time.monotonic()
        while committed < transfers:
            time.sleep(0.2)
            self.restart_failed()
            done = self.k.on_cluster("offsets", "get", "bank", "-o", "json", code=None)
            now = sum(one["offset"] for one in json.loads(done.stdout)) if done.returncode == 0 else 0
            if now > committed:
                committed, changed = now, time.monotonic()
            c.require(time.monotonic() - changed < c.DEADLINE, f"no progress after {committed} transfers")


def check(k, transfers):
    expected = collections.Counter()
    for number, source, target, amount in transfers:
        expected.update([f"{number} {source} {-amount}", f"{number} {target} {amount}"])
    c.wait_for("no transaction is open", lambda: not k.json("txn", "list", "--open"), quietly=True)
    kcat = ["kcat", "-C", "-e", "-q", "-b", k.kafka_servers, "-t", "ledger"]
    kcat += [f"-X{name}={value}" for name, value in json.loads(k.env.get(LOGIN, "{}")).items()]
    for done in (k.on_cluster("cat", "ledger"), subprocess.run(kcat, check=True, capture_output=True)):
        ledger = collections.Counter(done.stdout.decode().splitlines())
        missing, extra = list(expected - ledger), list(ledger - expected)
        c.require(not missing and not extra, f"missing: {missing[:5]}; aborted or doubled: {extra[:5]}")
    k.on_cluster("topic", "compact", "totals")
    totals = [f"{n} {sum(one[3] for one in transfers if one[0] % WORKERS == n)}" for n in range(WORKERS)]
    found = sorted(k.on_cluster("cat", "totals", "-f", r"%p %v\n").stdout.decode().splitlines())
    c.require(found == totals, f"the totals are {found}, expected {totals}")
    stored = k.on_cluster("cat", "ledger", "--read-uncommitted").stdout.count(b"\n")
    c.require(stored > expected.total(), "no transaction was aborted")
    print(f"   {len(transfers)} transfers committed once; {stored - expected.total()} aborted records hidden")


def create_bank(k, chance, count=TRANSFERS):
    transfers = [(n, *chance.sample(range(100), 2), chance.randint(1, 999)) for n in range(count)]
    k.on_cluster("topic", "create", "transfers", "-p", str(WORKERS))
    k.on_cluster("topic", "create", "ledger", "-p", str(LEDGER_PARTITIONS))
    compacted = ("--config=cleanup.policy=compact", "--config=segment.ms=2000")
    k.on_cluster("topic", "create", "totals", "-p", str(WORKERS), *compacted)
    for worker in range(WORKERS):
        lines = "\n".join(" ".join(map(str, transfer)) for transfer in transfers[worker::WORKERS])
        web.produce(k, "transfers", lines.encode(), "-p", str(worker))
    return transfers


if __name__ == "__main__":
    work(sys.argv[1], int(sys.argv[2]))
