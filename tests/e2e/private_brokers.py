"""On default settings, nobody but a broker's own users gets more than its probes."""

import cases
import cluster as c
import web


def test_open_metrics_need_a_known_host():
    with c.Cluster(1, {"http.metrics.open": "true"}, secure=True) as k:
        url = k.http(1).replace("https:", "http:") + "/metrics"
        assert web.get(url)[0] == 200
        assert web.get(url, Host="other.example")[0] == 403


if __name__ == "__main__":
    cases.main(__file__)
