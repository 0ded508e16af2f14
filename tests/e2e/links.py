#!/usr/bin/env python3
"""Links between real clusters. tests/compat/migration.py has Kafka as the source."""

import contextlib
import json
import pathlib
import re
import socket
import subprocess

import cases
import cluster as c
import confluent_kafka
import kafka_wire as wire
import pki
import pytest
import secure
import state_steps
import web
from archive_steps import directory
from browser import Browser
from cluster import await_health, same
from link_steps import add_source, await_copy, dump, says, with_sources
from proxy import Door
from queue_steps import work

pytestmark = pytest.mark.sanitizers

CONFLICT, PARTIAL, POLICY_VIOLATION = 6, 7, 44
EXPORTS_USERS = {"link.export.users.to": "mover"}


def refuses_every_change(k, topic):
    end = k.partitions(topic)[0]["end"]
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": k.kafka_servers, "transactional.id": "t", "log_level": 0}
    )
    producer.init_transactions(c.DEADLINE)
    producer.begin_transaction()
    errors = []
    producer.produce(topic, "refused", partition=0, callback=lambda error, _: errors.append(error))
    producer.flush(c.DEADLINE)
    c.require(errors[0], "a copy has taken a record")
    producer.abort_transaction(c.DEADLINE)
    says(k, "read-only copy", "topic", "set", topic, "retention.ms=1d", code=CONFLICT)
    says(k, "read-only copy", "topic", "add-partitions", topic, "-p", "9", code=CONFLICT)
    says(k, "read-only copy", "topic", "trim", topic, "--before=1", "--yes", code=5)
    says(k, "only a link", "topic", "set", topic, "link.id=1", code=2)
    with wire.Connection(k, k.leader(topic)) as connection:
        same(connection.delete_records(topic, 1), (-1, POLICY_VIOLATION))
    same(k.partitions(topic)[0]["end"], end)


def test_a_migration_is_planned_interrupted_and_repeated():
    with c.Cluster(1, {"retention.ms": "30d"}) as old, with_sources() as new:
        old.on_cluster("topic", "create", "orders", "--config=flush.ms=5")
        old.on_cluster("queue", "create", "jobs", "--topic=orders")
        web.produce(old, "orders", b"1\n2\n")
        same(work(old, "jobs"), [b"1", b"2"])
        web.produce(old, "orders", b"3\n")
        old.on_cluster("offsets", "set", "billing", "orders", "--to=1", "--yes")
        for k in (old, new):
            k.on_cluster("topic", "create", "both")

        says(new, "old.properties", "migrate", "old", code=CONFLICT)
        says(new, "link.sources.dir", "migrate", old.kafka_servers, code=2)
        with socket.create_server(("127.0.0.1", 0)) as silent:
            address = "{}:{}".format(*silent.getsockname())
            add_source(new, "slow", {"bootstrap.servers": address, "security.protocol": "SSL"})
            says(new, "no response within 5 s", "--timeout=3s", "migrate", "slow", code=CONFLICT)
        add_source(new, "self", new.kafka_servers)
        says(new, "this cluster itself", "migrate", "self", code=CONFLICT)
        add_source(new, "old", old.kafka_servers)
        says(new, "both: it exists here already", "migrate", "old", "--yes", code=CONFLICT)
        says(new, "no topic to copy", "migrate", "old", "--topics=typo", "--yes", code=CONFLICT)
        says(new, "flush.ms=5 of topic orders", "migrate", "old", "--exclude=b*")
        same((new.json("link", "status"), new.topics(1)), ([], ["both"]))

        first = new.launch("-s", new.servers, "migrate", "old", "--exclude=b*", "--yes", "--quiet-for=1h")
        await_copy(old, new, "orders")
        first.kill()
        refuses_every_change(new, "orders")
        says(new, "has read-only topics", "link", "delete", "old", code=CONFLICT)
        old.on_cluster("topic", "create", "later")
        old.on_cluster("topic", "add-partitions", "orders", "-p", "2")
        old.on_cluster("topic", "set", "orders", "max.message.bytes=2000000")
        web.produce(old, "orders", b"4\n", "-p", "1")
        web.produce(old, "later", b"x\n")
        await_copy(old, new, "orders")
        c.wait_for("all is copied", lambda: not new.json("link", "promote", "old", "--quiet-for=0")["waits"])
        same(sorted(work(new, "jobs")), [b"3", b"4"])
        says(new, "queue jobs has finished jobs here", "link", "promote", "old")
        says(new, "verified 5 records", "migrate", "old", "--yes", "--quiet-for=1s", "--ignore-groups")
        same(new.json("migrate", "old", "--yes")["state"], "promoted")

        for topic in ("orders", "later"):
            same(dump(new.kafka_servers, topic), dump(old.kafka_servers, topic))
        settings = new.json("topic", "describe", "orders")["settings"]
        same((settings["retention.ms"], settings["max.message.bytes"]), ("2592000000", "2000000"))
        same([one["offset"] for one in new.json("offsets", "get", "billing")], [1])
        same(work(new, "jobs"), [])
        web.produce(new, "later", b"y\n")
        same(new.partitions("later")[0]["end"], 2)
        new.on_cluster("link", "delete", "old")
        await_health(new)


