#!/usr/bin/env python3
"""What a service manager needs: notifications, reloads, JSON logs and a repeatable initialization."""

import json
import os
import pathlib
import re
import resource
import signal
import socket
import subprocess

import cases
import cluster as c
import web


def start_by_hand(k, broker, **environment):
    with open(k.path(f"{broker}.log"), "ab") as log:
        command = [
            os.path.join(c.BIN, "strandlogd"),
            "--config",
            os.path.join(k.dir, f"broker-{broker}.conf"),
        ]
        k.started.append(subprocess.Popen(command, env={**k.env, **environment}, stderr=log))
    return k.started[-1]


def test_notifies_and_reloads():
    with c.Cluster(1) as k, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        k.dev("stop", 1)
        manager.bind(k.path("notify"))
        manager.settimeout(c.DEADLINE)
        broker = start_by_hand(k, 1, NOTIFY_SOCKET=k.path("notify"), STRANDLOG_LOG_FORMAT="json")
        c.require(manager.recv(4096) == b"READY=1", "READY=1 is not the first notification")
        while manager.recv(4096) != b"STATUS=ready":
            pass
        config = pathlib.Path(k.dir, "broker-1.conf")
        original = config.read_text()

        def logged(message):
            lines = pathlib.Path(k.path("1.log")).read_text().split("\n")[:-1]
            return [line for line in map(json.loads, lines) if line["message"].startswith(message)]

        config.write_text(original + "max.partitions = 2\nsegment.bytes = 2MiB\nreplace.after = 600s\n")
        broker.send_signal(signal.SIGHUP)
        c.wait_for("the reload", lambda: logged("reloaded the settings"))
        for message, wanted in (
            ("changed a setting", "max.partitions"),
            ("this setting changes only", "segment.bytes"),
        ):
            c.require([line["setting"] for line in logged(message)] == [wanted], f"logged: {logged(message)}")
        config.write_text(original + 'max.partitions = "many\x01"\n')
        broker.send_signal(signal.SIGHUP)
        c.wait_for("the refusal", lambda: logged("cannot reload the settings"))
        create = ("--timeout", "1s", "topic", "create", "t", "-p", "3")
        c.wait_for("max.partitions is 2", lambda: b"at most 2" in k.on_cluster(*create, code=None).stderr)
        broker.terminate()
        while manager.recv(4096) != b"STOPPING=1":
            pass
        c.require(broker.wait(timeout=c.DEADLINE) == 0, "the broker did not stop cleanly")


def test_initializes_only_if_needed():
    with c.Cluster() as k:
        for verb in ("kill", "wipe"):
            for broker in (1, 2, 3):
                k.dev(verb, broker)
        init = ("cluster", "init", "--if-needed", "-s", k.servers, "--timeout", "1s", "-o", "json")
        brokers = {broker: start_by_hand(k, broker) for broker in (1, 2)}
        c.wait_for("a blank broker is live", lambda: web.get(k.http(1) + "/health/live")[0] == 200)
        c.require(not web.is_ready(k, 1), "a blank broker is ready")
        k.run(*init, code=4)  # the absent broker might have data
        runs = [k.launch(*init, "--wait", stdout=subprocess.PIPE) for _ in range(3)]
        brokers[3] = start_by_hand(k, 3)
        outputs = [run.communicate(timeout=c.DEADLINE)[0] for run in runs]
        c.require(all(run.returncode == 0 for run in runs), "a concurrent run failed")
        clusters = {json.loads(output)["cluster"] for output in outputs}
        c.require(len(clusters) == 1, f"several clusters: {clusters}")
        web.produce(k, "t", b"kept\n", "--create")

        brokers[1].kill()
        brokers[1].wait()
        k.dev("wipe", 1)
        for is_running in (False, True):
            if is_running:
                start_by_hand(k, 1)
            again = json.loads(k.run(*init, "--wait").stdout)
            c.require(
                not again["initialized"] and again["cluster"] in clusters, f"it initialized again: {again}"
            )
        c.wait_for("the wiped broker is ready", lambda: web.is_ready(k, 1))
        c.require(k.on_cluster("cat", "t").stdout == b"kept\n", "the record is gone")


def test_a_crash_leaves_a_stack_trace():
    with c.Cluster(1) as k:
        k.dev("stop", 1)
        broker = start_by_hand(k, 1)
        resource.prlimit(broker.pid, resource.RLIMIT_CORE, (0, 0))
        k.tells(1, "started")
        broker.send_signal(signal.SIGSEGV)
        c.require(broker.wait(c.DEADLINE) == -signal.SIGSEGV, "it ended in another way")
        frames = re.findall(r"strandlogd\(\+(\w+)\)", pathlib.Path(k.path("1.log")).read_text())
        lines = subprocess.check_output(["addr2line", "-e", broker.args[0]], input="\n".join(frames).encode())
        c.require(re.search(rb"daemon/main\.cc:\d+", lines), lines)


if __name__ == "__main__":
    cases.main(__file__)
