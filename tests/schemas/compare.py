"""Strandlog's decoders against confluent-kafka's serializers and fastavro. tools/test-schemas runs it."""

import base64
import datetime
import decimal
import importlib
import io
import json
import math
import os
import pathlib
import random
import subprocess
import sys
import uuid

import cases
import cluster as c
import fastavro
import web
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import json_format
from random_avro import RandomAvro
from registry import Registry, avro_record, produce

HERE = pathlib.Path(__file__).parent
FROM_TEXT = {
    bytes: base64.b64decode,
    decimal.Decimal: decimal.Decimal,
    uuid.UUID: uuid.UUID,
    **{kind: kind.fromisoformat for kind in (datetime.datetime, datetime.date, datetime.time)},
}
ORDER = {
    "order_id": str(2**64 - 1),
    "states": ["PAID", "NEW", 7],
    "stops": {"-1": {"city": "Köln <&>"}},
    "lines": [{"weight": 0.1, "prices": [1e300, "-Infinity"]}],
    "card": "/wA=",
    "discount": 0,
    "placed": "1969-07-20T20:17:40.500Z",
    "delay": "-1.000000001s",
    "extra": {"a": [None, True, {"b": 1.5}, "c", []]},
    "note": "",
    "attachments": [
        {"@type": "type.googleapis.com/shop.Address", "city": ""},
        {"@type": "type.googleapis.com/google.protobuf.Duration", "value": "3s"},
    ],
}


def means(shown, value):
    """Whether our JSON stands for that Python value."""
    if isinstance(value, dict):
        return shown.keys() == value.keys() and all(means(shown[key], value[key]) for key in value)
    if isinstance(value, list):
        return len(shown) == len(value) and all(map(means, shown, value, strict=True))
    if isinstance(value, float):
        return shown == "NaN" if math.isnan(value) else float(shown) == value
    if type(value) in FROM_TEXT:
        return FROM_TEXT[type(value)](shown) == value
    return type(shown) is type(value) and shown == value


def require_decoded(k, registry, topic, pairs):
    produce(k, topic, [record for record, _ in pairs])
    for record, (_, value) in zip(k.json("cat", topic, *registry.flags), pairs, strict=True):
        c.require(means(record["value"], value), f"{record} is not {value}")
    for record in web.api(k, 1, f"topics/{topic}/records")["records"]:
        c.require(means(json.loads(record["value"]["decoded"]), pairs[record["offset"]][1]), record)


def avro_and_json_cases(client):
    client.register_schema(
        "address", Schema(json.dumps(avro_record("a.Address", {"city": "string"})), "AVRO")
    )
    fields = {
        "id": {"type": "string", "logicalType": "uuid"},
        "to": ["null", "string", "a.Address"],
        "at": {"type": "long", "logicalType": "timestamp-millis"},
        "sum": {
            "type": "fixed",
            "name": "S",
            "size": 8,
            "logicalType": "decimal",
            "precision": 9,
            "scale": 2,
        },
    }
    schema = Schema(
        json.dumps(avro_record("Order", fields)), "AVRO", [SchemaReference("a.Address", "address", 1)]
    )
    at = datetime.datetime(2026, 5, 4, tzinfo=datetime.UTC)
    order = {"id": uuid.UUID(int=7), "to": {"city": "Köln"}, "at": at, "sum": decimal.Decimal("-0.05")}
    yield AvroSerializer(client, schema), order
    yield AvroSerializer(client, '"string"'), "Köln"
    yield AvroSerializer(client, '"bytes"'), b"\2\xff"
    yield JSONSerializer('{"title": "Order", "type": "object"}', client), ORDER | {"id": 2**63 - 1}


def protobuf_pairs(k, client):
    compiler = [sys.executable, "-m", "grpc_tools.protoc", f"-I{HERE}", f"--python_out={k.work}"]
    subprocess.run([*compiler, "address.proto", "order.proto"], check=True)
    sys.path.append(k.work)
    shop = importlib.import_module("order_pb2")
    for kind, value in (
        (shop.Order, ORDER),
        (shop.Refund, {"order": ORDER}),
        (shop.Order.Line, ORDER["lines"][0]),
    ):
        serialize = ProtobufSerializer(kind, client)
        yield serialize(json_format.ParseDict(value, kind()), SerializationContext("order", "value")), value


def test_serialized_records_decode_to_their_input():
    with Registry() as registry, c.Cluster(1, registry.settings) as k:
        client = SchemaRegistryClient({"url": registry.url})
        for number, (serialize, value) in enumerate(avro_and_json_cases(client)):
            topic = f"t{number}"
            require_decoded(
                k, registry, topic, [(serialize(value, SerializationContext(topic, "value")), value)]
            )
        pairs = list(protobuf_pairs(k, client))
        require_decoded(k, registry, "descriptors", pairs)
        # The serializer registers descriptors, which real registries return as text.
        prefix = registry.add((HERE / "order.proto").read_text(), "PROTOBUF", references=["address.proto"])
        require_decoded(k, registry, "texts", [(prefix + record[5:], value) for record, value in pairs])


def test_random_avro_decodes_as_in_fastavro():
    dice, pairs = random.Random(int(os.environ["E2E_SEED"])), []
    with Registry() as registry, c.Cluster(1, registry.settings) as k:
        for _ in range(2000):
            schema, make = RandomAvro(dice).root()
            prefix, parsed = registry.add(schema), fastavro.parse_schema(schema)
            for _ in range(5):
                payload = io.BytesIO()
                fastavro.schemaless_writer(payload, parsed, make())
                payload.seek(0)
                pairs.append((prefix + payload.getvalue(), fastavro.schemaless_reader(payload, parsed)))
        require_decoded(k, registry, "t", pairs)
        c.report("equal", len(pairs), "records")


if __name__ == "__main__":
    cases.main(__file__)
