#!/usr/bin/env python3
"""The HTTP port: the JSON API, probes, metrics, and clients that misbehave."""

import base64
import concurrent.futures
import contextlib
import json
import pathlib
import re
import socket
import time
import urllib.parse

import cases
import cluster as c
import link_steps
import pytest
import web

pytestmark = pytest.mark.sanitizers

ODD_GROUP = 'a/b "c"\\ <d>?'


def test_the_api_describes_the_cluster():
    with c.Cluster() as k:
        status = json.loads(k.run("dev", "status", "--dir", k.dir, "-o", "json").stdout)
        c.require(f"http://{status[1]['http']}" == k.http(2), f"dev status: {status}")
        k.on_cluster("topic", "create", "t", "-p", "2")
        web.produce(k, "t", b"".join(b"k:%d\n" % n for n in range(100)), "-p", "1", "-K", ":", "-H", "h=v")
        k.on_cluster("consume", "t", "-g", ODD_GROUP, "--follow=false")
        time.sleep(0.01)
        between = time.time_ns() // 1_000_000
        web.produce(k, "t", b"\xff\xfe\n" + "é".encode() * 20_000 + b"\n", "-p", "1")
        for broker in (1, 2, 3):  # two of them forward
            c.wait_for(
                "healthy",
                lambda broker=broker: web.api(k, broker, "health")["state"] == "healthy",
                quietly=True,
            )
            topic = web.api(k, broker, "topics/t")
            c.require([p["end"] for p in topic["partitions"]] == [0, 102], f"topic: {topic}")
            page = web.api(k, broker, "topics/t/records?partition=1&offset=7&limit=2")
            values = [
                (r["offset"], r["key"]["data"], r["value"]["data"], r["headers"][0]["value"]["data"])
                for r in page["records"]
            ]
            c.require(
                values == [(7, "k", "7", "v"), (8, "k", "8", "v")] and page["next"] == 9, f"page: {page}"
            )
        binary, long = (
            r["value"] for r in web.api(k, 1, f"topics/t/records?partition=1&time={between}")["records"]
        )
        c.require(
            binary["encoding"] == "base64" and base64.b64decode(binary["data"]) == b"\xff\xfe", f"{binary}"
        )
        c.require(
            long["truncated"] and long["bytes"] == 40_000 and set(long["data"]) == {"é"}, "a long value"
        )
        c.require(
            [t["records"] for t in web.api(k, 1, "topics")["topics"] if not t["internal"]] == [102], "topics"
        )
        c.require([b["state"] for b in web.api(k, 1, "brokers")["brokers"]] == ["ready"] * 3, "brokers")
        c.require({e["broker"] for e in web.api(k, 1, "events")["events"]} == {1, 2, 3}, "events")
        c.require(
            [(g["group"], g["lag"]) for g in web.api(k, 1, "groups")["groups"]] == [(ODD_GROUP, 2)], "groups"
        )
        group = web.api(k, 2, "groups/" + urllib.parse.quote(ODD_GROUP, safe=""))
        lag = web.metrics(k, group["coordinator"])[
            f'strandlog_group_lag_records{{group={json.dumps(ODD_GROUP)},topic="t"}}'
        ]
        c.require(group["lag"] == lag == 2, f"lag {lag}: {group}")
        for path, wanted in (
            ("topics/none", 404),
            ("groups/none", 404),
            ("nothing", 404),
            ("topics/%zz", 400),
            ("topics/t/records?partition=2", 404),
            ("topics/t/records?offset=-1", 400),
            ("topics/t/records?limit=501", 400),
            ("topics/t/records?ofset=1", 400),
            ("topics/__catalog/records", 403),
        ):
            c.require(web.api(k, 1, path, wanted)["error"]["message"], f"{path} has no message")
        c.require(web.get(k.http(1) + "/api/v1/topics", Host="rebound.example")[0] == 403, "a foreign Host")


