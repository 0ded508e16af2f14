#!/usr/bin/env python3
"""The files in deploy/, without a container engine. tools/test-deploy runs this, as root.

Each container's rendered command and environment run as a plain process, in a network namespace of its
own and as the image's user. Volumes become directories, and a hosts file stands in for DNS.
"""

import base64
import contextlib
import json
import os
import pathlib
import subprocess
import tempfile

import cases
import cluster as c
import pytest
import yaml
from helm_release import CHART, DEPLOY, PLAINTEXT, USER, Containers, Release, output, render

pytestmark = pytest.mark.standalone


def test_the_helm_chart_runs():
    print("   " + output("helm", "lint", "--strict", CHART).splitlines()[-1])
    options = (
        "replicas=6,rackLabel=zone,podMonitor.enabled=true,requireSeparateNodes=false,storage.className=fast"
    )
    c.require("PodMonitor" in render(f"{options},security.openMetrics=true"), "no PodMonitor")
    with contextlib.ExitStack() as stack:
        release = Release(stack, PLAINTEXT)
        budget = release.objects["PodDisruptionBudget"]
        c.require(budget["spec"]["maxUnavailable"] == 1, "the disruption budget")
        user = release.pod("StatefulSet")["securityContext"]["runAsUser"]
        c.require(user == USER, "the chart and the image name different users")
        release.install()
        release.world.require_round_trip(release.address(0, "native"), release.address(1, "kafka"))
        c.require(release.world.probe(Release.SERVICE, 7402, "/api/v1/topics"), "the service has no API")
        release.roll(wiped=0)
        c.require(
            release.world.run("strandlog", "-s", release.address(0, "native"), "cat", "t") == "hello\n",
            "the record is gone",
        )


def test_the_helm_chart_invites_a_removed_volume_only_after_a_scale_down():
    def members():
        return strandlog("broker", "list", "-o", "names").split()

    def strandlog(*words):
        return release.world.run("strandlog", "-s", release.address(0, "native"), *words)

    with contextlib.ExitStack() as stack:
        release = Release(stack, f"{PLAINTEXT},replicas=4")
        release.install()
        strandlog("broker", "remove", "4", "--wait")
        release.run_job()  # of an upgrade that changes nothing
        release.processes[3].terminate()
        release.processes[3].wait(timeout=c.DEADLINE)
        release.start(3)
        status = ("strandlog", "-s", release.address(3, "native"), "status")
        c.wait_for("it stays removed", lambda: "removed from the cluster" in release.world.call(*status)[1])
        c.require(members() == ["1", "2", "3"], "an unchanged upgrade has invited it")
        for values in ("replicas=3", "replicas=4"):
            release.objects = render(f"{PLAINTEXT},{values}")
            release.run_job()
        c.wait_for("the volume returns", lambda: members() == ["1", "2", "3", "4"])
        c.require(strandlog("events", release.address(3, "native")).count("set-aside") == 1, "not once")


def test_the_updater_passes_a_retired_broker_unless_it_has_stopped_that_one(tmp_path):
    """Runs single steps of the script. Functions stand in for Kubernetes and the brokers."""
    functions = pathlib.Path(CHART, "files/update-brokers").read_text().partition("\nprevious=")[0]

    def step(states, retired):
        pods = "\n".join(f"log-{2 - i} uid 127.0.0.1 {state}" for i, state in enumerate(states))
        doubles = f"""
            list_pods() {{ echo '{pods}'; }}
            bracketed() {{ echo "$1"; }}
            curl() {{ if [[ $* == */health/retired ]]; then echo '{retired}'; fi; }}
            evict() {{ echo -n 'evicted: '; }}
            delete() {{ echo -n 'deleted: '; }}
            step"""
        environment = os.environ | {"NAME": "log", "NAMESPACE": "prod", "STATE_DIR": str(tmp_path)}
        done = subprocess.run(
            ["bash", "-c", functions + doubles], env=environment, capture_output=True, text=True, check=False
        )
        return done.stdout.strip()

    dead = ["outdated ready", "outdated ready", "current absent"]
    c.same(step(dead, retired=""), "waiting for log-0 to be ready")
    c.same(step(dead, retired="1"), "deleted: restarting log-2")
    broken = ["current stopped", "outdated ready", "current absent"]
    c.same(step(broken, retired="1 3"), "waiting for log-2 to be ready")
    c.same(step(["current ready", "outdated ready", "current ready"], ""), "evicted: restarting log-1")
    c.same(step(["current ready", "current ready", "current absent"], "1"), "all brokers are up to date")


