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
from helm_release import CHART, PLAINTEXT, USER, Release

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
        if container["name"] in ("updater", "strategy", "keys"):
            token = self.plane.run("kubectl create token", pod["spec"]["serviceAccountName"])
            (self.plane.folder / "token").write_text(token)
            environment |= ADDRESS | {"ACCOUNT_DIR": str(self.plane.folder)}
            shutil.rmtree(self.world.work / "client/run", ignore_errors=True)
        mounts = {one["name"]: one["mountPath"] for one in container.get("volumeMounts", [])}
        for volume in pod["spec"].get("volumes", []):
            if (secret := volume.get("secret")) and "items" not in secret:
                files = self.plane.get(f"secret {secret['secretName']}")["data"]
                self.world.mount_secret(host, mounts[volume["name"]], files, secret["defaultMode"])
        if host in self.wiped:
            self.wiped.remove(host)
            shutil.rmtree(self.world.work / f"{host}/volume")
        config = (
            "" if host == "client" else self.plane.get("configmap log-strandlog")["data"]["strandlogd.conf"]
        )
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
            elif pod["spec"]["restartPolicy"] == "Never" and self.processes[name].poll():
                self.set_status(name, {"phase": "Failed"})
        time.sleep(1)

    def run_until(self, what, condition):
        c.wait_for(what, lambda: self.sync() or condition(), deadline=180)

    def run_for(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.sync()


def run_helm(kubelet, command, *more):
    with concurrent.futures.ThreadPoolExecutor() as background:
        helm = background.submit(kubelet.plane.call, f"helm {command}", *more)
        kubelet.run_until("helm returns", helm.done)
        return helm.result()


def test_a_new_release_makes_its_keys_once_and_admits_nobody_without_them():
    with contextlib.ExitStack() as stack:
        release = Release(stack, "replicas=3")
        plane = ControlPlane(release.world)
        kubelet = Kubelet(release, plane)
        installed = run_helm(kubelet, "install log", CHART)
        c.require(installed.returncode == 0, installed.stderr)
        kubelet.run_until("the release is ready", lambda: kubelet.is_updated)

        (download,) = (line for line in installed.stdout.splitlines() if "jsonpath" in line)
        folder = release.world.work / "client/volume"
        plane.run("sh -c", f"cd {folder} && {download} && chown -R {USER} secrets")
        release.as_admin("produce", "t", "--create", text="hello\n")
        release.require_secure()

        keys = plane.get("secret log-strandlog-keys")["data"]
        c.same(run_helm(kubelet, "upgrade log", CHART, "--set", "external.port=9095").returncode, 0)
        c.same(plane.get("secret log-strandlog-keys")["data"], keys)


def test_a_plaintext_release_of_0_5_0_is_upgraded_only_with_consent(tmp_path, capfd):
    old = subprocess.run(
        ["git", "-C", c.ROOT, "archive", "2711fe19", "deploy/helm"], capture_output=True, check=True
    )
    subprocess.run(["tar", "-xC", tmp_path], input=old.stdout, check=True)
    with contextlib.ExitStack() as stack:
        release = Release(stack, PLAINTEXT)
        kubelet = Kubelet(release, ControlPlane(release.world))
        c.same(run_helm(kubelet, "install log", f"{tmp_path}/deploy/helm/strandlog").returncode, 0)
        kubelet.run_until("the release is ready", lambda: kubelet.is_updated)
        release.world.require_round_trip(release.address(0, "native"), release.address(1, "kafka"))

        c.require(run_helm(kubelet, "upgrade log --reuse-values", CHART).returncode != 0, "no consent")
        said = capfd.readouterr().err
        c.require("security.allowPlaintext=true" in said and "security.mode=prepare" in said, said)
        key = "--from-literal=broker-3.broker.key=x"
        kubelet.plane.run("kubectl create secret generic log-strandlog-keys", key)
        c.require(run_helm(kubelet, "upgrade log --reuse-values", CHART).returncode != 0, "no steps")
        c.same(kubelet.stopped, [])
        c.same(run_helm(kubelet, "upgrade log --reuse-values --set", PLAINTEXT, CHART).returncode, 0)
        kubelet.run_for(5)
        kubelet.run_until("the upgrade ends", lambda: kubelet.is_updated)
        c.same(release.world.run("strandlog", "-s", release.address(0, "native"), "cat", "t"), "hello\n")


def test_an_upgrade_stops_no_broker_while_another_is_down_or_rebuilding():
    with contextlib.ExitStack() as stack:
        release = Release(stack, "replicas=3")
        plane = ControlPlane(release.world)
        kubelet = Kubelet(release, plane)
        background = concurrent.futures.ThreadPoolExecutor()
        strandlog = ("strandlog", "-s", release.address(0, "native"))

        def upgrade(values):
            kubelet.stopped.clear()
            values += f",{PLAINTEXT},settings.restore.max.bytes.per.second=1MiB"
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
