#!/usr/bin/env python3
"""The commands that survey a cluster, and those that show a change before they make it."""

import contextlib
import json
import os
import pathlib
import subprocess

import cases
import cluster as c
import confluent_kafka
import pytest
import secure
import web
from browser import Browser

SETTINGS = {"http.anonymous.writes": "true", "group.initial.rebalance.delay.ms": "0"}


@pytest.fixture(scope="module")
def k():
    with c.Cluster(3, SETTINGS) as cluster:
        yield cluster


def text(k, *words, code=0):
    done = k.on_cluster(*words, code=code)
    return (done.stdout + done.stderr).decode()


def holds(whole, *parts):
    c.require(all(part in whole for part in parts), f"{parts} are not all in\n{whole}")


def filled(k, name, records, *options):
    k.on_cluster("topic", "create", name, *options)
    web.produce(k, name, b"record\n" * records)


def settings_of(k, topic):
    settings = k.json("topic", "describe", topic)["effective_settings"]
    return {one["name"]: (one["value"], one["origin"]) for one in settings}


def test_a_change_of_retention_is_estimated_alike_by_the_command_and_the_api(k):
    filled(k, "aging", 600, "-p", "2")
    change = ("topic", "set", "aging", "retention.ms=1ms")
    c.wait_for("the records are old", lambda: k.json(*change, "--dry-run")["loss"]["records"] == 600)
    body = {"settings": {"retention.ms": "1ms"}, "dry_run": True}
    c.same(web.post(k, 2, "topics/aging/settings", body)["loss"], k.json(*change, "--dry-run")["loss"])
    holds(text(k, *change, "--dry-run"), "7d (default) -> 1ms (topic)", "about 600 records")
    c.same(k.json("topic", "set", "aging", "retention.ms=1h", "--dry-run")["loss"]["records"], 0)
    c.same(k.json("topic", "set", "aging", "retention.bytes=0", "--dry-run")["loss"]["records"], 600)
    holds(text(k, "topic", "set", "aging", "cleanup.policy=compact", "--dry-run"), "compaction deletes")
    holds(text(k, "topic", "set", "aging", "retention.mss=1", "--dry-run", code=2), 'mean "retention.ms"')
    text(k, "topic", "set", "absent", "retention.ms=1ms", "--dry-run", code=3)
    c.same(settings_of(k, "aging")["retention.ms"], ("604800000", "default"))
    holds(text(k, *change, "--yes"), "about 600 records")


def test_an_estimate_says_what_becomes_of_the_jobs_of_a_queue(k):
    k.on_cluster("topic", "create", "jobs")
    k.on_cluster("queue", "create", "mail", "--topic", "jobs")
    web.produce(k, "jobs", b"job\n" * 20)
    old = ("topic", "set", "jobs", "retention.ms=1ms", "--dry-run")
    c.wait_for("the jobs are old", lambda: "waits for the unfinished jobs" in text(k, *old))
    c.same(k.json(*old)["loss"]["may_delete_jobs"], False)
    for name, value in (("retention.bytes", "0"), ("cleanup.policy", "compact")):
        holds(text(k, "topic", "set", "jobs", f"{name}={value}", "--dry-run"), "can delete unfinished jobs")
        body = {"settings": {name: value}, "dry_run": True}
        c.same(web.post(k, 1, "topics/jobs/settings", body)["loss"]["may_delete_jobs"], True)


def test_defaults_apply_to_the_topics_that_do_not_set_them():
    with c.Cluster(3, SETTINGS | {"retention.bytes": "1GiB"}) as k:
        filled(k, "inherits", 30)
        filled(k, "own", 50, "-c", "retention.bytes=-1")
        change = ("cluster", "config", "set", "retention.bytes=0")
        holds(text(k, *change, code=2), "1GiB (file) -> 0 (cluster)", "inherits: this deletes about 30")
        plan = k.json(*change, "--dry-run")
        c.same([one["topic"] for one in plan["topics"]], ["inherits"])
        body = {"settings": {"retention.bytes": "0"}, "dry_run": True}
        c.same(web.post(k, 1, "settings", body)["loss"], plan["loss"])
        c.same(settings_of(k, "inherits")["retention.bytes"], (str(1 << 30), "file"))

        k.on_cluster("cluster", "config", "set", "log.retention.bytes=2GiB", "--yes")
        for broker in (1, 2, 3):
            holds(k.run("-s", k.server(broker), "cluster", "config", "list").stdout.decode(), "2GiB")
        c.same(settings_of(k, "inherits")["retention.bytes"], (str(2 << 30), "cluster"))
        c.same(settings_of(k, "own")["retention.bytes"], ("-1", "topic"))
        k.on_cluster("cluster", "config", "unset", "retention.bytes", "--yes")
        c.same(settings_of(k, "inherits")["retention.bytes"][1], "file")
        for wrong in ("deletion.protection=true", "retention.ms=soon", "num.io.threads=1"):
            text(k, "cluster", "config", "set", wrong, "--yes", code=2)


