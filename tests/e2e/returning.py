#!/usr/bin/env python3
"""Who comes back to a cluster: late, from elsewhere, without what it had, or as two of the same."""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import time

import cases
import cluster as c
import flow
import pytest
from meanwhile import produce

PATIENCE = "2s"  # of a client that nobody can serve: longer than elections take


@contextlib.contextmanager
def ended(process):
    try:
        yield process
    finally:
        process.terminate()
        process.wait(timeout=c.DEADLINE)


def beside(k, *words):
    """A broker that `dev` knows nothing of; its log is beside.log."""
    with open(k.path("beside.log"), "wb") as log:
        return ended(subprocess.Popen([os.path.join(c.BIN, "strandlogd"), *words], env=k.env,
                                      stdin=subprocess.DEVNULL, stderr=log))


def said(k):
    with open(k.path("beside.log"), encoding="utf-8") as log:
        return log.read()


def waking(k, *brokers):
    """`dev start` of brokers that cannot be ready, so that it waits for ever."""
    return ended(subprocess.Popen([k.tool, "dev", "start", *map(str, brokers), "--dir", k.dir],
                                  env=k.env, stderr=subprocess.DEVNULL))


def state(k, server):
    """The broker's own sentence about itself; empty while it does not answer."""
    done = k.run("-s", server, "--timeout", "1s", "status", "-o", "json", code=None)
    return json.loads(done.stdout)["state"] if done.returncode == 0 else ""


def lines(k, topic):
    return k.on_cluster("consume", topic, "--from", "start", "--to", "end").stdout


def is_healthy(k):
    return k.on_cluster("health", code=None).returncode == 0


def moved_config(k, broker):
    """The broker's configuration with other ports, as an operator would edit it."""
    with open(k.data(broker) + ".conf") as file:
        text = file.read()
    for name, port in (("listen", k.base), ("listen.peer", k.base + 100)):
        old = f"\n{name} = 127.0.0.1:{port + 10 * (broker - 1)}"
        c.require(old in text, f"not in its configuration: {old}")
        text = text.replace(old, old[:-1] + "5")
    with open(k.path("moved.conf"), "w") as file:
        file.write(text)
    return file.name


def test_late_broker_has_the_new_topic_alone():
    """It missed that a topic was made anew under its name, and comes back at another address."""
    with c.Cluster(settings={"balance.enable": "false"}) as k:
        k.on_cluster("topic", "create", "t", "-p", "2", "-r", "3")
        k.on_cluster("topic", "create", "kept", "-r", "3")
        produce(k, "t", b"old\n" * 100)
        old = k.uids("t")
        k.dev("stop", 3)
        k.on_cluster("topic", "delete", "t")
        k.on_cluster("topic", "create", "t", "-p", "2", "-r", "2")
        produce(k, "t", b"new\n" * 10)
        produce(k, "kept", b"meanwhile\n")
        with beside(k, "--config", moved_config(k, 3)):
            c.wait_for("it is in sync where it is",
                       lambda: k.in_sync("kept", 3) and is_healthy(k))
            for partition in (0, 1):
                k.on_cluster("partition", "move", f"t/{partition}", "--from", "1", "--to", "3",
                             "--yes", "--wait")
                k.on_cluster("partition", "transfer-leader", f"t/{partition}", "--to", "3")
            c.require(k.in_sync("t", 3) and not set(old.values()) & set(k.uids("t").values()),
                      f"{k.partitions('t')}")
            c.require(lines(k, "t") == b"new\n" * 10, f"read {lines(k, 't')[:200]}")


