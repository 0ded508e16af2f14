"""What plain `cmake -B build` configures."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).parents[2]


class PlainCmake(unittest.TestCase):
    def test_the_whole_product_is_optimized_with_line_tables(self):
        build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["cmake", "-S", ROOT, "-B", build, "-DBUILD_TESTING=OFF"], check=True)
        units = json.loads((build / "compile_commands.json").read_text())
        self.assertTrue(any("strandlogd" in unit["command"] for unit in units))
        for unit in units:
            chosen = ("-O", "-g", "-Werror", "-fno-exceptions", "-DNDEBUG")
            flags = [flag for flag in unit["command"].split() if flag.startswith(chosen)]
            self.assertEqual(flags, ["-O2", "-g1"], unit["file"])

    def test_a_library_that_is_too_old_is_refused_by_name_and_version(self):
        for module, version, message in (
            ("libcurl", "7.76.1", "needs libcurl 7.85 or later, but found libcurl 7.76.1"),
            ("protobuf", "3.14.0", "needs Protobuf 3.19 or later, but found Protobuf 3.14.0"),
        ):
            work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
            (work / f"{module}.pc").write_text(f"Name: {module}\nDescription: old\nVersion: {version}\n")
            done = subprocess.run(
                ["cmake", "-S", ROOT, "-B", work / "build", "-DBUILD_TESTING=OFF"],
                env=os.environ | {"PKG_CONFIG_PATH": str(work)},
                capture_output=True,
                text=True,
                check=False,
            )
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(message, " ".join(done.stderr.split()))


if __name__ == "__main__":
    unittest.main()
