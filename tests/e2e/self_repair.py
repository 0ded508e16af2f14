#!/usr/bin/env python3
"""Real brokers repair themselves, and the commands say what they did and what stays manual."""

import json
import os
import shutil
import threading
import time

import cases
import cluster as c
import confluent_kafka
import web
from cluster import same
from daemons import Daemons


class Machines(Daemons):
    """Brokers on default settings, whose addresses can change."""

    def __init__(self, brokers, *settings, slots=0):
        super().__init__(max(brokers, slots))
        self.settings, self.count, self.slots = settings, brokers, {}

    def arguments(self, broker, programs=c.BIN, listen=None):
        slot = self.slots.get(broker, broker)
        words = super().arguments(slot, programs, listen)
        words[words.index("--broker.id") + 1] = str(broker)
        words[words.index("--data.dir") + 1] = self.data(broker)
        kafka, http = (f"127.0.0.1:{self.port(slot) + offset}" for offset in (1, 2))
        return [*words, f"--listen.kafka={kafka}", f"--listen.http={http}", *self.settings]

    def init(self, *more, count=None):
        servers = ",".join(map(self.server, range(1, (count or self.count) + 1)))
        self.run("cluster", "init", "--if-needed", "--wait", "-s", servers, *more)

    def up(self):
        for broker in range(1, self.count + 1):
            self.start(broker)
        self.init()
        self.wait_healthy()

    def kill(self, broker):
        process = self.processes.pop(broker)
        process.kill()
        process.wait()

    def wipe(self, broker):
        self.kill(broker)
        shutil.rmtree(self.data(broker))

    def holders(self, topic):
        """For each partition, the brokers whose replicas are in sync, if all of them are."""
        partitions = [p["replicas"] for p in self.partitions(topic)]
        if any(replica["state"] != "in_sync" for replicas in partitions for replica in replicas):
            return []
        return [sorted(replica["broker"] for replica in replicas) for replicas in partitions]

    def members(self):
        return {broker["broker"]: broker for broker in self.json("broker", "list")}

    def repairs(self):
        return [repair["repair"] for repair in self.json("restore", "status", "--repairs")["repairs"]]

    def health(self, *words):
        return self.on_cluster("health", *words, code=None).stdout.decode()


class Pipeline(threading.Thread):
    """An idempotent Kafka producer, and a consumer group that reads and commits what it sends."""

    def __init__(self, k, topic):
        super().__init__(daemon=True)
        config = {"bootstrap.servers": k.kafka_servers, "log_level": 0}
        self.producer = confluent_kafka.Producer(config | {"enable.idempotence": True})
        self.consumer = confluent_kafka.Consumer(
            config | {"group.id": "readers", "auto.offset.reset": "earliest"}
        )
        self.consumer.subscribe([topic])
        self.topic, self.is_sending, self.is_running = topic, True, True
        self.sent, self.errors, self.read = [], [], {}
        self.start()

    def run(self):
        while self.is_running:
            if self.is_sending:
                number = b"%d" % len(self.sent)
                self.sent.append(time.monotonic())
                self.producer.produce(self.topic, number, number, on_delivery=self.on_delivery)
            self.producer.poll(0.02)
            for message in self.consumer.consume(100, 0):
                if not message.error():
                    self.read.setdefault(int(message.value()), time.monotonic())
        self.consumer.close()

    def on_delivery(self, error, _):
        if error:
            self.errors.append(error)

    def await_progress(self, what):
        wanted = set(range(len(self.sent) + 30))
        c.wait_for(f"records flow {what}", lambda: wanted <= set(self.read))

    def finish(self):
        self.is_sending = False
        c.wait_for("all is read", lambda: len(self.read) == len(self.sent), quietly=True)
        self.is_running = False
        self.join()
        same(self.errors, [])
        c.report("the longest delay", max(at - self.sent[n] for n, at in self.read.items()), "s")


def test_nine_brokers_lose_a_zone_and_then_a_disk_without_a_command():
    zones = dict(enumerate("aaabbbccc", start=1))

    def has_three_replicas_on(brokers):
        holders = k.holders("t") + k.holders("__groups") + k.holders("__catalog")
        sizes = [3] * (9 + 16) + [5]
        return list(map(len, holders)) == sizes and all(set(on) <= brokers for on in holders)

    with Machines(9, "--replace.after=10s") as k:
        for broker, zone in zones.items():
            k.start(broker, f"--broker.rack={zone}")
        k.init()
        k.on_cluster("topic", "create", "t", "-p", "9")
        pipeline = Pipeline(k, "t")
        pipeline.await_progress("at first")
        k.wait_healthy()
        for broker in (1, 2, 3):
            k.kill(broker)
        pipeline.await_progress("without the zone")
        c.wait_for("redundancy returns", lambda: has_three_replicas_on(set(range(4, 10))))
        victim = k.leader("__catalog")
        old_uids = set(k.uids("t").values())
        k.wipe(victim)
        k.start(victim, f"--broker.rack={zones[victim]}")
        pipeline.await_progress("without the disk")
        c.wait_for(
            "redundancy returns again",
            lambda: set(k.uids("t").values()) != old_uids and has_three_replicas_on(set(range(4, 10))),
        )
        pipeline.finish()
        same(sorted(map(int, k.lines("t"))), list(range(len(pipeline.sent))))
        # The dead brokers have retired: they block no restart, and monitors still see them.
        c.wait_for("a restart is safe", lambda: k.health("--if-stop", "9") == "healthy\n")
        c.require("broker 1 at" in k.health(), k.health())
        same([number for number, broker in k.members().items() if broker["retired"]], [1, 2, 3])
        same(web.get(k.http(9) + "/health/retired")[1].split(), ["1", "2", "3"])


