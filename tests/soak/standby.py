"""A second cluster with a link in each direction, so that every fault hits a source and a copy."""

import apart
import cluster as c
import kafka_load
import secure
from cluster import same
from daemons import Daemons
from link_steps import add_source
from model import EVENTS, INBOUND, TIERED
from testbed import KAFKA_PORT
from workloads import check_logs, create, offsets


def has_reached(k, topic, ends):
    found = k.partitions(topic.name)
    return len(found) == topic.partitions and all(
        (one.get("end") or 0) >= ends[topic.name, n] for n, one in enumerate(found)
    )


class Standby(Daemons):
    """One broker in the clients' namespace."""

    def __init__(self, main):
        self.main, self.address = main, f"{main.net.address(apart.CLIENTS)}:{KAFKA_PORT}"
        super().__init__()

    def start_links(self):
        settings = (f"--listen.kafka={self.address}", f"--link.sources.dir={self.work}")
        self.start(1, *settings, "--security.allow.plaintext=true", "--security.allow.downgrade=true")
        self.wait_healthy()
        rights = ("read,describe-configs --topic=*", "describe,describe-configs --group=*")
        secure.create_user(self.main, "mover", *rights, "describe --cluster")
        add_source(self, "main", secure.kafka_settings(self.main, "mover"))
        self.on_cluster("link", "create", "main", "--topics=events,ledger,transfers")

        create(self, INBOUND.name, INBOUND.partitions, INBOUND.configs)
        add_source(self.main, "standby", self.address)
        self.main.on_cluster("link", "create", "standby", f"--topics={INBOUND.name}")
        c.wait_for("the link has created its topic", lambda: self.main.partitions(INBOUND.name))
        added = sorted(set(TIERED) - set(INBOUND.configs))
        self.main.on_cluster("topic", "set", INBOUND.name, *added, "--yes")
        self.feeder = kafka_load.Feeder({"bootstrap.servers": self.address}, {INBOUND.name: INBOUND})

    def await_progress(self, clients):
        self.feeder.check()
        ends = clients.feeder.ends | self.feeder.ends
        c.wait_for("the standby catches up", lambda: has_reached(self, EVENTS, ends), quietly=True)
        c.wait_for("the inbound link catches up", lambda: has_reached(self.main, INBOUND, ends), quietly=True)

    def finish(self, clients):
        """The clients must have finished. Verifies and promotes both copies."""
        self.feeder.finish()
        self.await_progress(clients)
        ends = clients.feeder.ends | self.feeder.ends
        for copy, link, topic in ((self.main, "standby", INBOUND), (self, "main", EVENTS)):
            print(f"   the link from {link} has {copy.json('link', 'verify', link)['records']} equal records")
            copy.on_cluster("link", "promote", link, "--yes", "--quiet-for=0")
            check_logs(copy, ends, ends, {topic.name: topic})
        same(offsets(self, clients.group.NAME, EVENTS.partitions), clients.group.committed)
