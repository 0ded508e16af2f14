#!/usr/bin/python3
"""The files in deploy/, without a container engine. tools/test-deploy runs this, as root.

Each container's rendered command and environment run as a plain process, in a network namespace of its
own and as the image's user. Volumes become directories, and a hosts file stands in for DNS.
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import cluster as c
import netns
import yaml

DEPLOY = pathlib.Path(c.ROOT, "deploy")
CONTAINERFILE = (DEPLOY / "container/Containerfile").read_text()
USER = int(re.search(r"^USER (\d+)", CONTAINERFILE, re.MULTILINE)[1])
IMAGE_ENVIRONMENT = dict(re.findall(r"^ENV (\w+)=(\S+)", CONTAINERFILE, re.MULTILINE))
ENTRYPOINT = json.loads(re.search(r"^ENTRYPOINT (.*)", CONTAINERFILE, re.MULTILINE)[1])


def output(*command):
    if not shutil.which(command[0]):
        raise c.Skipped(f"{command[0]} is not installed")
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    c.require(done.returncode == 0, f"{command}: exit {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout + done.stderr


class Containers:
    """`names` are the brokers' DNS names. One more host, "client", runs everything else."""

    def __init__(self, stack, names):
        self.work = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp")))
        self.work.chmod(0o755)
        self.net = stack.enter_context(netns.Net([*range(len(names)), "client"]))
        (self.work / "hosts").write_text(
            "".join(f"{self.net.address(i)} {name}\n" for i, name in enumerate(names))
        )
        for program in ("strandlog", "strandlogd"):
            shutil.copy(os.path.join(c.BIN, program), self.work)

    def start(self, host, command, environment=None, config="", **more):
        root = self.work / str(host)
        for directory in (root, root / "etc", root / "volume"):
            directory.mkdir(exist_ok=True)
        os.chown(root / "volume", USER, USER)

        def moved(text):
            return text.replace("/etc/strandlog", str(root / "etc")).replace(
                "/var/lib/strandlog", str(root / "volume")
            )

        (root / "etc/strandlogd.conf").write_text(moved(config))
        variables = {
            name: moved(value) for name, value in {**IMAGE_ENVIRONMENT, **(environment or {})}.items()
        }
        variables["PATH"] = f"{self.work}:/usr/sbin:/usr/bin:/bin"
        # `ip netns exec` also makes a mount namespace.
        enter = f"mount --bind {self.work}/hosts /etc/hosts && "
        enter += f'exec setpriv --reuid {USER} --regid {USER} --clear-groups "$@"'
        more.setdefault("stderr", subprocess.DEVNULL)
        return subprocess.Popen(
            [*self.net.inside(host), "sh", "-c", enter, "sh", *map(moved, command)], env=variables, **more
        )

    def call(self, *command, text=""):
        process = self.start(
            "client",
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        out, errors = process.communicate(text, timeout=c.DEADLINE)
        return process.returncode, out, errors

    def run(self, *command, text=""):
        code, out, errors = self.call(*command, text=text)
        c.require(code == 0, f"{command}: exit {code}\n{errors}")
        return out

    def probe(self, name, port, path):
        script = f"import urllib.request; urllib.request.urlopen('http://{name}:{port}{path}', timeout=5)"
        return self.call("/usr/bin/python3", "-c", script)[0] == 0

    def require_round_trip(self, native, kafka):
        self.run("strandlog", "-s", native, "produce", "t", "--create", text="hello\n")
        c.require(
            self.run("kcat", "-b", kafka, "-C", "-t", "t", "-e", "-q") == "hello\n",
            "kcat read something else",
        )


def the_helm_chart_runs():
    chart = str(DEPLOY / "helm/strandlog")
    print("   " + output("helm", "lint", "--strict", chart).splitlines()[-1])
    options = (
        "replicas=6,rackLabel=zone,podMonitor.enabled=true,requireSeparateNodes=false,storage.className=fast"
    )
    c.require("PodMonitor" in output("helm", "template", "log", chart, "--set", options), "no PodMonitor")
    rendered = output("helm", "template", "log", chart, "--namespace", "prod")
    objects = {one["kind"]: one for one in yaml.safe_load_all(rendered) if one}
    c.require(objects["PodDisruptionBudget"]["spec"]["maxUnavailable"] == 1, "the disruption budget")
    brokers = objects["StatefulSet"]
    pod = brokers["spec"]["template"]["spec"]
    c.require(pod["securityContext"]["runAsUser"] == USER, "the chart and the image name different users")
    container = pod["containers"][0]
    job = objects["Job"]["spec"]["template"]["spec"]["containers"][0]
    pods = [f"{brokers['metadata']['name']}-{i}" for i in range(brokers["spec"]["replicas"])]
    names = [f"{name}.{brokers['spec']['serviceName']}.prod.svc.cluster.local" for name in pods]
    ports = {port["name"]: port["containerPort"] for port in container["ports"]}
    with contextlib.ExitStack() as stack:
        world = Containers(stack, names)

        def start(i):
            return world.start(
                i,
                container["command"] + container["args"],
                {"POD_NAME": pods[i]},
                objects["ConfigMap"]["data"]["strandlogd.conf"],
            )

        def passes(i, probe):
            target = container[probe]["httpGet"]
            return world.probe(names[i], ports[target["port"]], target["path"])

        processes = [start(i) for i in range(len(pods))]
        c.wait_for("the pods are live", lambda: all(passes(i, "livenessProbe") for i in range(len(pods))))
        c.require(not passes(0, "readinessProbe"), "a broker initialized the cluster by itself")
        print("   " + world.run(*job["command"], *job["args"]).strip())
        world.require_round_trip(f"{names[0]}:{ports['native']}", f"{names[1]}:{ports['kafka']}")
        for i in reversed(range(len(pods))):  # a rolling update, in which the first pod loses its volume
            processes[i].terminate()
            c.require(processes[i].wait(timeout=c.DEADLINE) == 0, "SIGTERM did not reach the broker")
            if i == 0:
                shutil.rmtree(world.work / "0/volume")
            processes[i] = start(i)
            c.wait_for(f"{pods[i]} is ready", lambda i=i: passes(i, "readinessProbe"))
        print("   " + world.run(*job["command"], *job["args"]).strip())
        c.require(
            world.run("strandlog", "-s", f"{names[0]}:{ports['native']}", "cat", "t") == "hello\n",
            "the record is gone",
        )


def the_compose_file_runs():
    rendered = output(
        "docker-compose", "-f", str(DEPLOY / "container/compose.yaml"), "--env-file", os.devnull, "config"
    )
    services = yaml.safe_load(rendered)["services"]
    init = services.pop("init")
    with contextlib.ExitStack() as stack:
        world = Containers(stack, list(services))
        for i, service in enumerate(services.values()):
            world.start(i, ENTRYPOINT, service["environment"])
        print("   " + world.run(*init["entrypoint"], *init["command"]).strip())
        world.require_round_trip("broker-1:7400", "broker-1:19092")
        c.require(world.probe("broker-2", 7402, "/api/v1/topics/t"), "the API does not respond")


def the_systemd_unit_is_valid():
    with tempfile.TemporaryDirectory() as directory:
        unit = pathlib.Path(directory, "strandlog.service")
        unit.write_text(
            (DEPLOY / "debian/strandlog.service")
            .read_text()
            .replace("/usr/bin/strandlogd", f"{c.BIN}/strandlogd")
        )
        findings = output("systemd-analyze", "verify", "--man=no", str(unit))
        c.require(unit.name not in findings, findings)
        print(
            "   "
            + output(
                "systemd-analyze", "security", "--offline=yes", "--threshold=25", str(unit)
            ).splitlines()[-1]
        )


if __name__ == "__main__":
    c.main(
        {row.__name__: row for row in (the_helm_chart_runs, the_compose_file_runs, the_systemd_unit_is_valid)}
    )
