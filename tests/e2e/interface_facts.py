"""What programs can rely on, as one line for each fact. interface.py compares the lines.

A fact must not name the file that it comes from, so that code can move.
"""

import collections
import json
import os
import pathlib
import re
import subprocess
import sys

import cluster as c
import web

sys.path.insert(0, os.path.join(c.ROOT, "tools"))
import reference_sources  # noqa: E402

# These run in this order on one broker. Each gives its exit code, and its columns or JSON fields.
CHANGES = """
topic create t -p 2
topic create t
topic create a/b
topic create c --config cleanup.policy=compact
topic create d
produce t -p 0
produce c -K :
produce missing
topic set t retention.ms=600000
topic set t no.such.config=1
topic add-partitions t -p 3
topic compact c
topic trim t -p 0 --before 1
topic delete d
topic undelete d
topic delete missing
offsets set g t -p 0 --to 1
offsets set g t -p 0 --to 1 --yes
consume t -g g -n 1
queue create q --topic t --from start
queue pause q
queue resume q
queue purge q
queue redrive q
queue describe missing
group describe missing
txn describe missing
broker describe 9
broker remove 1
backup create
backup check
restore force
no-such-command
topic list --no-such-flag
"""
QUERIES = """
cat t
topic list
topic describe t
partition list
partition describe t/0
group list
group describe g
group members g
offsets get g
queue list
queue describe q
queue jobs q
txn list
broker list
broker describe 1
backup status
backup list
backup verify
backup archives
link status
restore status
restore plan
cluster balance
status
version
"""
ROUTES = """
health brokers topics topics/t topics/t/settings topics/t/groups topics/t/records?partition=0 topics/missing
groups groups/g queues queues/q queues/q/jobs/dead transactions rebuilds balance backups links session
"""
# The keys of these objects are data.
MAPS = {"counters", "histograms", "settings", "configs"}


def output_of(*words):
    done = subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True, env={"PATH": os.defpath})
    return done.stdout


def program_json(name, *words):
    return json.loads(output_of(os.path.join(c.BIN, name), *words, "-o", "json"))


def of_commands():
    for command in program_json("strandlog", "help"):
        name = f"command {command['command']}:"
        yield f"{name} exists"
        for place, one in enumerate(command["positionals"], 1):
            yield f"{name} takes argument {place}"
            if not one["required"]:
                yield f"{name} works without argument {place}"
        for one in command["options"]:
            yield f"{name} --{one['name']} default {one['default']}"
            if one["flag"]:
                yield f"{name} --{one['name']} is -{one['flag']}"
        yield from (f"{name} documents exit {code}" for code in command["exits"])
        yield from (f"{name} documents field {key}" for key in re.findall(r'"(\w+)"', command["json"]))
    options = output_of(os.path.join(c.BIN, "strandlog"), "help", "version").split("global options")[1]
    yield from (f"global flag {flag}" for flag in re.findall(r"^ +((?:-\w, )?--[\w-]+)", options, re.M))
    yield from (f"error {one['code']}: exit {one['exit']}" for one in program_json("strandlog", "explain"))


def of_settings():
    for one in program_json("strandlogd", "--print-config", "default"):
        yield f"setting {one['name']}: {one['type']}, default {one['default']}"
    flags = re.findall(r"^ +(?:-\w, )?(--[\w.-]+)", output_of(f"{c.BIN}/strandlogd", "--help"), re.M)
    yield from (f"strandlogd flag {flag}" for flag in flags)
    yield from (
        f"topic config {one.name}: default {one.default}" for one in reference_sources.topic_configs()
    )
    yield from (
        f"group config {one.name}: default {one.default}" for one in reference_sources.group_configs()
    )


def of_monitoring():
    for one in reference_sources.metrics():
        yield f"metric {one.name}: {one.type} {' '.join(one.labels)}".strip()
    yield from (f"event {one.name}" for one in reference_sources.events())
    yield from (f"condition {one.name}" for one in reference_sources.conditions())


def of_kafka():
    for api in reference_sources.kafka_apis():
        yield from (f"kafka {api.name}: version {version}" for version in range(api.first, api.last + 1))