def test_migrate_notices_that_a_rehearsal_was_deleted():
    with c.Cluster(1) as old, with_sources(1) as new:
        old.on_cluster("topic", "create", "orders")
        web.produce(old, "orders", b"1\n")
        add_source(new, "old", old.kafka_servers)
        migrate = ("migrate", "old", "--yes", "--quiet-for=0")
        says(new, "start the clients", *migrate)
        new.on_cluster("topic", "delete", "orders")

        done = new.on_cluster(*migrate, "--timeout=30s", code=None)
        said = (done.stdout + done.stderr).decode()
        assert done.returncode == PARTIAL, said
        assert "start the clients" not in said
        assert "lacks the source's records of these topics: orders" in said
        assert "delete link old" in said

        new.on_cluster("link", "delete", "old")
        says(new, "start the clients", *migrate)
        assert new.on_cluster("cat", "orders").stdout == b"1\n"


def test_a_standby_shows_its_lag_fails_over_and_is_reversed():
    with with_sources(1) as east, with_sources(1) as west, contextlib.closing(Browser(west)) as browser:
        add_source(west, "east", east.kafka_servers)
        add_source(east, "west", west.kafka_servers)
        for topic in ("busy", "idle"):
            east.on_cluster("topic", "create", topic)
            web.produce(east, topic, b"copied\n")
        west.on_cluster("link", "create", "east")
        for topic in ("busy", "idle"):
            await_copy(east, west, topic)
        same(west.json("link", "verify", "east")["records"], 2)
        c.wait_for("no lag is reported", lambda: west.json("migrate", "east")["lag"] == 0)
        says(east, "promote its link first", "link", "reverse", "west", "--yes", code=CONFLICT)
        browser.driver.get(west.http(1) + "/#/links")
        browser.shows("east", "copying", picture="links")

        west.dev("kill", 1)
        web.produce(east, "busy", b"lost\n")
        east.dev("kill", 1)
        west.dev("start", 1)
        c.wait_for(
            "the lag grows", lambda: web.metrics(west, 1)['strandlog_link_lag_seconds{link="east"}'] > 2
        )
        same(west.json("link", "status", "east")["lag"], None)
        browser.click("east")
        browser.shows("unknown", "Connection refused", "busy", picture="link")
        says(west, "busy/0 ends at offset 1", "link", "failover", "east")
        same(west.json("link", "failover", "east", "--yes")["state"], "failed-over")
        for topic in ("busy", "idle"):
            web.produce(west, topic, b"new\n")
        c.require(west.partitions("busy")[0]["end"] > 10**9, "the offsets have not jumped")

        east.dev("start", 1)
        says(
            east,
            "busy/0: it has records that the source lacks, from offset 1",
            "link",
            "reverse",
            "west",
            "--yes",
            code=CONFLICT,
        )
        east.on_cluster("topic", "delete", "busy")
        east.on_cluster("link", "reverse", "west", "--yes")
        same(east.json("link", "promote", "west", "--yes", "--quiet-for=0")["state"], "promoted")
        for topic in ("busy", "idle"):
            same(east.on_cluster("cat", topic).stdout, b"copied\nnew\n")
            await_copy(west, east, topic)


