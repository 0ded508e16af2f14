"""Reads expected_differences.toml."""

import pathlib
import tomllib

import cluster as c


def of(kind):
    """The reason for each name."""
    found = tomllib.loads(pathlib.Path(__file__).with_suffix(".toml").read_text())[kind]
    c.require(all(found.values()), "an expected difference lacks its reason")
    return found
