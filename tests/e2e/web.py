"""Requests to a broker's HTTP port."""

import json
import re
import urllib.error
import urllib.request

import cluster as c

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def get(url, body=None, **headers):
    """The status and the text. The status is 0 if nothing listens. With a body, it is a POST."""
    try:
        with DIRECT.open(urllib.request.Request(url, body, headers), timeout=c.DEADLINE) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError as error:
        return 0, str(error)


def api(k, broker, path, status=200):
    def ask():  # the broker gives up a read after 2 s
        got, text = get(f"{k.http(broker)}/api/v1/{path}")
        return (got == status or got not in (503, 504)) and (got, text)

    got, text = c.wait_for(f"/api/v1/{path} is available", ask, quietly=True)
    c.require(got == status, f"/api/v1/{path}: status {got}, wanted {status}: {text[:500]}")
    return json.loads(text)


def post(k, broker, path, body, status=200, **headers):
    headers = {"Content-Type": "application/json"} | headers
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    got, text = get(f"{k.http(broker)}/api/v1/{path}", data, **headers)
    c.require(got == status, f"POST /api/v1/{path}: status {got}, wanted {status}: {text[:500]}")
    return json.loads(text)


def is_ready(k, broker):
    return get(k.http(broker) + "/health/ready")[0] == 200


def metrics(k, broker):
    """The samples, by their names with labels."""
    status, text = get(k.http(broker) + "/metrics")
    c.require(status == 200, f"/metrics: status {status}: {text[:500]}")
    return {name: float(value) for name, value in re.findall(r"^(strandlog_.*) (\S+)$", text, re.MULTILINE)}


def produce(k, topic, data, *options):
    with open(k.path("lines"), "w+b") as lines:
        lines.write(data)
        lines.seek(0)
        k.on_cluster("produce", topic, *options, stdin=lines)
