#!/usr/bin/env python3
"""What the command or the console shows of a record finds it again, in both."""

import contextlib
import struct
import uuid

import cases
import cluster as c
import confluent_kafka
import pytest
import registry
import web
from browser import Browser


@pytest.fixture(scope="module")
def schemas():
    with registry.Registry() as server:
        yield server


@pytest.fixture(scope="module")
def k(schemas):
    with c.Cluster(1, schemas.settings | {"group.initial.rebalance.delay.ms": "0"}) as cluster:
        yield cluster


def lines(k, *words):
    return k.on_cluster(*words).stdout.decode().splitlines()


def produce(k, topic, data, *options, code=0):
    with open(k.path("input"), "w+b") as file:
        file.write(data)
        file.seek(0)
        return k.on_cluster("produce", topic, *options, stdin=file, code=code).stderr.decode()


def test_every_shown_key_finds_its_record_in_the_api_and_in_every_command(k, schemas):
    framed = schemas.add(registry.avro_record("Key", {"id": "int", "shop": "string"}), subject="keys-key")
    keys = [
        framed + registry.varint(10) + registry.avro_string("north east"),
        struct.pack(">q", 4711),
        struct.pack(">i", -5),
        b"\xff\x00\x01",
        b'{"city":"K\\u00f6ln", "n":[1,2]}',
        b"two\nlines \x1b[31mred",
        "plain \u00f6".encode(),
    ]
    registry.produce(k, "keys", [{"key": key, "value": str(number)} for number, key in enumerate(keys)])
    with contextlib.closing(Browser(k)) as browser:
        browser.driver.get(k.http(1) + "/#/topics/keys/records?offset=0")
        browser.shows("4711")
        shown = []
        rows = "return [...document.querySelectorAll('td.key')].map(cell => cell.lastChild.textContent)"
        for number, in_row in enumerate(browser.run(rows)):
            browser.open_record(number)
            opened = browser.run("return [...document.querySelectorAll('.key pre')].pop().textContent")
            is_dump = opened.startswith("00000000")
            shown.append({in_row.replace("\n", " ")} | (set() if is_dump else {opened.replace("\n", " ")}))
    printed = k.json("cat", "keys", *schemas.flags, "--latest")
    c.same(len(printed), len(keys))
    for record in printed:
        if isinstance(record["key"], str) and "\0" not in record["key"]:
            shown[int(record["value"])].add(record["key"])
    for number, forms in enumerate(shown):
        for form in forms:
            for exact in (False, True):
                found = web.post(k, 1, "topics/keys/search", {"key": form, "exact": exact})["records"]
                c.same([one["value"]["data"] for one in found], [str(number)], form)
            for command in ("cat", "consume --to end", "tail --follow=false", "replay"):
                got = lines(k, *command.split(), "keys", *schemas.flags, "-q", f"--key={form}")
                c.same(got, [str(number)], f"{command} {form}")


def test_values_and_headers_filter_and_grep_sees_through_escapes(k):
    city = b'{"city":"K\\u00f6ln"}'
    registry.produce(k, "cities", [{"value": city, "headers": [("n", struct.pack(">i", 7))]}, b"Bonn"])
    for option in (("--grep", "K\u00f6ln"), ("--value", '"city": "K'), ("--header", "n"), ("-H", "n=7")):
        c.same(lines(k, "cat", "cities", *option), [city.decode()], option)
    c.same(lines(k, "cat", "cities", "--header", "n=8"), [])


def test_a_schema_in_a_header_is_decoded_and_a_topic_without_any_is_reported(k, schemas):
    guid = uuid.uuid4()
    schemas.documents["schemas", "guids", str(guid)] = {
        "schema": 'syntax = "proto3"; message A {} message B { string status = 1; }',
        "schemaType": "PROTOBUF",
    }
    header = ("__value_schema_id", b"\1" + guid.bytes + b"\2\2")
    registry.produce(k, "headed", [{"value": b"\x0a\4paid", "headers": [header]}])
    c.same(lines(k, "cat", "headed", *schemas.flags, "--grep", '"status":"paid"'), ['{"status":"paid"}'])
    found = web.post(k, 1, "topics/headed/search", {"value": '"status": "paid"'})["records"]
    c.same([one["value"]["schema_guid"] for one in found], [str(guid)])
    registry.produce(k, "unframed", [b"text"])
    c.require(b"decoded nothing" in k.on_cluster("cat", "unframed", *schemas.flags).stderr, "no warning")


