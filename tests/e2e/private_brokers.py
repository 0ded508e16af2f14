"""On default settings, nobody but a broker's own users gets more than its probes."""

import os
import pathlib
import shutil
import subprocess
import time

import cases
import cluster as c
import pytest
import secure
import web
from daemons import Daemons

NOBODY = 65534


def as_user(k, *words, user=NOBODY):
    if words[0] == "strandlog":
        os.chmod(k.work, 0o711)
        words = (shutil.copy(k.tool, k.work), *words[1:])
    settings = {"user": user, "group": user, "extra_groups": [], "env": {"PATH": "/usr/bin:/bin"}}
    return subprocess.run(words, capture_output=True, timeout=c.DEADLINE, check=False, **settings)


def require_only_probes(k, topic="t"):
    """The owner reads the record, and another user gets nothing but the probes."""
    assert k.run("-s", k.server(1), "cat", topic).stdout == b"secret\n"
    native = as_user(k, "strandlog", "-s", k.server(1), "cat", topic)
    assert native.returncode != 0 and not native.stdout, native
    kafka = as_user(k, "kcat", "-b", f"127.0.0.1:{k.base + 1}", "-L", "-m", "2")
    assert kafka.returncode != 0 and not kafka.stdout, kafka
    for path, is_served in (("health/live", True), ("metrics", False), (f"api/v1/topics/{topic}", False)):
        script = f"import http.client as h; c = h.HTTPConnection('127.0.0.1', {k.base + 2}); "
        script += f"c.request('GET', '/{path}'); print(c.getresponse().status)"
        status = int(as_user(k, "/usr/bin/python3", "-c", script).stdout)
        assert (status == 200) == is_served, (path, status)
    return native.stderr


def ports_of(k):
    return [f"listen{name}=127.0.0.1:{k.base + i}" for i, name in enumerate(("", ".kafka", ".http"))]


def start_daemon(k, *settings, **more):
    k.start(1, *(f"--{one}" for one in ports_of(k)[1:]), *settings, **more)


def start_packaged(k):
    start_daemon(k, "--config", f"{c.ROOT}/deploy/debian/strandlogd.conf")


def start_embedded(k):
    host = [os.path.join(c.BIN, "embedded_host"), k.data(1), *ports_of(k)]
    k.started.append(subprocess.Popen(host, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL))


def start_by_dev_up(k):
    k.run("dev", "up", "-n", "1", "--dir", k.dir, "--port-base", str(k.base))


# deployment.py has the same check for the chart and Compose, which are secure instead.
@pytest.mark.needs("namespaces")
@pytest.mark.parametrize("start", [start_daemon, start_packaged, start_embedded, start_by_dev_up])
def test_another_user_gets_only_the_probes(start):
    with Daemons() as k:
        try:
            start(k)
            k.wait_healthy()
            k.produce("t", b"secret\n", "--create")
            assert b"security.allow.plaintext" in require_only_probes(k)
        finally:
            k.run("dev", "down", "--dir", k.dir, code=None)


@pytest.mark.needs("namespaces")
def test_the_group_gets_in_and_the_log_names_a_refused_kafka_client():
    with Daemons() as k:
        start_daemon(k, before=("setpriv", f"--regid={NOBODY}", "--clear-groups"))
        k.wait_healthy()
        assert as_user(k, "strandlog", "-s", k.server(1), "health").returncode == 0
        assert as_user(k, "kcat", "-b", k.kafka_servers, "-L", "-m", "2", user=12345).returncode != 0
        assert "port=Kafka" in k.log() and "usermod -aG nogroup 12345" in k.log()


@pytest.mark.needs("namespaces")
def test_the_consent_to_plaintext_admits_everybody():
    with Daemons() as k:
        start_daemon(k, "--security.allow.plaintext=true")
        k.wait_healthy()
        assert as_user(k, "strandlog", "-s", k.server(1), "health").returncode == 0


def back_up_secret(k):
    pathlib.Path(k.path("input")).write_text("secret\n")
    with open(k.path("input"), "rb") as records:
        k.on_cluster("produce", "t", "--create", stdin=records)
    k.on_cluster("backup", "create")


@pytest.mark.parametrize("level", ["23", "24"])
def test_a_secure_backup_needs_consent_to_reach_an_open_cluster(tmp_path, level):
    url = f"file://{tmp_path}"
    with c.Cluster(1, {"archive.url": url, "feature.level.max": level}, secure=True) as old:
        if level == "23":
            secure.create_user(old, "clerk")
        back_up_secret(old)
    with Daemons() as k:
        restores = (["backup", "restore-topic", "t", "--url", url], ["cluster", "init", "--from-backup", url])
        k.start(1)
        k.wait_healthy()
        for words in restores:
            assert b"security.allow.downgrade" in k.on_cluster(*words, code=6).stderr
        k.stop(1)
        k.start(1, "--security.allow.downgrade=true")
        k.wait_healthy()
        k.on_cluster(*restores[0])
        assert k.lines("t") == [b"secret"]


