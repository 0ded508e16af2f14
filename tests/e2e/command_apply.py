#!/usr/bin/env python3
"""Topics in a file: `topic export` and `topic apply`."""

import pathlib

import cases
import cluster as c
import pytest
import web

FILE = """topics:
  - name: "007"
    partitions: 1
    replicas: 1
  - name: "no"
    partitions: 2
    replicas: 3
    settings:
      cleanup.policy: compact,delete
      deletion.protection: true
  - name: orders
    partitions: 3
    replicas: 3
    settings:
      retention.bytes: 10GiB
      retention.ms: 30d
"""


def apply(k, content, *options, code=0):
    file = pathlib.Path(k.path("topics.yaml"))
    file.write_bytes(content if isinstance(content, bytes) else content.encode())
    done = k.on_cluster("topic", "apply", str(file), *options, code=code)
    return (done.stdout + done.stderr).decode()


def exported(k):
    return k.on_cluster("topic", "export").stdout.decode()


@pytest.fixture
def k():
    with c.Cluster(3) as cluster:
        apply(cluster, FILE, "--check", code=6)
        apply(cluster, FILE, code=2)
        c.same(exported(cluster), "topics: []\n")
        apply(cluster, FILE, "--yes")
        yield cluster


def test_a_file_applies_to_an_empty_cluster_however_it_is_saved(k):
    c.same(exported(k), FILE)
    for saved in (
        FILE.replace('"', ""),
        FILE.replace("\n", "\r\n").encode("utf-8-sig"),
        FILE.encode("utf-16"),
        "---\n# ours\n" + FILE.replace("true", "True").replace("30d", "2592000000").rstrip(),
        FILE.replace("compact,delete", "[compact, delete]"),
        k.on_cluster("topic", "export", "--json").stdout,
    ):
        c.require("0 to create, 0 to change, 3 unchanged" in apply(k, saved, "--check"), saved)


def test_topics_that_were_made_by_hand_export_the_same_file_after_an_apply(k):
    k.on_cluster("topic", "create", "odd", "-c", "min.cleanable.dirty.ratio=0.10", "-c", "segment.ms=1440m")
    file = exported(k)
    with c.Cluster(3) as other:
        apply(other, file, "--yes")
        c.same(exported(other), file)


def test_drift_is_shown_with_its_loss_and_undone_but_no_topic_is_deleted(k):
    web.produce(k, "orders", b"record\n" * 20)
    k.on_cluster("topic", "create", "by-hand")
    apply(k, FILE, "--check")
    k.on_cluster("topic", "set", "orders", "segment.ms=1d", "--unset", "retention.ms")
    apply(k, FILE, "--check", code=6)
    plan = apply(k, FILE.replace("10GiB", "0"), code=2)
    for part in ("segment.ms: 1d (topic) -> 7d (default)", "deletes about 20 records", "keep by-hand"):
        c.require(part in plan, plan)
    grown = FILE.replace("partitions: 1\n    replicas: 1", "partitions: 4\n    replicas: 2")
    apply(k, grown, "--yes")
    apply(k, grown, "--check")
    c.same(exported(k).replace("  - name: by-hand\n    partitions: 1\n    replicas: 3\n", ""), grown)


def test_a_mistake_names_its_line_and_changes_nothing(k):
    for mistake, line, code in (
        ("  - name: x\n    settings:\n      retention.sm: 1d\n", 20, 2),
        ("  - name: x\n    settings:\n      segment.ms: 1d\n      retention.ms: soon\n", 21, 2),
        ("  - name: x\n    settings:\n      link.id: 1\n", 20, 2),
        ("  - name: x\n    replicas: 4\n", 18, 2),
        ("  - name: x\n    partitons: 4\n", 19, 2),
        ("  - name: with space\n", 18, 2),
        ("  - name: orders\n", 18, 2),
        ("# " + "x" * (17 << 20), 18, 2),
    ):
        error = apply(k, FILE + "  - name: new\n" + mistake, "--yes", code=code)
        c.require(f"line {line}" in error, error)
    c.require("line 11" in apply(k, FILE.replace("partitions: 3", "partitions: 2"), "--yes", code=6), "fewer")
    c.same(exported(k), FILE)


@pytest.mark.parametrize("topics", [300, pytest.param(10_000, marks=pytest.mark.long)])
def test_requests_follow_pages_and_not_topics(topics):
    with c.Cluster(3) as k:
        entry = "  - name: t{:05}\n    partitions: 1\n    replicas: 1\n"
        entry += "    settings:\n      retention.ms: 1d\n"
        file = "topics:\n" + "".join(entry.format(number) for number in range(topics))
        apply(k, file, "--yes")
        for number in range(5):
            k.on_cluster("offsets", "set", f"g{number}", f"t{number:05}", "--to", "start", "--yes")

        c.same(exported(k), file)
        for command in (
            ("topic", "list"),
            ("topic", "export"),
            ("topic", "apply", k.path("topics.yaml"), "--check"),
            ("group", "list"),
            ("broker", "list"),
            ("cluster", "info"),
        ):
            before = sum(k.counters(broker)["requests_total"] for broker in (1, 2, 3))
            k.on_cluster(*command)
            used = sum(k.counters(broker)["requests_total"] for broker in (1, 2, 3)) - before
            print(f"   {' '.join(command[:2])} with {topics} topics: {used} requests")
            c.require(used < 150 + topics / 100, f"{command}: {used} requests")


if __name__ == "__main__":
    cases.main(__file__)
