"""Steps that tests of links and migrations share."""

import pathlib
import re
import subprocess
import textwrap

import cluster as c
import pki


def shell_blocks(page):
    return re.findall(r"^ *```sh\n(.*?)^ *```", pathlib.Path(c.ROOT, page).read_text(), re.M | re.S)


def with_sources(*arguments, **options):
    """A cluster that looks for the files of its sources in its own directory."""
    k = c.Cluster(*arguments, **options)
    k.env["STRANDLOG_LINK_SOURCES_DIR"] = k.work
    return k


def add_source(k, name, settings):
    if not isinstance(settings, dict):
        settings = {"bootstrap.servers": settings}
    pki.write(
        k, name + ".properties", "".join(f"{key}={value}\n" for key, value in settings.items()).encode()
    )


def dump(servers, topic):
    """The committed records as librdkafka reads them, in order for each partition."""
    words = [
        "kcat",
        "-CeqZ",
        "-b",
        servers,
        "-t",
        topic,
        "-X",
        "check.crcs=true",
        "-f",
        r"%p %o %T %k %s %h\n",
    ]
    lines = subprocess.run(words, check=False, capture_output=True, timeout=c.DEADLINE).stdout.splitlines()
    return sorted(lines, key=lambda line: line.split()[0])


def await_copy(source, copy, topic):
    wanted = dump(source.kafka_servers, topic)
    c.require(wanted, f"{topic} is empty")
    c.wait_for(f"{topic} is copied", lambda: dump(copy.kafka_servers, topic) == wanted)


def says(k, text, *words, code=0):
    done = k.on_cluster(*words, code=code)
    c.require(text.encode() in done.stdout + done.stderr, f"no {text!r} in {done.stdout + done.stderr}")


def guide_settings(kafka, k):
    guide = pathlib.Path(c.ROOT, "docs/KAFKA.md").read_text()
    text = textwrap.dedent(re.search(r"```properties\n( *clusters = .*?) *```", guide, re.DOTALL)[1])
    text = text.replace("kafka-1:9092", kafka.servers).replace("strandlog-1:9092", k.kafka_servers)
    return text.replace("127.0.0.1:8083", kafka.address(1, 2)).splitlines()
