#!/usr/bin/env python3
"""A real Prometheus with the shipped alerting rules and dashboard. tools/test-deploy runs this."""

import json
import pathlib
import subprocess
import tempfile
import time
import urllib.parse

import cases
import cluster as c
import load
import pytest
import web

pytestmark = pytest.mark.standalone

MONITORING = pathlib.Path(c.ROOT, "deploy/monitoring")
# Other programs may be filling this disk, and the test's group does fall behind.
ALERTS = 'ALERTS{alertname!~"StrandlogDiskFillingUp|StrandlogGroupLagGrowing"}'


def promtool(*arguments, text=None):
    done = subprocess.run(["promtool", *arguments], input=text, capture_output=True, text=True, check=False)
    c.require(done.returncode == 0, f"promtool {arguments}: {done.stdout}{done.stderr}")
    print(f"   promtool {' '.join(arguments[:2])}: {' '.join(done.stdout.split()[-4:]) or 'no findings'}")


def check_rules(tests):
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump({"rule_files": [str(MONITORING / "alerts.yaml")], "tests": tests}, file)
        file.flush()
        promtool("test", "rules", file.name)


def start_prometheus(k):
    """Returns a function that runs a query."""
    targets = [k.http(broker).removeprefix("http://") for broker in (1, 2, 3)]
    config = {
        "global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
        "rule_files": [str(MONITORING / "alerts.yaml")],
        "scrape_configs": [{"job_name": "strandlog", "static_configs": [{"targets": targets}]}],
    }
    pathlib.Path(k.path("prometheus.yaml")).write_text(json.dumps(config))
    address = f"127.0.0.1:{k.base + 5}"
    with open(k.path("prometheus.log"), "wb") as log:
        k.started.append(
            subprocess.Popen(
                [
                    "prometheus",
                    "--config.file",
                    k.path("prometheus.yaml"),
                    "--storage.tsdb.path",
                    k.path("tsdb"),
                    "--web.listen-address",
                    address,
                ],
                stderr=log,
            )
        )

    def query(expression):
        status, text = web.get(
            f"http://{address}/api/v1/query?" + urllib.parse.urlencode({"query": expression})
        )
        c.require(status in (0, 200, 503), f"{expression}: {text}")
        return json.loads(text)["data"]["result"] if status == 200 else []

    return query


def test_prometheus_scrapes_and_alerts():
    promtool("check", "rules", str(MONITORING / "alerts.yaml"))
    with c.Cluster() as k, load.Load(k, partitions=6, clients=1, rate=200) as traffic:
        traffic.flows()
        k.on_cluster("consume", load.TOPIC, "-g", "readers", "--follow=false")
        k.on_cluster("queue", "create", "workers", "--topic", load.TOPIC, "--from=end")
        subprocess.run(["kcat", "-b", k.kafka_servers, "-L"], stdout=subprocess.DEVNULL, check=True)
        for broker in (1, 2, 3):
            promtool("check", "metrics", text=web.get(k.http(broker) + "/metrics")[1])
        query = start_prometheus(k)
        c.wait_for("three brokers are scraped", lambda: len(query("up == 1")) == 3)
        panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
        expressions = [target["expr"] for panel in panels for target in panel["targets"]]
        for expression in expressions:
            filled = expression.replace("$job", "strandlog").replace("$__rate_interval", "20s")
            c.wait_for(
                filled,
                lambda filled=filled: any(one["value"][1] != "NaN" for one in query(filled)),
                deadline=30,
                quietly=True,
            )
        c.report("dashboard queries with data", len(expressions), "")
        c.wait_for("no alert is pending", lambda: not query(ALERTS), deadline=10)
        k.dev("kill", 3)
        c.wait_for(
            "the alert fires",
            lambda: query('ALERTS{alertname="StrandlogUnderReplicatedPartitions",alertstate="firing"}'),
        )
        k.dev("start", 3)
        c.wait_for("all alerts end", lambda: not query(ALERTS))


def test_a_scrape_of_10000_partitions():
    with c.Cluster() as k:
        for number in range(10):
            k.on_cluster("--timeout", "60s", "topic", "create", f"t{number}", "-p", "1000")
            k.on_cluster(
                "--timeout",
                "60s",
                "offsets",
                "set",
                "readers",
                f"t{number}",
                "--to",
                "start",
                "--yes",
            )
        for broker in (1, 2, 3):
            c.wait_for("ready", lambda broker=broker: web.is_ready(k, broker), quietly=True)
            c.wait_for(
                "every leader responds",
                lambda broker=broker: web.metrics(k, broker)["strandlog_group_lag_complete"],
            )
            time.sleep(5)  # until the cached page has expired
            began = time.monotonic()
            samples = web.metrics(k, broker)
            lags = sum(name.startswith("strandlog_group_lag_records") for name in samples)
            c.report(
                f"a scrape of broker {broker}, {len(samples)} samples, {lags} of lag",
                time.monotonic() - began,
                "s",
                limit=1,
            )
            c.require(samples["strandlog_partitions"] >= 10_000, "partitions are missing")


