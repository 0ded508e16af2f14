#!/usr/bin/env python3
"""Daily work in the console: finding records, and changing things."""

import base64
import contextlib
import functools
import http.server
import json
import subprocess
import tempfile
import threading

import cases
import cluster
import cluster as c
import confluent_kafka
import pytest
import queue_steps
import secure
import web
from browser import Browser

ORDER = '{"id":12345678901234567890,"items":[],"note":"a, {b}: \\"c\\""}'
INDENTED = '{\n  "id": 12345678901234567890,\n  "items": [],\n  "note": "a, {b}: \\"c\\""\n}'


@pytest.mark.long
def test_one_record_among_a_million_is_found_and_tailed():
    with c.Cluster() as k, contextlib.closing(Browser(k)) as browser:
        k.on_cluster("topic", "create", "orders", "-p", "6")
        lines = (f"order-{n}\t{ORDER if n == 4711 else n}\n" for n in range(1_000_000))
        kcat = [
            "kcat",
            "-b",
            k.kafka_servers,
            "-P",
            "-t",
            "orders",
            "-K",
            "\t",
            "-X",
            "enable.idempotence=true",
        ]
        subprocess.run(kcat, input="".join(lines).encode(), check=True, timeout=120)

        browser.driver.get(k.http(1) + "/#/topics/orders")
        browser.shows("1,000,000")
        browser.click("Browse and search")
        browser.shows("50 found", picture="newest")
        browser.press("Load older")
        browser.shows("100 found")
        times, keys = browser.column(3), browser.column(4)
        c.require(times == sorted(times, reverse=True) and len(set(keys)) == 100, f"{times} {keys}")

        browser.fill(key="order-4711", match="equals")
        browser.press("Search")
        browser.shows("1 found. Searched 1,000,000 of 1,000,000 offsets", ORDER)
        browser.open_record()
        browser.shows(INDENTED, picture="search")
        browser.press("Live tail")
        binary = bytes(range(128, 256)) * 200
        web.produce(k, "orders", b"other\n", "-k", "order-47110")
        web.produce(k, "orders", b"paid\n", "-k", "order-4711", "-H", "source=bank")
        browser.shows("2 found. Waiting", "paid")
        browser.open_record()
        browser.shows("source: bank", picture="tail")
        browser.require_no_complaints()
        k.dev("kill", 2)
        web.produce(k, "orders", binary + b"\n", "-k", "order-4711")
        browser.shows("3 found")
        browser.open_record()
        browser.shows("first part of 25.0 KiB")

        browser.press("Stop")
        browser.press("Download")
        records = [json.loads(line) for line in browser.downloaded("orders.jsonl").splitlines()]
        c.same([one["value"] for one in records], [ORDER, "paid", base64.b64encode(binary).decode()])
        browser.press("Save value")
        saved = browser.downloaded("orders-{partition}-{offset}.bin".format(**records[-1]))
        c.require(saved == binary, "the saved value differs")

        browser.press("Live tail")
        k.on_cluster("topic", "delete", "orders")
        k.on_cluster("topic", "create", "orders", "-p", "6")
        browser.shows("created again")


def test_records_of_aborted_and_open_transactions_are_marked():
    with c.Cluster(1) as k, contextlib.closing(Browser(k)) as browser:
        k.on_cluster("topic", "create", "t")
        producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "transactional.id": "x"})
        producer.init_transactions(c.DEADLINE)
        for end in (producer.abort_transaction, producer.commit_transaction, producer.flush):
            producer.begin_transaction()
            producer.produce("t", "x")
            producer.flush(c.DEADLINE)
            end(c.DEADLINE)
        browser.driver.get(k.http(1) + "/#/topics/t/search")
        browser.shows("3 found")
        values = browser.column(5)
        c.require(values == ["pending transaction x", "x", "aborted transaction x"], values)
        browser.press("Download")
        c.same(browser.downloaded("t.jsonl").count(b"\n"), 1)


def log_in(browser, k, user):
    browser.driver.get(k.http(1))
    browser.shows("Log in")
    browser.fill(user=user, password=secure.PASSWORD)
    browser.press("Log in")
    browser.shows("Log out", "Partitions")


ACTIONS = (  # page, its text, button, fields, message
    ("topics", "Filter", "Create topic", {"topic": "fresh", "settings": "retention.ms = 5d"}, "Created the"),
    ("topics/orders", "Set by", "Change", {"value": "86400000"}, "Changed retention.ms"),
    ("topics/orders/search", "found", "Produce a record", {"key": "k", "value": "third"}, "at offset 2"),
    ("groups/billing", "Committed", "Reset offsets", {"to": "offset", "offset": "1"}, "offsets are reset"),
)


def prepare(k):
    k.on_cluster("topic", "create", "orders", "-p", "1", "--config", "retention.ms=-1")
    web.produce(k, "orders", b"first\nsecond\n")
    k.on_cluster("consume", "orders", "-g", "billing", "--follow=false")


def state(browser):
    """What each action changes, as the page's user reads it."""
    return browser.run("""const {get} = await import('./api.js');
        return [(await get('topics')).topics.some(one => one.topic === 'fresh'),
                (await get('topics/orders')).settings['retention.ms'],
                (await get('topics/orders/records')).end,
                (await get('groups/billing')).offsets[0].committed];""")


BEFORE, AFTER = [False, "-1", 2, 2], [True, "86400000", 3, 1]


