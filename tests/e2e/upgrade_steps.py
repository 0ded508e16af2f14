"""A link that an earlier release begins, and that today's programs continue."""

import os

import cluster as c
from link_steps import add_source, await_copy
from queue_steps import counts, work_until


def start_linked(k, *flags, programs=c.BIN):
    """Anonymous clients can manage ACLs in the mode prepare."""
    if not os.path.exists(k.path("keys")):
        k.run("security", "init", k.path("keys"), "-n", "1")
    security = ("--security.mode=prepare", f"--security.dir={k.path('keys/broker-1')}")
    links = (f"--listen.kafka={k.kafka_servers}", f"--link.sources.dir={k.work}")
    k.start(1, *flags, *security, *links, programs=programs)
    k.wait_healthy()


def await_state(source, standby, offset, users=("kept", "revoked")):
    await_copy(source, standby, "t")
    c.wait_for("the group", lambda: standby.on_cluster("offsets", "get", "g", code=None).returncode == 0)
    c.wait_for("the offset", lambda: standby.json("offsets", "get", "g")[0]["offset"] == offset)
    c.wait_for("the ACLs", lambda: {acl["user"] for acl in standby.json("acl", "list")} == set(users))


def begin_link(source, standby):
    source.on_cluster("topic", "create", "t", "--config=max.message.bytes=500000", "--config=retention.ms=-1")
    source.on_cluster("queue", "create", "q", "--topic=t")
    source.produce("t", b"scheduled", "-H", "strandlog-not-before=99999999999999")
    source.produce("t", b"1\n2\n3\n")
    assert work_until(source, "q", b"3") == [b"1", b"2", b"3"]
    source.on_cluster("offsets", "set", "g", "t", "--to=2", "--yes")
    for user in ("kept", "revoked"):
        source.on_cluster("acl", "create", user, "read", "--topic=t")
    add_source(standby, "source", source.kafka_servers)
    standby.on_cluster("link", "create", "source", "--acls")
    await_state(source, standby, 2)
    c.wait_for("the queue is copied", lambda: standby.json("queue", "list"))


def advance_link(source, standby, offset):
    """Call it with 3, and then with 4."""
    source.produce("t", b"%d" % (offset + 1))
    source.on_cluster("offsets", "set", "g", "t", f"--to={offset}", "--yes")
    await_state(source, standby, offset)


def fail_over(source, standby):
    def overrides():
        return {name for name in standby.json("topic", "describe", "t")["settings"] if "link." not in name}

    source.on_cluster("acl", "delete", "revoked", "read", "--topic=t")
    source.on_cluster("acl", "create", "added", "read", "--topic=t")
    await_state(source, standby, 4, ("kept", "added"))
    c.wait_for("copied defaults go", lambda: overrides() == {"max.message.bytes", "retention.ms"})
    assert work_until(source, "q", b"5") == [b"4", b"5"]
    source.produce("t", b"open")
    await_copy(source, standby, "t")
    unfinished = {"waiting": 1, "in_flight": 0, "delayed": 1}.items()
    c.wait_for("the jobs follow", lambda: counts(standby).items() >= unfinished)
    source.stop()
    assert standby.json("link", "failover", "source", "--yes")["state"] == "failed-over"
    standby.produce("t", b"new")
    assert work_until(standby, "q", b"new") == [b"open", b"new"]
    assert counts(standby)["delayed"] == 1