def test_wiped_disks_decide_nothing():
    """One of two that have the newest record, until the other is back; then all three (M2, M4)."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-r", "3")
        produce(k, "t", b"all have it\n")
        leader = k.leader("t")
        late, wiped = {1, 2, 3} - {leader}
        k.dev("kill", late)
        produce(k, "t", b"two have it\n")
        k.dev("kill", wiped, leader)
        k.dev("wipe", wiped)
        with waking(k, late, wiped):
            c.wait_for("both run", lambda: state(k, k.server(late)) and state(k, k.server(wiped)))
            produce(k, "t", b"nobody has it\n", "--wait-timeout", PATIENCE, code=4)
            k.on_cluster("health", code=10)
            for broker in (late, wiped):
                told = k.counters(broker)
                c.require(told and not told.get("elections_won_total"), f"broker {broker}: {told}")
        k.dev("start", leader)
        c.wait_for("whole again with the old leader",
                   lambda: is_healthy(k) and all(k.in_sync("t", b) for b in (1, 2, 3)))
        c.require(lines(k, "t") == b"all have it\ntwo have it\n", f"read {lines(k, 't')}")

        k.dev("kill", "all")
        k.dev("wipe", "all")
        with waking(k, "all"):
            blank = lambda: [state(k, k.server(b)).startswith("blank") for b in (1, 2, 3)]
            c.wait_for("all wait", lambda: all(blank()))
            k.on_cluster("--timeout", "1s", "topic", "create", "t", code=4)
            c.require(all(blank()), "somebody founded something")
        k.run("cluster", "init", "-s", k.servers)
        c.require(k.topics(1) == [], "there were topics already")


def test_one_number_is_one_broker():
    """A clone and a blank broker claim the number of a living one, which goes on (M6)."""
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "3", "-r", "3")
        with flow.Flow(k, "t") as stream:
            stream.flows()
            before = k.uids("t")
            clone = json.loads(k.run("dev", "clone", "2", k.path("clone"), "--dir", k.dir, "-o",
                                     "json").stdout)
            stream.flows()
            with beside(k, "--config", clone["config"]):
                c.wait_for("the clone knows what it is",
                           lambda: "is stale" in state(k, clone["endpoint"]))
                stream.flows()
            seeds = ",".join(f"127.0.0.1:{k.base + port}" for port in (100, 110, 120))
            with beside(k, "--broker.id", "2", "--data.dir", k.path("blank"), "--listen",
                        f"127.0.0.1:{k.base + 15}", "--listen.peer", f"127.0.0.1:{k.base + 115}",
                        "--seeds", seeds):
                c.wait_for("the blank one hears that its number is taken",
                           lambda: "another broker is running with this ID" in said(k))
                stream.flows()
            c.require(k.uids("t") == before, f"replicas {before} are {k.uids('t')}")
            c.wait_for("healthy", lambda: is_healthy(k))


def test_another_clusters_disk_changes_nothing():
    """Somebody mounted the wrong disk, of a broker with the same number (M7)."""
    with c.Cluster() as k, c.Cluster(1) as other:
        for cluster, topic in ((k, "t"), (other, "elsewhere")):
            cluster.on_cluster("topic", "create", topic, "-r", str(cluster.brokers))
        other.dev("stop", 1)
        with flow.Flow(k, "t") as stream:
            stream.flows()
            k.dev("kill", 1)
            os.rename(k.data(1), k.path("own"))
            shutil.copytree(other.data(1), k.data(1))
            k.run("dev", "start", "1", "--dir", k.dir, code=None)
            log = pathlib.Path(k.dir, "broker-1.log")
            c.wait_for("it stops", lambda: "most of the broker's seeds belong to" in log.read_text())
            stream.flows()
            c.require(k.run("-s", k.server(2), "topic", "list", "-o", "names").stdout == b"t\n",
                      "it brought a topic with it")
            k.dev("kill", 1)
            shutil.rmtree(k.data(1))
            os.rename(k.path("own"), k.data(1))
            k.dev("start", 1)
            c.wait_for("healthy", lambda: is_healthy(k))
            stream.flows()


@pytest.mark.long
def test_leader_of_everything_is_wiped_again_half_way():
    """Records flow, and another broker restarts meanwhile."""
    with c.Cluster(settings={"restore.max.bytes.per.second": "3MiB"}) as k:
        for topic in ("t", "old"):
            k.on_cluster("topic", "create", topic, "-p", "2", "-r", "3")
        # The last few entries come at full speed: many short ones, enough for some seconds.
        acked = 0
        while sum(p["bytes"] for p in k.partitions("old")) < 24 << 20:
            acked += k.json("bench", "produce", "-t", "old", "--batch-bytes", "8192", "--inflight",
                            "1", "--duration", "2s")["acked"]
        for partition in ("__catalog/0", "t/0", "t/1", "old/0", "old/1"):
            k.on_cluster("partition", "transfer-leader", partition, "--to", "2")
        before = set(k.uids("old").values())

        def is_half_way():
            """And says how fast it goes."""
            return any(m["topic"] == "old" and m["bytes_per_s"] and m["eta_s"] is not None
                       for m in k.json("restore", "status"))

        with flow.Flow(k, "t") as stream:
            stream.flows()
            for other in (3, None):
                began = time.monotonic()
                for verb in ("kill", "wipe", "start"):
                    k.dev(verb, 2)
                if other:
                    c.wait_for("it has some of it", is_half_way, began=began)
                    k.dev("kill", other)
                    k.dev("start", other)
            c.wait_for("everything is there again",
                       lambda: is_healthy(k) and k.json("restore", "status") == [], began=began)
            stream.flows()
        c.require(not before & {uid for (broker, _), uid in k.uids("old").items() if broker == 2},
                  "a replica is there that was wiped")
        there = sum(p["high_watermark"] for p in k.partitions("old"))
        c.require(there >= acked, f"{there} records are left of {acked}")


if __name__ == "__main__":
    cases.main(__file__)