def refusal(values):
    done = subprocess.run(
        ["helm", "template", CHART, "--set", values], capture_output=True, text=True, check=False
    )
    c.require(done.returncode != 0, f"{values} was accepted")
    return done.stderr


def test_helm_values_are_checked_and_flattened():
    numbers = '--set-json=settings.a={"b":0.25,"c":604800000,"d":false}'
    objects = render("settings.memory.budget=2GiB,settings.super.users={alice,bob}", numbers)
    lines = set(objects["ConfigMap"]["data"]["strandlogd.conf"].splitlines())
    wanted = {
        "memory.budget = 2GiB",
        "super.users = alice,bob",
        "a.b = 0.25",
        "a.c = 604800000",
        "a.d = false",
    }
    c.require(wanted <= lines and "memory.budget = 1GiB" not in lines, lines)
    for values, cause in (("security.secretname=keys", "secretname"), ("settings.a=1\nb", "pattern")):
        c.require(cause in refusal(values), values)
    mount = "extraVolumeMounts[0].name=x,extraVolumeMounts[0].mountPath=/x"
    pod = template_of(render(f"extraVolumes[0].name=x,extraVolumes[0].secret.secretName=s,{mount}"))["spec"]
    c.require({"name": "x", "secret": {"secretName": "s"}} in pod["volumes"], pod)
    c.require({"name": "x", "mountPath": "/x"} in pod["containers"][0]["volumeMounts"], pod)
    older = "external.enabled=true,external.allowPlaintext=true,external.host=b{id},external.port=null"
    c.require("port=9094" in str(render(older)["StatefulSet"]), "values of an older chart lose a default")
    c.require(
        "NodePort" in refusal(older + ",external.type=NodePort,external.sourceRanges={a}"), "unrestricted"
    )
    jobs = {render(f"image.tag={tag}")["Job"]["metadata"]["name"] for tag in "ab"}
    c.require(len(jobs) == 2, "two images share a job, which cannot be changed")


def template_of(objects, kind="StatefulSet"):
    return objects[kind]["spec"]["template"]


def archive_settings(objects):
    lines = objects["ConfigMap"]["data"]["strandlogd.conf"].splitlines()
    return dict(line.split(" = ", 1) for line in lines if line.startswith("archive."))


def broker_volume(objects, directory, read_only):
    pod = template_of(objects)["spec"]
    (mount,) = (one for one in pod["containers"][0]["volumeMounts"] if one["mountPath"] == directory)
    c.require("subPath" not in mount and mount.get("readOnly", False) == read_only, mount)
    (volume,) = (one for one in pod["volumes"] if one["name"] == mount["name"])
    return volume


def require_mounted(objects, setting, kind, name, key):
    """The setting's file is that key of a Secret or ConfigMap, and no other key is mounted."""
    directory, file = os.path.split(archive_settings(objects)[setting])
    source = broker_volume(objects, directory, read_only=True)[kind]
    wanted = {"defaultMode": 0o440, "items": [{"key": key, "path": file}]}
    c.require(source == wanted | {"secretName" if kind == "secret" else "name": name}, source)


