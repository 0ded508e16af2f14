#!/usr/bin/env python3
"""`make install` and `make packages` build all that they install. The argument is a build directory."""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(sys.argv.pop()).resolve()


def output_of(*words):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True).stdout


class Installable(unittest.TestCase):
    def test_the_targets_of_the_makefile_produce_every_installed_file(self):
        with tempfile.TemporaryDirectory() as directory:
            build = pathlib.Path(directory).resolve()
            output_of("cmake", "-GNinja", "-S", ROOT, "-B", build, "-DBUILD_TESTING=OFF")
            scripts = "".join(path.read_text() for path in build.rglob("cmake_install.cmake"))
            sources = {
                path
                for files in re.findall(r"file\(INSTALL .*? FILES\s([^)]*)\)", scripts)
                for path in re.findall(r'"([^"]+)"', files)
            }
            # The installation itself writes the manual pages and completions.
            unbuilt = {
                str(pathlib.Path(path).relative_to(build))
                for path in sources
                if not pathlib.Path(path).exists() and "/generated/share" not in path
            }
            self.assertLessEqual({"strandlogd", "broker/embedded/libstrandlog-broker.so"}, unbuilt)
            for goal in ("all", "install", "packages"):
                (targets,) = re.findall(r"tools/build release (.*)", output_of("make", "-nC", ROOT, goal))
                commands = output_of("ninja", "-C", build, "-t", "commands", *targets.split())
                outputs = re.findall(r" -o (\S+)|cmake_symlink_library ([^&]+)", commands)
                self.assertEqual(unbuilt - set(" ".join(map("".join, outputs)).split()), set(), goal)

    def test_installed_files_do_not_refer_to_the_checkout(self):
        with tempfile.TemporaryDirectory() as prefix:
            output_of("cmake", "--install", BUILD, "--prefix", prefix)
            for path in pathlib.Path(prefix).rglob("*"):
                if path.is_file():
                    content = path.read_bytes()
                    if content.startswith(b"\x7fELF"):
                        content = output_of("readelf", "-d", path).encode()
                    self.assertNotIn(f"{ROOT}/".encode(), content, path)


if __name__ == "__main__":
    unittest.main()
