#!/usr/bin/env python3
"""The command, flag by flag: runs the cases of all command_*.py. `command.py CASE…` runs some."""
import pathlib

import cases

if __name__ == "__main__":
    cases.main(*sorted(pathlib.Path(__file__).parent.glob("command_*.py")))
