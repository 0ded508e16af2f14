#!/usr/bin/env python3
"""`helm upgrade` with a real control plane and real brokers. tools/test-deploy runs this."""

import concurrent.futures
import contextlib
import json
import os
import shutil
import signal
import subprocess
import time

import cases
import cluster as c
import pytest
from control_plane import ADDRESS, ControlPlane
from helm_release import CHART, Release

pytestmark = pytest.mark.standalone


class Kubelet:
    """Stands in for the scheduler and the kubelets: runs each pod as a process, and reports its status."""

    def __init__(self, release, plane):
        self.world, self.plane = release.world, plane
        self.processes, self.statuses = {}, {}  # by the pod's name
        self.stopped = []  # the ordinals of the brokers whose pods were deleted
        self.silent = set()  # ordinals on a failed node, whose last status stays
        self.wiped = set()  # ordinals that next start with an empty volume
        self.is_updated = False

    def start(self, pod, host):
        name, container = pod["metadata"]["name"], pod["spec"]["containers"][0]
        binding = {
            "apiVersion": "v1",
            "kind": "Binding",
            "metadata": {"name": name},
            "target": {"name": "node"},
        }
        self.plane.run("kubectl create -f -", document=binding)
        environment = {one["name"]: one.get("value") for one in container.get("env", [])}
        environment |= {"POD_NAME": name, "NODE_IP": self.world.net.address(host)}
        if container["name"] in ("updater", "strategy"):
            token = self.plane.run("kubectl create token", pod["spec"]["serviceAccountName"])
            (self.plane.folder / "token").write_text(token)
            environment |= ADDRESS | {"ACCOUNT_DIR": str(self.plane.folder)}
            shutil.rmtree(self.world.work / "client/run", ignore_errors=True)
        if host in self.wiped:
            self.wiped.remove(host)
            shutil.rmtree(self.world.work / f"{host}/volume")
        config = self.plane.get("configmap log-strandlog")["data"]["strandlogd.conf"]
        errors = None if host == "client" else subprocess.DEVNULL
        command = container["command"] + container["args"]
        self.processes[name] = self.world.start(host, command, environment, config, stderr=errors)

    def readiness(self, ordinal):
        url = f"http://{self.world.net.address(ordinal)}:7402/health/ready"
        return self.world.call("curl", "-s", "-m", "1", url)[1].strip()

    def report(self, name, container, host):
        if host == "client":
            is_ready = self.is_updated = (
                self.world.call(*container["readinessProbe"]["exec"]["command"])[0] == 0
            )
        else:
            is_ready = self.readiness(host) == "ready"
        runs = self.processes[name].poll() is None
        state = {"running": {}} if runs else {"waiting": {"reason": "CrashLoopBackOff"}}
        status = {
            "phase": "Running",
            "podIP": self.world.net.address(host),
            "conditions": [{"type": "Ready", "status": str(is_ready)}],
            "containerStatuses": [{"name": container["name"], "state": state}],
        }
        self.set_status(name, status)

    def set_status(self, name, status):
        if status != self.statuses.get(name):
            self.plane.run(
                f"kubectl patch pod {name} --subresource status --type merge -p",
                json.dumps({"status": status}),
            )
            self.statuses[name] = status

    def stop(self, name, host):
        process = self.processes.pop(name)
        if host != "client":
            others = [self.readiness(other) for other in range(3) if other != host]
            c.require(process.poll() is not None or others == ["ready"] * 2, f"{name} stops beside {others}")
            self.stopped.append(host)
        process.terminate()
        process.wait(timeout=c.DEADLINE)
        self.statuses.pop(name, None)
        self.plane.run(f"kubectl delete pod {name} --force --wait=false")

    def sync(self):
        self.is_updated = False
        for pod in self.plane.get("pods")["items"]:
            name, container = pod["metadata"]["name"], pod["spec"]["containers"][0]
            host = int(name[-1]) if container["name"] == "broker" else "client"
            if host in self.silent:
                continue
            if "deletionTimestamp" in pod["metadata"]:
                if name in self.processes:
                    self.stop(name, host)
            elif name not in self.processes:
                self.start(pod, host)
            elif pod["spec"]["restartPolicy"] == "Always":
                self.report(name, container, host)
            elif pod["status"]["phase"] == "Pending" and self.processes[name].poll() == 0:
                self.set_status(name, {"phase": "Succeeded"})
        time.sleep(1)

    def run_until(self, what, condition):
        c.wait_for(what, lambda: self.sync() or condition(), deadline=180)

    def run_for(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.sync()


def test_an_upgrade_stops_no_broker_while_another_is_down_or_rebuilding():
    with contextlib.ExitStack() as stack:
        release = Release(stack, "replicas=3")
        plane = ControlPlane(release.world)
        kubelet = Kubelet(release, plane)
        background = concurrent.futures.ThreadPoolExecutor()
        strandlog = ("strandlog", "-s", release.address(0, "native"))

        def upgrade(values):
            kubelet.stopped.clear()
            values += ",settings.restore.max.bytes.per.second=1MiB"
            helm = background.submit(plane.run, "helm upgrade --install log", CHART, "--set", values)
            kubelet.run_until("helm returns", helm.done)
            helm.result()

        everything = (
            "security.secretName=a,security.tlsSecretName=b,security.clientCaSecretName=c,rackLabel=zone"
        )
        everything += ",external.enabled=true,external.host=log-{id}.example.com"
        plane.run("helm install other -n default", CHART, "--set", everything)

        # The first upgrade adds the updater to a StatefulSet, and corrects a setting that stops all brokers.
        upgrade("updater.enabled=false,settings.memory.budget=much")
        kubelet.run_until("the pods exist", lambda: len(kubelet.statuses) == 3)
        upgrade("replicas=3")
        kubelet.run_until("the release is repaired", lambda: kubelet.is_updated)
        records = "".join(os.urandom(500).hex() + "\n" for _ in range(20_000))
        release.world.run(*strandlog, "produce", "t", "--create", "-z", "none", text=records)

        kubelet.silent.add(0)
        kubelet.processes[release.pods[0]].send_signal(signal.SIGSTOP)
        upgrade("external.enabled=true,external.type=NodePort,external.allowPlaintext=true")
        kubelet.run_for(30)
        c.require(kubelet.stopped == [] and not kubelet.is_updated, kubelet.stopped)

        kubelet.processes[release.pods[0]].kill()
        kubelet.silent.clear()
        kubelet.wiped.add(0)
        kubelet.run_until("broker 1 rebuilds", lambda: "rebuild" in kubelet.readiness(0))
        kubelet.run_until("the upgrade ends", lambda: kubelet.is_updated)
        c.require(kubelet.stopped == [0, 2, 1], kubelet.stopped)
        c.require(release.world.run(*strandlog, "cat", "t") == records, "records are gone")
        node_port = plane.get("service log-strandlog-2-external")["spec"]["ports"][0]["nodePort"]
        metadata = release.world.run("kcat", "-b", f"{release.names[0]}:9094", "-L")
        c.require(f"broker 3 at {release.world.net.address(2)}:{node_port}" in metadata, metadata)


if __name__ == "__main__":
    cases.main(__file__)
