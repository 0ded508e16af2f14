#!/usr/bin/env python3
"""Several Kafka listeners, each with its own addresses, security and certificate."""

import ipaddress
import subprocess

import cases
import cluster as c
import netns
import pytest
import secure
from cryptography import x509
from daemons import Daemons
from pki import Certificate, write

GATEWAY = "10.78.0.1"
RECORDS = 200


def kcat(address, settings, *words, inside=(), **more):
    options = [f"-X{name}={value}" for name, value in settings.items() if name != "bootstrap.servers"]
    command = [*inside, "timeout", "120", "kcat", "-F", "/dev/null", "-q", "-b", address, *options, *words]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, **more)


def make_keys(k):
    k.run("security", "init", str(secure.keys_of(k)), "-n", str(k.brokers))
    k.env["STRANDLOG_KEY_FILE"] = str(secure.keys_of(k) / "admin.key")


def test_each_listener_enforces_its_protocol():
    protocols = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
    with Daemons() as k:
        make_keys(k)
        keys, pem = secure.keys_of(k), k.path("alice.pem")
        addresses = {name: f"127.0.0.1:{k.base + 3 + i}" for i, name in enumerate(protocols)}
        listeners = ",".join(f"{name}://{address}" for name, address in addresses.items())
        k.start(1, f"--security.dir={keys}/broker-1", "--listen.kafka", listeners)
        k.wait_healthy()
        for topic in ("private", "public"):
            k.on_cluster("topic", "create", topic)
        secure.create_user(k, "alice", "read --topic private", flags=["--certificate"])
        k.on_cluster("acl", "create", "ANONYMOUS", "read", "--topic", "public")
        k.run("security", "certificate", str(keys), "alice", pem)
        alice = secure.kafka_settings(k, "alice") | {"ssl.certificate.location": pem, "ssl.key.location": pem}
        clients = {
            (name, used): kcat(
                address,
                alice | {"security.protocol": used},
                *("-L", "-m", "100" if name == used else "4"),
                stderr=subprocess.DEVNULL,
            )
            for name, address in addresses.items()
            for used in protocols
        }
        for (name, used), client in clients.items():
            listed = client.communicate(timeout=c.DEADLINE)[0]
            seen = [text for text in (f"at {addresses[name]}", "private", "public") if text in listed]
            wanted = [f"at {addresses[name]}", "public" if name == "PLAINTEXT" else "private"]
            c.require(seen == (wanted if name == used else []), f"{used} on {name}: {listed}")


def test_mistakes_in_the_lists_are_named():
    two = "--listen.kafka=A://127.0.0.1:1,B://127.0.0.1:2"
    with Daemons() as k:
        make_keys(k)
        del k.env["STRANDLOG_KEY_FILE"]
        secured = f"--security.dir={secure.keys_of(k)}/broker-1"
        for wanted, *flags in (
            ("security.allow.plaintext", secured, "--listen.kafka=PLAINTEXT://192.0.2.1:1"),
            ("security.allow.plaintext", secured, "--listen.kafka=SASL_PLAINTEXT://192.0.2.1:1"),
            ("appears twice", "--listen.kafka=a://127.0.0.1:1,A://127.0.0.1:2"),
            ("needs a listener's name", "--listen.kafka=127.0.0.1:1,127.0.0.1:2"),
            ("its own port", "--listen.kafka=A://127.0.0.1:1,B://127.0.0.1:1"),
            ("has no listener C", two, "--advertise.kafka=C://x:1"),
            ("SSL needs security.dir", two, "--listener.security.protocol.map=B:ssl"),
            ("TLS is not PLAINTEXT", two, "--listener.security.protocol.map=B:TLS"),
        ):
            command = [*k.arguments(1), "--check-config", *flags]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            c.require(done.returncode == 2 and wanted in done.stderr, f"wanted {wanted!r}: {done}")


