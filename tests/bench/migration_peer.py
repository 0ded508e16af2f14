"""The first copy from Kafka with a link and with MirrorMaker 2, in turns, and a standby's lag.

Records have 1 KiB, and the topic six partitions. KAFKA_LIBS must include the jar connect-mirror.
Kafka's logs need about 6 GB in /dev/shm.
"""

import argparse
import contextlib
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import confluent_kafka
import peer_systems
from link_steps import add_source, guide_settings, with_sources

PARTITIONS = 6
# Its fastest mode: at least once, with large batches and without exact offsets for groups.
TUNED = [
    "strandlog.exactly.once.source.support = disabled",
    "offset.lag.max = 100000",
    "offset.flush.interval.ms = 60000",
    "strandlog.producer.batch.size = 524288",
    "strandlog.producer.linger.ms = 20",
    "strandlog.producer.send.buffer.bytes = -1",
    "kafka.consumer.receive.buffer.bytes = -1",
    "tasks.max = 2",
]


class Source(peer_systems.Kafka):
    """Its logs are in memory. On the copy's disk, their writeback would stall the copy's flushes."""

    def __init__(self, directory):
        super().__init__()
        self.directory = directory

    def settings(self, node):
        return [*super().settings(node), f"log.dirs={self.directory}/{node}"]


def producer(kafka, topic, records, per_second=-1):
    return peer_systems.java(
        "org.apache.kafka.tools.ProducerPerformance",
        *("--topic", topic, "--num-records", records, "--throughput", per_second),
        *("--payload-file", kafka.write("payload", ["x" * peer_systems.RECORD_BYTES])),
        *("--producer-props", f"bootstrap.servers={kafka.servers}", "batch.size=524288", "linger.ms=50"),
        "send.buffer.bytes=-1",
    )


def watcher(servers, topic):
    """A function that returns the high watermarks."""
    consumer = confluent_kafka.Consumer({"bootstrap.servers": servers, "group.id": "-", "log_level": 0})
    latest = [confluent_kafka.TopicPartition(topic, n, confluent_kafka.OFFSET_END) for n in range(PARTITIONS)]

    def ends():
        try:
            return [one.offset for one in consumer.offsets_for_times(latest, c.DEADLINE)]
        except confluent_kafka.KafkaException:
            consumer.list_topics(topic, c.DEADLINE)  # a leader has moved
            return None

    return lambda: c.wait_for("the end offsets", ends, quietly=True)


def start_link(kafka, k, topic="first"):
    add_source(k, "kafka", kafka.servers)
    k.on_cluster("link", "create", "kafka", f"--topics={topic}")


def start_mirror_maker(kafka, k):
    settings = kafka.write("mm2.properties", [*guide_settings(kafka, k), "topics = first", *TUNED])
    kafka.start(
        *peer_systems.java(
            "org.apache.kafka.connect.mirror.MirrorMaker", settings, "--clusters", "strandlog", heap="1g"
        )
    )
    k.started.append(kafka.started[-1])


def first_copy(kafka, start, records):
    """Records per second. It leaves out the first half, in which a JVM starts and compiles."""
    with with_sources() as k:
        start(kafka, k)
        c.wait_for("the topic", lambda: k.all_led("first"), deadline=300, quietly=True)
        ends, samples = watcher(k.kafka_servers, "first"), []

        def is_copied():
            if (copied := sum(ends())) >= records / 2:
                samples.append((time.monotonic(), copied))
            return copied >= records

        c.wait_for("the copy", is_copied, deadline=1200)
        return (samples[-1][1] - samples[0][1]) / (samples[-1][0] - samples[0][0])


def standby(kafka, per_second, seconds):
    """The rate that the source took, and for each of its sampled ends, the time until the copy had it."""
    with with_sources() as k:
        start_link(kafka, k, "live")
        c.wait_for("the topic", lambda: k.all_led("live"), quietly=True)
        at_source, at_copy = watcher(kafka.servers, "live"), watcher(k.kafka_servers, "live")
        samples, lags = [], []
        with subprocess.Popen(
            producer(kafka, "live", per_second * seconds, per_second), stdout=sys.stderr
        ) as writing:
            c.wait_for("the first record", lambda: any(at_source()), quietly=True)
            while writing.poll() is None or len(lags) < len(samples):
                if writing.poll() is None:
                    samples.append((time.monotonic(), at_source()))
                copied = at_copy()
                lags += [
                    time.monotonic() - at
                    for at, ends in samples[len(lags) :]
                    if all(map(int.__ge__, copied, ends, strict=True))
                ]
                time.sleep(0.2)
        return (sum(samples[-1][1]) - sum(samples[0][1])) / (samples[-1][0] - samples[0][0]), lags


def main():
    parser = argparse.ArgumentParser(prog="tools/bench --migration", description=__doc__)
    parser.add_argument("--migration", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--repetitions", type=int, default=3, help="default 3")
    parser.add_argument("--records", type=int, default=2_000_000, help="of the first copy (default 2000000)")
    parser.add_argument("--duration", type=int, default=40, help="seconds of the standby's load (default 40)")
    options = parser.parse_args()
    jars = peer_systems.kafka_jars()
    c.require(
        jars and any(pathlib.Path(jars).glob("connect-mirror-*.jar")), "Java or Kafka's jars are missing"
    )
    systems = {"Link": start_link, "MirrorMaker 2": start_mirror_maker}
    with (
        tempfile.TemporaryDirectory(dir="/dev/shm") as memory,
        Source(memory) as kafka,
        contextlib.redirect_stdout(sys.stderr),
    ):
        kafka.launch(0)
        # One replica, because the source shares this machine with the copy.
        for topic in ("first", "live"):
            peer_systems.output_of(
                *kafka.topics(
                    "--create",
                    "--topic",
                    topic,
                    "--partitions",
                    PARTITIONS,
                    "--config",
                    "min.insync.replicas=1",
                )
            )
        peer_systems.output_of(*producer(kafka, "first", options.records))
        runs = [
            {name: first_copy(kafka, start, options.records) for name, start in systems.items()}
            for _ in range(options.repetitions)
        ]
        medians = {name: statistics.median(run[name] for run in runs) for name in systems}
        rate, lags = standby(kafka, int(medians["Link"] / 2), options.duration)
    print("| First copy | Records/s | Link over it | Runs |\n|---|---|---|---|")
    for name, median in medians.items():
        singles = ", ".join(f"{run[name]:.0f}" for run in runs)
        print(f"| {name} | {median:.0f} | {medians['Link'] / median:.2f} | {singles} |")
    print(f"Standby at {rate:.0f} records/s:", end=" ")
    print(f"median lag {statistics.median(lags):.2f} s, highest {max(lags):.2f} s")


if __name__ == "__main__":
    main()
