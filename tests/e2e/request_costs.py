#!/usr/bin/env python3
"""Every request of both protocols, at its largest and most repetitive, to a broker with 256 MiB.

E2E_SEED chooses the names and the versions of the Kafka requests. Seed 1 has the newest versions.
The test limits the work of one event loop iteration, as work_meter.cc counts it. It only reports how long
another client waits, for tools/accept.
"""

import contextlib
import mmap
import multiprocessing
import os
import random
import struct
import subprocess
import time
import zlib

import cases
import cluster as c
import kafka_table as table
import kafka_wire as wire
import processes
import zmtp
from kafka_requests import batch

SEED = int(os.environ.get("E2E_SEED", "1"))
PARTITIONS, CONNECTIONS = 500, 4
MAX_RESIDENT_MIB, MAX_ROUND_TRIP_MS = 400, 200
MAX_WORK = 8_000_000  # the costliest requests take 5.6 million
MAX_BYTES = {"Produce": 32 << 20}  # socket.request.max.bytes at this budget
MAX_OTHER_BYTES = 8 << 20
NAME_MARK, NUMBER_MARK = "t-marked", 0x5A5B5C5D
SMALL_BATCH = batch(b"x")
VALUES = {
    **dict.fromkeys(("name", "names", "topic_names", "resource_name"), "t"),
    **dict.fromkeys(("group", "groups", "keys", "ids"), "g"),
    "acks": -1,
    "allow_auto_creation": False,
    "include_synonyms": True,
    "max_bytes": 2**31 - 1,
    "max_wait_ms": 100,
    "min_bytes": 1,
    "partitions": 0,
    "records": SMALL_BATCH,
    "session_timeout_ms": 6000,
    "timeout_ms": 2000,
    "type": 2,  # a topic's configs
    "validate_only": True,
}


def probe(k, worst):
    """Runs in a process of its own, so that the test's own work does not delay it."""
    with wire.Connection(k, 1) as connection:
        while True:
            began = time.monotonic()
            connection.call(wire.frame(18, 0, b""))
            worst.value = max(worst.value, (time.monotonic() - began) * 1000)
            time.sleep(0.002)


class Meter:
    def __init__(self, k):
        self.pid, self.worst, self.slowest = k.pid(1), multiprocessing.Value("d"), []
        self.prober = multiprocessing.Process(target=probe, args=(k, self.worst), daemon=True)
        self.prober.start()
        with open(k.env["WORK_METER_FILE"], "r+b") as file:
            self.most_work, self.costliest = memoryview(mmap.mmap(file.fileno(), 8)).cast("Q"), []

    def measure(self, name, send):
        """A busy machine delays one attempt. A costly request delays all."""
        times, attempts = [], 3 if "E2E_REPORT" in os.environ else 1
        self.most_work[0] = 0
        while len(times) < attempts and min(times, default=MAX_ROUND_TRIP_MS) >= MAX_ROUND_TRIP_MS:
            self.worst.value = 0
            send()
            time.sleep(0.01)
            times.append(self.worst.value)
        self.slowest.append((round(min(times)), name))
        self.costliest.append((self.most_work[0], name))
        peak = processes.peak_resident_bytes(self.pid) >> 20
        c.require(peak < MAX_RESIDENT_MIB, f"{name} took the broker to {peak} MiB")
        c.require(self.prober.is_alive(), f"{name} has cut another client off")