def test_logins_are_verified_reloaded_and_kept_secret():
    with with_sources(1, secure=True) as old, with_sources(1, secure=True) as new:
        old.on_cluster("topic", "create", "t")
        web.produce(old, "t", b"1\n")
        secure.create_user(
            old, "mover", "read,describe-configs --topic=*", "describe --group=*", "describe --cluster"
        )
        secure.create_user(old, "blind", "describe,describe-configs --topic=*")
        secure.create_user(new, "local", "write --topic=t")
        right = secure.kafka_settings(old, "mover")
        for number, (change, text) in enumerate(
            [
                ({"sasl.password": "wrong"}, "refuses the user name or the password"),
                ({"sasl.username": "blind"}, "topic t: the source denies access"),
                ({"ssl.ca.location": secure.keys_of(new) / "ca.pem"}, "certificate"),
                ({"bootstrap.servers": old.kafka_servers.replace("127.0.0.1", "127.1")}, "mismatch"),
                ({"security.protocol": "PLAINTEXT"}, "check the port and security.protocol"),
            ]
        ):
            add_source(new, f"bad{number}", right | change)
            says(new, text, "link", "create", f"bad{number}", code=CONFLICT)
        add_source(new, "plain", right | {"sasl.mechanism": "PLAIN"})
        pki.write(
            new,
            "java.properties",
            (secure.keys_of(old) / "admin.properties").read_bytes()
            + f"\nbootstrap.servers={old.kafka_servers}".encode(),
        )
        for name in ("plain", "java"):
            says(new, "blind mover", "link", "create", name, "--dry-run")

        def users_with_acls(k=new):
            return {one["user"] for one in k.json("acl", "list")}

        add_source(new, "narrow", right | {"sasl.username": "blind"})
        new.on_cluster("link", "create", "narrow", "--topics=none")
        says(new, "the source may hide groups", "link", "promote", "narrow")
        says(new, "a new ACL can lock out the source's clients", "link", "promote", "narrow")
        new.on_cluster("link", "delete", "narrow")

        add_source(new, "old", right)
        new.on_cluster("link", "create", "old", "--acls")
        c.wait_for("the ACLs are copied", lambda: users_with_acls() == {"local", "mover", "blind"})
        old.on_cluster("user", "delete", "mover")
        c.wait_for("the link fails", lambda: new.json("link", "status", "old")["problems"])
        web.produce(old, "t", b"2\n")
        add_source(
            new,
            "old",
            secure.kafka_settings(old, "admin", secure.admin_password(secure.keys_of(old)), "SCRAM-SHA-512"),
        )
        c.wait_for("the link continues", lambda: new.on_cluster("cat", "t", code=None).stdout == b"1\n2\n")
        c.wait_for("only its own ACLs go", lambda: users_with_acls() == {"local", "blind"})

        new.on_cluster("link", "promote", "old", "--yes", "--quiet-for=0")
        add_source(
            old, "new", secure.kafka_settings(new, "admin", secure.admin_password(secure.keys_of(new)))
        )
        old.on_cluster("link", "reverse", "new", "--acls", "--yes")
        new.on_cluster("acl", "delete", "blind", "describe,describe-configs", "--topic=*")
        c.wait_for("the revocation arrives", lambda: users_with_acls(old) == {"local"})
        new.dev("kill", 1)
        for file in filter(pathlib.Path.is_file, pathlib.Path(new.dir).rglob("*")):
            c.require(secure.PASSWORD[:9].encode() not in file.read_bytes(), f"{file} has the password")