def test_a_healthy_cluster_hides_no_outage():
    tests = []
    for label in ("cluster", "namespace", "job"):
        series = [
            {"series": f'strandlog_{metric}{{{label}="{name}"}}', "values": f"{value}+0x20"}
            for name, values in (("down", (0, 12, 12)), ("healthy", (1, 12, 0)))
            for metric, value in zip(("controller", "partitions", "offline_partitions"), values, strict=True)
        ]
        firing = {
            "expr": f'count by ({label}) (ALERTS{{alertstate="firing"}})',
            "eval_time": "15m",
            "exp_samples": [{"labels": f'{{{label}="down"}}', "value": 2}],
        }
        tests.append({"interval": "1m", "input_series": series, "promql_expr_test": [firing]})
    check_rules(tests)


def check_alerts(prefix, cases):
    tests = []
    for metrics, alerts in cases:
        series = [{"series": prefix + name, "values": values} for name, values in metrics.items()]
        firing = {
            "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
            "eval_time": "15m",
            "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in alerts],
        }
        tests.append({"interval": "1m", "input_series": series, "promql_expr_test": [firing]})
    check_rules(tests)


def test_queue_alerts_fire_only_for_trouble():
    dying, dead = 'records{state="dying"}', 'records{state="dead"}'
    cases = (
        ({"oldest_age_seconds": "600+60x20"}, ["StrandlogQueueJobTooOld"]),
        ({"oldest_age_seconds": "600+0x20"}, []),
        ({"stalled_partitions": "1+0x20"}, ["StrandlogQueueStalled"]),
        ({dying: "3+0x20", dead: "7+0x20"}, ["StrandlogDeadLettersFailing"]),
        ({dying: "3+0x20", dead: "7+50x20"}, []),
        ({dying: "0+0x20", dead: "7+0x20"}, []),
        ({"dropped_records_total": "0+0x10 4+0x10"}, ["StrandlogQueueRecordsDropped"]),
        ({"dropped_records_total": "4+0x20"}, []),
    )
    check_alerts("strandlog_queue_", cases)


def test_backup_alerts_fire_only_for_trouble():
    first, second = 'backup_failing{instance="1"}', 'backup_failing{instance="2"}'
    cases = (
        ({first: "1+0x20", second: "0+0x20"}, ["StrandlogBackupFailing"]),
        ({first: "1+0x10 0+0x10", second: "0+0x10 1+0x10"}, ["StrandlogBackupFailing"]),
        ({first: "0+0x12 1+0x3 0+0x5"}, []),
        ({"archive_failing_partitions": "2+0x20"}, ["StrandlogArchiveUploadsFailing"]),
        ({"archive_failing_partitions": "0+0x12 2+0x3 0+0x5"}, []),
        ({"archive_gap_offsets_total": "0+0x10 4+0x10"}, ["StrandlogArchiveGap"]),
        ({"archive_gap_offsets_total": "4+0x20"}, []),
        ({"tiered_failing_partitions": "2+0x20"}, ["StrandlogTieringFailing"]),
        ({"tiered_read_errors_total": "0+5x20"}, ["StrandlogTieringFailing"]),
        ({"tiered_read_errors_total": "4+0x20"}, []),
        ({"tiered_corrupt_partitions": "1+0x20"}, ["StrandlogRemoteObjectCorrupt"]),
    )
    check_alerts("strandlog_", cases)


def test_link_alerts_fire_only_for_trouble():
    first, second = 'link_lag_seconds{link="a",instance="1"}', 'link_lag_seconds{link="a",instance="2"}'
    missed = 'condition{condition="link-records-missed"}'
    cases = (
        ({first: "0+60x20", second: "1+0x20"}, ["StrandlogLinkLagging"]),
        ({first: "90+0x12 1+0x8", second: "1+0x12 90+0x8"}, ["StrandlogLinkLagging"]),
        ({first: "1+0x12 90+0x3 1+0x5"}, []),
        ({first: "2+0x20"}, []),
        ({missed: "0+0x5 1+0x4 0+0x10"}, ["StrandlogLinkRecordsMissed"]),
        ({missed: "0+0x20"}, []),
    )
    check_alerts("strandlog_", cases)


if __name__ == "__main__":
    cases.main(__file__)
