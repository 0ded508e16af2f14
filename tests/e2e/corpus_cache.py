"""Keeps the output of tests/e2e/corpus in the directory E2E_CORPUS_CACHE, if that is set."""

import os
import pathlib
import shutil
import subprocess

LARGEST_CACHED_MEGABYTES = 64


def generate(path, megabytes):
    with open(path, "wb") as out:
        subprocess.run([pathlib.Path(__file__).with_name("corpus"), f"{megabytes}M"], stdout=out, check=True)


def write(path, megabytes):
    cache = os.environ.get("E2E_CORPUS_CACHE")
    if not cache or megabytes > LARGEST_CACHED_MEGABYTES:
        generate(path, megabytes)
        return
    cached = pathlib.Path(cache, f"{megabytes}M")
    if not cached.exists():
        cached.parent.mkdir(exist_ok=True)
        draft = cached.with_suffix(f".{os.getpid()}")  # another suite may be writing the same size
        generate(draft, megabytes)
        draft.replace(cached)
    shutil.copyfile(cached, path)