def test_a_registry_gets_only_the_credentials_that_were_named_with_it(k, schemas):
    """The mock refuses a request with any credentials."""
    registry.produce(k, "guarded", [schemas.add("int") + b"\2"])
    with open(k.path("token"), "w") as file:
        file.write("of-another-registry")
    other = ("--schema-registry", "http://127.0.0.1:1", "--schema-registry-token", k.path("token"))
    k.run("profile", "create", "other", "-s", k.servers, *other)
    c.same(lines(k, "--profile", "other", "cat", "guarded", *schemas.flags), ["1"])
    k.run("profile", "create", "own", "-s", k.servers, "--schema-registry", schemas.url)
    k.inside = ["env", f"STRANDLOG_SCHEMA_REGISTRY_URL={other[1]}"]
    k.inside.append(f"STRANDLOG_SCHEMA_REGISTRY_TOKEN_LOCATION={other[3]}")
    try:
        c.same(lines(k, "--profile", "own", "cat", "guarded", "--decode"), ["1"])
    finally:
        k.inside = []


def test_format_takes_the_name_of_a_format(k):
    registry.produce(k, "formats", [b"tea", b"milk"])
    as_member = lines(k, "consume", "formats", "-g", "export", "--follow=false", "--format", "jsonl")
    c.same(as_member, lines(k, "cat", "formats", "-o", "jsonl"))
    c.same(lines(k, "cat", "formats", "-f", "json"), lines(k, "cat", "formats", "-o", "json"))
    word = k.on_cluster("cat", "formats", "-f", "csv", code=2)
    c.require(word.stdout == b"" and b"names no field" in word.stderr, word)


@pytest.mark.parametrize(
    ("ours", "theirs"),
    [("murmur2", "murmur2_random"), ("crc32", "consistent_random"), ("fnv1a", "fnv1a_random")],
)
def test_tombstones_reach_the_keys_of_another_client(k, ours, theirs):
    k.on_cluster("topic", "create", ours, "-p", "7", "-c", "cleanup.policy=compact")
    producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "partitioner": theirs})
    keys = [f"customer-{number}" for number in range(100)]
    for key in keys:
        producer.produce(ours, key=key, value="address")
    c.same(producer.flush(c.DEADLINE), 0)
    tombstones = "".join(f"{key}:\n" for key in keys[1:]).encode()
    produce(k, ours, tombstones, "-K", ":", "--tombstone", "--partitioner", ours)
    c.same([one["key"] for one in k.json("cat", ours, "--latest")], keys[:1])


def test_the_table_has_each_key_once_after_partitions_were_added(k):
    k.on_cluster("topic", "create", "grown", "-p", "2")
    produce(k, "grown", b"".join(b"k%d:old\n" % key for key in range(20)), "-K", ":")
    k.on_cluster("topic", "add-partitions", "grown", "-p", "3")
    changes = b"".join(b"k%d:%s\n" % (key, b"new" if key < 10 else b"") for key in range(20))
    produce(k, "grown", changes, "-K", ":", "--tombstone")
    table = [(one["key"], one["value"]) for one in k.json("cat", "grown", "--latest")]
    c.same(table, [(f"k{key}", "new") for key in range(10)])


def test_tables_show_no_offsets_for_a_partition_without_a_leader():
    with c.Cluster() as k:
        k.on_cluster("topic", "create", "t", "-r", "1")
        produce(k, "t", b"a\nb\n")
        k.dev("kill", k.partitions("t")[0]["leader"])
        c.wait_for("there is no leader", lambda: k.partitions("t")[0]["leader"] is None)
        for words in (("topic", "describe", "t"), ("partition", "list", "--leaderless")):
            table = k.on_cluster(*words).stdout.decode().splitlines()
            (row,) = (line.split() for line in table if "offline" in line)
            c.same(row[3:6] + row[-1:], ["-"] * 4, " ".join(row))


def test_a_line_without_a_key_does_not_fail_its_neighbors(k):
    k.on_cluster("topic", "create", "table", "-c", "cleanup.policy=compact")
    c.require("line 3 is blank" in produce(k, "table", b"a:1\nb:2\n\n", "-K", ":"), "no warning")
    c.require("line 2 has no key" in produce(k, "table", b"c:3\nd\ne:5\n", "-K", ":", code=7), "no error")
    c.same(lines(k, "cat", "table"), ["1", "2", "3", "5"])


def test_a_download_of_the_console_can_be_produced_again(k):
    record = {"key": b"\xff\0", "value": b"x" * 40_000, "headers": [("h", b"\1" * 20_000), ("none", None)]}
    registry.produce(k, "saved", [record, {"key": b"gone", "value": None}])
    with contextlib.closing(Browser(k)) as browser:
        browser.driver.get(k.http(1) + "/#/topics/saved/search")
        browser.shows("2 found")
        browser.press("Download")
        produce(k, "again", browser.downloaded("saved.jsonl"), "--format", "jsonl", "--create")
    apart = {"topic": None, "append_time": None}
    c.same(*([one | apart for one in k.json("cat", topic)] for topic in ("again", "saved")))


if __name__ == "__main__":
    cases.main(__file__)
