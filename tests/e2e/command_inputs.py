"""Files and arguments as people write them, and output that goes through a pipe."""
import os
import subprocess

import cases
import cluster as c
import pytest
from command_line import end, holds, k, records, run, same, start, topic, values

pytestmark = pytest.mark.usefixtures("command_cluster")


def saved_forms(text):
    """The same text as editors and shells save it."""
    crlf = text.replace("\n", "\r\n")
    return [
        text.encode(),
        crlf.encode("utf-8-sig"),
        crlf.encode("utf-16"),
        ("\ufeff" + text).encode("utf-16-be"),
        text.replace("\n", "\r").encode(),
    ]


def write(name, data):
    with open(k.path(name), "wb") as file:
        file.write(data)
    return k.path(name)


def pairs(name):
    return [(record["key"], record["value"]) for record in records(name)]


def test_keyed_lines_are_read_as_text_or_warned_of():
    for number, data in enumerate(saved_forms("anna:größe\nbob:\n")):
        name = topic()
        done = run("produce", name, "-K", ":", "--tombstone", "--text", stdin=data)
        same((pairs(name), "warning" in done.err), ([("anna", "größe"), ("bob", None)], False))
        warned = run("produce", name, "-K", ":", "--allow-keyless", stdin=data).err
        same("warning: line 1" in warned and "--text" in warned, number > 0, warned)


def test_text_without_a_mark_must_be_utf8():
    for data, line, code in (
        ("a\nb\ngrün\nc\n".encode("cp1252"), 3, 7),
        ("a\nb\n".encode("utf-16-le"), 1, 2),
    ):
        name = topic()
        holds(f"line {line} ", run("produce", name, "--text", stdin=data, code=code).err)
        same([value for _, value in pairs(name)], ["a", "b"][:line - 1])
        name = topic()
        run("produce", name, stdin=data)
        same(run("cat", name).out.rstrip(b"\n"), data.rstrip(b"\n"))


def test_json_lines_are_read_as_text():
    for data in saved_forms('# export\n{"key":"k","value":"ö"}\n  \n{"value":"2"}\n'):
        name = topic()
        run("produce", name, "--format", "jsonl", stdin=data)
        same(pairs(name), [("k", "ö"), (None, "2")])


def test_separators_are_found_or_refused():
    name = topic()
    run("produce", name, "-K", r"\x1f", stdin=b"k\x1fv\n")
    same(pairs(name), [("k", "v")])
    holds("line 1 has no separator", run("produce", name, "-K", ":", "-q", stdin=b"a,b\n", code=2).err)
    holds("line 3 has no separator", run("produce", name, "-K", ",", stdin=b"a,b\n\nc;d\ne,f\n", code=7).err)
    run("produce", name, "-K", ",", "--allow-keyless", stdin=b"c;d\n")
    same(pairs(name), [("k", "v"), ("a", "b"), (None, "c;d")])


def test_copied_partition_numbers_must_fit_their_keys():
    source, target = topic(2), topic(6)
    keys = b"".join(b"k%d:v\n" % i for i in range(12))
    run("produce", source, "-K", ":", stdin=keys)
    export = run("cat", source, "-o", "jsonl").out
    refused = run("produce", topic(6), "--format", "jsonl", stdin=export, code=None)
    same((refused.code in (2, 7), "--ignore-partition" in refused.err), (True, True))
    run("produce", topic(6), "--format", "jsonl", "--keep-partition", stdin=export)
    same("warning" in run("produce", topic(2), "--format", "jsonl", stdin=export).err, False)
    run("produce", target, "--format", "jsonl", "--ignore-partition", stdin=export)
    run("produce", target, "-K", ":", stdin=keys)
    same(len({(record["key"], record["partition"]) for record in records(target)}), 12)


def test_failed_lines_are_named():
    name = topic()
    run("topic", "set", name, "max.message.bytes=2KiB")
    lines = b"a\nb\n" + os.urandom(4000).hex().encode() + b"\nd\n"
    holds("not acknowledged: line 3\n", run("produce", name, stdin=lines, code=None).err)


def test_offsets_files_are_read_as_text():
    name = topic()
    run("produce", name, stdin=b"a\nb\n")
    line = f'{{"topic":"{name}","partition":0,"offset":1}}\n'
    for data in saved_forms("# saved\n \n" + line):
        run("offsets", "import", name, write("offsets", data), "--yes")
    same(values(name, "-g", name), [b"b"])
    twice = write("offsets", (line + line.replace(":1", ":2")).encode())
    holds("line 2", run("offsets", "import", name, twice, "--yes", code=2).err)
    missing = write("missing", b'# saved\n{"topic":"absent","partition":0,"offset":0}\n')
    holds("line 2: ", run("offsets", "import", name, missing, "--yes", code=3).err)
    holds("Is a directory", run("offsets", "import", name, k.work, code=2).err)