@contextlib.contextmanager
def secure_pair(east_settings, west_settings):
    """Each can read the other as the user `mover`. East has a topic, without which it gives no users."""
    with (
        with_sources(1, east_settings, secure=True) as east,
        with_sources(1, west_settings, secure=True) as west,
    ):
        for name, source, copy in (("east", east, west), ("west", west, east)):
            rights = ("read,describe-configs --topic=*", "describe --group=*", "describe --cluster")
            secure.create_user(source, "mover", *rights)
            add_source(copy, name, secure.kafka_settings(source, "mover"))
        east.on_cluster("topic", "create", "t")
        yield east, west


def users_of(k):
    return {one["user"] for one in k.json("user", "list")}


def set_password(k, user, password):
    k.on_cluster("user", "alter", user, "--password-file", pki.write(k, "password", password.encode()))


def logs_in(k, user, password=secure.PASSWORD):
    status, text = secure.request(k, "/api/v1/session", secure.basic(user, password))
    return status == 200 and json.loads(text)["user"] == user


def await_finding(k, link, pattern):
    def is_shown():
        status = k.json("link", "status", link)
        return any(re.search(pattern, line) for line in status["notes"] + status["problems"])

    c.wait_for(f"the link says: {pattern}", is_shown)


def test_users_need_consent_and_a_verified_source():
    with secure_pair({}, {}) as (east, west):
        secure.create_user(east, "app")
        create = ("link", "create", "east", "--users")
        says(west, "set link.export.users.to = mover", *create, code=CONFLICT)

        east.dev("kill", 1)
        east.env["STRANDLOG_LINK_EXPORT_USERS_TO"] = "mover"
        east.dev("start", 1)
        await_health(east)
        password = secure.admin_password(secure.keys_of(east))
        add_source(west, "admin", secure.kafka_settings(east, "admin", password))
        says(west, "set link.export.users.to = admin", "link", "create", "admin", "--users", code=CONFLICT)
        unchecked = {"ssl.endpoint.identification.algorithm": "none"}
        add_source(west, "unchecked", secure.kafka_settings(east, "mover") | unchecked)
        west.on_cluster("link", "create", "unchecked", "--dry-run")
        says(west, "host name", "link", "create", "unchecked", "--users", code=CONFLICT)
        assert west.json("link", "status") == []
        assert users_of(west) == {"admin", "mover"}

        west.on_cluster(*create)
        c.wait_for("the user is copied", lambda: "app" in users_of(west))


def test_a_later_link_deletes_a_user_that_an_earlier_one_has_copied():
    with secure_pair(EXPORTS_USERS, {}) as (east, west):
        secure.create_user(east, "app", "read --topic=t")
        create = ("link", "create", "east", "--users", "--acls")
        west.on_cluster(*create)
        c.wait_for("the user is copied", lambda: "app" in users_of(west))
        west.on_cluster("link", "failover", "east", "--yes")
        west.on_cluster("link", "delete", "east")
        west.on_cluster("topic", "delete", "t")
        east.on_cluster("user", "delete", "app")

        west.on_cluster(*create)
        c.wait_for("the user is deleted", lambda: "app" not in users_of(west))
        assert "app" not in {acl["user"] for acl in west.json("acl", "list")}
        await_health(west)


def test_users_follow_but_take_over_no_local_name():
    with secure_pair(EXPORTS_USERS, {"super.users": "User:root"}) as (east, west):
        for user in ("app", "root", "granted", "twin"):
            secure.create_user(east, user)
        west.on_cluster("acl", "create", "granted", "all", "--cluster")
        secure.create_user(west, "twin")
        set_password(west, "twin", "the local password")
        west.on_cluster("link", "create", "east", "--users")
        c.wait_for("a user is copied", lambda: "app" in users_of(west))
        assert logs_in(west, "app")
        await_finding(west, "east", "privileges of this cluster: granted; root")
        await_finding(west, "east", "do not follow.*twin")

        set_password(east, "app", "the second password")
        secure.create_user(east, "later")
        c.wait_for("a new user follows", lambda: "later" in users_of(west))
        assert logs_in(west, "later")
        assert logs_in(west, "app", "the second password")
        assert not logs_in(west, "app")
        client = confluent_kafka.Producer(secure.kafka_settings(west, "app", "the second password"))
        assert client.list_topics(timeout=c.DEADLINE).brokers
        assert not logs_in(west, "twin")

        for user in ("twin", "app"):
            east.on_cluster("user", "delete", user)
        c.wait_for("a deletion follows", lambda: "app" not in users_of(west))
        assert not logs_in(west, "app", "the second password")
        assert logs_in(west, "twin", "the local password")
        assert not logs_in(west, "root") and not logs_in(west, "granted")
        assert users_of(west) == {"admin", "later", "mover", "twin"}


