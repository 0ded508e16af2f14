#!/usr/bin/env python3
"""Sends the same requests to Strandlog and to a real Kafka, and compares the responses.

    differential.py [--seed N] [API...]

Every valid request goes out in every version. Then each of its fields gets other values, one at a
time, in the newest version and in one that the seed chooses; a flag in all. Every difference must be a
row of the table in docs/reference/kafka-clients.md, and every row must occur.
"""

import argparse
import collections
import pathlib
import random
import re
import sys

import peers
import samples
from peers import c, table

# Each broker chooses these freely, so only their presence is compared.
OPAQUE = {
    *("id", "cluster_id", "port", "member_id", "leader", "producer_id", "session_id", "path", "size"),
    *("total_bytes", "usable_bytes", "started_ms", "timestamp", "last_fetch_ms", "last_caught_up_ms"),
    *("directory", "log_end_offset", "records", "client_id"),
}
IGNORED = {"message", "acknowledge_message", "throttle_ms", "documentation"}
# The contents of these follow from the software or from earlier cases.
IGNORED_IN = {"ApiVersions": {"apis"}, "DescribeQuorum": {"high_watermark"}}
LISTINGS = {"ListGroups", "ListTransactions"}


def normalized(value, field, api, peer, case):
    """With names for topic IDs, and without what earlier cases have left."""
    if isinstance(value, dict):
        skipped = IGNORED | IGNORED_IN.get(api, set())
        wanted = [key for key in value if isinstance(key, str) and key not in skipped]
        return {key: normalized(value[key], key, api, peer, case) for key in wanted}
    if isinstance(value, list):
        own = [
            one
            for one in value
            if api not in LISTINGS or not isinstance(one, dict) or case.encode() in one.values()
        ]
        return sorted((normalized(one, field, api, peer, case) for one in own), key=name_of)
    if field in OPAQUE:
        return "none" if value in (-1, b"", bytes(16)) else "some"
    if isinstance(value, bytes):
        names = {known: name for name, known in peer.ids.items()} if len(value) == 16 else {}
        return names.get(value, value.decode(errors="replace"))
    return value


def name_of(item):
    return (
        str(item.get("name", item.get("index", item.get("group")))) if isinstance(item, dict) else str(item)
    )


def differences(theirs, ours, field=""):
    """Yields (field, Kafka's value, ours). The other fields of a refusal do not count."""
    if isinstance(theirs, dict) and isinstance(ours, dict):
        if theirs.get("error") or ours.get("error"):
            first = [next(filter(None, samples.errors_in(one)), 0) for one in (theirs, ours)]
            yield from differences(*first, "error")
            return
        for key in theirs:
            yield from differences(theirs[key], ours[key], key)
    elif isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
        for pair in zip(theirs, ours, strict=True):
            yield from differences(*pair, field)
    elif isinstance(theirs, list) and isinstance(ours, list):
        yield field, f"{len(theirs)} items", f"{len(ours)} items"
    elif theirs != ours:
        yield field, theirs, ours


def fields_of(codec, values, structure="", path=()):
    """Yields the path and the value of each field that this version sends."""
    for one in codec.fields(structure):
        value = values.get(one.name)
        yield (*path, one.name), value
        if isinstance(value, list) and value and isinstance(value[0], dict):
            yield from fields_of(codec, value[0], one.type, (*path, one.name, 0))
        elif isinstance(value, list) and value:
            yield (*path, one.name, 0), value[0]


def replaced(values, path, new):
    if not path:
        return new
    inner = replaced(values[path[0]] if path[1:] else None, path[1:], new)
    return [inner] if isinstance(values, list) else values | {path[0]: inner}


def field_name(path):
    return next((step for step in reversed(path) if isinstance(step, str)), "")


def cases_of(api, valid, dice):
    """Yields (version, path, value). An empty path leaves the request as it is."""
    versions = range(max(table.APIS[api].first, 3 if api == "Produce" else 0), table.APIS[api].last + 1)
    found = collections.defaultdict(list)
    for version in versions:
        yield version, (), None
        for path, value in fields_of(table.Codec(api, version), valid):
            if value is not None:
                found[path].append((version, value))
    for path, occurrences in found.items():
        for new in samples.other_values(field_name(path), occurrences[0][1]):
            chosen = occurrences if isinstance(new, bool) else [occurrences[-1], dice.choice(occurrences)]
            for version in {version for version, _ in chosen}:
                yield version, path, new


def compare(both, apis, seed):
    """The first example of each difference, by (API, field of the request, field of the response)."""
    found, count = {}, 0
    for api, make in samples.REQUESTS:
        if apis and api not in apis:
            continue
        count += 1
        valid = [make(samples.Fixture(peer, f"case{count}")) for peer in both][0]
        for version, path, new in cases_of(api, valid, random.Random(f"{seed} {api}")):
            count += 1
            case, responses = f"case{count}", []
            value = f"{new}{count}" if new and isinstance(new, str) and new in samples.TEXTS else new
            for peer in both:
                request = make(samples.Fixture(peer, case))
                response = peer.call(api, version, **(replaced(request, path, value) if path else request))
                responses.append(normalized(response, "", api, peer, case))
                if api.startswith("Sasl"):
                    peer.reconnect()
            for field, theirs, ours in differences(*responses):
                example = (
                    f"v{version} {field_name(path)}={new!r:.24}: Kafka {theirs!r:.30}, here {ours!r:.30}"
                )
                key = (api, field_name(path), field, (theirs, ours) if field == "error" else None)
                if (api, "", *key[2:]) not in found:
                    found.setdefault(key, example)
    print(f"{count} requests to each")
    return found


def listed_differences():
    """Rows of (APIs, fields of the request, fields of the response). An empty cell matches anything."""
    page = pathlib.Path(c.ROOT, "docs/reference/kafka-clients.md").read_text()
    section = page.split("### Responses that differ")[1].split("\n#")[0]
    rows = [line.split("|")[1:4] for line in section.splitlines() if line.startswith("| ")][1:]
    return [
        (re.findall(r"\w+", apis), re.findall("`([^`]+)`", asked), re.findall("`([^`]+)`", answered))
        for apis, asked, answered in rows
    ]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("apis", nargs="*")
    options = parser.parse_args()
    c.require({api for api, _ in samples.REQUESTS} == set(table.APIS), "an API has no sample")
    with peers.kafka_node() as kafka, c.Cluster(1, {"auto.create.topics.enable": "false"}) as k:
        both = [peers.Peer(kafka), peers.Peer(k.kafka_servers)]
        for peer in both:
            samples.prepare(peer)
        found = compare(both, options.apis, options.seed)
    rows, used, unlisted = listed_differences(), set(), 0
    for (api, asked, answered, errors), example in found.items():
        shown = f"{errors[0]}→{errors[1]}" if errors else answered
        matches = {
            number
            for number, (apis, causes, fields) in enumerate(rows)
            if api in apis and (not causes or asked in causes) and (not fields or shown in fields)
        }
        used |= matches
        if not matches:
            unlisted += 1
            print(f"not listed: {api} {answered}, {example}")
    unused = [row for number, row in enumerate(rows) if number not in used and not options.apis]
    for row in unused:
        print(f"listed, but not found: {row}")
    print(f"{len(used)} listed differences, {unlisted} others")
    return 1 if unlisted or unused else 0


if __name__ == "__main__":
    sys.exit(main())
