#!/usr/bin/env python3
"""What an operator does with brokers and replicas while records flow: drain, remove, move, cancel."""
import json

import cases
import cluster as c
import flow
import pytest


def brokers(k):
    return {b["broker"]: b for b in k.json("broker", "list")}


def moves(k, topic=None):
    return [m for m in k.json("restore", "status") if topic in (None, m["topic"])]


def test_drained_broker_leads_nothing():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "6", "-r", "3")
        with flow.Flow(k, "t") as stream:
            stream.flows()
            k.on_cluster("broker", "drain", "2", "--wait")
            c.require(brokers(k)[2]["leaders"] == 0, f"it leads: {brokers(k)}")
            c.require(k.json("broker", "describe", "2")["wanted"] == "draining", "not said")
            k.on_cluster("health", "--if-stop", "2")
            k.on_cluster("topic", "create", "later", "-r", "3")
            c.require(not k.states("later", 2), "it got its replica while it was drained")
            k.on_cluster("topic", "create", "new", "-p", "4", "-r", "2")
            c.require(not k.states("new", 2), "something new was placed on it")

            k.dev("stop", 2)
            stream.flows()
            hang = lambda: json.loads(k.on_cluster("health", "--if-stop", "1", "-o", "json",
                                                   code=11).stdout)["without_majority"]
            c.wait_for("everybody knows that it stopped", lambda: "t/0" in hang())
            k.dev("start", 2)
            c.wait_for("it is in sync again", lambda: k.in_sync("t", 2))
            c.require(brokers(k)[2]["leaders"] == 0, "it leads again")
            k.on_cluster("broker", "undrain", "2")
            k.on_cluster("partition", "transfer-leader", "t/0", "--to", "2")
            c.require(k.leader("t") == 2, "it may lead again")
            c.wait_for("it gets its replica", lambda: k.in_sync("later", 2))


def test_removed_broker_goes_without_a_failed_record():
    with c.Cluster(4) as k:
        k.on_cluster("topic", "create", "t", "-p", "6", "-r", "3")
        k.produced(k.start_produce("t", k.corpus(16)))
        k.on_cluster("topic", "delete", "t")
        k.on_cluster("topic", "create", "t", "-p", "6", "-r", "3")
        with flow.Flow(k, "t") as stream:
            stream.flows()
            k.on_cluster("broker", "remove", "1", "--wait")
            c.wait_for("every broker knows it", lambda: sorted(brokers(k)) == [2, 3, 4])
            c.wait_for("all replicas are in sync", lambda: all(k.in_sync("t", b) for b in (2, 3, 4)))
            c.wait_for("nothing is left to do", lambda: moves(k) == [])
            # It runs on, knows that it was removed, and comes back as a new one alone.
            def state():
                done = k.run("-s", k.server(1), "status", "-o", "json", code=None)
                return done.returncode == 0 and json.loads(done.stdout)["state"]

            c.wait_for("it knows that it was removed", lambda: "removed" in (state() or ""))
            k.on_cluster("broker", "describe", "1", code=3)
            refused = k.on_cluster("broker", "remove", "2", code=6).stderr.decode()
            c.require("3 replicas of each partition" in refused, refused)
            stream.flows()
            k.dev("kill", 1)
            k.run("dev", "start", "1", "--dir", k.dir, code=6)
            c.require(sorted(brokers(k)) == [2, 3, 4], "it joined without being told")
            for verb in ("kill", "wipe", "start"):
                k.dev(verb, 1)
            c.wait_for("it joined with an empty disk", lambda: 1 in brokers(k))


def test_dead_broker_is_removed():
    """Without waiting for replace.after."""
    with c.Cluster(4) as k:
        k.on_cluster("topic", "create", "t", "-p", "4", "-r", "3")
        with flow.Flow(k, "t") as stream:
            stream.flows()
            k.dev("kill", 4)
            k.on_cluster("broker", "remove", "4", "--wait")
            c.wait_for("all replicas are in sync", lambda: all(k.in_sync("t", b) for b in (1, 2, 3)))
            c.wait_for("healthy", lambda: k.on_cluster("health", code=None).returncode == 0)
            told = k.run("dev", "start", "4", "--dir", k.dir, code=6).stderr.decode()
            c.require("removed from the cluster" in told, told)
            c.require(sorted(brokers(k)) == [1, 2, 3], "it joined with its old disk")


@pytest.mark.long
def test_moved_although_the_newcomer_was_killed():
    """Half way, on disks that take their time."""
    with c.Cluster(4, {"restore.max.bytes.per.second": "2MiB"}, slow_disk=True) as k:
        k.on_cluster("topic", "create", "t", "-r", "3")
        source = k.corpus()
        summary = k.produced(k.start_produce("t", source))
        (free,) = {1, 2, 3, 4} - {r["broker"] for r in k.partitions("t")[0]["replicas"]}
        goes = next(b for b in (1, 2, 3, 4) if b not in (free, k.leader("t")))
        move = ("partition", "move", "t/0", "--from", str(goes), "--to", str(free))
        plan = json.loads(k.on_cluster(*move, "-o", "json", code=2).stdout)
        c.require(plan["state"] == "planned" and moves(k) == [], f"not only a plan: {plan}")
        with open(k.path("slow_disk"), "w") as out:
            out.write("300")
        k.on_cluster(*move, "--yes")
        c.wait_for("it has some of the log", lambda: any(m["entries"] > 1 for m in moves(k, "t")))
        k.dev("kill", free)
        (seen,) = moves(k, "t")
        print(f"   killed at {seen['entries']} of {seen['entries_wanted']} entries", flush=True)
        c.require((seen["from"], seen["to"]) == (goes, free), seen)
        c.wait_for("it is said what is waited for",
                   lambda: [m["state"] for m in moves(k, "t")] == ["newcomer_silent"])
        k.dev("start", free)
        c.wait_for("it was moved", lambda: moves(k) == [])
        c.wait_for("it is in sync", lambda: k.in_sync("t", free))
        c.require(not k.states("t", goes), k.partitions("t"))
        c.check_same_lines(k, source, "t", 1, summary["possible_duplicates"])


def test_cancelled_move_leaves_nothing():
    with c.Cluster(4, {"restore.max.bytes.per.second": "64KiB", "balance.enable": "false"}) as k:
        k.on_cluster("topic", "create", "t", "-r", "3")
        # Only the last few entries come at full speed, so the move takes minutes.
        while k.partitions("t")[0]["bytes"] < 12 << 20:
            k.on_cluster("bench", "produce", "-t", "t", "--batch-bytes", "32768", "--inflight", "1",
                         "--duration", "1s")
        before = k.partitions("t")[0]["replicas"]
        (free,) = {1, 2, 3, 4} - {r["broker"] for r in before}
        k.on_cluster("partition", "move", "t/0", "--from", str(before[0]["broker"]), "--to",
                     str(free), "--yes")
        k.on_cluster("partition", "cancel", "t/0")
        k.on_cluster("partition", "cancel", "t/0", code=3)
        c.wait_for("nothing is left to do", lambda: moves(k) == [])
        c.require({r["uid"] for r in k.partitions("t")[0]["replicas"]}
                  == {r["uid"] for r in before}, "a replica was replaced")


if __name__ == "__main__":
    cases.main(__file__)
