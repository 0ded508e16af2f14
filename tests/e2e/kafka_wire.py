"""A bare Kafka connection, for requests that Debian's clients do not send or would send correctly."""

import socket
import struct

import cluster as c


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


def blob(data):
    return struct.pack(">i", len(data)) + data


def array(items):
    return struct.pack(">i", len(items)) + b"".join(items)


def frame(key, version, body, correlation_id=1):
    request = struct.pack(">hhi", key, version, correlation_id) + string("bare") + body
    return blob(request)


def one_partition(topic, partition, fields):
    return array([string(topic) + array([struct.pack(">i", partition) + fields])])


def fetch(topic, offset, correlation_id=1, wait_ms=0):
    body = struct.pack(">iiiib", -1, wait_ms, 1, 1 << 23, 0)
    return frame(1, 4, body + one_partition(topic, 0, struct.pack(">qi", offset, 1 << 23)), correlation_id)


def produce(topic, batch, correlation_id=1, acks=-1, version=3):
    body = struct.pack(">hhi", -1, acks, 10_000)
    return frame(0, version, body + one_partition(topic, 0, blob(batch)), correlation_id)


class Connection:
    def __init__(self, k, broker):
        host, port = k.kafka_servers.split(",")[broker - 1].split(":")
        self.socket = socket.create_connection((host, int(port)), timeout=c.DEADLINE)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def exactly(self, count):
        data = bytearray()
        while len(data) < count:
            piece = self.socket.recv(count - len(data))
            c.require(piece, "the broker closed the connection")
            data += piece
        return bytes(data)

    def response(self):
        """The correlation ID and the body."""
        data = self.exactly(struct.unpack(">i", self.exactly(4))[0])
        return struct.unpack(">i", data[:4])[0], data[4:]

    def call(self, request):
        self.socket.sendall(request)
        return self.response()[1]

    def is_closed_by_broker(self):
        try:
            return self.socket.recv(1) == b""
        except ConnectionResetError:
            return True

    def produce(self, topic, batch):
        """The error code and the offset."""
        return struct.unpack(">hq", self.call(produce(topic, batch))[-22:-12])

    def delete_records(self, topic, offset):
        """The new start of partition 0, and the error code."""
        body = one_partition(topic, 0, struct.pack(">q", offset)) + struct.pack(">i", 10_000)
        return struct.unpack(">qh", self.call(frame(21, 0, body))[-10:])
