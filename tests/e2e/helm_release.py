"""Runs rendered containers as processes in network namespaces, and a Helm release of them."""

import base64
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
CHART = str(DEPLOY / "helm/strandlog")
CONTAINERFILE = (DEPLOY / "container/Containerfile").read_text()
USER = int(re.search(r"^USER (\d+)", CONTAINERFILE, re.MULTILINE)[1])
IMAGE_ENVIRONMENT = dict(re.findall(r"^ENV (\w+)=(\S+)", CONTAINERFILE, re.MULTILINE))


def output(*command):
    if not shutil.which(command[0]):
        kind = c.Failed if os.environ.get("E2E_NEEDS_TOOLS") else c.Skipped
        raise kind(f"{command[0]} is not installed")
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
        for directory in (root, root / "etc", root / "volume", root / "run"):
            directory.mkdir(exist_ok=True)
        for directory in (root / "volume", root / "run"):
            os.chown(directory, USER, USER)

        def moved(text):
            return (
                text.replace("/etc/strandlog", str(root / "etc"))
                .replace("/var/lib/strandlog", str(root / "volume"))
                .replace("/run/strandlog", str(root / "run"))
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

    def mount_secret(self, host, path, files, mode):
        """Writes the volume as the kubelet does: an update swaps one symbolic link."""
        volume = self.work / str(host) / path.replace("/etc/strandlog", "etc")
        volume.mkdir(parents=True, exist_ok=True)
        version = pathlib.Path(tempfile.mkdtemp(prefix="..", dir=volume))
        version.chmod(0o755)
        for name, content in files.items():
            (version / name).write_bytes(base64.b64decode(content))
            os.chown(version / name, 0, USER)
            (version / name).chmod(mode)
            if not (volume / name).is_symlink():
                (volume / name).symlink_to(f"..data/{name}")
        (volume / "..next").symlink_to(version.name)
        (volume / "..next").replace(volume / "..data")

    def call(self, *command, text="", environment=None):
        process = self.start(
            "client",
            command,
            environment,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        out, errors = process.communicate(text, timeout=c.DEADLINE)
        return process.returncode, out, errors

    def run(self, *command, text="", environment=None):
        code, out, errors = self.call(*command, text=text, environment=environment)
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


PLAINTEXT = "security.allowPlaintext=true"


def render(values, *options, chart=CHART):
    """Without the hooks. helm_upgrade.py runs those."""
    rendered = output("helm", "template", "log", chart, "-n", "prod", "--no-hooks", "--set", values, *options)
    return {one["kind"]: one for one in yaml.safe_load_all(rendered) if one}


class Release:
    """The chart's pods and its job. The name of its service resolves to the first pod."""

    SERVICE = "log-strandlog.prod.svc.cluster.local"
    KEYS = "/var/lib/strandlog/secrets"  # on the host "client"

    def __init__(self, stack, values):
        self.objects = render(values)
        brokers = self.objects["StatefulSet"]
        self.pods = [f"{brokers['metadata']['name']}-{i}" for i in range(brokers["spec"]["replicas"])]
        self.domain = f"{brokers['spec']['serviceName']}.prod.svc.cluster.local"
        self.names = [f"{name}.{self.domain}" for name in self.pods]
        self.ports = {port["name"]: port["containerPort"] for port in self.container("StatefulSet")["ports"]}
        self.world = Containers(stack, [f"{self.names[0]} {self.SERVICE}", *self.names[1:]])
        self.processes = {}
        self.secrets = {}

    def pod(self, kind):
        return self.objects[kind]["spec"]["template"]["spec"]

    def container(self, kind):
        return self.pod(kind)["containers"][0]

    def address(self, i, port):
        return f"{self.names[i]}:{self.ports[port]}"

    def make_keys(self):
        self.change_keys("init", self.KEYS, "--name", f"*.{self.domain},{self.SERVICE}")

    def change_keys(self, *arguments):
        self.world.run("strandlog", "security", *arguments)
        printed = self.world.run(
            "sh", "-s", self.KEYS, "keys", text=(DEPLOY / "helm/make-secrets").read_text()
        )
        self.secrets = {one["metadata"]["name"]: one["data"] for one in yaml.safe_load_all(printed)}
        for i in self.processes:
            self.mount_secrets(i, "StatefulSet")

    def mount_secrets(self, host, kind):
        mounts = {mount["name"]: mount for mount in self.container(kind).get("volumeMounts", [])}
        for volume in self.pod(kind).get("volumes", []):
            if secret := volume.get("secret"):
                mount = mounts[volume["name"]]
                c.require("subPath" not in mount, str(mount))
                files = self.secrets[secret["secretName"]]
                c.require("ca.key" not in files, f"the {kind} mounts ca.key")
                c.require(("admin.key" in files) == (kind == "Job"), "only the job must mount admin.key")
                self.world.mount_secret(host, mount["mountPath"], files, secret["defaultMode"])

    def start(self, i):
        self.mount_secrets(i, "StatefulSet")
        container = self.container("StatefulSet")
        self.processes[i] = self.world.start(
            i,
            container["command"] + container["args"],
            {one["name"]: one.get("value", "") for one in container["env"]} | {"POD_NAME": self.pods[i]},
            self.objects["ConfigMap"]["data"]["strandlogd.conf"],
        )

    def passes(self, i, probe):
        target = self.container("StatefulSet")[probe]["httpGet"]
        return self.world.probe(self.names[i], self.ports[target["port"]], target["path"])

    def run_job(self):
        self.mount_secrets("client", "Job")
        job = self.container("Job")
        environment = {one["name"]: one["value"] for one in job.get("env", [])}
        print("   " + self.world.run(*job["command"], *job["args"], environment=environment).strip())

    def install(self):
        for i in range(len(self.pods)):
            self.start(i)
        c.wait_for("the pods are live", lambda: all(self.passes(i, "livenessProbe") for i in self.processes))
        c.require(not self.passes(0, "readinessProbe"), "a broker initialized the cluster by itself")
        self.run_job()

    def roll(self, wiped=None):
        """A rolling update, in which the pod `wiped` loses its volume."""
        for i in reversed(range(len(self.pods))):
            self.processes[i].terminate()
            c.require(self.processes[i].wait(timeout=c.DEADLINE) == 0, "SIGTERM did not reach the broker")
            if i == wiped:
                shutil.rmtree(self.world.work / f"{i}/volume")
            self.start(i)
            c.wait_for(f"{self.pods[i]} is ready", lambda i=i: self.passes(i, "readinessProbe"))
        self.run_job()

    def as_admin(self, *arguments, text=""):
        options = ("-s", self.address(0, "native"), "--key-file", f"{self.KEYS}/admin.key")
        return self.world.run("strandlog", *options, *arguments, text=text)

    def require_secure(self):
        """Only the administrator reads the record."""
        c.require(self.as_admin("cat", "t") == "hello\n", "the record is gone")
        kcat = ("kcat", "-F", f"{self.KEYS}/admin.kcat.conf", "-b", f"{self.SERVICE}:{self.ports['kafka']}")
        kcat += ("-X", f"ssl.ca.location={self.KEYS}/ca.pem")
        c.require(self.world.run(*kcat, "-C", "-t", "t", "-e", "-q") == "hello\n", "kcat read something else")
        code, out, _ = self.world.call("strandlog", "-s", self.address(0, "native"), "cat", "t")
        c.require(code != 0 and not out, "a client without a key was served")
        c.require(not self.world.probe(self.names[0], self.ports["http"], "/api/v1/topics"), "an open API")

    def certificate_expiry(self, i):
        """From /metrics, which must be open."""
        url = f"http://{self.address(i, 'http')}/metrics"
        script = f"import urllib.request; print(urllib.request.urlopen('{url}', timeout=5).read().decode())"
        page = self.world.run("/usr/bin/python3", "-c", script)
        return float(re.search(r"^strandlog_tls_certificate_expiry_seconds (\S+)", page, re.MULTILINE)[1])
