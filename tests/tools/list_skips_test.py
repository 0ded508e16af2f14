"""The summary of skips in tools/test, from a real CTest run."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).parents[2] / "tools/list_skips.py"
GTEST = "[ RUN      ] Disk.Full\nSkipped\n{}\n\n[  SKIPPED ] Disk.Full (0 ms)\n[  SKIPPED ] Disk.Full\n"


class ListSkips(unittest.TestCase):
    def summary(self, output, **environment):
        build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (build / "output").write_text("padding\n" * 10_000 + output)
        (build / "CTestTestfile.cmake").write_text("add_test(one cat output)\n")
        subprocess.run(["ctest", "--quiet"], cwd=build, check=True)
        done = subprocess.run(
            [sys.executable, SCRIPT, build], env=environment, capture_output=True, text=True, check=False
        )
        return done.returncode, done.stdout.splitlines()[:-1]

    def test_skips_within_a_passing_test_are_listed(self):
        self.assertEqual(
            self.summary(GTEST.format("needs root") + "SKIPPED [5] conftest.py:40: no namespaces\n"),
            (0, ["skipped one Disk.Full: needs root", "skipped one: no namespaces"]),
        )

    def test_only_unexpected_skips_fail_a_release(self):
        for reason, code in (("needs root", 1), ("sanitizers replace malloc", 0)):
            self.assertEqual(self.summary(GTEST.format(reason), STRANDLOG_FORBID_SKIPS="1")[0], code)


if __name__ == "__main__":
    unittest.main()
