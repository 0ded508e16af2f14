#!/usr/bin/env python3
"""Records with schemas, in the JSON API and in the commands."""

import base64
import json
import pathlib
import tempfile

import cases
import cluster as c
import web
from cluster import same
from registry import Registry, avro_record, avro_string, produce, varint

CITY = '{"city":"Köln"}'
UNKNOWN = b"\0\0\0\1\0x"


def produce_cities(k, registry, json_schema=True):
    key = registry.add("string")
    registry.add('syntax = "proto3"; enum Unused { A = 0; }', "PROTOBUF", "a/b.proto")
    text = 'syntax = "proto3"; import "a/b.proto"; message M { string city = 1; optional Unused u = 2; }'
    values = {
        "a": registry.add(avro_record("Order", {"city": "string"})) + avro_string("Köln"),
        "p": registry.add(text, "PROTOBUF", references=["a/b.proto"]) + "\0\n\5Köln".encode(),
        "j": registry.add(json_schema, "JSON") + b'{"city": "K\\u00f6ln"}',
    }
    produce(k, "t", [{"key": key + avro_string(name), "value": value} for name, value in values.items()])


def values_of(k, topic):
    return [record["value"] for record in web.api(k, 1, f"topics/{topic}/records")["records"]]


def found(k, **body):
    return [record["offset"] for record in web.post(k, 1, "topics/t/search", body)["records"]]


def test_binary_fields_escapes_and_times_need_no_registry():
    with c.Cluster(1) as k:
        values = (json.dumps({"city": "Köln"}).encode(), (120).to_bytes(8), UNKNOWN, b"a\tb\r\n")
        produce(k, "t", [{"value": value, "timestamp": 1000 + n} for n, value in enumerate(values)])
        labels = [(one["encoding"], one.get("schema_id")) for one in values_of(k, "t")]
        same(labels, [("utf8", None), ("base64", None), ("base64", 256), ("utf8", None)])
        same([found(k, value=text) for text in ("Köln", "u00f6", "120", "12")], [[0], [0], [1], []])
        same(found(k, from_time=1001, to_time=1003), [2, 1])


def test_the_api_decodes_and_searches_each_format():
    with Registry() as registry, c.Cluster(1, registry.settings) as k:
        produce_cities(k, registry)
        decoded = [(one["schema_type"], one["decoded"]) for one in values_of(k, "t")]
        same(decoded, [("AVRO", CITY), ("PROTOBUF", CITY), ("JSON", CITY)])
        same((found(k, value='"city":"Köln"'), found(k, key="p", exact=True)), ([2, 1, 0], [1]))
        same(found(k, value='"city": "Köln"'), [2, 1, 0])
        same(registry.requests, 5)
        cut = web.api(k, 1, "topics/t/records?field_bytes=11")["records"][0]["value"]
        same((cut["decoded"], cut["decoded_truncated"]), ('{"city":"K', True))
        produce(k, "other", [UNKNOWN])
        reason = "cannot get schema 256 from the registry: HTTP status 404"
        (value,) = values_of(k, "other")
        same((base64.b64decode(value["data"]), value["decode_error"]), (UNKNOWN, reason))
        same(web.post(k, 1, "topics/other/search", {"value": "Köln"})["decode_error"], reason)


def test_each_command_decodes():
    with Registry() as registry, c.Cluster(1) as k:
        produce_cities(k, registry)
        produce(k, "mixed", [UNKNOWN, b"plain"])
        for verb, *flags in (
            ("cat",),
            ("tail", "--follow=false"),
            ("consume", "-g", "g", "--follow=false"),
            ("replay",),
        ):
            same(k.on_cluster(verb, "t", *flags, *registry.flags).stdout.decode(), f"{CITY}\n" * 3)
            mixed = k.on_cluster(verb, "mixed", *flags, *registry.flags, code=7)
            same(mixed.stdout, base64.b64encode(UNKNOWN) + b"\nplain\n")
            c.require(b"mixed/0 at 0: cannot get schema 256" in mixed.stderr, mixed.stderr)
        (record,) = k.json("cat", "t", "--latest", "--key", "a", "--grep", '"Köln"}$', *registry.flags)
        same((record["key"], record["value"], record["encoding"]), ("a", json.loads(CITY), "avro"))
        same(k.on_cluster("cat", "t", "-f", "%k", *registry.flags).stdout, b'"a""p""j"')
        for words in (("consume", "t", "-g", "h", "--follow=false"), ("replay", "t", "--name", "r")):
            registry.proxy_errors = [404] * 100
            stopped = k.on_cluster(*words, *registry.flags, code=None)
            same((stopped.returncode > 0, stopped.stdout), (True, b""))
            registry.proxy_errors = [503]
            same(k.on_cluster(*words, *registry.flags).stdout.decode(), f"{CITY}\n" * 3)
        k.on_cluster("topic", "create", "selected")
        k.on_cluster("replay", "t", "--into", "selected", "--field", "city=Köln", *registry.flags)
        same(k.on_cluster("cat", "selected").stdout, k.on_cluster("cat", "t").stdout)
        same(k.on_cluster("cat", "mixed", "--field", "city!=x", *registry.flags, code=7).stdout, b"plain\n")
        k.on_cluster("cat", "t", "--decode", code=2)
        with_password = registry.url.replace("//", "//app:secret@")
        refused = k.on_cluster("cat", "t", "--decode", "--schema-registry", with_password, code=2)
        c.require(b"secret" not in refused.stderr, refused.stderr)


