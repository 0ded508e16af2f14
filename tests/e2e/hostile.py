#!/usr/bin/env python3
"""Hostile input: garbage on both ports, wrong commands, foreign directories, a full disk.

Every row prints what it saw. Where brokers are attacked, a produce of another topic goes on
meanwhile; it must end without a failure, and its lines must come back unchanged.
"""
import pathlib

import cases

if __name__ == "__main__":
    cases.main(*sorted(pathlib.Path(__file__).parent.glob("hostile_*.py")))
