"""Runs the soak's clients, and compares a whole cluster with what they were told."""

import contextlib
import dataclasses
import json
import random
import signal
import subprocess
import time

import bank_workload
import cluster as c
import kafka_load
import queue_workload
from cluster import same
from model import COMPACTED, EVENTS, JOB_KEYS, TIERED, TOPICS, transfer


def create(k, topic, partitions, configs):
    k.on_cluster("topic", "create", topic, f"-p{partitions}", *(f"--config={one}" for one in configs))


def offsets(k, group, partitions):
    known = {one["partition"]: one["offset"] for one in k.json("offsets", "get", group)}
    return [known.get(partition, 0) for partition in range(partitions)]


def check_logs(k, at_least, at_most, topics=TOPICS):
    """Returns the end offsets, which must be within these."""
    ends = {}
    for topic in topics.values():
        for partition in range(topic.partitions):
            where = topic.name, partition
            lines = k.on_cluster("cat", topic.name, f"-p{partition}", "-f", r"%o|%k|%v\n").stdout.splitlines()
            records = [(int(offset), *rest) for offset, *rest in (line.split(b"|") for line in lines)]
            ends[where] = max(at_least[where], records[-1][0] + 1 if records else 0)
            c.require(ends[where] <= at_most[where], f"{where} has records that nobody sent")
            topic.check_log(partition, ends[where], records)
    return ends


def numbers(topic, ends):
    return {offset * topic.partitions + n for n, end in enumerate(ends) for offset in range(end)}


@dataclasses.dataclass
class Backup:
    """A restore point, and what had been confirmed before it."""

    ends: dict
    committed: list
    transfers: list
    accepted: set
    point: dict
    delivered: set  # at most these jobs, by the time of the point


