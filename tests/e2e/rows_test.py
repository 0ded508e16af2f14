#!/usr/bin/env python3
"""What rows rest on, seen to find what it should: no broker runs here."""
import ast
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

HERE = os.path.dirname(os.path.abspath(__file__))
sys.dont_write_bytecode = True
sys.path.insert(0, HERE)
import cluster as c  # noqa: E402
import load  # noqa: E402


def run_file(name, *words, **environment):
    """On a machine without any program, so without network namespaces."""
    return subprocess.run([sys.executable, os.path.join(HERE, name), *words], text=True,
                          env={"PATH": "/nowhere", **environment}, capture_output=True)


class Skips(unittest.TestCase):
    def test_rows_that_cannot_be_run_are_not_said_to_hold(self):
        with tempfile.NamedTemporaryFile("r") as notes:
            done = run_file("network.py", "loss_breaks_nothing", E2E_REPORT=notes.name)
            name, outcome = map(json.loads, notes)
        self.assertRegex(done.stdout, r"no network namespaces here(.|\n)*= 1 skipped in")
        self.assertEqual((name["row"], outcome["held"], outcome["skipped"]),
                         ("loss_breaks_nothing", False, True))

    def test_a_release_allows_none(self):
        done = run_file("network.py", STRANDLOG_FORBID_SKIPS="1")
        self.assertEqual(1, done.returncode, done.stdout)
        self.assertIn("STRANDLOG_FORBID_SKIPS is set", done.stdout)


class Files(unittest.TestCase):
    def test_cases_are_listed_and_a_wrong_name_is_refused(self):
        self.assertIn("format-1", run_file("upgrade_fixtures.py", "--list").stdout.splitlines())
        done = run_file("network.py", "loss_breaks")
        self.assertEqual((4, True), (done.returncode, "no such case: loss_breaks" in done.stderr), done)

    def test_the_scripts_that_compare_with_kafka_start(self):
        for name in ("clients", "kafka_tools", "migration", "oauth", "share"):
            done = run_file(f"../compat/{name}.py", "--list")
            self.assertEqual((0, True), (done.returncode, bool(done.stdout.split())), done)

    def test_a_file_with_cases_is_a_program_and_no_library(self):
        texts = {path: path.read_text() for path in pathlib.Path(HERE).parent.glob("*/*.py")}
        with_cases = {path for path, text in texts.items() if re.search("^def test_", text, re.M)}
        self.assertIn(pathlib.Path(HERE, "recovery.py"), with_cases)
        self.assertEqual([], [path for path in with_cases if '"__main__"' not in texts[path]])
        for path, text in texts.items():
            for node in ast.walk(ast.parse(text)):
                names = [node.module] if isinstance(node, ast.ImportFrom) else []
                names += [one.name for one in node.names] if isinstance(node, ast.Import) else []
                for name in names:
                    beside = path.with_name(f"{name}.py")
                    imported = beside if beside in texts else pathlib.Path(HERE, f"{name}.py")
                    self.assertFalse(imported in with_cases, f"{path} imports {name}")


class Sanitizers(unittest.TestCase):
    def test_a_report_in_a_brokers_log_fails_the_test(self):
        k = c.Cluster()
        self.addCleanup(k.forget, KeyboardInterrupt())
        os.mkdir(k.dir)
        with open(os.path.join(k.dir, "broker-2.log"), "w") as log:
            log.write("stopped\n==7==ERROR: LeakSanitizer: detected memory leaks\n")
        with self.assertRaisesRegex(c.Failed, "detected memory leaks"):
            k.forget(None)


class Loads(unittest.TestCase):
    def setUp(self):
        self.load = load.Load(mock.Mock(path=lambda name: "/nowhere/" + name, inside=[]), partitions=2)

    def test_what_was_under_way_before_is_no_flow(self):
        asked_us = time.monotonic_ns() // 1000
        with mock.patch.object(c, "wait_for") as wait_for:
            self.load.flows()
        flows = wait_for.call_args.args[1]
        later_us = time.monotonic_ns() // 1000 + 1
        old, new, partly = [asked_us - 1, asked_us - 1], [later_us, later_us], [later_us, 0]
        for clients, flow in (([], False), ([old], False), ([partly], False), ([new], True),
                              ([new, partly], False), ([new, old], False), ([new, new], True)):
            self.load.clients = [{"newest_us": newest_us} for newest_us in clients]
            self.assertEqual(flow, bool(flows()), clients)

    def judged(self, code=0, **figures):
        verdict = {"acked": 1, "failed": 0, "lost": 0, "reordered": 0, "twice": 0, "seen": 1,
                   "possible_duplicates": 0, "longest_gap_ms": 0, "ends": 1, "broken": {},
                   "violations": [], "unfinished": [], "unread": {}, **figures}
        done = mock.Mock(returncode=code, stdout=json.dumps(verdict), stderr=b"")
        with mock.patch.object(os, "listdir", return_value=[]), \
                mock.patch.object(subprocess, "run", return_value=done):
            return self.load.check()

    def test_a_broken_invariant_is_found(self):
        self.assertEqual([], self.judged())
        self.assertIn("I1 of x", self.judged(1, broken={"I1": 1}, violations=["I1 of x"]))

    def test_a_history_that_nobody_read_beside_proves_nothing(self):
        for nothing in ("seen", "ends"):
            self.assertIn("were read", " ".join(self.judged(**{nothing: 0})), nothing)

    def test_a_client_or_a_follower_that_got_nowhere_in_the_end_is_found(self):
        self.assertEqual(["the last record of client 3 in partition 1 was not acknowledged"],
                         self.judged(unfinished=[[3, 1]]))
        self.assertEqual(["the last 7 records of partition 1 came to no follower"],
                         self.judged(unread={"1": 7}))

    def test_a_patient_client_that_failed_is_found(self):
        for patient, failed, refused, found in ((True, 0, 0, 0), (False, 5, 5, 0),
                                                (True, 1, 0, 1), (True, 0, 1, 1)):
            self.load.clients = [{"patient": patient, "failed": failed, "refused": refused,
                                  "first_error": "kTimeout: no answer"}]
            self.assertEqual(found, len(self.judged()), self.load.clients)

    def test_a_load_that_failed_is_judged_all_the_same(self):
        self.load.process, self.load.thread = mock.Mock(), mock.Mock()
        self.load.process.wait.return_value = 1
        self.load.complaints = lambda: "follower-1: no further"
        self.load.errors = None
        with mock.patch.object(subprocess, "run", return_value=mock.Mock(returncode=0)), \
                mock.patch.object(self.load, "check", return_value=["I1 of x"]), \
                self.assertRaisesRegex(c.Failed, "follower-1: no further\nI1 of x"):
            self.load.finish()


if __name__ == "__main__":
    unittest.main()