def test_topics_are_created_together_and_listed_by_size(k):
    filled(k, "list.small", 1)
    text(k, "topic", "create", "list.small", "list.big", code=7)
    made = k.json("topic", "create", "list.small", "list.empty", "--if-not-exists")
    c.same([(one["topic"], one["created"]) for one in made], [("list.small", False), ("list.empty", True)])
    web.produce(k, "list.big", os.urandom(50_000).hex().encode() + b"\n")
    names = [one["topic"] for one in k.json("topic", "ls", "^list", "--sort", "size")]
    c.same(names, ["list.big", "list.small", "list.empty"])
    c.same(k.json("cluster", "info")["topics"]["largest"][0]["topic"], "list.big")
    c.require(all(one["free_bytes"] > 0 for one in k.json("broker", "list")), "no free space")


def test_a_group_shows_what_it_has_not_read_and_what_expired_unread(k):
    filled(k, "lagging", 300)
    filled(k, "other", 5)
    for topic in ("lagging", "other"):
        k.on_cluster("offsets", "set", "late", topic, "--to", "start", "--yes")
    k.on_cluster("offsets", "set", "current", "other", "--to", "end", "--yes")
    groups = {one["group"]: one for one in k.json("group", "list", "--topic", "other")}
    c.same({name: one["lag"] for name, one in groups.items()}, {"late": 5, "current": 0})
    c.require(groups["late"]["oldest_unread_ms"] > 0 and not groups["current"]["oldest_unread_ms"], groups)

    k.on_cluster("topic", "trim", "lagging", "--before", "end", "--yes")
    holds(text(k, "group", "describe", "late"), "total lag 5, oldest unread", "expired unread 300")
    c.same(web.api(k, 1, "groups/late")["expired"], 300)
    c.same(k.json("cluster", "info")["groups"]["most_behind"][0]["expired"], 300)


def test_a_pipe_gets_whole_names_in_aligned_columns(k):
    group = "größer" * 20
    filled(k, "wide", 1000)
    k.on_cluster("offsets", "set", group, "wide", "--to", "start", "--yes")
    head, row = text(k, "group", "list", "--topic", "wide").splitlines()
    c.same(head.index("MEMBERS"), row.index("0"))
    holds(text(k, "cluster", "info"), group)


def test_offsets_are_shifted_and_deleted_alike_by_the_command_and_the_api(k):
    filled(k, "first", 10)
    filled(k, "second", 3)

    def offsets(group):
        return {one["topic"]: one["offset"] for one in k.json("offsets", "get", group)}

    for group in ("by-command", "by-api"):
        for topic in ("first", "second"):
            k.on_cluster("offsets", "set", group, topic, "--to", "2", "--yes")
    for words, body, wanted in (
        ("set --all-topics --shift-by 4", {"all_topics": True, "shift_by": 4}, {"first": 6, "second": 3}),
        ("set first --shift-by -7", {"topic": "first", "shift_by": -7}, {"first": 0, "second": 3}),
        ("set --all-topics --to end", {"all_topics": True, "to": "end"}, {"first": 10, "second": 3}),
        ("delete second", {"topic": "second", "delete": True}, {"first": 10}),
    ):
        verb, *options = words.split()
        before = offsets("by-command")
        k.on_cluster("offsets", verb, "by-command", *options, "--dry-run")
        c.same(offsets("by-command"), before)
        k.on_cluster("offsets", verb, "by-command", *options, "--yes")
        web.post(k, 1, "groups/by-api/offsets", body)
        c.same((offsets("by-command"), offsets("by-api")), (wanted, wanted))
    text(k, "offsets", "set", "by-command", "second", "--shift-by", "1", "--yes", code=3)
    text(k, "offsets", "set", "by-command", "--to", "end", "--yes", code=2)


