"""Any Kafka request as a dictionary, encoded by the table in wire/kafka/protocol.txt."""

import os
import runpy
import struct

import cluster as c

GENERATOR = runpy.run_path(os.path.join(c.ROOT, "wire/kafka/generate.py"))
_apis, _messages = GENERATOR["parse"](GENERATOR["TABLE"].read_text())
APIS = {api.name: api for api in _apis if not api.is_private}
STRUCTS = {message.name: message.structs for message in _messages}
NUMBERS = {
    "bool": "?",
    "int8": "b",
    "int16": "h",
    "uint16": "H",
    "error": "h",
    "int32": "i",
    "int64": "q",
    "float64": "d",
}


class Encoded(bytes):
    """Array elements that are encoded already."""

    count = 0


def varint(number):
    out = bytearray()
    while number > 127:
        out.append(number & 127 | 128)
        number >>= 7
    return bytes([*out, number])


class Codec:
    """By default, the newest version with topic names. Later ones take IDs, or names in `ids`."""

    def __init__(self, name, version=None, ids=None):
        self.ids = ids or {}
        self.api = APIS[name]
        self.version = min(self.api.last, self.api.first_id - 1) if version is None else version
        self.is_flexible = self.version >= self.api.flexible
        self.data, self.at = b"", 0

    def fields(self, name, side="Request"):
        return [
            one
            for one in STRUCTS[self.api.name + side][name]
            if one.first <= self.version <= one.last and one.tag is None
        ]

    def length(self, size, form):
        return varint(size + 1) if self.is_flexible else struct.pack(">" + form, size)

    def element(self, one, value):
        if one.type in NUMBERS:
            default = {"": 0, "true": 1}.get(one.default, one.default)
            return struct.pack(">" + NUMBERS[one.type], int(default) if value is None else value)
        if one.type == "uuid":
            return value or bytes(16)
        if self.version >= one.first_id:
            return self.ids.get(value, value.encode().ljust(16)[:16]) if isinstance(value, str) else value
        if one.type not in ("string", "bytes", "records"):
            if one.is_nullable and not one.is_array:
                return b"\xff" if value is None else b"\1" + self.structure(one.type, value)
            return self.structure(one.type, value or {})
        form = "h" if one.type == "string" else "i"
        if value is None and one.is_nullable and not one.is_array:
            return self.length(-1, form)
        data = value.encode() if isinstance(value, str) else value or b""
        return self.length(len(data), form) + data

    def structure(self, name, values):
        out = []
        for one in self.fields(name):
            value = values.get(one.name)
            if not one.is_array:
                out.append(self.element(one, value))
            elif isinstance(value, Encoded):
                out += [self.length(value.count, "i"), value]
            else:
                out.append(self.length(-1 if value is None and one.is_nullable else len(value or []), "i"))
                out += [self.element(one, item) for item in value or []]
        return b"".join(out) + b"\0" * self.is_flexible

    def frame(self, values):
        header = struct.pack(">hhih", self.api.key, self.version, 1, 0) + b"\0" * self.is_flexible
        body = header + self.structure("", values)
        return struct.pack(">i", len(body)) + body

    def take(self, size):
        self.at += size
        return self.data[self.at - size : self.at]

    def number(self, form):
        return struct.unpack(">" + form, self.take(struct.calcsize(">" + form)))[0]

    def read_varint(self):
        byte = self.number("B")
        return byte if byte < 128 else byte - 128 + (self.read_varint() << 7)

    def read_length(self, form):
        return self.read_varint() - 1 if self.is_flexible else self.number(form)

    def read_element(self, one):
        if one.type in NUMBERS:
            return self.number(NUMBERS[one.type])
        if one.type == "uuid" or self.version >= one.first_id:
            return self.take(16)
        if one.type in ("string", "bytes", "records"):
            return self.take(max(self.read_length("h" if one.type == "string" else "i"), 0))
        return None if one.is_nullable and not one.is_array and self.number("b") < 0 else self.read(one.type)

    def read(self, name):
        values = {
            one.name: [self.read_element(one) for _ in range(self.read_length("i"))]
            if one.is_array
            else self.read_element(one)
            for one in self.fields(name, "Response")
        }
        for _ in range(self.read_varint() if self.is_flexible else 0):
            tag = self.read_varint()
            values[tag] = self.take(self.read_varint())
        return values


def call(connection, name, version=None, /, **values):
    """The response as a dictionary. Tagged fields are bytes, by their numbers."""
    codec = Codec(name, version)
    codec.data = connection.call(codec.frame(values))
    codec.at = codec.is_flexible and name != "ApiVersions"
    return codec.read("")