def test_actions_need_the_permission_and_a_confirmation():
    with c.Cluster(1, secure=True) as k, contextlib.closing(Browser(k)) as browser:
        prepare(k)
        secure.create_user(k, "reader", "read,describe-configs --topic *", "describe --group billing")
        secure.create_user(k, "operator", "all --topic *", "read --group billing", "describe --cluster")

        def review(page, text, button, fields):
            browser.driver.get(f"{k.http(1)}/#/{page}")
            browser.shows(text)
            browser.press(button)
            browser.fill(**fields)
            browser.save(button.lower().replace(" ", "-"))
            browser.press("Review")

        log_in(browser, k, "reader")
        for *action, _ in ACTIONS:
            review(*action)
            browser.press("Confirm")
            browser.shows("user reader has no", picture="denied")
            browser.press("Back")
            browser.press("Cancel")
        c.require(state(browser) == BEFORE, state(browser))
        browser.press("Log out")
        browser.shows("Log in")

        log_in(browser, k, "operator")
        for done, (*action, message) in enumerate(ACTIONS):
            review(*action)
            browser.shows("Confirm", picture="review")
            c.require(state(browser) == AFTER[:done] + BEFORE[done:], f"unconfirmed: {state(browser)}")
            browser.press("Confirm")
            browser.shows(message)
            browser.press("Close")
        c.require(state(browser) == AFTER, state(browser))

        browser.click("Topics")
        browser.shows("fresh")
        browser.fill(filter="ORD")
        c.wait_for("the filter", lambda: browser.column(1) == ["orders"], quietly=True)
        browser.click("orders")
        browser.shows("billing", "86400000", "max.message.bytes", "deletion.protection", picture="settings")
        browser.click("Access")
        browser.shows("administrator", "reader", "SCRAM-SHA-256", "describe-configs", picture="access")


# Sends each action in every way that a page can.
FORGERY = """const bodies = {
        'topics': {topic: 'fresh'},
        'topics/orders/settings': {settings: {'retention.ms': '86400000'}},
        'topics/orders/records': {value: 'forged'},
        'groups/billing/offsets': {topic: 'orders', offset: 1}};
    for (const [path, fields] of Object.entries(bodies)) {
        const body = JSON.stringify(fields), headers = {'Content-Type': 'application/json'};
        const simple = [body, new Blob([body])].map(body => ({mode: 'no-cors', body}));
        for (const way of [...simple, {headers, body}])
            await fetch(`${arguments[0]}/api/v1/${path}`, {method: 'POST', ...way}).catch(() => {});
    }"""


def test_a_foreign_page_changes_nothing():
    with (
        c.Cluster(1, {"http.anonymous.writes": "true"}) as k,
        contextlib.closing(Browser(k)) as browser,
        tempfile.TemporaryDirectory() as empty,
    ):
        prepare(k)
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=empty)
        site = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
        threading.Thread(target=site.serve_forever, daemon=True).start()
        rebound = k.http(1).replace("127.0.0.1", "rebound.test")
        for page, target, expected in (
            (f"http://foreign.test:{site.server_port}", k.http(1), BEFORE),
            (f"http://127.0.0.1:{site.server_port}", k.http(1), BEFORE),
            (rebound, rebound, BEFORE),
            (k.http(1), k.http(1), AFTER),  # shows that the requests are valid
        ):
            browser.driver.get(page)
            browser.run(FORGERY, target)
            browser.driver.get(k.http(1))
            c.require(state(browser) == expected, f"from {page}: {state(browser)}")
        site.shutdown()


def test_a_queue_is_paused_redriven_and_purged():
    with c.Cluster(1, {"http.anonymous.writes": "true"}) as k, contextlib.closing(Browser(k)) as browser:
        queue_steps.create(k, "mail", "--max-deliveries=1")
        web.produce(k, "mail", b"bad\ngood\nbad\n")
        queue_steps.work(k, "mail", "grep good")
        web.produce(k, "mail", b"later\n" * 3, "--delay=1d")

        def act(button, result):
            for text in (button, "Review", "Confirm"):
                browser.press(text)
            browser.shows(result)
            browser.press("Close")

        browser.driver.get(k.http(1) + "/#/queues")
        browser.shows("Revivable")
        browser.click("mail")
        browser.shows("mail/0@0", "mail/0@2", "mail/0@3-5", "share.retry.delays.ms", picture="queue")
        browser.click("mail/0@2")
        c.wait_for("the job's record", lambda: browser.offsets()[:1] == [2], quietly=True)
        browser.driver.back()
        act("Pause", "Paused.")
        act("Redrive", "Jobs returned to the queue: 1.")
        act("Purge", "Jobs purged: 4.")
        act("Redrive all", "Jobs returned to the queue: 1.")
        act("Resume", "Resumed.")
        cluster.same(queue_steps.work(k, "mail"), [b"bad"])
        browser.require_no_complaints()


def test_single_jobs_are_cancelled_and_made_due():
    with c.Cluster(1, {"http.anonymous.writes": "true"}) as k, contextlib.closing(Browser(k)) as browser:
        queue_steps.create(k, "mail", "--priorities")

        def act(button, result):
            for text in (button, "Review", "Confirm"):
                browser.press(text)
            browser.shows(result)
            browser.press("Close")

        for value, button, result in (
            (b"cancelled", "Cancel job", "Cancelled."),
            (b"due", "Make due", "It is due now."),
        ):
            web.produce(k, "mail", value, "--delay=1d", "--priority=3")
            c.wait_for("the job is delayed", lambda: queue_steps.counts(k, "mail")["delayed"] == 1)
            browser.driver.get(k.http(1) + "/#/queues")
            browser.shows("Revivable")
            browser.click("mail")
            browser.shows("Priority", "Cancel a job", "Make a job due")
            act(button, result)
        cluster.same(queue_steps.work(k, "mail"), [b"due"])
        browser.require_no_complaints()


if __name__ == "__main__":
    cases.main(__file__)