def test_certificate_logins_follow_only_on_request(tmp_path):
    authority = pki.Certificate("CN=authority")
    own = pki.Certificate("CN=app", authority, [pki.LOOPBACK])
    (tmp_path / "ca.pem").write_bytes(authority.pem)
    (tmp_path / "app.pem").write_bytes(own.pem + own.key_pem())
    trust = {"ssl.ca.location": str(tmp_path / "ca.pem")}

    def certificate_logs_in(k):
        status, text = secure.request(k, "/api/v1/session", certificate=tmp_path / "app.pem")
        return status == 200 and json.loads(text).get("user") == "app"

    with secure_pair(EXPORTS_USERS | trust, trust) as (east, west):
        secure.create_user(east, "app", flags=["--certificate"])
        assert certificate_logs_in(east)
        says(west, "without --certificates", "link", "create", "east", "--users")
        c.wait_for("the user is copied", lambda: "app" in users_of(west))
        assert logs_in(west, "app")
        assert not certificate_logs_in(west)

        west.on_cluster("link", "create", "east", "--users", "--certificates")
        c.wait_for("the certificate logs in", lambda: certificate_logs_in(west))
        east.on_cluster("user", "alter", "app", "--revoke-certificate")
        c.wait_for("the revocation follows", lambda: not certificate_logs_in(west))
        assert logs_in(west, "app")


def test_a_reversal_brings_a_changed_password_back():
    with secure_pair(EXPORTS_USERS, EXPORTS_USERS) as (east, west):
        secure.create_user(east, "app")
        west.on_cluster("link", "create", "east", "--users")
        c.wait_for("the user is copied", lambda: "app" in users_of(west))
        west.on_cluster("link", "promote", "east", "--yes", "--quiet-for=0")
        set_password(west, "app", "the second password")
        secure.create_user(west, "later")

        east.on_cluster("link", "reverse", "west", "--users", "--yes")
        c.wait_for("a new user comes back", lambda: "later" in users_of(east))
        assert logs_in(east, "app", "the second password")
        assert not logs_in(east, "app")


@pytest.mark.parametrize("is_current", [True, False], ids=["whole_queue", "queue_as_offset"])
def test_a_queue_follows_its_source(is_current):
    """A source that serves no state, such as Kafka, shows only the offset of the first unfinished job."""
    old = c.Cluster(1)
    address = old.env["STRANDLOG_ADVERTISE_KAFKA"] = f"127.0.0.1:{old.base + 99}"
    with contextlib.closing(Door([], address, old.kafka_servers)) as door, old, with_sources(1) as new:
        if not is_current:
            door.tell("replace", "link.serves.state", "link.serves.other")

        def await_queue(holds):
            def is_copied():
                done = new.on_cluster("queue", "describe", "q", "-o", "json", code=None)
                return done.returncode == 0 and holds(json.loads(done.stdout))

            c.wait_for("the queue is copied", is_copied)

        old.on_cluster("topic", "create", "t")
        old.on_cluster("queue", "create", "q", "--topic=t", "--max-deliveries=1")
        web.produce(old, "t", b"1\n2\n")
        work(old, "q", "false")
        old.on_cluster("queue", "pause", "q")
        add_source(new, "old", address)
        new.on_cluster("link", "create", "old")
        await_copy(old, new, "t")
        await_queue(lambda queue: queue["paused"] and queue["waiting"] == 0)
        old.on_cluster("queue", "resume", "q")
        await_queue(lambda queue: not queue["paused"])
        old.on_cluster("queue", "redrive", "q")
        await_queue(lambda queue: queue["waiting"] == 2)

        work(old, "q", '[ "$(cat)" = 2 ]')
        old.on_cluster("queue", "redrive", "q")
        preview = new.on_cluster("link", "promote", "old").stdout
        if is_current:
            assert b"would repeat" not in preview
        else:
            assert b"q would repeat up to 1 finished job" in preview
            assert work(old, "q") == [b"1"]
        new.on_cluster("link", "promote", "old", "--yes", "--quiet-for=0")
        assert work(new, "q") == ([b"1"] if is_current else [])