class BehindGateway(Daemons):
    """The host "outside" reaches only the gateway, whose port 3000N leads to broker N."""

    def __init__(self, net):
        super().__init__(3)
        self.net, self.inside = net, net.inside("inside")
        netns.run(*net.inside("outside"), "ip", "addr", "flush", "dev", "eth0")
        netns.run(*net.inside("outside"), "ip", "addr", "add", "10.78.0.2/24", "dev", "eth0")
        netns.run(*net.inside("gateway"), "ip", "addr", "add", f"{GATEWAY}/24", "dev", "eth0")
        netns.run(*net.inside("gateway"), "sysctl", "-w", "net.ipv4.ip_forward=1")
        mapping = "".join(f"tcp dport {30000 + n} dnat to {net.address(n)}:9094;" for n in (1, 2, 3))
        rules = f"""table ip nat {{
            chain arriving {{ type nat hook prerouting priority -100; {mapping} }}
            chain leaving {{ type nat hook postrouting priority 100; snat to {net.address("gateway")}; }}
        }}"""
        netns.run(*net.inside("gateway"), "nft", "-f", "-", text=rules)

    @property
    def servers(self):
        return ",".join(f"{self.net.address(n)}:7400" for n in (1, 2, 3))

    def peer(self, broker):
        return f"{self.net.address(broker)}:7500"


@pytest.mark.needs("namespaces")
def test_clients_inside_and_outside_outlive_a_leader():
    public = Certificate("CN=Public CA")
    leaf = Certificate("CN=gateway", public, [x509.IPAddress(ipaddress.ip_address(GATEWAY))])
    with netns.Net([1, 2, 3, "inside", "gateway", "outside"]) as net, BehindGateway(net) as k:
        make_keys(k)
        pair = write(k, "public.pem", leaf.pem + leaf.key_pem())
        for n in (1, 2, 3):
            k.start(
                n,
                f"--security.dir={secure.keys_of(k)}/broker-{n}",
                "--listen.kafka=INSIDE://:9092,OUTSIDE://:9094",
                f"--advertise.kafka=INSIDE://{net.address(n)}:9092,OUTSIDE://{GATEWAY}:{30000 + n}",
                "--listener.security.protocol.map=INSIDE:PLAINTEXT,OUTSIDE:SASL_SSL",
                f"--listener.ssl.certificate.location=OUTSIDE:{pair}",
                f"--listener.ssl.key.location=OUTSIDE:{pair}",
                "--security.allow.plaintext=true",
                "--group.initial.rebalance.delay.ms=0",
                before=net.inside(n),
            )
        k.initialize()
        k.on_cluster("topic", "create", "t")
        secure.create_user(k, "alice", "all --topic t --group outside")
        k.on_cluster("acl", "create", "ANONYMOUS", "all", "--topic", "t", "--group", "inside")
        alice = secure.kafka_settings(k, "alice", ca=write(k, "ca.pem", public.pem))
        hosts = {"inside": (f"{net.address(1)}:9092", {}), "outside": (f"{GATEWAY}:30001", alice)}
        producers, consumers = {}, {}
        for host, client in hosts.items():
            there = {"inside": net.inside(host), "stderr": subprocess.DEVNULL}
            producers[host] = kcat(*client, "-EP", "-t", "t", "-Xenable.idempotence=true", **there)
            reading = ("-Eu", "-Xauto.offset.reset=earliest", "-f", "%o\n", "-G", host, "t")
            consumers[host] = kcat(*client, *reading, **there)
        k.started += [*producers.values(), *consumers.values()]
        for end in (2 * RECORDS, 4 * RECORDS):
            for producer in producers.values():
                producer.stdin.write(("x" * 1023 + "\n") * RECORDS)  # kcat reads blocks of 1 KiB
                producer.stdin.flush()
            for host, consumer in consumers.items():
                missing = set(range(end - 2 * RECORDS, end))
                while missing:
                    line = consumer.stdout.readline()
                    c.require(line, f"the consumer {host} lacks {len(missing)} records")
                    missing.discard(int(line))
            if len(k.processes) == 3:
                k.processes.pop(k.leader("t")).kill()
        c.require(len(k.lines("t")) == 4 * RECORDS, "records are duplicated")


if __name__ == "__main__":
    cases.main(__file__)