def of_helm():
    path = []
    for line in reference_sources.source("deploy/helm/strandlog/values.yaml").splitlines():
        if found := re.fullmatch(r"( *)([\w.]+):(.*?)(  #.*)?", line):
            path[len(found[1]) // 2 :] = [found[2]]
            yield f"helm {'.'.join(path)}:{found[3]}"


def of_libraries():
    for library in ("client/libstrandlog.so", "broker/embedded/libstrandlog-broker.so"):
        for line in output_of("nm", "-DC", "--defined-only", os.path.join(c.BIN, library)).splitlines():
            if (name := line.split(" ", 2)[2]).startswith("strandlog::"):
                name = name.replace("std::__cxx11::basic_string<char, std::char_traits<char>, ", "string<")
                yield "symbol " + name.replace("string<std::allocator<char> >", "string")


def of_table_headers():
    """Also of the tables that need a fault to appear. Only a column at the end leaves the facts intact."""
    seen = collections.Counter()
    title = r'(?:"[A-Z][A-Z0-9 ./>-]*"|title)'
    for path in (reference_sources.ROOT / "tools/cli").rglob("*.*"):
        for header in re.findall(rf"\{{({title}(?:,\s*{title})+)\}}", path.read_text()):
            columns = [column.strip('"') for column in re.findall(title, header)]
            seen.update(" | ".join(columns[:count]) for count in range(2, len(columns) + 1))
    for columns, tables in seen.items():
        yield from (f"columns {columns} (table {number})" for number in range(1, tables + 1))


def fields_of(value, path=""):
    if isinstance(value, list):
        for element in value:
            yield from fields_of(element, path + "[]")
    elif isinstance(value, dict):
        for key, member in value.items():
            yield f"{path}.{key}"
            if key not in MAPS:
                yield from fields_of(member, f"{path}.{key}")


def of_json_run(k, line):
    pathlib.Path(k.path("input")).write_text("a:1\nb:2\n")
    with open(k.path("input")) as records:
        done = k.on_cluster(*line.split(), "-o", "json", stdin=records, code=None)
    yield f"run {line}: exit {done.returncode}"
    text = done.stdout.decode().lstrip()
    while text:
        document, end = json.JSONDecoder().raw_decode(text)
        yield from (f"run {line}: field {field}" for field in fields_of(document))
        text = text[end:].lstrip()


def of_table_run(k, line):
    rows = k.on_cluster(*line.split(), code=None).stdout.decode().splitlines()
    for number, header in enumerate(filter(re.compile(r"[A-Z][A-Z ./>-]*(P\d.*)?").fullmatch, rows), 1):
        for place, column in enumerate(re.split(r"  +", header), 1):
            yield f"run {line}: table {number} column {place} is {column}"


def of_a_running_broker():
    k = c.Cluster(1)
    os.mkdir(k.path("archive"))
    k.env["STRANDLOG_ARCHIVE_URL"] = "file://" + k.path("archive")
    with k:
        for line in CHANGES.strip().splitlines():
            yield from of_json_run(k, line)
        for line in QUERIES.strip().splitlines():
            yield from of_json_run(k, line)
            yield from of_table_run(k, line)
        c.wait_for("health exits 0", lambda: k.on_cluster("health", code=None).returncode == 0, quietly=True)
        yield from (fact for fact in of_json_run(k, "health") if ": exit" not in fact)
        for route in ROUTES.split():
            status, text = web.get(f"{k.http(1)}/api/v1/{route}")
            yield f"http {route}: status {status}"
            yield from (f"http {route}: field {field}" for field in fields_of(json.loads(text)))
        for cause, flag in (("a bad setting", "--segment.bytes=x"), ("a directory in use", "--dev")):
            words = [f"{c.BIN}/strandlogd", f"--data.dir={k.data(1)}", "--broker.id=1", flag]
            done = subprocess.run(words, env=k.env, capture_output=True, check=False, timeout=c.DEADLINE)
            yield f"strandlogd with {cause}: exit {done.returncode}"


def facts():
    """Of the programs in STRANDLOG_BIN, and of their source tree."""
    kinds = (of_commands, of_settings, of_monitoring, of_kafka, of_helm, of_libraries, of_table_headers)
    return {fact for kind in (*kinds, of_a_running_broker) for fact in kind()}
