#!/usr/bin/env python3
"""A link of the last release reads the holes of this one; run by tools/upgrade-test."""

import os

import cases
import cluster as c
import hole_links
import pytest

pytestmark = pytest.mark.standalone

OLD = os.environ["STRANDLOG_OLD_BIN"]


def test_an_old_link_reports_the_losses_of_its_source():
    hole_links.require_reported_losses(OLD)


def test_an_old_link_stops_when_its_source_jumps_over_its_records():
    with c.Cluster(3) as source:
        hole_links.require_stop_at_jump(source, source, OLD)


if __name__ == "__main__":
    cases.main(__file__)
