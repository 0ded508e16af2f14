"""What distance adds to a link's promotion and reversal, in alternating runs.

Each run has two fresh clusters of one broker, with a delaying relay in front of each Kafka port.
"""

import argparse
import contextlib
import pathlib
import statistics
import sys
import time
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import confluent_kafka
import group_requests
import proxy
from daemons import Daemons
from link_steps import add_source

PARTITIONS_PER_TOPIC = 10
RECORDS_PER_PARTITION = 10
COPY_DEADLINE = 600


class Site(Daemons):
    """A cluster whose Kafka clients all pass through a relay."""

    address: str
    relay: proxy.Door


@contextlib.contextmanager
def site() -> Iterator[Site]:
    with Site() as k:
        k.address = f"127.0.0.1:{k.base + 3}"
        k.relay = proxy.Door([], k.address, k.kafka_servers)
        with contextlib.closing(k.relay):
            kafka = (f"--listen.kafka={k.kafka_servers}", f"--advertise.kafka={k.address}")
            k.start(1, *kafka, f"--link.sources.dir={k.work}")
            k.wait_healthy()
            yield k


def fill(k: Site, topics: int, groups: int) -> None:
    """Each group has read half of every partition of one topic."""
    names = group_requests.topic_names(topics)
    with group_requests.connect_to_coordinator(k) as connection:
        group_requests.create_topics(connection, names, PARTITIONS_PER_TOPIC)
        producer = confluent_kafka.Producer({"bootstrap.servers": k.address, "enable.idempotence": True})
        for topic, index in group_requests.partitions_of(names, PARTITIONS_PER_TOPIC):
            for _ in range(RECORDS_PER_PARTITION):
                producer.produce(topic, b"x" * 100, partition=index)
        c.same(producer.flush(c.DEADLINE), 0)
        for number in range(groups):
            read = group_requests.partitions_of([names[number % topics]], PARTITIONS_PER_TOPIC)
            group_requests.commit(connection, read, RECORDS_PER_PARTITION // 2, f"group-{number}")


def await_copy(k: Site, link: str, partitions: int, groups: int) -> None:
    def is_copied() -> bool:
        status = k.json("link", "status", link)
        counts = (status["partitions"], status["groups"], status["lag"], status["problems"])
        return counts == (partitions, groups, 0, []) and len(k.json("group", "list")) == groups

    c.wait_for(f"link {link} has caught up", is_copied, deadline=COPY_DEADLINE)


def seconds_of(k: Site, *words: str) -> float:
    """The command keeps its default timeouts."""
    began = time.monotonic()
    k.run("-s", k.servers, *words)
    return time.monotonic() - began


def run(round_trip_ms: int, topics: int, groups: int) -> dict[str, float]:
    """The seconds of each command."""
    partitions = topics * PARTITIONS_PER_TOPIC
    with site() as east, site() as west:
        fill(east, topics, groups)
        for name, source, copy in (("east", east, west), ("west", west, east)):
            source.relay.tell("delay", round_trip_ms // 2)
            add_source(copy, name, source.address)
        west.on_cluster("link", "create", "east")
        await_copy(west, "east", partitions, groups)
        # The default wait for a quiet source would hide up to ten seconds.
        promotion = seconds_of(west, "link", "promote", "east", "--yes", "--quiet-for=0")
        ends = {one["end"] for name in group_requests.topic_names(topics) for one in west.partitions(name)}
        c.same(ends, {RECORDS_PER_PARTITION})
        reversal = seconds_of(east, "link", "reverse", "west", "--yes")
        await_copy(east, "west", partitions, groups)
        return {"link promote": promotion, "link reverse": reversal}


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench --distance", description=__doc__)
    parser.add_argument("--distance", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--repetitions", type=int, default=3, help="default 3")
    parser.add_argument("--round-trip", type=int, default=150, metavar="MS", help="default 150")
    parser.add_argument("--topics", type=int, default=100, help="of ten partitions each (default 100)")
    parser.add_argument("--groups", type=int, default=3000, help="default 3000")
    options = parser.parse_args()
    with contextlib.redirect_stdout(sys.stderr):
        turns = [
            [run(ms, options.topics, options.groups) for ms in (0, options.round_trip)]
            for _ in range(options.repetitions)
        ]
    print(f"| Command | At 0 ms | At {options.round_trip} ms | Difference | Runs |\n|---|---|---|---|---|")
    for command in turns[0][0]:
        pairs = [(first[command], second[command]) for first, second in turns]
        near, far = map(statistics.median, zip(*pairs, strict=True))
        singles = ", ".join("{:.1f} and {:.1f}".format(*pair) for pair in pairs)
        print(f"| `{command}` | {near:.1f} s | {far:.1f} s | {far - near:+.1f} s | {singles} |")


if __name__ == "__main__":
    main()