def test_helm_values_give_brokers_an_archive():
    plain = render("replicas=3")
    c.require(not archive_settings(plain), "there is an archive by default")
    older = render("archive=null,restore=null,serviceAccount=null,extraEnv=null")
    c.require(template_of(older) == template_of(plain), "the values of an older chart change the pods")

    wanted = {
        "archive.url": "s3://backups/prod",
        "archive.s3.endpoint": "https://s3.example.com:9000",
        "archive.s3.region": "eu-west-1",
        "archive.s3.addressing": "virtual",
        "archive.s3.encryption": "aws:kms:dsse",
        "archive.s3.kms.key.id": "arn:aws:kms:eu-west-1:111122223333:alias/log",
        "archive.s3.profile": "no",  # not YAML's false
    }
    values = ",".join(f"{name}={value}" for name, value in wanted.items()).replace("kms.key.id", "kmsKeyId")
    output("helm", "lint", "--strict", CHART, "--set", values)
    objects = render(values + ",settings.archive.url=s3://old")
    c.require(archive_settings(objects) == wanted, archive_settings(objects))
    c.require(template_of(objects) != template_of(plain), "a new archive restarts no broker")
    kept = archive_settings(render("settings.archive.url=s3://old,archive.s3.kmsKeyId=k"))
    c.require(kept == {"archive.url": "s3://old", "archive.s3.kms.key.id": "k"}, kept)

    for value, kind, default in (
        ("credentials", "secret", "credentials"),
        ("ca", "secret", "ca.crt"),
        ("ca", "configMap", "ca.crt"),
    ):
        prefix = f"archive.s3.{value}"
        for given, key in (("null", default), ("other", "other")):
            objects = render(f"{prefix}.{kind}Name=s3,{prefix}.key={given},security.secretName=keys")
            require_mounted(objects, f"{prefix}.file", kind, "s3", key)

    claim = "archive.volume.claimName=shared"
    for values, directory in (
        ("archive.url=file:///mnt/archive,archive.volume.mountPath=null", "/mnt/archive"),
        ("archive.url=file:///backups/prod,archive.volume.mountPath=/backups/", "/backups/"),
    ):
        volume = broker_volume(render(f"{claim},{values}"), directory, read_only=False)
        c.require(volume["persistentVolumeClaim"] == {"claimName": "shared"}, volume)

    for values, cause in (
        ("archive.url=backups", "pattern"),
        ("archive.s3.region=a\nb", "pattern"),
        ("archive.s3.addressing=dns", "addressing"),
        ("archive.s3.encryption=aes256", "encryption"),
        ("archive.s3.kmsKeyID=k", "kmsKeyID"),
        ("archive.s3.kmsKeyId=k,archive.s3.encryption=AES256", "needs archive.s3.encryption"),
        ("archive.s3.ca.secretName=a,archive.s3.ca.configMapName=b", "not both"),
        ("archive.url=file:///mnt/archive", "needs archive.volume.claimName"),
        (f"{claim},archive.url=file:///mnt/archive2", "must be in"),
        (f"{claim},archive.url=file:///mnt/archive/../other", "must be in"),
    ):
        c.require(cause in refusal(values), values)


def test_helm_values_give_brokers_an_identity():
    create = "serviceAccount.create=true"
    for values, used, created in (
        ("replicas=3", None, None),
        ("serviceAccount.name=mine", "mine", None),
        (create, "log-strandlog", "log-strandlog"),
        (f"{create},serviceAccount.name=mine", "mine", "mine"),
    ):
        objects = render(f"{values},updater.enabled=false")  # the updater has an account too
        pod = template_of(objects)["spec"]
        c.require(pod.get("serviceAccountName") == used and not pod["automountServiceAccountToken"], values)
        c.require(objects.get("ServiceAccount", {}).get("metadata", {}).get("name") == created, values)

    role = r"serviceAccount.annotations.eks\.amazonaws\.com/role-arn"
    first, second = (render(f"{create},updater.enabled=false,{role}={arn}") for arn in "ab")
    annotations = first["ServiceAccount"]["metadata"]["annotations"]
    c.require(annotations == {"eks.amazonaws.com/role-arn": "a"}, annotations)
    c.require(template_of(first) != template_of(second), "the brokers keep their old role")
    c.require("needs serviceAccount.create" in refusal(f"{role}=a"), "the role is ignored")

    extra = [
        {"name": "A", "value": "1"},
        {"name": "B", "valueFrom": {"secretKeyRef": {"name": "b", "key": "c"}}},
    ]
    values = f"{create},archive.s3.envSecretName=private,archive.s3.credentials.secretName=private"
    objects = render(values, f"--set-json=extraEnv={json.dumps(extra)}")
    broker = template_of(objects)["spec"]["containers"][0]
    c.require(broker["envFrom"] == [{"secretRef": {"name": "private"}}], broker["envFrom"])
    c.require(broker["env"][0]["name"] == "POD_NAME" and broker["env"][-2:] == extra, broker["env"])
    for kind in ("Job", "Deployment"):
        pod = template_of(objects, kind)["spec"]
        shares = "private" in str(pod) or pod.get("serviceAccountName") == "log-strandlog"
        c.require(not shares, f"the {kind} has the brokers' credentials")
    c.require("extraEnv" in refusal("extraEnv[0].value=a"), "a variable has no name")