def test_a_link_that_logs_in_needs_consent_to_reach_an_open_cluster(tmp_path):
    with c.Cluster(1, secure=True) as source, Daemons() as k:
        source.on_cluster("topic", "create", "t")
        login = secure.kafka_settings(source, "admin", secure.admin_password(secure.keys_of(source)))
        (tmp_path / "old.properties").write_text("".join(f"{key}={value}\n" for key, value in login.items()))
        k.start(1, f"--link.sources.dir={tmp_path}")
        k.wait_healthy()
        refused = k.on_cluster("link", "create", "old", code=None)
        assert refused.returncode != 0 and b"security.allow.downgrade" in refused.stdout + refused.stderr
        assert k.json("topic", "list") == []
        k.stop(1)
        k.start(1, f"--link.sources.dir={tmp_path}", "--security.allow.downgrade=true")
        k.wait_healthy()
        k.on_cluster("link", "create", "old")


@pytest.mark.needs("namespaces")
@pytest.mark.parametrize("is_secure", [False, True])
def test_a_drill_is_as_closed_as_its_backup_and_cannot_read_production(tmp_path, is_secure):
    url = f"file://{tmp_path}"
    with c.Cluster(1, {"archive.url": url}, secure=is_secure) as production, Daemons() as k:
        back_up_secret(production)
        k.run("profile", "create", "production", "-s", production.servers)
        k.run("profile", "use", "production")
        up = ("dev", "up", "-n", "1", "--dir", k.dir, "--port-base", str(k.base), "--from-backup", url)
        try:
            assert f"export XDG_CONFIG_HOME={k.dir}-profile".encode() in k.run(*up, code=6).stderr
            other_shell, k.env["XDG_CONFIG_HOME"] = k.env["XDG_CONFIG_HOME"], f"{k.dir}-profile"
            assert k.run(*up[:-1], f"{url}/mistyped", code=None).returncode != 0
            k.run(*up)
            assert k.run("cat", "t").stdout == b"secret\n"
            assert os.path.exists(f"{k.dir}/security/admin.key") == is_secure
            require_only_probes(k)
            k.env["XDG_CONFIG_HOME"] = other_shell
            assert not os.path.exists(f"{other_shell}/strandlog/profile")
            assert production.servers.encode() in k.run("profile", "show").stdout
        finally:
            k.run("dev", "down", "--dir", k.dir, code=None)


def test_a_drill_leaves_the_profile_of_another_local_cluster(tmp_path):
    url = f"file://{tmp_path}"
    with c.Cluster(1, {"archive.url": url}) as k:
        refused = k.run("dev", "up", "--dir", k.path("drill"), "--from-backup", url, code=6)
        assert b"export XDG_CONFIG_HOME=" in refused.stderr
        assert k.servers.encode() in k.run("profile", "show").stdout


def test_a_broker_on_the_volume_of_another_cluster_stops():
    with c.Cluster(3) as production, Daemons(3) as staging:
        for broker in (1, 2, 3):
            staging.start(broker)
        staging.initialize()
        staging.stop(3)
        production.dev("stop", 3)
        shutil.rmtree(staging.data(3))
        shutil.move(production.data(3), staging.data(3))
        staging.stop(2)
        misplaced = staging.start(3)
        time.sleep(4)  # twice its wait for seeds that are merely silent
        listed = staging.run("-s", staging.server(3), "topic", "list", "--timeout=1s", code=None)
        assert listed.returncode != 0
        staging.start(2)
        assert misplaced.wait(timeout=c.DEADLINE) == 6
        assert "most of the broker's seeds belong to" in staging.log(3)
        assert staging.server(3) not in str(production.json("broker", "list"))


def test_the_plan_names_the_brokers_whose_seeds_are_all_empty():
    class ThreeSeeds(Daemons):
        def arguments(self, *words):
            return [*super().arguments(*words)[:-1], ",".join(map(self.peer, (1, 2, 3)))]

    with ThreeSeeds(5) as k:
        for broker in range(1, 6):
            k.start(broker)
        k.initialize()
        k.on_cluster("topic", "create", "t", "-r", "5")
        k.produce("t", b"kept\n")
        c.wait_for("the survivors have it", lambda: k.has_whole_log("t", 4, 5))
        for broker in (1, 2, 3):
            k.stop(broker)
        for broker in (1, 2, 3):
            shutil.rmtree(k.data(broker))
            k.start(broker)

        def plan():
            return k.on_cluster("restore", "plan", code=None)

        c.wait_for("the catalog has no leader", lambda: b"__catalog/0" in plan().stdout)
        c.wait_for("the plan names them", lambda: b"the empty brokers 1,2,3 wait" in plan().stderr)
        k.on_cluster("restore", "force", "--yes")
        k.wait_healthy()
        assert k.on_cluster("cat", "t", code=None).stdout == b"kept\n"


def test_open_metrics_need_a_known_host():
    with c.Cluster(1, {"http.metrics.open": "true"}, secure=True) as k:
        url = k.http(1).replace("https:", "http:") + "/metrics"
        assert web.get(url)[0] == 200
        assert web.get(url, Host="other.example")[0] == 403


def test_a_profile_with_a_password_is_private():
    with c.Cluster(1) as k:
        k.run("profile", "create", "p", "-s", k.servers, "--schema-registry=http://me:secret@127.0.0.1:1")
        assert pathlib.Path(k.env["XDG_CONFIG_HOME"], "strandlog/profiles/p").stat().st_mode & 0o077 == 0
        for shape in ("table", "json"):
            shown = k.run("profile", "show", "p", "-o", shape).stdout
            assert b"127.0.0.1:1" in shown and b"secret" not in shown


if __name__ == "__main__":
    cases.main(__file__)
