#!/usr/bin/env python3
"""Generates the Kafka message structs and their codec from protocol.txt.

generate.py OUTPUT_DIRECTORY        writes messages.h and messages.cc there
"""

import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

TABLE = Path(__file__).with_name("protocol.txt")
NEVER = 32767  # a version that no message has
PRIMITIVES = {
    "bool": "bool",
    "int8": "int8_t",
    "int16": "int16_t",
    "uint16": "uint16_t",
    "int32": "int32_t",
    "int64": "int64_t",
    "float64": "double",
    "uuid": "Uuid",
    "error": "ErrorCode",
    "string": "std::string",
    "bytes": "std::string",
    "records": "Records",
}
PRIVATE_TAG = 100  # a structure can have one such field
FIELD = re.compile(
    r"( +)(\w+) (\w+)(\[\])?(\?)?(?: (\d+)(?:\+|-(\d+)))?(?: id (\d+)\+)?(?: tag (\d+))?(?: = (\S+))?"
)
API = re.compile(r"api (\w+) (\d+) (\d+)-(\d+) flexible (\w+) elements (\d+)")


@dataclass
class Field:
    name: str
    type: str
    is_array: bool
    is_nullable: bool
    first: int
    last: int
    tag: int | None
    default: str
    first_id: int  # the first version with a topic ID instead of this name


@dataclass
class Message:
    """`structs` has the fields of each nested structure, and those of the message under ""."""

    name: str
    structs: dict[str, list[Field]] = field(default_factory=lambda: {"": []})

    def in_dependency_order(self, name: str = "") -> list[str]:
        inner = [
            other
            for one in self.structs[name]
            if one.type in self.structs
            for other in self.in_dependency_order(one.type)
        ]
        return list(dict.fromkeys([*inner, name]))


@dataclass
class Api:
    name: str
    key: int
    first: int
    last: int
    flexible: int
    elements: int
    first_id: int = NEVER

    @property
    def is_private(self) -> bool:
        return self.key >= 32000


def parse(text: str) -> tuple[list[Api], list[Message]]:
    apis: list[Api] = []
    messages: list[Message] = []
    enclosing = [""]  # the structure at each depth of indentation
    for number, line in enumerate(text.splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        if match := API.fullmatch(line.removeprefix("private ")):
            flexible = NEVER if match[5] == "none" else int(match[5])
            apis.append(Api(match[1], int(match[2]), int(match[3]), int(match[4]), flexible, int(match[6])))
        elif line in ("request", "response"):
            messages.append(Message(apis[-1].name + line.capitalize()))
        elif line.startswith("message "):
            messages.append(Message(line.split()[1]))
        elif match := FIELD.fullmatch(line):
            indent, name, kind, array, nullable, first, last, first_id, tag, default = match.groups()
            if first_id:
                apis[-1].first_id = int(first_id)
            del enclosing[len(indent) // 2 :]
            structs = messages[-1].structs
            structs[enclosing[-1]].append(
                Field(
                    name,
                    kind,
                    bool(array),
                    bool(nullable),
                    int(first or 0),
                    int(last or NEVER),
                    int(tag) if tag else None,
                    default or "",
                    int(first_id or NEVER),
                )
            )
            if kind not in PRIMITIVES:
                structs.setdefault(kind, [])
                enclosing.append(kind)
        else:
            raise SystemExit(f"{TABLE}:{number}: cannot parse this line")
    return apis, messages


def member(one: Field) -> str:
    kind = PRIMITIVES.get(one.type, one.type)
    kind = f"std::vector<{kind}>" if one.is_array else kind
    kind = f"std::optional<{kind}>" if one.is_nullable else kind
    return f"{kind} {one.name}{{{one.default}}};"


def declaration(message: Message, apis: list[Api]) -> list[str]:
    lines = [f"struct {message.name} {{"]
    for api in apis:
        if message.name == api.name + "Request":
            lines += [
                f"  using Response = {api.name}Response;",
                f'  static constexpr Api kApi{{"{api.name}", {api.key}, {api.first}, {api.last}, '
                f"{api.flexible}, {api.elements}, {api.first_id}}};",
            ]
    for name in message.in_dependency_order()[:-1]:
        lines += [f"  struct {name} {{", *(f"    {member(one)}" for one in message.structs[name]), "  };"]
    lines += [*(f"  {member(one)}" for one in message.structs[""]), "};"]
    return [
        *lines,
        f"void read(Reader& io, {message.name}& value);",
        f"void write(Writer& io, const {message.name}& value);",
    ]


def transfer(one: Field) -> str:
    """One statement that is the same for a Reader and a Writer."""
    bounds = [f"io.version() >= {one.first}"] if one.first > 0 else []
    bounds += [f"io.version() <= {one.last}"] if one.last < NEVER else []
    call = f"io.{'bytes' if one.type == 'bytes' else 'field'}(value.{one.name});"
    if one.first_id < NEVER:
        call = f"{{ if (io.version() >= {one.first_id}) io.topic_id(value.{one.name}); else {call} }}"
    return f"  if ({' && '.join(bounds)}) {call}" if bounds else f"  {call}"


def is_set(one: Field) -> str:
    """A tagged field is left out while it has its default."""
    return f"(!value.{one.name}.empty())" if one.is_array else f"(value.{one.name} != {one.default or 0})"


def definitions(message: Message) -> list[str]:
    lines = []
    for name in message.in_dependency_order():
        kind = f"{message.name}::{name}" if name else message.name
        plain = [transfer(one) for one in message.structs[name] if one.tag is None]
        tagged = [one for one in message.structs[name] if one.tag is not None]
        linkage = "[[maybe_unused]] static " if name else ""
        private = "".join(f"{one.tag}, value.{one.name}" for one in tagged if (one.tag or 0) >= PRIVATE_TAG)
        lines += [
            f"{linkage}void read(Reader& io, {kind}& value) {{",
            *plain,
            f"  io.tagged_fields({private});",
            "}",
        ]
        lines += [
            f"{linkage}void write(Writer& io, const {kind}& value) {{",
            *plain,
            f"  io.tagged_fields(static_cast<uint8_t>({' + '.join(map(is_set, tagged)) or 0}));",
            *(f"  if {is_set(one)} io.tagged({one.tag}, value.{one.name});" for one in tagged),
            "}",
        ]
    return lines


def source_file(includes: list[str], lines: list[str]) -> str:
    return "\n".join(
        [
            "// Generated from wire/kafka/protocol.txt.",
            *includes,
            "namespace strandlog::kafka {",
            *lines,
            "}  // namespace strandlog::kafka",
            "",
        ]
    )


def main() -> int:
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    apis, messages = parse(TABLE.read_text())
    header = [f"struct {api.name}Response;" for api in apis]
    header += [line for message in messages for line in declaration(message, apis)]
    header.append(f"using AllRequests = TypeList<{', '.join(api.name + 'Request' for api in apis)}>;")
    output = Path(sys.argv[1])
    output.mkdir(parents=True, exist_ok=True)
    (output / "messages.h").write_text(source_file(["#pragma once", '#include "wire/kafka/types.h"'], header))
    includes = [f'#include "wire/kafka/{name}.h"' for name in ("messages", "reader", "writer")]
    (output / "messages.cc").write_text(
        source_file(includes, [line for message in messages for line in definitions(message)])
    )
    return 0


if __name__ == "__main__":
    sys.exit(main())
