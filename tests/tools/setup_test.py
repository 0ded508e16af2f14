"""tools/setup on other systems, with an apt that installs nothing."""

import pathlib
import subprocess
import tempfile
import unittest

SETUP = pathlib.Path(__file__).parents[2] / "tools/setup"


class Setup(unittest.TestCase):
    def words(self, system, version, has_apt=True):
        work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (work / "os-release").write_text(f'ID={system}\nVERSION_ID="{version}"\n')
        for name in ("apt-get", "dpkg-query", "env", "id") if has_apt else ():
            (work / name).symlink_to("/usr/bin/true")
        environment = {"PATH": str(work), "OS_RELEASE": str(work / "os-release")}
        done = subprocess.run([SETUP, "--test"], env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 1, done)
        return done.stderr.split()

    def test_names_follow_the_release(self):
        self.assertIn("libtcmalloc-minimal4", self.words("debian", 12))
        newer = self.words("debian", 13)
        self.assertIn("libtcmalloc-minimal4t64", newer)
        self.assertNotIn("libtcmalloc-minimal4", newer)

    def test_another_distribution_gets_a_list(self):
        self.assertLessEqual({"CMake", "librocksdb-dev"}, set(self.words("fedora", 42, has_apt=False)))


if __name__ == "__main__":
    unittest.main()
