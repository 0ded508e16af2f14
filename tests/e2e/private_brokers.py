"""On default settings, nobody but a broker's own users gets more than its probes."""

import pathlib

import cases
import cluster as c
import web


def test_open_metrics_need_a_known_host():
    with c.Cluster(1, {"http.metrics.open": "true"}, secure=True) as k:
        url = k.http(1).replace("https:", "http:") + "/metrics"
        assert web.get(url)[0] == 200
        assert web.get(url, Host="other.example")[0] == 403


def test_a_profile_with_a_password_is_private():
    with c.Cluster(1) as k:
        k.run("profile", "create", "p", "-s", k.servers, "--schema-registry=http://me:secret@127.0.0.1:1")
        assert pathlib.Path(k.env["XDG_CONFIG_HOME"], "strandlog/profiles/p").stat().st_mode & 0o077 == 0


if __name__ == "__main__":
    cases.main(__file__)
