"""What is left of a seed breaks the same promise: shrink_test.py STRANDLOG_SIM, a build with mutants."""
import subprocess
import sys

MUTANT, SEED = "13", "29"


def run(*words):
    return subprocess.run([sys.argv[1], *words, "--only", MUTANT], capture_output=True, text=True,
                          timeout=1200)


shrunk = run("shrink", SEED).stdout.splitlines()
kind = shrunk[0].split(": ")[1]
command = shrunk[-1].split()
strikes = [word for word in command if word.startswith("strikes=")]
assert strikes and strikes[0].count(",") < 5, shrunk
again = run(*command[1:])
assert f"VIOLATED {kind}" in again.stderr, (command, again.stdout)
print(f"shrink: {len(shrunk) - 3} steps, {kind} stays: {' '.join(command)}")