def test_a_dead_job_is_redriven_once_after_a_promotion():
    with c.Cluster(1) as old, with_sources(1) as new:
        old.on_cluster("topic", "create", "t")
        old.on_cluster("queue", "create", "q", "--topic=t", "--max-deliveries=1", "--dead-letter-topic=dead")
        web.produce(old, "t", b"1\n")
        work(old, "q", "false")
        c.wait_for("the letter is written", lambda: old.on_cluster("cat", "dead").stdout)
        add_source(new, "old", old.kafka_servers)
        new.on_cluster("link", "create", "old")
        new.on_cluster("link", "promote", "old", "--yes", "--quiet-for=0")

        new.on_cluster("queue", "redrive", "q")

        assert work(new, "q") == [b"1"]


def test_migrate_asks_for_a_missing_right_before_it_asks_to_stop_the_clients():
    with with_sources(1, secure=True) as old, with_sources(1, secure=True) as new:
        old.on_cluster("topic", "create", "t")
        secure.create_user(old, "mover", "read,describe-configs --topic=*")
        add_source(new, "old", secure.kafka_settings(old, "mover"))
        new.on_cluster("link", "create", "old")
        new.on_cluster("link", "verify", "old")

        done = new.on_cluster("migrate", "old", "--yes", "--wait-timeout=5s", code=None)

        assert done.returncode != 0
        assert b"stop the source's" not in done.stderr + done.stdout
        assert b"the source may hide groups" in done.stderr


def test_a_stopped_topic_does_not_keep_a_broker_from_restarting():
    with c.Cluster(1) as old, with_sources() as new:
        old.on_cluster("topic", "create", "t")
        web.produce(old, "t", b"1\n")
        add_source(new, "old", old.kafka_servers)
        new.on_cluster("link", "create", "old")
        await_copy(old, new, "t")
        old.on_cluster("topic", "delete", "t")
        c.wait_for("health names it", lambda: b"was deleted" in new.on_cluster("health", code=None).stdout)
        for broker in "123":
            assert new.on_cluster("health", "--if-stop", broker, code=None).returncode == 0


def test_a_store_with_a_legacy_cipher_is_named():
    with with_sources(1) as k:
        pem = pki.write(k, "ca.pem", pki.Certificate("CN=authority").pem)
        words = f"openssl pkcs12 -export -legacy -nokeys -passout pass:x -in {pem} -out {k.work}/ca.p12"
        subprocess.run(words.split(), check=True, timeout=c.DEADLINE)
        store = {"ssl.truststore.location": "ca.p12", "ssl.truststore.password": "x"}
        add_source(k, "old", {"bootstrap.servers": k.kafka_servers, "security.protocol": "SSL"} | store)
        done = k.on_cluster("link", "create", "old", code=CONFLICT)
        assert b"legacy cipher" in done.stdout + done.stderr