def test_a_shift_counts_records_and_not_markers(k):
    k.on_cluster("topic", "create", "marked")
    producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "transactional.id": "x"})
    producer.init_transactions(c.DEADLINE)
    for _ in range(2):
        producer.begin_transaction()
        producer.produce("marked", "x")
        producer.commit_transaction(c.DEADLINE)
    k.on_cluster("offsets", "set", "skipper", "marked", "--to", "start", "--yes")
    k.on_cluster("cat", "marked")  # it waits for the last marker
    shift = ("offsets", "set", "skipper", "marked", "--yes")
    c.same([k.json(*shift, f"--shift-by={by}")[0]["offset"] for by in (1, 1, 1, -1, -1)], [1, 3, 4, 2, 0])


def test_connections_and_members_are_named_until_they_leave(k):
    filled(k, "watched", 1)
    for topic in ("unwatched", "forgotten"):
        k.on_cluster("topic", "create", topic)
        k.on_cluster("offsets", "set", "watchers", topic, "--to", "start", "--yes")
    settings = {"bootstrap.servers": k.kafka_servers, "group.id": "watchers", "client.id": "app\x1b[31m"}
    settings |= {"auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = confluent_kafka.Consumer(settings)
    consumer.subscribe(["watched"])
    c.wait_for("the record", lambda: consumer.poll(1))
    tail = k.launch("-s", k.servers, "tail", "-f", "watched", stdout=subprocess.PIPE)
    c.same(tail.stdout.readline(), b"record\n")

    def clients():
        return {(one["protocol"], one["client"], one["host"]) for one in k.json("connection", "list")}

    c.require(("kafka", "app\x1b[31m", "127.0.0.1") in clients(), clients())
    holds(text(k, "connection", "list"), "app\\x1b[31m")
    holds(text(k, "group", "describe", "watchers"), "app\\x1b[31m", "127.0.0.1")
    c.require(any(one["protocol"] == "native" for one in web.api(k, 1, "connections")["connections"]), "none")
    consumer.commit(asynchronous=False)
    for option in ("--dry-run", "--yes"):
        text(k, "offsets", "delete", "watchers", "watched", option, code=6)
    web.post(k, 1, "groups/watchers/offsets", {"topic": "watched", "delete": True}, status=409)
    k.on_cluster("offsets", "delete", "watchers", "unwatched", "--yes")
    web.post(k, 1, "groups/watchers/offsets", {"topic": "forgotten", "delete": True})
    c.same([one["topic"] for one in k.json("offsets", "get", "watchers")], ["watched"])
    consumer.close()
    tail.kill()
    c.wait_for("only the command is left", lambda: len(k.json("connection", "list")) == 3)


def test_a_profile_selects_its_cluster_and_refuses_another(k):
    with c.Cluster(1) as here:
        here.run("profile", "create", "big", "-s", k.servers, "--pin", "--schema-registry", "http://127.0.0.1:1")

        def brokers(*options, code=0):
            return len(here.run("broker", "list", "-o", "names", *options, code=code).stdout.split())

        c.same((brokers(), brokers("--profile", "big")), (1, 3))
        here.run("profile", "use", "big")
        c.same((brokers(), brokers("--profile", "default")), (3, 1))
        holds(here.run("profile", "show").stdout.decode(), "profiles/big:1", "current-profile")
        hint = here.run("dev", "up", "--dir", here.dir).stderr.decode()
        holds(hint, f"strandlog -s {here.servers} produce")
        here.env["STRANDLOG_SERVERS"] = here.servers
        c.same(brokers("--profile", "big"), 3)
        brokers(code=6)
        del here.env["STRANDLOG_SERVERS"]
        brokers("--profile", "big", "-s", here.servers, code=6)
        c.same(brokers("-s", here.servers), 1)
        for command in (("profile", "show"), ("cluster", "info")):
            shown = here.run("-s", here.servers, *command).stdout
            c.require(b"cluster-id" not in shown and b", profile" not in shown, shown)
        here.run("profile", "create", "down", "-s", "127.0.0.1:1", "--cluster-id", "x", "--timeout", "1s")
        here.run("--profile", "down", "status", here.servers)
        brokers("--profile", "bgi", code=3)
        brokers("--profile", "../profile", code=2)
        here.run("profile", "create", "big", "-s", here.servers, code=6)
        here.run("profile", "delete", "big", code=6)
        os.remove(here.path("config/strandlog/profiles/big"))
        brokers(code=3)
        here.run("profile", "use", "default")
        c.same(brokers(), 1)
        holds(here.run("-s", "http://127.0.0.1:1", "health", code=2).stderr.decode(), "has a URL")


def test_a_secure_cluster_is_surveyed_within_the_rights_and_its_bundle_has_no_secret():
    with c.Cluster(3, secure=True) as k:
        k.on_cluster("topic", "create", "team.orders", "-c", "retention.ms=1d")
        web.produce(k, "team.orders", b"private-value\n", "-k", "private-key")
        k.on_cluster("offsets", "set", "billing", "team.orders", "--to", "start", "--yes")
        secure.create_user(k, "viewer", "describe --topic team. --prefix", "describe --cluster")
        secure.create_user(k, "other", "read --topic elsewhere")
        c.same([one["user"] for one in k.json("acl", "list", "--topic", "team.orders")], ["viewer"])
        viewer = ("--key-file", k.path("viewer.key"))
        c.same([(one["lag"], one["expired"]) for one in k.json(*viewer, "group", "list")], [(None, None)])
        c.require("effective_settings" not in k.json(*viewer, "topic", "describe", "team.orders"), "shown")
        holds(text(k, *viewer, "cluster", "info"), "team.orders")
        for words in (("topic", "export"), ("cluster", "config", "list")):
            text(k, *viewer, *words, code=5)
        text(k, "--key-file", k.path("other.key"), "connection", "list", code=5)

        secure.create_user(k, "writer", "write --topic team.orders")
        denials = sum(k.counters(broker).get("requests_denied_total", 0) for broker in (1, 2, 3))
        web.produce(k, "team.orders", b"no key\n", "--key-file", k.path("writer.key"))
        c.same(sum(k.counters(broker).get("requests_denied_total", 0) for broker in (1, 2, 3)), denials)
        secure.create_user(k, "tuner", "alter-configs --cluster")
        change = ("cluster", "config", "set", "retention.ms=1s")
        holds(text(k, "--key-file", k.path("tuner.key"), *change, code=2), "topics that this user cannot see")

        k.dev("kill", 3)
        holds(text(k, "health", "--wait", "--wait-timeout", "1s", code=None), "broker 3")
        k.run("-s", k.servers, "debug", "bundle", k.path("bundle.json"), "--timeout", "3s", code=7)
        written = pathlib.Path(k.path("bundle.json")).read_text()
        bundle = json.loads(written)
        c.require(k.server(3) in bundle["unreachable"] and bundle["events"], bundle["errors"])
        secrets = ["private-", secure.PASSWORD, secure.admin_password(secure.keys_of(k))]
        secrets += [word for word in pathlib.Path(k.path("viewer.key")).read_text().split() if len(word) > 30]
        c.same([secret for secret in secrets if secret in written], [])
        k.on_cluster("debug", "bundle", k.path("bundle.json"), code=6)
        k.dev("start", 3)
        k.on_cluster("health", "--wait")
        k.on_cluster("debug", "bundle", k.path("whole.json"))
        whole = json.loads(pathlib.Path(k.path("whole.json")).read_text())
        c.same((len(whole["status"]), whole["groups"][0]["lag"]), (3, 2))


def test_the_console_estimates_a_change_and_shows_defaults_lag_and_connections():
    with c.Cluster(1, SETTINGS) as k, contextlib.closing(Browser(k)) as browser:
        filled(k, "orders", 40)
        k.on_cluster("offsets", "set", "billing", "orders", "--to", "start", "--yes")
        k.launch("-s", k.servers, "tail", "orders", stdout=subprocess.DEVNULL)
        browser.driver.get(k.http(1) + "/#/defaults?settings_filter=retention.bytes -1")
        browser.shows("1–1 of 1")
        browser.press("Change")
        browser.fill(value="0")
        browser.press("Review")
        browser.shows("About 40 records", picture="estimate")
        browser.press("Back")
        browser.fill(value="2MiB")
        browser.press("Review")
        browser.shows("This deletes no record now.", "2097152 (2.0 MiB)", "-1 (unlimited)")
        browser.press("Confirm")
        browser.press("Close")
        c.same(settings_of(k, "orders")["retention.bytes"], ("2097152", "cluster"))

        browser.driver.get(k.http(1) + "/#/groups/billing")
        browser.shows("Oldest unread", "Expired unread", picture="group")
        browser.press("Reset offsets")
        browser.fill(topic="*", to="shift_by", shift_by="3")
        browser.press("Review")
        browser.press("Confirm")
        browser.press("Close")
        c.same(k.json("offsets", "get", "billing")[0]["offset"], 3)
        browser.click("Connections")
        browser.shows("native", "127.0.0.1", picture="connections")
        browser.require_no_complaints()


if __name__ == "__main__":
    cases.main(__file__)