@contextlib.contextmanager
def filled_broker():
    """It has large batches and offsets with long metadata, which a response could multiply."""
    k = c.Cluster(1, {"memory.budget": "256MiB"})
    k.env |= {"LD_PRELOAD": os.path.join(c.BIN, "work_meter.so"), "WORK_METER_FILE": k.path("work")}
    with open(k.path("work"), "wb") as file:
        file.write(bytes(8))
    with k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t", "-p", str(PARTITIONS))
        large = batch(os.urandom(900_000))
        for index in range(40):
            topics = [{"name": "t", "partitions": [{"index": index, "records": large}]}]
            table.call(connection, "Produce", acks=-1, timeout_ms=10_000, topics=topics)
        table.call(connection, "FindCoordinator", keys=["g"])
        offsets = [{"index": index, "offset": 1, "metadata": "m" * 4000} for index in range(200)]

        def commits():
            done = table.call(
                connection, "OffsetCommit", group="g", topics=[{"name": "t", "partitions": offsets}]
            )
            return done["topics"][0]["partitions"][0]["error"] == 0

        c.wait_for("the offsets are committed", commits, quietly=True)
        meter = Meter(k)
        try:
            yield k, meter
        finally:
            meter.prober.kill()
            meter.slowest.sort(reverse=True)
            print(f"   {len(meter.slowest)} requests; the slowest round trips in ms: {meter.slowest[:12]}")
        c.report("peak resident memory", processes.peak_resident_bytes(meter.pid) >> 20, "MiB")
        c.report("longest wait of another client", meter.slowest[0][0], "ms", MAX_ROUND_TRIP_MS)
        costliest = sorted(meter.costliest, reverse=True)[:8]
        print(f"   the most work in one iteration: {costliest}")
        c.require(0 < costliest[0][0] < MAX_WORK, f"the work of one iteration: {costliest[0]}")


def array_paths(codec, name="", path=()):
    for one in codec.fields(name):
        if one.is_array:
            yield (*path, one.name)
        if one.type not in table.GENERATOR["PRIMITIVES"]:
            yield from array_paths(codec, one.type, (*path, one.name))


def value_of(codec, one, text, is_marked):
    if one.type in table.GENERATOR["PRIMITIVES"]:
        if is_marked and one.type == "int32" and one.name in ("index", "partitions"):
            return NUMBER_MARK if one.is_array or one.name == "index" else 0
        if one.type in ("string", "bytes") and (text or is_marked):
            return text or NAME_MARK
        value = VALUES.get(one.name)
        is_text = one.type in ("string", "bytes", "records")
        return value if isinstance(value, str | bytes) == is_text else None
    return values_of(codec, one.type, text, is_marked)


def values_of(codec, name, text=None, is_marked=False):
    """Each array has one element."""
    values = {}
    for one in codec.fields(name):
        value = value_of(codec, one, text, is_marked)
        values[one.name] = [value] if one.is_array else value
    if codec.api.name == "DeleteTopics" and not text and not is_marked:
        values |= {"name": "other", "names": ["other"]}
    return values


def elements_in(value):
    if isinstance(value, list):
        return len(value) + sum(map(elements_in, value))
    return sum(map(elements_in, value.values())) if isinstance(value, dict) else 0


def largest(codec, path, shape, dice):
    """The request in which the array at `path` is as long as the limits allow."""
    request = parent = values_of(codec, "")
    name = ""
    for step in path:
        one = next(field for field in codec.fields(name) if field.name == step)
        name = one.type
    for step in path[:-1]:
        parent = parent[step][0]
    value = value_of(codec, one, "x" * 32_000 if shape == "long" else None, shape == "distinct")
    if codec.api.name == "DeleteTopics" and value == "t":
        value = "other"
    element = codec.element(one, value)
    parent[one.name] = []
    count = min(
        (codec.api.elements - elements_in(request)) // elements_in([value]),
        (MAX_BYTES.get(codec.api.name, MAX_OTHER_BYTES) - 1000) // len(element),
    )
    if shape == "distinct":
        first, mark = dice.randrange(10**7), struct.pack(">i", NUMBER_MARK)
        elements = b"".join(
            element.replace(NAME_MARK.encode(), b"%08d" % (first + i)).replace(mark, struct.pack(">i", i))
            for i in range(count)
        )
    else:
        elements = element * count
    parent[one.name] = table.Encoded(elements)
    parent[one.name].count = count
    return codec.frame(request)


