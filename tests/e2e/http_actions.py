#!/usr/bin/env python3
"""The JSON API's actions and search."""

import concurrent.futures
import json
import random

import cases
import cluster as c
import web
from daemons import Daemons

WRITES = {"http.anonymous.writes": "true"}


def test_actions_work_through_any_broker():
    with c.Cluster(3, WRITES) as k:
        web.post(k, 1, "topics", {"topic": "t", "partitions": 5, "settings": {"retention.ms": -1}})
        c.wait_for("leaders", lambda: k.all_led("t"), quietly=True)
        web.produce(k, "t", b"first\n", "-k", "key")
        k.on_cluster("offsets", "set", "g", "t", "--to", "start", "--yes")
        for broker in (1, 2, 3):
            stored = web.post(k, broker, "topics/t/records", {"key": "key", "headers": {"h": "v"}})
            c.require(stored["offset"] == broker, f"not in the key's partition: {stored}")
            web.post(k, broker, "groups/g/offsets", {"topic": "t", "offset": broker})
            web.post(k, broker, "groups/g/offsets", {"topic": "t", "to": "end", "dry_run": True})
            c.require(web.api(k, broker, "topics/t/groups")["groups"][0]["lag"] == 1, "the lag")
            web.post(k, broker, "topics/t/settings", {"settings": {"retention.ms": None, "flush.ms": broker}})
            settings = web.api(k, broker, "topics/t/settings")["settings"]
            own = {one["name"]: one["value"] for one in settings if one["source"] == "topic"}
            c.require(own == {"flush.ms": str(broker)}, own)
        for status, path, body in (
            (409, "topics", {"topic": "t"}),
            (400, "topics", {"topic": "u", "partition": 2}),
            (400, "topics", b'{"topic":' + b"[" * 200_000 + b"]" * 200_000 + b',"partitions":1}'),
            (400, "topics/t/search", b'{"cursor":[' + b"0," * 260_000 + b"{}," * 170_000 + b"0]}"),
            (400, "topics/t/settings", {"settings": {"retention.ms": "soon"}}),
            (400, "topics/t/records", {"partition": 5}),
            (400, "topics/t/search", {"cursor": [[5, 0, 1, 0, 1]]}),
            (400, "groups/g/offsets", {"topic": "t"}),
            (404, "groups/none/offsets", {"topic": "t", "to": "end"}),
        ):
            web.post(k, 1, path, body, status)


def test_foreign_pages_and_anonymous_callers_change_nothing():
    with Daemons() as k:
        # The broker takes this short form for a host name, which is not known to be loopback.
        listen = [f"--listen.http=127.1:{k.base + 2}", "--http.allowed.hosts=*.example.com"]
        listen.append("--security.allow.plaintext=true")
        k.start(1, *listen)
        k.wait_healthy()
        web.post(k, 1, "topics", {"topic": "t"}, 403)
        k.stop()
        k.start(1, *listen, "--http.anonymous.writes")
        k.wait_healthy()
        for status, headers in (
            (403, {"Origin": "http://foreign.example"}),
            (403, {"Origin": "null"}),
            (403, {"Sec-Fetch-Site": "same-site"}),
            (403, {"Host": "rebound.example", "Origin": "http://rebound.example"}),
            (400, {"Content-Type": "text/plain; application/json"}),
            (200, {"Host": "log.example.com", "Origin": "https://log.example.com"}),
        ):
            web.post(k, 1, "topics", {"topic": "t"}, status, **headers)
        c.require(web.get(k.http(1) + "/api/v1/topics", Host="rebound.example")[0] == 403, "a foreign Host")


def search(k, **body):
    found, dice = [], random.Random(62)
    while body.get("cursor", True):
        step = web.post(k, dice.randint(1, 3), "topics/t/search", body | {"limit": dice.choice((3, 50, 500))})
        found += [record["timestamp_ms"] for record in step["records"]]
        body["cursor"] = step["cursor"]
    return found


def test_a_search_finds_each_match_once_and_in_order():
    dice = random.Random(62)
    records = [
        {
            "timestamp": n,
            "key": f"k{dice.randrange(300)}",
            "value": f"v{n}" + "x" * int(9 ** dice.uniform(0, 4)),
        }
        for n in range(1, 4000)
    ]
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-p", "4")
        web.produce(k, "t", "\n".join(map(json.dumps, records)).encode(), "--format", "jsonl", "-z", "none")
        for body, matches in (
            ({}, lambda _: True),
            ({"key": "k1", "value": "v3"}, lambda one: "k1" in one["key"] and "v3" in one["value"]),
            ({"key": "k1", "exact": True}, lambda one: one["key"] == "k1"),
        ):
            wanted = [one["timestamp"] for one in reversed(records) if matches(one)]
            c.require(search(k, **body) == wanted, f"{body} finds other records")
        k.on_cluster("topic", "set", "t", "cleanup.policy=compact", "--yes")
        k.on_cluster("topic", "compact", "t")
        latest = {one["key"]: one["timestamp"] for one in records}
        c.require(search(k) == sorted(latest.values(), reverse=True), "the compacted records differ")
        ends = web.post(k, 1, "topics/t/search", {})["ends"]
        web.produce(k, "t", b"new\n", "-k", "k", "-H", "trace=abc")
        found = search(k, header_key="trace", header_value="b")
        c.require(len(found) == 1 and search(k, since=ends) == found, found)


def test_requests_follow_a_leader_that_moves():
    with c.Cluster(3, WRITES) as k, concurrent.futures.ThreadPoolExecutor() as pool:
        k.on_cluster("topic", "create", "t", "-p", "1")
        web.produce(k, "t", b"other\n" * 1000 + b"wanted\n")
        k.on_cluster("offsets", "set", "g", "t", "--to", "start", "--yes")

        def move():
            for turn in range(30):
                k.on_cluster("partition", "transfer-leader", "t/0", "--to", str(turn % 3 + 1))

        moving = pool.submit(move)
        while not moving.done():
            c.require(len(search(k, value="wanted")) == 1, "the search skipped the partition")
            c.require(web.api(k, 2, "topics/t/records?limit=1")["next"] == 1001, "the page is not the last")
            web.post(k, 3, "groups/g/offsets", {"topic": "t", "to": "end", "dry_run": True})
        moving.result()


if __name__ == "__main__":
    cases.main(__file__)
