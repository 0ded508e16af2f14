"""Jobs per second through one queue with three replicas, in alternating runs.

Four producers and four workers use each system's Java client, with jobs of 1 KiB. With priorities, each job
has one of the four at random. KAFKA_LIBS must have the jars of tests/compat/clients/pom.xml.
rabbitmq-server, epmd and nats-server must be on the PATH.
"""

import argparse
import contextlib
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import time
from functools import partial

from kafka_peer import c, on_kafka, on_strandlog, peer_systems


def has_logged(nodes, text):
    return sum(text in log.read_text() for log in pathlib.Path(nodes.work).glob("*.log"))


def start_rabbit(nodes):
    """Returns the address of a node. All its ports are on loopback."""

    def port(node, lane):
        return nodes.address(node, lane).split(":")[1]

    os.chmod(nodes.write(".erlang.cookie", [os.urandom(16).hex()]), 0o400)
    nodes.start("epmd", "-address", "127.0.0.1", "-port", port(1, 2))
    for node in peer_systems.NODES:
        settings = [
            f"listeners.tcp.1 = {nodes.address(node)}",
            "distribution.listener.interface = 127.0.0.1",
            "log.console = true",
            "cluster_formation.peer_discovery_backend = classic_config",
            *(f"cluster_formation.classic_config.nodes.{n} = r{n}@localhost" for n in range(1, node + 1)),
        ]
        variables = {
            "HOME": nodes.work,
            "ERL_EPMD_PORT": port(1, 2),
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "RABBITMQ_NODENAME": f"r{node}@localhost",
            "RABBITMQ_DIST_PORT": port(node, 1),
            "RABBITMQ_CONFIG_FILE": nodes.write(f"{node}.conf", settings),
            "RABBITMQ_ENABLED_PLUGINS_FILE": nodes.write("plugins", ["[]."]),
            "RABBITMQ_MNESIA_BASE": nodes.work,
            "RABBITMQ_LOG_BASE": f"{nodes.work}/logs",
            "RUNNING_UNDER_SYSTEMD": "true",  # the script then becomes the server, so a kill ends it
        }
        nodes.start("env", *(f"{name}={value}" for name, value in variables.items()), "rabbitmq-server")
        c.wait_for(
            "RabbitMQ is up", lambda node=node: has_logged(nodes, "startup complete") == node, deadline=180
        )
    return nodes.address(1)


def jobs_driver():
    command = peer_systems.java(str(pathlib.Path(__file__).with_name("Jobs.java")))
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def run_jobs(driver, system, servers, name=None, seconds=5):
    print(system, servers, name or f"q{time.time_ns()}", seconds, file=driver.stdin, flush=True)
    line = driver.stdout.readline()
    c.require(line, f"the clients of {system} failed")
    return float(line)


def start_systems(stack, run, options):
    directory = os.environ.get("TMPDIR", "/var/tmp")
    systems = {"Strandlog": partial(on_strandlog, directory, partial(run, "kafka"), 1)}
    systems["Strandlog with priorities"] = partial(on_strandlog, directory, partial(run, "priorities"), 1)
    if options.baseline:
        systems["Strandlog, baseline"] = partial(systems["Strandlog"], programs=options.baseline)
    if "rabbit" in options.only:
        rabbit = stack.enter_context(peer_systems.Nodes())
        systems["RabbitMQ quorum queue"] = partial(run, "rabbit", start_rabbit(rabbit))
        systems["RabbitMQ quorum queue"]()
        c.require(has_logged(rabbit, "in vhost '/': detected a new leader") == 2, "the queue lacks replicas")
    if "nats" in options.only:
        nats = stack.enter_context(peer_systems.Nodes())
        peer_systems.start_nats(nats, is_synced=True)
        c.wait_for("NATS is up", lambda: has_logged(nats, "metadata leader") == 3)
        time.sleep(2)  # until the leader knows the others' storage
        systems["NATS JetStream with sync"] = partial(run, "nats", nats.address(1))
        systems["NATS JetStream with sync"]()
    if "kafka" in options.only:
        kafka = stack.enter_context(peer_systems.Kafka())
        kafka.launch(0)
        for _ in range(options.warm // 20):
            print(
                f"warming up: {on_kafka(kafka, partial(run, 'kafka', seconds=20), 1):.0f} jobs/s", flush=True
            )
        systems["Kafka share group, no flush"] = share = partial(on_kafka, kafka, partial(run, "kafka"), 1)
        peer_systems.until_steady(lambda: share() * peer_systems.RECORD_BYTES / 1e6)
    systems["Strandlog"]()
    return systems


def main():
    peers = {"rabbit": "rabbitmq-server", "nats": "nats-server", "kafka": "java"}
    parser = argparse.ArgumentParser(prog="tools/bench --queues", description=__doc__)
    parser.add_argument("--queues", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--only", nargs="*", choices=peers, default=list(peers), help="these peers")
    parser.add_argument("--baseline", metavar="DIR", help="also the programs of another build")
    parser.add_argument("--repetitions", type=int, default=3, help="default 3")
    parser.add_argument("--duration", type=int, default=5, help="seconds of each run (default 5)")
    parser.add_argument("--warm", type=int, default=300, help="least seconds of load on Kafka (default 300)")
    options = parser.parse_args()
    c.require(peer_systems.kafka_jars(), "Java or Kafka's jars are missing")
    for peer in options.only:
        c.require(shutil.which(peers[peer]), f"{peers[peer]} is missing: install it, or use --only")
    with contextlib.ExitStack() as stack, contextlib.redirect_stdout(sys.stderr):
        driver = stack.enter_context(jobs_driver())
        systems = start_systems(stack, partial(run_jobs, driver, seconds=options.duration), options)
        runs = [{name: run() for name, run in systems.items()} for _ in range(options.repetitions)]
    medians = {name: statistics.median(run[name] for run in runs) for name in systems}
    print("| System | Jobs/s | Strandlog over it | Runs |\n|---|---|---|---|")
    for name, median in medians.items():
        singles = ", ".join(f"{run[name]:.0f}" for run in runs)
        print(f"| {name} | {median:.0f} | {medians['Strandlog'] / median:.2f} | {singles} |")


if __name__ == "__main__":
    main()
