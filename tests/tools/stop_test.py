"""tools/test, in a tree whose tests only wait for a signal."""

import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

ROOT = pathlib.Path(__file__).parents[2]
WAITING = """import os, pathlib, time
def test_waits():
    try:
        pathlib.Path(os.environ.get("NAME", "pytest") + ".started").touch()
        time.sleep(600)
    finally:
        pathlib.Path(os.environ.get("NAME", "pytest") + ".stopped").touch()
if __name__ == "__main__":
    test_waits()
"""


class Stopping(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("tools", "build"):
            (self.root / folder).mkdir()
        shutil.copy(ROOT / "tools/test", self.root / "tools")
        (self.root / "tools/build").symlink_to("/usr/bin/true")
        (self.root / "tools/python").symlink_to(ROOT / "tools/python")
        (self.root / "test_waiting.py").write_text(WAITING)
        (self.root / "build/CTestTestfile.cmake").write_text(
            "add_test(one env NAME=../ctest ../tools/python ../test_waiting.py)\n"
            "set_tests_properties(one PROPERTIES LABELS unit)\n"
        )

    def await_both(self, suffix):
        deadline = time.monotonic() + 120
        while len(list(self.root.glob(f"*.{suffix}"))) < 2:
            self.assertLess(time.monotonic(), deadline, f"not both have {suffix}")
            time.sleep(0.1)

    def test_a_signal_to_the_script_alone_unwinds_the_tests_of_both_runners(self):
        with subprocess.Popen([self.root / "tools/test"], stdout=subprocess.DEVNULL) as run:
            try:
                self.await_both("started")
            finally:
                run.send_signal(signal.SIGTERM)
        self.assertEqual(run.returncode, 143)
        self.await_both("stopped")

    def test_an_option_of_pytest_does_not_run_everything(self):
        done = subprocess.run([self.root / "tools/test", "-k", "a"], capture_output=True, check=False)
        self.assertEqual((done.returncode, b"tools/test e2e -k a" in done.stderr), (2, True))


if __name__ == "__main__":
    unittest.main()