class Workloads:
    def __init__(self, k, seed):
        self.k, self.chance = k, random.Random(seed)
        for topic in TOPICS.values():
            create(k, topic.name, topic.partitions, topic.configs)
        create(k, "ledger", bank_workload.LEDGER_PARTITIONS, TIERED)
        create(k, "totals", bank_workload.WORKERS, COMPACTED)
        rules = (
            "--ordered --max-deliveries=10 --retry-delays=300ms --lock-timeout=5s --dead-letter-topic=dead"
        )
        k.on_cluster("queue", "create", "q", "--topic=jobs", *rules.split())
        k.env[bank_workload.LOGIN] = json.dumps(k.kafka_login)
        self.feeder, self.group = kafka_load.Feeder(k.kafka_login), kafka_load.Group()
        self.replayer = kafka_load.Replayer(k.kafka_login, self.feeder)
        self.readers = [self.replayer, *(kafka_load.Member(k.kafka_login, self.group) for _ in range(2))]
        self.bank, self.queue = bank_workload.Workers(k), queue_workload.Workers(k, 3, 20)

    def poll(self):
        for client in (self.feeder, *self.readers):
            client.check()
        self.bank.restart_failed()
        c.require(all(one.poll() is None for one in self.queue.running), "a queue worker has exited")

    def kill_workers(self):
        self.bank.kill(self.chance.randrange(bank_workload.WORKERS))
        self.queue.kill(self.chance.randrange(len(self.queue.running)))
        self.abandon_jobs()

    def abandon_jobs(self):
        """This worker dies as it prints its first jobs. They count as never delivered unless they return."""
        words = [f"{c.BIN}/queue_worker", self.k.servers, "q", "5"]
        self.k.started.append(subprocess.Popen(words, stdout=subprocess.PIPE, env=self.k.env))
        self.k.started[-1].stdout.close()

    def commit_idle_group(self):
        """No later commit hides the loss of this one."""
        self.k.on_cluster("offsets", "set", "idle", EVENTS.name, "--to=end", "--yes")
        return offsets(self.k, "idle", EVENTS.partitions)

    def check_idle_group(self, committed):
        same(offsets(self.k, "idle", EVENTS.partitions), committed)

    @contextlib.contextmanager
    def jobs_waiting(self):
        for worker in self.queue.running:
            worker.send_signal(signal.SIGSTOP)
        time.sleep(3)
        yield
        for worker in range(len(self.queue.running)):
            self.queue.kill(worker)

    def await_progress(self):
        """Clients catch up between faults, so one that is stuck is found near its cause."""
        sent = dict(self.feeder.sent)

        def has_caught_up():
            self.poll()
            is_stored = all(
                end >= sent[t] // TOPICS[t].partitions for (t, _), end in self.feeder.ends.items()
            )
            return is_stored and min(self.group.committed) >= sent[EVENTS.name] // EVENTS.partitions

        def has_transferred():
            self.poll()
            return (
                min(offsets(self.k, "bank", bank_workload.WORKERS))
                >= sent["transfers"] // bank_workload.WORKERS
            )

        c.wait_for("the Kafka producer and group catch up", has_caught_up, quietly=True)
        c.wait_for("every bank worker catches up", has_transferred, quietly=True)
        self.queue.run_until(10 * TOPICS["jobs"].rate)

    def back_up(self):
        return Backup(
            dict(self.feeder.ends),
            list(self.group.committed),
            offsets(self.k, "bank", bank_workload.WORKERS),
            {job for _, *jobs in self.queue.lines("done") for job in jobs},
            self.k.json("backup", "create"),
            {job for _, _, *jobs in self.queue.lines("got") for job in jobs},
        )

    def finish(self):
        k, sent, ends = self.k, self.feeder.sent, self.feeder.ends
        self.feeder.finish()
        events = [ends[EVENTS.name, partition] for partition in range(EVENTS.partitions)]
        c.wait_for("the group has committed all", lambda: self.poll() or self.group.committed == events)
        for reader in self.readers:
            reader.finish()
        same(offsets(k, self.group.NAME, EVENTS.partitions), events)
        self.bank.run_until(sent["transfers"])
        self.queue.run_until(0)
        for worker in self.bank.processes + self.queue.running:
            worker.kill()
        check_logs(k, ends, ends)
        print(f"   {sent.total()} Kafka records are as sent; {self.replayer.records} were replayed meanwhile")
        bank_workload.check(k, [transfer(number) for number in range(sent["transfers"])])
        queue_workload.check(k, self.queue, True, sent["jobs"], JOB_KEYS)
        self.check_that_features_ran()

    def check_that_features_ran(self):
        moved = {"events": "local_start", "ledger": "local_start", "recent": "start", "expiring": "start"}
        for topic, field in moved.items():
            logs = self.k.json("topic", "describe", topic)["partitions"]
            c.require(all(one[field] > 0 for one in logs), f"the {field} of {topic} has not moved")
        rows = self.k.on_cluster("cat", "table", "-f", r"%o\n").stdout.count(b"\n")
        c.require(rows < self.feeder.sent["table"], "nothing was compacted")

    def check_restored(self, backup):
        k = self.k
        ends = check_logs(k, backup.ends, self.feeder.ends)
        for group, topic, confirmed in (
            (self.group.NAME, EVENTS.name, backup.committed),
            ("bank", "transfers", backup.transfers),
        ):
            for n, offset in enumerate(offsets(k, group, len(confirmed))):
                c.require(confirmed[n] <= offset <= ends[topic, n], f"{group} is at {offset} in {topic}/{n}")
        bank_workload.check(
            k, list(map(transfer, numbers(TOPICS["transfers"], offsets(k, "bank", bank_workload.WORKERS))))
        )
        self.check_restored_queue(backup, [end for (topic, _), end in ends.items() if topic == "jobs"])
        print(f"   the restore point of {backup.point['time']} has {sum(ends.values())} Kafka records")

    def check_restored_queue(self, backup, ends):
        workers, stored = queue_workload.Workers(self.k, 1, 20), numbers(TOPICS["jobs"], ends)
        workers.run_until(0)
        workers.running[0].kill()
        again = {job for _, _, *jobs in workers.lines("got") for job in jobs}
        c.require(stored - backup.delivered <= again <= stored, "the restore lost a waiting job")
        c.require(again.isdisjoint(backup.accepted), "an accepted job returned after the restore")
        dead = set(map(int, self.k.on_cluster("cat", "dead").stdout.split()))
        c.require(all(job in dead for job in stored if job % 100 == 99), "the restore lost a failing job")