def test_a_copy_pauses_at_the_disk_budget_and_deletes_nothing():
    limits = {"disk.budget": "16MiB", "segment.bytes": "1MiB", "link.max.bytes.per.second": "8MiB"}
    with c.Cluster(1) as old, with_sources(1, limits | {"retention.check.interval": "200ms"}) as new:
        for k, topic, megabytes in ((old, "copied", 48), (new, "own", 4)):
            k.on_cluster("topic", "create", topic)
            web.produce(k, topic, (b"x" * 1023 + b"\n") * 1024 * megabytes, "-z", "none")
        add_source(new, "old", old.kafka_servers)
        says(new, "the copy needs about", "link", "create", "old")
        c.wait_for("the pause", lambda: "paused" in new.json("link", "status", "old")["problems"][0])
        same([new.partitions(topic)[0]["start"] for topic in ("own", "copied")], [0, 0])
        with wire.Connection(old, 1) as connection:
            connection.delete_records("copied", 47 * 1024 + 7)
        await_copy(old, new, "copied")


def lose_a_copied_record(source, copy, *configs):
    """Leaves the copy paused, and the source recovered from a survivor whose log is empty."""
    source.on_cluster("topic", "create", "t", *configs)
    c.wait_for("all have it", lambda: source.has_whole_log("t", 1, 2, 3))
    add_source(copy, "main", source.kafka_servers)
    copy.on_cluster("link", "create", "main")
    source.dev("stop", 3)
    web.produce(source, "t", b"only copy\n", "--key=k")
    await_copy(source, copy, "t")
    copy.dev("pause", 1)
    for action in ("kill", "wipe"):
        source.dev(action, 1, 2)
    state_steps.recover(source)


def require_stopped_with_the_record(copy):
    def outcome():
        done = copy.on_cluster("link", "status", "main", code=None)
        (partition,) = copy.partitions("t")
        return b"save" in done.stdout + done.stderr or partition["start"] or partition["end"] > 1

    c.wait_for("the link has noticed it", outcome)
    same([(one["start"], one["end"]) for one in copy.partitions("t")], [(0, 1)])
    copy.on_cluster("link", "failover", "main", "--yes")
    same(copy.on_cluster("cat", "t").stdout, b"only copy\n")


def test_a_copy_keeps_the_records_that_a_forced_recovery_of_its_source_has_lost():
    """Retention removes the recovery's gap before the link sees it."""
    with c.Cluster(3, {"retention.check.interval": "200ms"}) as source, with_sources(1) as copy:
        lose_a_copied_record(source, copy)
        source.on_cluster("topic", "set", "t", "retention.ms=1s", "--yes")
        c.wait_for("the gap is deleted", lambda: source.partitions("t")[0]["start"])
        source.on_cluster("topic", "set", "t", "retention.ms=7d")
        copy.dev("resume", 1)
        require_stopped_with_the_record(copy)


def test_a_compacted_copy_does_not_take_the_gap_of_a_recovery_for_a_hole():
    with c.Cluster(3) as source, with_sources(1) as copy:
        lose_a_copied_record(source, copy, "--config=cleanup.policy=compact")
        copy.dev("resume", 1)
        require_stopped_with_the_record(copy)


def test_a_recovery_plan_knows_of_a_promotion_that_the_survivor_has_missed():
    with directory() as (_, archive), c.Cluster(1) as source, with_sources(3, archive) as copy:
        web.produce(source, "t", b"copied\n", "--create")
        add_source(copy, "main", source.kafka_servers)
        copy.on_cluster("link", "create", "main")
        await_copy(source, copy, "t")
        c.wait_for("all have it", lambda: copy.has_whole_log("t", 1, 2, 3))
        copy.dev("stop", 3)
        copy.on_cluster("link", "promote", "main", "--yes", "--quiet-for=0")
        web.produce(copy, "t", b"own\n")
        copy.on_cluster("backup", "create")
        for action in ("kill", "wipe"):
            copy.dev(action, 1, 2)
        _, effects = state_steps.recover(copy)
        same([one for one in effects if "link main" in json.dumps(one)], [])
        web.produce(copy, "t", b"later\n")
        same(copy.on_cluster("cat", "t", code=PARTIAL).stdout, b"copied\nown\nlater\n")


if __name__ == "__main__":
    cases.main(__file__)