def test_helm_values_restore_a_backup():
    plain = render("replicas=3")
    (servers,) = template_of(plain, "Job")["spec"]["containers"][0]["args"]
    source, archive, at = "restore.url=s3://old", "0f" * 16, "2026-05-04T10:00:00Z"
    for values, options in (
        (source, []),
        (f"{source},restore.archiveId={archive},restore.at={at}", [f"--archive={archive}", f"--at={at}"]),
    ):
        objects = render(values)
        arguments = template_of(objects, "Job")["spec"]["containers"][0]["args"]
        c.require(arguments == [servers, "--from-backup=s3://old", *options], arguments)
        c.require(template_of(objects) == template_of(plain), "removing the values restarts the brokers")
    for values, cause in (
        (f"restore.at={at}", "need restore.url"),
        (f"restore.archiveId={archive}", "need restore.url"),
        (f"{source},restore.archiveId=0f", "pattern"),
        (f"{source},restore.at=-2h", "absolute time"),
        ("restore.url=file:///mnt/archive", "needs archive.volume.claimName"),
    ):
        c.require(cause in refusal(values), values)


def test_the_secure_helm_chart_runs():
    secure = "security.secretName=keys"
    monitored = f"{secure},podMonitor.enabled=true,podMonitor.loginSecretName=login"
    print("   " + output("helm", "lint", "--strict", CHART, "--set", monitored).splitlines()[-1])
    three, six = render(monitored), render(f"{monitored},replicas=6")
    c.require(
        three["StatefulSet"]["spec"]["template"] == six["StatefulSet"]["spec"]["template"],
        "adding brokers restarts the others",
    )
    c.require("plaintext" not in three["ConfigMap"]["data"]["strandlogd.conf"], "plaintext is allowed")
    scrape = three["PodMonitor"]["spec"]["podMetricsEndpoints"][0]
    c.require(scrape["tlsConfig"]["serverName"] == Release.SERVICE and "basicAuth" in scrape, str(scrape))
    with contextlib.ExitStack() as stack:
        release = Release(stack, f"{secure},security.openMetrics=true")
        release.make_keys()
        release.install()
        release.as_admin("produce", "t", "--create", text="hello\n")
        release.roll(wiped=0)
        before = max(release.certificate_expiry(i) for i in release.processes)
        release.change_keys("renew", release.KEYS, "--days", "1000")
        c.wait_for(
            "the brokers reload the Secret",
            lambda: all(release.certificate_expiry(i) > before for i in release.processes),
        )
        release.require_secure()


def test_the_helm_chart_serves_outside_clients_with_tls_secrets():
    values = "external.enabled=true,external.host=log-{id}.example.com"
    c.require("all rights" in refusal(f"{PLAINTEXT},{values}"), "an open cluster is exposed")
    values += ",security.secretName=keys,security.tlsSecretName=inside,external.tlsSecretName=outside"
    with contextlib.ExitStack() as stack:
        release = Release(stack, values + ",security.clientCaSecretName=inside")
        world = release.world
        with (world.work / "hosts").open("a") as hosts:
            hosts.writelines(f"{world.net.address(i)} log-{i + 1}.example.com\n" for i in range(3))
        release.make_keys()
        for secret, names in (("inside", f"*.{release.domain}"), ("outside", "*.example.com")):
            world.run("strandlog", "security", "init", f"/var/lib/strandlog/{secret}", "--name", names)
            folder = world.work / f"client/volume/{secret}/broker-1"
            release.secrets[secret] = {
                name.replace(".pem", ".crt"): base64.b64encode((folder / name).read_bytes())
                for name in ("tls.pem", "tls.key", "ca.pem")
            }
        release.install()
        release.as_admin("produce", "t", "--create", text="hello\n")
        for secret, address in (
            ("inside", release.address(0, "kafka")),
            ("outside", "log-1.example.com:9094"),
        ):
            kcat = ("kcat", "-F", f"{release.KEYS}/admin.kcat.conf", "-b", address)
            kcat += ("-X", f"ssl.ca.location=/var/lib/strandlog/{secret}/ca.pem")
            c.require(world.run(*kcat, "-C", "-t", "t", "-e", "-q") == "hello\n", f"from {secret}")
            c.require(("log-3.example.com:9094" in world.run(*kcat, "-L")) == (secret == "outside"), secret)


def test_upgrades_secure_the_helm_chart():
    with contextlib.ExitStack() as stack:
        release = Release(stack, PLAINTEXT)
        release.install()
        release.world.require_round_trip(release.address(0, "native"), release.address(1, "kafka"))
        release.make_keys()
        for mode in ("prepare", "switch", "required"):
            release.objects = render(f"security.secretName=keys,security.mode={mode}")
            release.run_job()  # Kubernetes starts it before the first pod is replaced
            release.roll()
        release.require_secure()
        c.require(
            not release.world.probe(release.names[0], release.ports["http"], "/metrics"), "open metrics"
        )