def test_a_forced_recovery_finds_successors_at_new_addresses():
    with Machines(3, slots=5) as k:
        k.up()
        k.produce("t", b"kept\n", "--create")
        c.wait_for("all have it", lambda: k.has_whole_log("t", 1, 2, 3), quietly=True)
        k.slots = {1: 4, 2: 5}
        for broker in (1, 2):
            k.wipe(broker)
        for broker in (1, 2):
            k.start(broker)
        k.run("-s", k.server(3), "restore", "force", "--yes")
        k.wait_healthy()
        same(k.on_cluster("cat", "t", code=None).stdout, b"kept\n")


def test_two_replicas_recover_without_a_gap_unless_repairs_are_paused():
    with Machines(3) as k:
        k.up()
        k.on_cluster("topic", "create", "t", "-p", "3", "-r", "2")
        k.produce("t", b"before\n", "-p", "0")
        k.on_cluster("restore", "pause")
        lost = k.holders("t")[0][0]
        k.wipe(lost)
        k.start(lost)
        c.wait_for("health names the command", lambda: "`strandlog restore resume`" in k.health())
        c.require(b"paused" in k.on_cluster("restore", "status").stderr, "restore status is silent")
        same(k.json("restore", "status", "--repairs"), {"state": "paused", "repairs": []})
        k.on_cluster("restore", "resume")
        k.wait_healthy()
        k.produce("t", b"after\n", "-p", "0")
        same(k.lines("t", "-p", "0", "-f", r"%o:%v\n"), [b"0:before", b"1:after"])
        same(set(k.repairs()), {"two-replicas"})


def test_the_plan_names_what_a_stale_directory_has_left_in_quarantine():
    with Machines(3, "--balance.enable=false") as k:
        k.up()
        k.on_cluster("topic", "create", "scratch", "-r", "1")
        k.produce("scratch", b"one\ntwo\n")
        ((stale,),) = k.holders("scratch")
        k.stop(stale)
        shutil.copytree(k.data(stale), k.path("copy"))
        k.start(stale)
        k.wait_healthy()
        k.produce("t", b"later\n", "--create")
        k.wipe(stale)
        os.rename(k.path("copy"), k.data(stale))
        k.start(stale)
        k.tells(stale, "set-aside")
        c.wait_for("t is rebuilt", lambda: k.holders("t") == [[1, 2, 3]])

        def quarantined():
            return json.loads(k.query("-s", k.servers, "restore", "plan", "-o", "json").stdout or "[]")

        (copy,) = c.wait_for("the plan names it", lambda: quarantined()[0]["quarantined"])
        same((copy["broker"], copy["start"], copy["end"]), (stale, 0, 2))
        c.require(b"strandlog log cat" in k.on_cluster("restore", "plan").stdout, "no export is named")
        same(k.run("log", "cat", copy["directory"], "scratch").stdout, b"one\ntwo\n")
        k.on_cluster("topic", "delete", "scratch")
        k.wait_healthy()


def test_a_removed_volume_returns_when_it_is_invited():
    def awaits_invitation():
        k.on_cluster("broker", "remove", "3", "--wait")
        c.wait_for("it knows", lambda: "broker invite 3" in k.state(3), quietly=True)

    def returns():
        c.wait_for("it returns", lambda: 3 in k.members() and k.state(3) == "ready")
        k.wait_healthy()

    with Machines(3) as k:
        k.up()
        k.on_cluster("topic", "create", "t", "-r", "1")
        k.on_cluster("offsets", "set", "readers", "t", "--to=0", "--yes")  # creates __groups
        c.require(b"is in the cluster" in k.on_cluster("broker", "invite", "3", code=6).stderr, "no reason")
        awaits_invitation()
        k.on_cluster("broker", "invite", "3")
        returns()
        awaits_invitation()
        k.init("--broker-count=2", count=2)
        k.init("--broker-count=3", count=2)
        returns()
        same(k.repairs().count("invitation"), 2)


def test_slow_storage_everywhere_makes_a_slow_cluster():
    with c.Cluster(settings={"disk.stall": "1s"}, slow_disk=True) as k:
        web.produce(k, "t", b"fast\n", "--create")
        with open(k.path("slow_disk"), "w") as out:
            out.write("1300")
        for _ in range(3):
            web.produce(k, "t", b"slow\n")
        c.require(all("disk-stalled" in k.events(broker) for broker in (1, 2, 3)), "no disk has stalled")
        same(k.on_cluster("cat", "t").stdout, b"fast\n" + b"slow\n" * 3)
        os.remove(k.path("slow_disk"))


if __name__ == "__main__":
    cases.main(__file__)