def test_only_the_registry_is_contacted_and_its_failure_shows_in_health():
    with Registry() as registry, Registry() as other, tempfile.NamedTemporaryFile() as file:
        pathlib.Path(file.name).write_text("app:secret\n")
        registry.authorization = "Basic " + base64.b64encode(b"app:secret").decode()
        registry.moved_to = other.url
        with c.Cluster(1, registry.settings | {"schema.registry.user.info.location": file.name}) as k:
            produce_cities(k, registry, {"$ref": other.url})

            def conditions():
                values_of(k, "t")
                return [one["condition"] for one in web.api(k, 1, "health")["conditions"]]

            same(c.wait_for("the condition", conditions), ["schema-registry-failing"])
            registry.moved_to = None
            c.wait_for("its end", lambda: all("decoded" in one for one in values_of(k, "t")))
            c.wait_for("health", lambda: not conditions())
            same(([one["decoded"] for one in values_of(k, "t")], other.requests), ([CITY] * 3, 0))


def beyond_the_limits(registry):
    """Pairs of a record and a part of its reason."""
    nulls = {"type": "array", "items": "null"}
    yield registry.add(nulls) + varint(2**62), "1,000,000 items"
    yield registry.add(nulls) + varint(1_000_000) * 1000, "1,000,000 items"
    yield registry.add("string") + varint(2**40), "out of range"
    yield registry.add(avro_record("R", {"r": "R"})), "too deeply"
    long_name = {"type": "array", "items": avro_record("R", {"n" * 500_000: "null"})}
    yield registry.add(long_name) + varint(100_000), "16 MiB"
    doubling = avro_record("R0", {})
    for level in range(1, 50):
        doubling = avro_record(f"R{level}", {"a": doubling, "b": f"R{level - 1}"})
    yield registry.add(doubling), "1,000,000 items"
    yield registry.register("deep", {"schema": "[" * 400_000 + "]" * 400_000})["id"].to_bytes(5), "too deeply"
    yield registry.add({"type": "int", "doc": "x" * 2**20}), "1 MiB"
    for number in range(300):
        chain = registry.add("int", subject=f"s{number}", references=[f"s{number - 1}"])
    yield chain, "256 references"
    yield registry.add({}, "JSON") + b"[" * 900_000, "too deeply"
    yield registry.add("message M {" * 20_000 + "}" * 20_000, "PROTOBUF"), "too deeply"
    fields = "".join(f"repeated M f{number} = {number};" for number in range(1, 5000))
    wide = registry.add(f"message M {{{fields}}}", "PROTOBUF") + b"\0"
    yield wide + b"\n\0" * 400_000, "64 MiB"
    yield wide + b"\x0b" * 900_000, "too deeply"
    optional = fields.replace("repeated", "optional")
    absent = registry.add(f"message A {{ map<int32, M> m = 1; }} message M {{{optional}}}", "PROTOBUF")
    yield absent + b"\0" + b"\n\0" * 400_000, "1,000,000 items"
    yield registry.add(f"package {'p' * 500_000}; message M {{{fields}}}", "PROTOBUF"), "1,024 bytes"


def test_input_beyond_a_limit_is_refused_within_little_memory_and_cpu():
    with Registry() as registry, c.Cluster(1, registry.settings) as k:
        records, reasons = zip(*beyond_the_limits(registry), strict=True)
        produce(k, "t", records)
        k.inside = ["prlimit", f"--data={256 << 20}", "--cpu=10"]
        printed = json.loads(k.on_cluster("cat", "t", "-o", "json", *registry.flags, code=7).stdout)
        for record, reason in zip(printed, reasons, strict=True):
            c.require(reason in record["decode_error"], f"{reason}: {record['decode_error']}")
            (shown,) = web.api(k, 1, f"topics/t/records?offset={record['offset']}&limit=1")["records"]
            same(shown["value"]["decode_error"], record["decode_error"])


if __name__ == "__main__":
    cases.main(__file__)
