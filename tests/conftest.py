"""Collection, skips and fixtures for the tests with real processes."""

import gc
import os
import re
import resource
import signal

import archive_steps
import cluster as c
import command_line
import prerequisites
import pytest

FAILURE = pytest.StashKey[BaseException]()


def pytest_configure(config):
    # An end from outside unwinds the case, so that it stops its brokers.
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    # With the default of a second, one slow flush would cost leaderships. tools/accept measures defaults.
    if "E2E_REPORT" not in os.environ:
        c.Cluster.default_settings = {"disk.stall": "1m"}
    if hasattr(config, "cache"):
        os.environ.setdefault("E2E_CORPUS_CACHE", str(config.cache.mkdir("corpus")))


def pytest_ignore_collect(collection_path):
    """Decides by the text, because helpers and standalone files may import what is not installed."""
    if collection_path.suffix != ".py":
        return None
    text = collection_path.read_text()
    has_cases = re.search("^def test_", text, re.MULTILINE) and "pytest.mark.standalone" not in text
    return None if has_cases else True  # None leaves the decision to --ignore


def pytest_runtest_setup(item):
    for marker in item.iter_markers("needs"):
        for name in marker.args:
            if reason := prerequisites.why_missing(name):
                pytest.skip(reason)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    if report.skipped and not hasattr(report, "wasxfail") and os.environ.get("STRANDLOG_FORBID_SKIPS"):
        reason = report.longrepr[2]
        if not reason.endswith(prerequisites.OTHER_PROCESSOR):
            report.outcome, report.longrepr = "failed", f"{reason}, and STRANDLOG_FORBID_SKIPS is set"
    if report.failed and call.excinfo:
        item.stash[FAILURE] = call.excinfo.value


@pytest.fixture(autouse=True)
def clean_process():
    """The next case gets the same limits, and no Kafka client of this one reaches its ports."""
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    yield
    gc.collect()
    resource.setrlimit(resource.RLIMIT_NOFILE, limits)


@pytest.fixture
def command_cluster(request):
    """Three brokers, on which the functions of command_line.py run the command."""
    k = command_line.k.cluster = c.Cluster().__enter__()
    yield k
    k.__exit__(None, request.node.stash.get(FAILURE, None), None)


@pytest.fixture
def archive_path():
    """An empty directory for an archive."""
    with archive_steps.directory() as (path, _):
        yield path


@pytest.fixture
def archive(archive_path):
    """The settings that make `archive_path` a cluster's archive."""
    return {"archive.url": f"file://{archive_path}"}
