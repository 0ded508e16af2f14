#!/usr/bin/env python3
"""The web console in headless Chromium. With E2E_SCREENSHOTS=DIR, it saves a picture of each page."""

import contextlib
import os
import subprocess
import time

import cases
import cluster as c
import confluent_kafka
import secure
import web
from browser import MARKUP, Browser

GROUP = "<b>billing</b>"


def browse_records(browser, later):
    browser.click("Records")
    browser.shows("Records of", MARKUP)
    browser.open_record(49)
    browser.shows("<b>h</b>: <b>v</b>", picture="records")
    c.require(
        browser.run("return document.querySelectorAll('main script, main img, main b').length") == 0,
        "a record became markup",
    )
    c.require(browser.driver.title == "Strandlog", "a record ran as a script")
    for name, value, first in (("offset", "20", 20), ("time", later, 100)):
        browser.seek(name, value)
        c.wait_for(f"a seek by {name}", lambda first=first: browser.offsets()[:1] == [first], quietly=True)
    browser.click("Older")
    c.wait_for("the older page", lambda: browser.offsets()[:1] == [50], quietly=True)


def watch_a_rebuild(k, browser):
    k.limit_rebuilds("128KiB", 1, 2)  # it lasts until the browser has seen it
    browser.click("Overview")
    k.dev("kill", 3)
    browser.shows("degraded", "broker 3 at", "is unreachable", picture="degraded")
    k.dev("wipe", 3)
    k.dev("start", 3)
    browser.shows("Rebuilds and moves (", "copying")
    c.wait_for("a rebuild has progressed", lambda: any(0 < bar < 1 for bar in browser.progress()))
    browser.save("rebuilding")
    browser.click("Rebuilds")
    browser.shows("In progress (", "orders/", "Balancer", picture="rebuilds")
    k.limit_rebuilds(0, 1, 2)
    browser.shows("No replica is being rebuilt or moved.", "healthy")
    browser.click("Events")
    browser.shows("wiped", "move-done", picture="events")


def test_the_console_shows_a_cluster():
    with (
        c.Cluster() as k,
        contextlib.closing(Browser(k)) as browser,
    ):
        k.on_cluster("topic", "create", "orders", "-p", "6")
        k.produced(k.start_produce("orders", k.corpus(40), "-z", "none"))
        k.on_cluster("topic", "create", "notes", "-p", "1")
        web.produce(k, "notes", b"".join(b"note %d\n" % n for n in range(100)))
        k.on_cluster("consume", "notes", "-g", GROUP, "--follow=false")
        time.sleep(1)
        later = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime())
        web.produce(
            k, "notes", MARKUP.encode() + b"\n", "-p", "0", "-k", "<b>key</b>", "-H", "<b>h</b>=<b>v</b>"
        )
        traffic = [
            os.path.join(c.BIN, "strandlog-load"),
            "run",
            "-s",
            k.servers,
            "-t",
            "orders",
            "--dir",
            k.work,
            "--partitions",
            "6",
            "--clients",
            "1",
            "--followers",
            "1",
            "--rate",
            "300",
        ]
        k.started.append(subprocess.Popen(traffic, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))

        browser.driver.get(k.http(1))
        browser.shows("healthy", "3 of 3", "Produced")
        c.wait_for(
            "the chart shows traffic",
            lambda: browser.run(
                "const points = [...document.querySelector('polyline').points];"
                "return points.length > 4 && points.some(point => point.y < 50)"
            ),
        )
        browser.save("overview")
        browser.click("Brokers")
        browser.shows("Kafka address", "controller", k.server(3), picture="brokers")
        browser.click("Groups")
        browser.shows("Consumer groups", GROUP, picture="groups")
        browser.click(GROUP)
        browser.shows("Committed", "notes/0", picture="group")
        producer = confluent_kafka.Producer(
            {"bootstrap.servers": k.kafka_servers, "transactional.id": MARKUP}
        )
        producer.init_transactions(c.DEADLINE)
        browser.click("Transactions")
        browser.shows("Transactional ID", MARKUP, "Empty", picture="transactions")
        del producer
        browser.click("Topics")
        browser.shows("Replication", "orders", "notes", picture="topics")
        browser.click("orders")
        browser.shows("Replica map", "leader", "in sync", picture="topic")
        browser.driver.get(k.http(1) + "/#/topics/notes")
        browser.shows("Replica map", "notes")
        browse_records(browser, later)
        browser.require_no_complaints()
        watch_a_rebuild(k, browser)
        loaded = browser.run("return performance.getEntriesByType('resource').map(entry => entry.name)")
        c.require(all(url.startswith(k.http(1) + "/") for url in loaded), f"an external request: {loaded}")
        refused = browser.run("try { document.body.innerHTML = '<b>' } catch (error) { return true }")
        c.require(refused, "the content security policy allows markup from strings")


def test_the_console_needs_a_login():
    with c.Cluster(1, secure=True) as k, contextlib.closing(Browser(k)) as browser:
        for topic in ("orders", "hidden"):
            k.on_cluster("topic", "create", topic)
        secure.create_user(k, "alice", "read --topic orders")

        def log_in(password):
            browser.shows("Log in")
            for name, value in (("user", "alice"), ("password", password)):
                browser.run("document.forms.login[arguments[0]].value = arguments[1]", name, value)
            browser.run("document.forms.login.requestSubmit()")

        browser.driver.get(k.http(1) + "/#/topics")
        log_in("wrong")
        browser.shows("the password is wrong", picture="login")
        log_in(secure.PASSWORD)
        browser.shows("orders", "alice", "Log out", picture="logged-in")
        c.require(
            "hidden" not in browser.run("return document.body.innerText"), "a topic without a right is shown"
        )
        browser.run("document.querySelector('#logout').click()")
        log_in(secure.PASSWORD)
        browser.shows("orders")
        k.on_cluster("user", "delete", "alice")
        browser.shows("Log in")


if __name__ == "__main__":
    cases.main(__file__)