def test_profiles_are_read_as_text():
    os.makedirs(k.path("home/strandlog"))
    for data in saved_forms(f"; mine\nServer = '{k.servers}'\n"):
        write("home/strandlog/profile", data)
        run("topic", "list", servers=False, env={**k.env, "XDG_CONFIG_HOME": k.path("home")})
    write("home/strandlog/profile", f"server = {k.servers}\n# Zürich\n".encode("cp1252"))
    done = run("topic", "list", code=2, env={**k.env, "XDG_CONFIG_HOME": k.path("home")})
    holds("line 2 is not valid UTF-8", done.err)
    os.remove(k.path("home/strandlog/profile"))
    os.mkdir(k.path("home/strandlog/profile"))
    done = run("topic", "list", code=2, servers=False, env={**k.env, "XDG_CONFIG_HOME": k.path("home")})
    holds("cannot read the profile", done.err)


def check_config(data, *more):
    return subprocess.run([os.path.join(c.BIN, "strandlogd"), "-c", write("broker.conf", data),
                           *(more or ["--check-config"])], capture_output=True, text=True, env=k.env,
                          cwd=k.work, check=False)


def test_broker_configurations_are_read_as_text():
    text = "broker.id = 1\ndata.dir = d\t# fast\nretention.ms = 7d\nlog.level = WARN\n"
    printed = {check_config(data, "--print-config", "effective").stdout for data in saved_forms(text)}
    same(len(printed), 1)
    holds("\ndata.dir = d\n", printed.pop())
    holds("offsets.retention has no unit",
          check_config((text + "offsets.retention = 10080\n").encode()).stderr)


def test_check_config_rejects_what_a_start_would():
    for line in ("advertise = PLAINTEXT://a:1", "advertise = a:1,b:2", "seeds = a:1 ; b:2",
                 "listen.peer = localhost:7400", "accept-copied-directory = true"):
        done = check_config(f"broker.id = 1\ndata.dir = d\n{line}\n".encode())
        same(done.returncode, 2, line)
        holds("broker.conf:3", done.stderr)
    for path in ("", "~/data", "no/such/parent", "broker.conf", k.data(2)):
        same(check_config(f"broker.id = 1\ndata.dir = {path}\n".encode()).returncode, 2, path)


def test_compact_dates_trim_nothing_new():
    name = topic()
    run("produce", name, stdin=b"a\n")
    run("topic", "trim", name, "--before", "@20200101000000", "--yes")
    holds("as seconds", run("topic", "trim", name, "--before", "@2020010100", "--yes", code=2).err)
    same(values(name), [b"a"])


def test_unread_output_is_not_committed():
    name = topic()
    run("produce", name, stdin=b"".join(b"%d\n" % i for i in range(100)))
    for words in (("consume", name, "-g", name, "--follow=false"), ("replay", name, "--name", name)):
        reader, writer = os.pipe()
        process = start(*words, stdout=writer)
        os.close(writer)
        same(os.read(reader, 2), b"0\n")
        try:
            process.wait(timeout=1)
        except subprocess.TimeoutExpired:
            pass  # it waits for its reader
        os.close(reader)
        holds("the reader has closed the output", end(process, 1)[0].err)
        same(len(run(*words).lines()), 100)
        same(run(*words).lines(), [])


def test_an_offset_beyond_a_short_partition_ends_the_read():
    name = topic(3)
    run("produce", name, "-p", 0, stdin=b"a\nb\nc\n")
    same(run("consume", name, "--from", 0, "--to", 2).lines(), [b"a", b"b"])


def test_grep_matches_characters():
    name = topic()
    run("produce", name, stdin="Größe\ncafé\n".encode())
    for pattern in ("^Gr..e$", "[äöü]"):
        found = run("cat", name, "--grep", pattern, env={**k.env, "LC_ALL": "C.UTF-8"})
        same(found.out.decode(), "Größe\n")


def test_names_stay_text():
    name, group = topic(), "a\x1b[31m\nforged"
    run("produce", name, stdin=b"v\n")
    run("consume", name, "-g", group, "-n", 1)
    for words in (("group", "list", "-o", "names"), ("group", "list"), ("group", "delete", group)):
        holds(r"a\x1b[31m\nforged", run(*words).out.decode())
    refused = run("produce", name, "--format", "jsonl", stdin=rb'{"a\nerror[forged]":1}', code=2)
    c.require("\nerror[forged]" not in refused.err, refused.err)


def test_dev_up_takes_settings():
    dev = c.Cluster(brokers=1)
    up = ("dev", "up", "-n", "1", "--dir", dev.dir, "--port-base", str(dev.base))
    holds(b"max.message.bytes", dev.run(*up, "--set", "max.mesage.bytes=2KiB", code=2).stderr)
    holds(b"stop all brokers", dev.run(*up, "--set", "feature.level.max=22", code=2).stderr)
    dev.run(*up, "--set", "feature.level.max=23", "--set", "log.level=warn")
    with dev:
        same([(b["feature_level_allowed"], b["cluster_feature_level"])
              for b in dev.json("broker", "list")], [(23, 23)])


if __name__ == "__main__":
    cases.main(__file__)
