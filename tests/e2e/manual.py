#!/usr/bin/env python3
"""The manual: its commands work, links lead somewhere, pages are short and current."""

import os
import pathlib
import re
import subprocess

import cases
import cluster as c
import pytest
import tutorial

ROOT = pathlib.Path(c.ROOT)
SOURCE_FOLDERS = ("base", "raft", "store", "wire", "broker", "client", "tools", "examples", "tests", "docs")
MAX_WORDS_PER_PAGE = 3_500  # of the README, the guides and the runbooks
# Words that the manual replaces by the standard terms of docs/reference/glossary.md.
NONSTANDARD = re.compile(
    r"\b(anew|mend(s|ed|ing)?|newcomers?|heirs?|outcasts?|older cop(y|ies)|base images?|refill\w*|"
    r"set aside|writ(e|es|ten) off|patience|lets? go|gives? way|catalog's leader|majority's word|"
    r"damag(e|ed|es)|rot(s|ted|ten)?|founding|founded|answer(s|ed|ing)?)\b",
    re.IGNORECASE,
)


def pages():
    return [*ROOT.glob("*.md"), *(page for name in SOURCE_FOLDERS for page in (ROOT / name).rglob("*.md"))]


def without_blocks(page):
    return re.sub(r"^ *```.*?^ *```", "", page.read_text(), flags=re.MULTILINE | re.DOTALL)


def anchors(page):
    titles = re.findall(r"^#+ (.*)", without_blocks(page), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


def shell_blocks(name):
    return re.findall(r"^```sh\n(.*?)^```", pathlib.Path(c.MANUAL, name).read_text(), re.M | re.S)


def output_of(blocks):
    k = c.Cluster()
    k.dir = k.path(".strandlog-dev")
    try:
        done = subprocess.run(
            ["bash", "-e", "-o", "pipefail", "-c", "".join(blocks)],
            cwd=k.work,
            env={**k.env, "PATH": c.BIN + os.pathsep + k.env["PATH"]},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=c.DEADLINE,
            check=False,
        )
    finally:
        k.__exit__(None, None, None)
    c.require(done.returncode == 0, done.stdout + done.stderr)
    return done.stdout


@pytest.mark.xdist_group("default_ports")
def test_readme_commands_work():
    blocks = shell_blocks("README.md")
    c.require(len(blocks) >= 3, "the README has no quick start")
    output = output_of(blocks)
    c.require({"one", "four"} <= set(output.split()) and "healthy" in output, output)


@pytest.mark.xdist_group("default_ports")
def test_queue_commands_work():
    with c.Cluster() as k:
        output = output_of([f"export STRANDLOG_SERVERS={k.servers}\n", *shell_blocks("docs/QUEUES.md")])
    c.require({"ann@example.com", "nobody"} <= set(output.split()) and "returned 1 job" in output, output)


@pytest.mark.xdist_group("default_ports")
def test_tutorial_works():
    tutorial.follow("docs/TUTORIAL.md")


@pytest.mark.xdist_group("default_ports")
def test_tiering_and_a_drill_work():
    drill = "\nstrandlog dev up --dir drill"
    tutorial.follow("docs/TIERED_STORAGE.md", {drill: "\nexport XDG_CONFIG_HOME=$PWD/drill-profile" + drill})


def test_links_are_alive():
    dead = []
    for page in pages():
        for link in re.findall(r"\]\(([^)\s]+)\)", re.sub(r"`[^`\n]*`", "", without_blocks(page))):
            if re.match(r"[a-z]+:", link):
                continue
            path, _, anchor = link.partition("#")
            target = page.parent / path if path else page
            if not target.exists() or (anchor and anchor not in anchors(target)):
                dead.append(f"{page.relative_to(ROOT)}: {link}")
    c.require(not dead, "\n".join(dead))


def test_named_pages_exist():
    """Comments, messages, scripts and deployment files name pages by their path from the root."""
    dead = []
    for folder in (*SOURCE_FOLDERS, "cmake", "deploy"):
        for path in (ROOT / folder).rglob("*"):
            if not path.is_file() or "__pycache__" in path.parts:
                continue
            text = path.read_text(errors="replace")
            for name, anchor in re.findall(r"\b(docs/[\w/.-]+\.md)(?:#([\w-]+))?", text):
                if not (ROOT / name).exists() or (anchor and anchor not in anchors(ROOT / name)):
                    dead.append(f"{path.relative_to(ROOT)}: {name} {anchor}")
    c.require(not dead, "\n".join(dead))


def test_conditions_lead_to_runbooks_in_the_index():
    kinds = (ROOT / "base/conditions/kinds.h").read_text()
    links = re.findall(r'^ +\{"[a-z-]+",\s+"([^"]*)"', kinds, re.MULTILINE)
    index = (ROOT / "docs/runbooks/README.md").read_text()
    c.require(len(links) > 40, "cannot find the conditions")
    outside = [link for link in links if not re.fullmatch(r"runbooks/[a-z-]+\.md#[a-z-]+", link)]
    c.require(not outside, f"these are no runbooks: {outside}")
    unlisted = [link for link in links if f"({link.removeprefix('runbooks/')})" not in index]
    c.require(not unlisted, f"the index lacks: {unlisted}")


def test_user_pages_are_short():
    words = {
        str(page.relative_to(ROOT)): len(page.read_text().split())
        for page in (ROOT / "README.md", *ROOT.glob("docs/*.md"), *ROOT.glob("docs/runbooks/*.md"))
    }
    too_long = {name: count for name, count in words.items() if count > MAX_WORDS_PER_PAGE}
    c.require(not too_long, f"pages with more than {MAX_WORDS_PER_PAGE} words: {too_long}")


def test_reference_is_current():
    subprocess.run([ROOT / "tools/generate-reference", "--check", c.BIN], check=True)


def test_terms_are_standard():
    """Names in backticks are contracts or identifiers. The reference stands for the help texts."""
    found = []
    for page in pages():
        prose = re.sub(r"`[^`\n]*`|\]\([^)]*\)|--[\w-]+", "", without_blocks(page))
        found += [f"{page.relative_to(ROOT)}: {match[0]}" for match in NONSTANDARD.finditer(prose)]
    c.require(not found, "\n".join(found))


if __name__ == "__main__":
    cases.main(__file__)