def test_shipped_queries_name_real_metrics():
    with link_steps.with_sources(1) as k, c.Cluster(1) as source:
        source.on_cluster("topic", "create", "copied")
        link_steps.add_source(k, "old", source.kafka_servers)
        k.on_cluster("link", "create", "old")
        c.wait_for("the link has metrics", lambda: any("link=" in name for name in web.metrics(k, 1)))
        for number in range(110):
            k.on_cluster("topic", "create", f"t{number}")
        web.produce(k, "t0", b"a\n")
        k.on_cluster("consume", "t0", "-g", "g", "--follow=false")
        k.on_cluster("queue", "create", "q", "--topic=t0", "--from=end")
        c.wait_for("the queue has metrics", lambda: any("queue=" in name for name in web.metrics(k, 1)))
        samples = web.metrics(k, 1)
        topics = [name for name in samples if name.startswith("strandlog_topic_bytes")]
        c.require(
            len(topics) == 101 and 'strandlog_topic_bytes{topic="__other"}' in topics, f"{len(topics)} topics"
        )
        families = re.findall(r"^# HELP (\S+) \S", web.get(k.http(1) + "/metrics")[1], re.MULTILINE)
        c.report("metric families", len(families), "")
        c.require(len(families) >= 40, "too few families")
        names = {name.split("{")[0] for name in samples} | set(families)
        reference = pathlib.Path(c.ROOT, "docs/reference/metrics.md")
        listed = re.findall(r"^\| `(strandlog_\w+)` \| (\w+) ", reference.read_text(), re.MULTILINE)
        c.require(not [name for name, _ in listed if re.search("_(milli|micro)", name)], "use base units")
        types = re.findall(r"^# TYPE (\S+) (\w+)", web.get(k.http(1) + "/metrics")[1], re.MULTILINE)
        c.require(set(types) <= set(listed), f"the reference lacks {set(types) - set(listed)}")
        for path in (
            *pathlib.Path(c.ROOT, "deploy/monitoring").iterdir(),
            *pathlib.Path(c.ROOT, "docs").glob("*.md"),
            reference,
        ):
            unknown = set(re.findall(r"strandlog_\w+", path.read_text())) - names
            c.require(not unknown, f"{path.name} names {unknown}")


def test_ready_means_caught_up():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t")
        k.produced(k.start_produce("t", k.corpus(24), "-z", "none"))
        k.limit_rebuilds("128KiB", 1, 2)
        k.dev("kill", 3)
        c.wait_for(
            "under-replication shows",
            lambda: sum(web.metrics(k, b)["strandlog_under_replicated_partitions"] for b in (1, 2)) == 2,
        )
        c.require(web.is_ready(k, 1), "a broker with a majority is not ready")
        k.dev("wipe", 3)
        k.dev("start", 3)
        status, text = web.get(k.http(3) + "/health/ready")
        c.require(status == 503 and "rebuilding" in text, f"a wiped broker: {status} {text}")
        c.wait_for(
            "progress shows",
            lambda: any(
                0 < (r["bytes"] or 0) < r["bytes_wanted"] for r in web.api(k, 3, "rebuilds")["rebuilds"]
            ),
        )
        k.limit_rebuilds(0, 1, 2)
        c.wait_for("ready", lambda: web.is_ready(k, 3))
        c.require(web.api(k, 3, "topics/t")["under_replicated"] == 0, "it was ready too early")


def connect(k):
    return socket.create_connection(("127.0.0.1", k.base + 2), timeout=c.DEADLINE)


def raw_status(k, request):
    with connect(k) as connection, contextlib.suppress(ConnectionError):
        connection.sendall(request)
        return connection.recv(12)[9:].decode()
    return ""


def test_misbehaving_clients_harm_nobody():
    with c.Cluster(1) as k, contextlib.ExitStack() as held:
        k.on_cluster("topic", "create", "t", "-p", "500")
        for request, wanted in (
            (b"\x00\xff\r\n\r\n", "400"),
            (b"DELETE /api/v1/topics/t HTTP/1.1\r\n\r\n", "405"),
            (b"GET /../../etc/passwd HTTP/1.1\r\n\r\n", "404"),
            (b"GET / HTTP/1.1\r\nContent-Length: 5\r\n\r\nhello", "400"),
            (b"HEAD / HTTP/1.0\r\n\r\n", "200"),
        ):
            c.require(raw_status(k, request) == wanted, f"{request} did not get {wanted}")
        c.require(raw_status(k, b"GET /" + b"a" * 100_000) in ("400", ""), "an endless request line")
        for number in range(300):  # half never finish a request, half never read
            request = b"GET / HT" if number % 2 else b"GET /api/v1/topics/t HTTP/1.1\r\n\r\n" * 100
            with contextlib.suppress(ConnectionError):
                held.enter_context(connect(k)).sendall(request)
        paths = [f"/api/v1/topics/t/records?partition={n}" for n in range(500)] + ["/metrics"] * 100
        with concurrent.futures.ThreadPoolExecutor(48) as flood:
            statuses = flood.map(lambda path: web.get(k.http(1) + path)[0], paths)
            web.produce(k, "t", b"a\n" * 1000)
            c.wait_for("a probe gets through", lambda: web.is_ready(k, 1))
            c.require(set(statuses) <= {0, 200, 503}, "a request of the flood got another status")
        c.require(web.metrics(k, 1)["strandlog_http_connections"] <= 128, "too many connections")
        c.require(len(k.on_cluster("cat", "t").stdout) == 2000, "records are missing")
        k.dev("stop", 1)
        c.require(
            "stopped" in pathlib.Path(k.dir, "broker-1.log").read_text().splitlines()[-1], "no clean stop"
        )


if __name__ == "__main__":
    cases.main(__file__)