def kafka_requests(dice, ids):
    versions = [
        (name, dice.randint(api.first, api.last) if SEED > 1 else api.last)
        for name, api in table.APIS.items()
    ]
    versions += [(name, api.first_id - 1) for name, api in table.APIS.items() if api.first_id <= api.last]
    for api, version in versions:
        codec, name = table.Codec(api, version, ids), f"{api} {version}"
        yield f"{name}/long", codec.frame(values_of(codec, "", "x" * 32_000))
        for path in array_paths(codec):
            for shape in ("repeated", "distinct", "long"):
                yield f"{name}.{'.'.join(path)}/{shape}", largest(codec, path, shape, dice)


def packed_batch(records, count):
    packer = zlib.compressobj(9, wbits=31)
    checked = struct.pack(">hiqqqhii", 1, count - 1, 0, -1, -1, -1, -1, count)
    checked += packer.compress(records) + packer.flush()
    return struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, zmtp.crc32c(checked)) + checked


def batches_that_unpack():
    """One record with millions of headers, just within the limit and far beyond it."""
    for headers in (8_000_000, 30_000_000):
        body = b"\0\0\0\x01\x01" + table.varint(2 * headers) + b"\0\x01" * headers
        packed = packed_batch(table.varint(2 * len(body)) + body, 1)
        for partitions in (1, 20):
            items = [{"index": PARTITIONS - 1 - i, "records": packed} for i in range(partitions)]
            request = {"acks": -1, "timeout_ms": 30_000, "topics": [{"name": "t", "partitions": items}]}
            yield f"Produce/{headers} headers*{partitions}", table.Codec("Produce").frame(request)
    lookup = {"topics": [{"name": "t", "partitions": [{"index": PARTITIONS - 1, "timestamp": 0}]}]}
    yield "ListOffsets/headers", table.Codec("ListOffsets").frame(lookup)


def send_to_kafka(k, frame):
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(wire.Connection(k, 1)) for _ in range(CONNECTIONS)]
        for connection in connections:
            with contextlib.suppress(OSError):
                connection.socket.sendall(frame)
        for connection in connections:
            with contextlib.suppress(ConnectionError, c.Failed):  # closing is a way to refuse
                connection.response()


def test_every_kafka_request_is_cheap():
    dice = random.Random(SEED)
    with filled_broker() as (k, meter):
        with wire.Connection(k, 1) as connection:
            ids = {"t": table.call(connection, "Metadata", topics=[{"name": "t"}])["topics"][0]["id"]}
        for source in (kafka_requests(dice, ids), batches_that_unpack()):
            for name, frame in source:
                meter.measure(name, lambda frame=frame: send_to_kafka(k, frame))


def send_natively(k, frames):
    connections = [zmtp.Hostile(int(k.server(1).split(":")[1])).shake_hands() for _ in range(CONNECTIONS)]
    message = b"".join(zmtp.frame(one, i + 1 < len(frames)) for i, one in enumerate(frames))
    for connection in connections:
        connection.send(message)
    for connection in connections:
        c.require(zmtp.answered(connection) or connection.end, "a request got no response")
        connection.close()


def test_every_native_request_is_cheap():
    with filled_broker() as (k, meter):
        with wire.Connection(k, 1) as connection:
            topic = table.call(connection, "Metadata", topics=[{"name": "t"}])["topics"][0]["id"].hex()
        words = [os.path.join(c.BIN, "largest_requests"), topic, str(PARTITIONS), str(SEED * 10**6)]
        filling = batch(bytes(15_000))
        with subprocess.Popen(words, stdout=subprocess.PIPE) as source:
            while line := source.stdout.readline():
                name, size, count = line.decode().split()
                frames = [source.stdout.read(int(size))]
                if name.startswith("produce"):
                    frames += [filling] * min(max(int(count), 1), 1024)
                meter.measure(f"{name}*{count}", lambda frames=frames: send_natively(k, frames))
        c.require(source.returncode == 0, "largest_requests failed")


if __name__ == "__main__":
    cases.main(__file__)
