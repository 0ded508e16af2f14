#!/usr/bin/env python3
"""What the console shows: decoded records, long tables, backups and runbooks."""

import contextlib
import json
import pathlib
import re
import tempfile

import cases
import cluster as c
import kafka_table as table
import kafka_wire as wire
import pytest
import web
from browser import MARKUP, Browser
from cluster import same
from issuer import Issuer
from registry import Registry, avro_record, avro_string, produce, varint


def test_an_avro_record_is_found_by_a_field():
    with Registry() as registry, c.Cluster(1, registry.settings) as k, contextlib.closing(Browser(k)) as page:
        price = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
        fields = {"id": "long", "city": "string", "price": price, "<b>note</b>": "string"}
        prefix = registry.add(avro_record("Order", fields))
        values = [
            prefix
            + varint(2 * (2**60 + n))
            + avro_string("Köln")
            + b"\4"
            + n.to_bytes(2)
            + avro_string(MARKUP)
            for n in range(3000)
        ]
        values += [json.dumps({"city": "Zürich"}), None, registry.add(MARKUP) + b"\1"]
        produce(k, "t", [{"key": n.to_bytes(8), "value": value} for n, value in enumerate(values)])
        markup = "return document.querySelectorAll('main script, main img, main b').length"
        page.driver.get(k.http(1) + "/#/topics/t/search")
        page.shows("50 found", "Zürich", "Köln")
        page.open_record()
        page.shows(f"the type {MARKUP} is not defined", "00 00 00 00 02 01", picture="decoded-list")
        same(page.run(markup), 0)

        page.fill(value="12.34")
        page.press("Search")
        page.shows("1 found. Searched 3,003")
        same(page.column(4), ["int64 1234"])
        page.open_record()
        page.shows(f'"id": {2**60 + 1234},', f'"<b>note</b>": "{MARKUP}"', picture="decoded-record")
        share = page.run(
            "return document.querySelector('.value pre').offsetWidth / document.body.offsetWidth"
        )
        c.require(share > 0.8, f"the value has {share:.0%} of the width")
        page.press("Hex")
        page.shows("00000000  00 00 00 00 00 00 04 d2")
        page.press("Text")
        page.shows("␀␀␄")
        same((page.run(markup), page.driver.title), (0, "Strandlog"))
        page.fill(to_time="2020-01-01T00:00")
        page.press("Search")
        page.shows("0 found. Searched 3,003")  # timestamps can be out of order
        page.require_no_complaints()


def commit_groups(k, count):
    topics = [{"name": "t", "partitions": [{"index": 0, "offset": 0}]}]
    k.on_cluster("consume", "t", "-g", "group-0000", "--follow=false")
    with wire.Connection(k, 1) as connection:
        for number in range(count):

            def is_committed(group=f"group-{number:04}"):
                response = table.call(connection, "OffsetCommit", group=group, topics=topics)
                return response["topics"][0]["partitions"][0]["error"] == 0

            c.wait_for("a commit", is_committed, quietly=True)


@pytest.mark.long
def test_one_group_among_5000_is_found():
    with c.Cluster(1) as k, contextlib.closing(Browser(k)) as page:
        produce(k, "t", [b"x"])
        commit_groups(k, 5000)
        page.driver.get(k.http(1) + "/#/groups")
        page.shows("100 of 5,000")
        page.press("Next")
        page.shows("200 of 5,000", "group-0199")
        page.run("document.querySelector('[name=filter]').focus()")
        page.fill(filter="UP-4711")
        same((page.column(1), page.column(6)), (["group-4711"], ["1"]))
        web.produce(k, "t", b"y\n")
        c.wait_for("a refresh keeps the filter", lambda: page.column(6) == ["2"])
        same(page.run("return document.activeElement.value"), "UP-4711")
        page.save("one-group")
        page.driver.get(k.http(1) + "/#/topics/t")
        page.shows("25 of 5,000", "Settings")
        page.fill(groups_filter="471", settings_filter="retention")
        page.shows("15 of 15", "retention.ms", picture="filtered-topic")
        page.require_no_complaints()


def test_backups_and_runbooks_are_shown_to_a_token():
    with tempfile.TemporaryDirectory() as archive, Issuer() as issuer:
        settings = issuer.settings | {"archive.url": "file://" + archive, "super.users": "app"}
        with c.Cluster(1, settings, secure=True) as k, contextlib.closing(Browser(k)) as page:
            k.on_cluster("topic", "create", "t")
            k.on_cluster("backup", "create")
            page.driver.get(k.http(1) + "/#/backups")
            page.shows("OAuth access token", picture="token-login")
            for seconds, text in ((-60, "the token expired"), (600, "Log out")):
                page.fill(token=issuer.keys[0].token(seconds))
                page.press("Use the token")
                page.shows(text)
            page.shows(archive, "Restore points", "Time (UTC)", picture="backups")
            certificate = next(pathlib.Path(k.dir).rglob("tls.pem"))
            certificate.write_text("broken")
            page.click("Overview")
            page.shows("degraded", "security-files-refused", picture="conditions")
            page.click("Runbook")
            page.shows("A certificate expires", "Expected: health exits 0", picture="runbook")


def test_every_condition_has_its_runbook():
    kinds = pathlib.Path(c.ROOT, "base/conditions/kinds.h").read_text()
    names = re.findall(r'^ +\{"([a-z-]+)"', kinds, re.MULTILINE)
    with c.Cluster(1) as k:
        texts = {name: web.api(k, 1, "runbooks/" + name)["markdown"] for name in names}
        same([name for name, text in texts.items() if len(text) < 100], [])
        same(re.findall("^## .*", texts["disk-full"], re.MULTILINE), ["## A disk is full"])
        web.api(k, 1, "runbooks/other", 404)
        same(web.api(k, 1, "backups")["url"], None)


if __name__ == "__main__":
    cases.main(__file__)
