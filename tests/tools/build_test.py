"""What plain `cmake -B build` configures."""

import json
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


if __name__ == "__main__":
    unittest.main()