def test_the_helm_chart_is_secure_by_default_and_renders_the_same_each_time():
    config = render("replicas=3")["ConfigMap"]["data"]["strandlogd.conf"]
    c.require("security.dir" in config and "plaintext" not in config, config)
    rendered = output("helm", "template", "log", CHART)
    c.require(rendered == output("helm", "template", "log", CHART), "it has something random")
    c.require(all(one["kind"] != "Secret" for one in yaml.safe_load_all(rendered) if one), "it has a key")


def test_only_a_value_of_its_own_lets_the_helm_chart_drop_security():
    for values, consents in (("replicas=3", False), ("security.allowDowngrade=true", True)):
        c.require(("security.allow.downgrade = true" in str(render(values))) == consents, values)


class Compose:
    """The volume `keys` is that of the host "client", which the brokers see through links."""

    BROKERS = ("broker-1", "broker-2", "broker-3")
    KEYS = "/var/lib/strandlog/secrets"

    def __init__(self, stack):
        self.world = Containers(stack, self.BROKERS)
        self.processes = []
        for host in (0, 1, 2, "client"):
            (self.world.work / str(host)).mkdir()
            (self.world.work / f"{host}/etc-keys").symlink_to(self.world.work / "client/volume")

    def command_of(self, service):
        words = [word.replace("$$", "$") for word in service["entrypoint"] + (service.get("command") or [])]
        return [word.replace("/mnt/strandlog/*", f"{self.world.work}/[012]/volume") for word in words]

    def up(self, security=""):
        """What the service `keys` has said, if it has failed."""
        for process in self.processes:
            process.terminate()
            process.wait(timeout=c.DEADLINE)
        config = ("docker-compose", "-f", str(DEPLOY / "container/compose.yaml"), "config")
        services = yaml.safe_load(output("env", f"SECURITY={security}", *config))["services"]
        keys, init = services["keys"], services["init"]
        code, _, errors = self.world.call(*self.command_of(keys), environment=keys["environment"])
        if code != 0:
            return errors
        brokers = [services[name] for name in self.BROKERS]
        self.processes = [
            self.world.start(i, self.command_of(one), one["environment"]) for i, one in enumerate(brokers)
        ]
        print("   " + self.world.run(*self.command_of(init), environment=init["environment"]).strip())
        return None

    def require_secure(self):
        world = self.world
        kcat = ("kcat", "-F", f"{self.KEYS}/admin.kcat.conf", "-X", f"ssl.ca.location={self.KEYS}/ca.pem")
        c.same(world.run(*kcat, "-b", "broker-1:9092", "-C", "-t", "t", "-e", "-q"), "hello\n")
        for words in (
            ("strandlog", "-s", "broker-1:7400", "cat", "t"),
            ("kcat", "-b", "broker-1:9092", "-L"),
        ):
            c.require(world.call(*words)[0] != 0, f"{words} is served without a login")
        served = [
            path
            for path in ("/health/live", "/metrics", "/api/v1/topics")
            if world.probe("broker-2", 7402, path)
        ]
        c.same(served, ["/health/live"])


def test_the_compose_file_is_secure_by_default():
    output("docker-compose", "version")
    with contextlib.ExitStack() as stack:
        compose = Compose(stack)
        c.same(compose.up(), None)
        admin = ("strandlog", "-s", "broker-1:7400", "--key-file", f"{Compose.KEYS}/admin.key")
        compose.world.run(*admin, "produce", "t", "--create", text="hello\n")
        c.same(compose.up(), None)
        compose.require_secure()


def test_the_compose_file_runs_in_plaintext_with_consent_and_can_be_secured():
    output("docker-compose", "version")
    with contextlib.ExitStack() as stack:
        compose = Compose(stack)
        world = compose.world
        c.same(compose.up("plaintext"), None)
        world.require_round_trip("broker-1:7400", "broker-1:9092")
        for_host = world.run("kcat", "-b", "broker-1:19092", "-L")
        c.require(all(f"at 127.0.0.1:{n}9092" in for_host for n in (1, 2, 3)), for_host)
        c.require(world.probe("broker-2", 7402, "/api/v1/topics/t"), "the API does not respond")
        said = compose.up()
        c.require("SECURITY=plaintext" in said and "SECURITY=prepare" in said, said)
        for mode in ("prepare", "switch", "required"):
            c.same(compose.up(mode), None)
        compose.require_secure()


def test_the_systemd_unit_is_valid():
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
    cases.main(__file__)
