"""Transactions per second on Strandlog and on Kafka with flush.messages=1, in alternating runs.

Kafka's Java producer drives both. It needs a JDK, and Kafka's jars in KAFKA_LIBS or KAFKA_HOME/libs.
"""

import argparse
import contextlib
import pathlib
import statistics
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "e2e"))
import cluster as c
import peer_systems

PARTITIONS = 3
WARM_SECONDS = 5


def commits_per_second(servers, topic, producers, seconds):
    source = str(pathlib.Path(__file__).with_name("Transactions.java"))
    command = peer_systems.java(source, servers, topic, producers, WARM_SECONDS, seconds)
    return float(peer_systems.output_of(*command).split()[-1])


def main():
    parser = argparse.ArgumentParser(prog="tools/bench --transactions", description=__doc__)
    parser.add_argument("--transactions", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--repetitions", type=int, default=3, help="default 3")
    parser.add_argument("--duration", type=int, default=8, help="seconds of each run (default 8)")
    options = parser.parse_args()
    c.require(peer_systems.kafka_jars(), "Java or Kafka's jars are missing")
    with peer_systems.Kafka() as kafka, contextlib.ExitStack() as stack:
        kafka.launch(0)
        k = stack.enter_context(c.Cluster())  # only now are Kafka's ports taken
        shape = ("--partitions", PARTITIONS, "--replication-factor", 3, "--config", "flush.messages=1")
        peer_systems.output_of(*kafka.topics("--create", "--topic", "bench", *shape))
        k.on_cluster("topic", "create", "bench", "-p", str(PARTITIONS))
        commits_per_second(kafka.servers, "bench", 8, 40)  # for the brokers' JIT compilers
        for producers in (1, 8):
            runs = [
                [
                    commits_per_second(servers, "bench", producers, options.duration)
                    for servers in (k.kafka_servers, kafka.servers)
                ]
                for _ in range(options.repetitions)
            ]
            ours, theirs = (statistics.median(column) for column in zip(*runs, strict=True))
            ratios = ", ".join(f"{a / b:.2f}" for a, b in runs)
            print(f"{producers} producers: Strandlog {ours:.0f}/s, Kafka {theirs:.0f}/s; ratios {ratios}")


if __name__ == "__main__":
    main()
