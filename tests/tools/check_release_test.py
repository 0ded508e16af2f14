#!/usr/bin/env python3
"""tools/check-release and the other readers of tests/suites.toml, in a repository of stubs."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

TOOLS = pathlib.Path(__file__).parents[2] / "tools"
PROGRAMS = ("strandlog-sim", "sim_test")
CHECK = """#!/bin/bash
echo "${0##*/} $*" >>build/calls
[[ ! -e build/${0##*/}.sh ]] || . "build/${0##*/}.sh"
"""


class CheckRelease(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        tools = [f"tools/{one.name}" for one in TOOLS.iterdir()]
        tools += [f"tests/{folder}/run" for folder in ("mutants", "packages", "tidy")]
        tools += [f"{folder}/{name}" for folder in ("build", "build-mutants") for name in PROGRAMS]
        for name in tools:
            self.write(name, CHECK).chmod(0o755)
        for name in ("tools/check-release", "tools/suites.py", "tests/suites.toml"):
            shutil.copy(TOOLS.parent / name, self.root / name)
        self.write("tests/sim/shrink_test.py", "")
        self.write("Makefile", ".PHONY: build-mutants packages\nbuild-mutants packages:\n")
        self.write(".gitignore", "/build*/\n__pycache__/\n")
        self.git("init")
        self.commit()

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def git(self, *words):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
        subprocess.run(["git", *identity, *words], cwd=self.root, check=True, capture_output=True)

    def commit(self):
        self.git("add", ".")
        self.git("commit", "--allow-empty", "-m", "Change")

    def calls(self, *words, code=0, program="tools/check-release"):
        calls = self.write("build/calls", "")
        done = subprocess.run([program, *words], cwd=self.root, check=False, capture_output=True, text=True)
        self.assertEqual(done.returncode, code, done)
        self.table = done.stdout
        return calls.read_text().splitlines()

    def test_it_runs_2000_different_seeds_and_nothing_twice(self):
        ranges = [call.split()[-1].split("..") for call in self.calls() if "sim run" in call]
        self.assertEqual(len({n for first, last in ranges for n in range(int(first), int(last) + 1)}), 2000)
        self.assertEqual(self.calls(), [])

    def test_every_long_suite_is_a_check(self):
        called = {call.split()[0] for call in self.calls()}
        self.assertLessEqual({one.name for one in TOOLS.glob("test-*")}, called)

    def test_a_suite_runs_by_name_with_its_arguments_and_exit_code(self):
        shutil.copy(TOOLS / "test", self.root / "tools")
        self.write("build/test-s3.sh", "exit $#")
        self.assertEqual(
            self.calls("s3", "a b", "$x", "c", code=3, program="tools/test"), ["test-s3 a b $x c"]
        )
        self.assertEqual(self.calls("s4", code=2, program="tools/test"), [])
        self.assertEqual(self.calls("--list", program="tools/test"), [])
        self.assertRegex(self.table, r"\nupgrades +upgrade-test +release, weekly ")

    def test_released_make_targets_run_their_scripts(self):
        shutil.copy(TOOLS / "test", self.root / "tools")
        shutil.copy(TOOLS.parent / "Makefile", self.root)
        for name in "accept bench fuzz lint upgrade-test test-arm64 test-compat test-deploy".split():
            self.assertEqual(self.calls(name, program="make"), [f"{name} "])
        self.assertEqual(self.calls("chaos", "MINUTES=2", program="make"), ["chaos --minutes 2 --seed 1"])
        for name in ("test-asan", "test-tsan", "tidy", "marks", "mutants", "test-packages"):
            self.calls("-n", name, program="make")
            self.assertIn(f"tools/test {name}\n", self.table)

    def test_the_weekly_workflow_names_release_checks(self):
        self.calls("tools/suites.py", "--weekly", program="python3")
        weekly = json.loads(self.table)
        self.assertLessEqual({"long", "tsan", "seeds-1"}, set(weekly))
        self.assertNotIn("soak", " ".join(self.calls(*weekly)))

    def test_one_failing_seed_of_links_fails_the_check(self):
        self.assertEqual(len({call for call in self.calls("links") if "seed" in call}), 25)
        self.write("build/sim_test.sh", "rm build/sim_test.sh; exit 1")
        self.calls("links", code=1)

    def test_skips_are_forbidden(self):
        self.write("build/test.sh", "[[ -z $STRANDLOG_FORBID_SKIPS ]]")
        self.calls("test", code=1)

    def test_a_failed_check_repeats_with_its_seed(self):
        fault = self.write("build/soak.sh", "exit 1")
        soak = [call for call in self.calls(code=1) if call.startswith("soak")]
        self.assertRegex(self.table, r"soak +FAILED")
        fault.unlink()
        self.commit()
        self.assertEqual(self.calls("--since=HEAD^"), soak)
        self.assertEqual(self.calls("--show", code=1), [])
        self.assertRegex(self.table, r"lint +outdated .*\nsoak +passed")

    def test_an_interrupted_run_continues(self):
        fault = self.write("build/chaos.sh", "sleep 1; kill $PPID; sleep 100")
        interrupted = self.calls(code=130)[-1]
        fault.unlink()
        self.assertEqual(self.calls()[0], interrupted)

    def test_a_changed_tree_has_no_result(self):
        self.write("build/lint.sh", "touch edited")
        self.calls("lint", code=1)
        self.assertEqual(self.calls("test", code=1), [])


if __name__ == "__main__":
    unittest.main()
