#!/usr/bin/env python3
"""tools/release, with stand-ins for the programs that would upload."""

import hashlib
import pathlib
import platform
import re
import shutil
import subprocess

import cases
import cluster as c
import pytest
from cluster import same

ROOT = pathlib.Path(c.ROOT)
VERSION = re.search(r"project\(strandlog VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
IMAGE = "ghcr.io/some-team/log"
STAND_IN = """#!/bin/bash
echo "${0##*/} $*" | head -n 1 >>calls
case "${0##*/} $1 $2" in
  "gh release view") cat is_draft ;;
  "helm package "*) cp "$2/values.yaml" "$4/strandlog-$VERSION.tgz" ;;
  "docker push "*) [[ ! -e push_fails ]] ;;
esac
"""


class Checkout:
    def __init__(self, root):
        self.root, self.downloads = root, root / "build/downloads"
        shutil.copytree(ROOT / "deploy", root / "deploy")
        for name in ("tools/release", "CMakeLists.txt", "CHANGELOG.md", "base/version.h"):
            (root / name).parent.mkdir(exist_ok=True)
            shutil.copy(ROOT / name, root / name)
        for name in ("gh", "docker", "helm"):
            (root / name).write_text(STAND_IN)
            (root / name).chmod(0o755)
        self.downloads.mkdir(parents=True)
        (self.downloads / f"strandlog-{VERSION}-linux-{platform.machine()}.tar.gz").write_text("programs")
        (self.downloads / f"strandlog_{VERSION}_debian12_amd64.deb").write_text("package")

    def run(self, steps, code=0, **variables):
        """Returns the errors and the calls of the stand-ins."""
        (self.root / "calls").write_text("")
        env = {"PATH": f"{self.root}:/usr/bin:/bin", "VERSION": VERSION, "GITHUB_REPOSITORY": "Some-Team/Log"}
        words = [self.root / "tools/release", *steps.split()]
        done = subprocess.run(words, env=env | variables, capture_output=True, text=True, check=False)
        same(done.returncode, code, done.stderr)
        return done.stderr, (self.root / "calls").read_text().splitlines()


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path)


def verbs(calls):
    return [re.match(r"gh release \w+|\w+ \w+", call)[0] for call in calls]


def test_the_sources_agree_on_the_version(checkout):
    checkout.run("version", RELEASE_TAG=f"v{VERSION}")
    c.require(
        "the tag is v9.9.9" in checkout.run("version", 1, RELEASE_TAG="v9.9.9")[0], "the tag is not named"
    )
    (checkout.root / "CHANGELOG.md").write_text(f"## {VERSION} (unreleased)\n")
    c.require("CHANGELOG.md" in checkout.run("version", 1)[0], "the changelog is not named")


def test_building_uploads_nothing(checkout):
    same(verbs(checkout.run("image chart checksums")[1]), ["docker build", "docker save", "helm package"])
    values = (checkout.downloads / f"strandlog-{VERSION}.tgz").read_text()
    c.require(f"  repository: {IMAGE}\n" in values, "the chart names another image")
    sums = dict(line.split()[::-1] for line in (checkout.downloads / "SHA256SUMS").read_text().splitlines())
    files = [path for path in checkout.downloads.iterdir() if path.name != "SHA256SUMS"]
    same(sums, {path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in files})
    same(len(sums), 4)


def test_a_release_is_a_draft_until_all_is_uploaded(checkout):
    uploads = ["gh release upload", "docker load", "docker push"]
    checkout.run("image chart checksums")
    (checkout.root / "push_fails").touch()
    same(verbs(checkout.run("publish", 1)[1]), ["gh release view", "gh release create", *uploads])

    (checkout.root / "push_fails").unlink()
    (checkout.root / "is_draft").write_text("true")
    calls = checkout.run("publish")[1]
    same(verbs(calls), ["gh release view", *uploads, "helm push", "gh release edit"])
    c.require(f"docker push {IMAGE}:{VERSION}" in calls and f"oci://{IMAGE}/charts" in calls[-2], calls)

    (checkout.root / "is_draft").write_text("false")
    same(verbs(checkout.run("publish", 1)[1]), ["gh release view"])


def test_an_incomplete_release_is_not_published(checkout):
    same(checkout.run("image checksums publish", 1)[1][2:], [])
    checkout.run("chart")
    same(checkout.run("publish", 1), ("tools/release: SHA256SUMS is outdated\n", []))
    same(checkout.run("checksums publish", 1, GITHUB_REPOSITORY="")[1], [])
    same(checkout.run("image pubish", 2)[1], [])


if __name__ == "__main__":
    cases.main(__file__)
