"""Events of brokers, as the command lists and follows them."""
import json
import os
import re
import signal
import subprocess

import cases
import cluster as c
import pytest
from command_line import k, run, same

pytestmark = pytest.mark.usefixtures("command_cluster")


def test_events_of_all_brokers_are_listed_once_by_time():
    events = run("events", "-o", "json").json()
    same(sorted(e["broker"] for e in events if e["event"] == "started"), [1, 2, 3])
    same([e["time"] for e in events], sorted(e["time"] for e in events))
    same(run("events", "--since", "@2999-01-01", "-o", "json").json(), [])
    run("events", "--since", "soon", code=2)
    names = (k.server(1), k.server(1).replace("127.0.0.1", "localhost"))
    same(run("events", *names, "-o", "names").out.split().count(b"started"), 1)
    run("events", k.server(1), "nowhere", code=2)
    run("events", "127.0.0.1:1", "--timeout", "200ms", code=4)


def test_events_are_followed_through_a_wipe():
    with c.Cluster() as own, open(own.path("followed"), "wb") as out:
        own.on_cluster("topic", "create", "t", "-p", "2")
        follower = own.launch("-s", own.servers, "events", "--follow", "-o", "jsonl", stdout=out,
                              stderr=subprocess.DEVNULL)

        def fields_of(name):
            with open(out.name) as lines:
                events = [json.loads(line) for line in lines if line.endswith("\n")]
            return [e["fields"] for e in events if (e["broker"], e["event"]) == (2, name)]

        first, = c.wait_for("its start is shown", lambda: fields_of("started"))
        own.dev("kill", 2)
        own.on_cluster("events", "--timeout", "2s", code=7)
        own.dev("wipe", 2)
        own.dev("start", 2)
        c.wait_for("its replicas are shown", lambda: len(fields_of("move-done")) >= 3)
        follower.send_signal(signal.SIGINT)
        same(follower.wait(c.DEADLINE), 130)
        same(sorted(one["partition"] for one in fields_of("move-done")), ["__catalog/0", "t/0", "t/1"])
        same([one["was"] for one in fields_of("wiped")], [first["store"]])
        same(own.counters(2)["events_move_done_total"], 3)


def test_every_event_is_documented():
    def names_in(path, pattern):
        with open(os.path.join(c.ROOT, path)) as text:
            return sorted(re.findall(pattern, text.read(), re.M))

    kinds = names_in("broker/common/event_kinds.h", r'"([a-z-]+)",\s+LogLevel::k(\w+)')
    c.require(kinds, "no kinds were found")
    same(names_in("docs/reference/events.md", r"^\| `([a-z-]+)` \| (\w+) "),
         [(name, level.lower()) for name, level in kinds])


if __name__ == "__main__":
    cases.main(__file__)
