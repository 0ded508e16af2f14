"""Finds the files that are not exempt from linting and runs the linters; started by tools/lint."""
import concurrent.futures
import functools
import hashlib
import itertools
import os
import re
import subprocess
import sys
from pathlib import Path

EXEMPT_COMMIT = "3146f38"
CLANG_TIDY = "clang-tidy"
CLANG_FLAGS = ["-xc++", "-std=c++2b", "-I.", "-Iclient/include",
               "-Ibroker/include", "-isystem", "build-lint/generated",
               '-DSTRANDLOG_SOURCE_DIR="."',
               # By default, the analyzer spends most of the run inside the standard library.
               "-Xclang", "-analyzer-config", "-Xclang", "mode=shallow,max-nodes=10000"]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "strandlog-lint"
INCLUDE = re.compile(r'^\s*#\s*include\s*["<]([^">]+)[">]', re.MULTILINE)
BATCH_FILES = 12


def git(*arguments: str) -> list[str]:
    done = subprocess.run(["git", "-c", "core.quotePath=false", *arguments], check=True,
                          stdout=subprocess.PIPE, text=True)
    return done.stdout.splitlines()


def exempt_files() -> set[str]:
    """The files of EXEMPT_COMMIT, followed through each commit's moves and the staged ones."""
    exempt = set(git("ls-tree", "-r", "--name-only", EXEMPT_COMMIT))
    changes = ("--name-status", "--diff-filter=RD", "-M", "-l0")
    for line in (git("log", "--reverse", "--topo-order", "--format=", *changes, f"{EXEMPT_COMMIT}..HEAD")
                 + git("diff", *changes, "HEAD")):
        _, *paths = line.split("\t")
        if paths and paths[0] in exempt:
            exempt.remove(paths[0])
            exempt.update(paths[1:])
    return exempt


def new_files() -> list[str]:
    present = git("ls-files", "--cached", "--others", "--exclude-standard")
    return sorted(path for path in set(present) - exempt_files() if Path(path).is_file())


def has_interpreter(path: str, pattern: bytes) -> bool:
    with open(path, "rb") as file:
        return re.match(rb"#!.*\b" + pattern, file.readline(200)) is not None


@functools.cache
def direct_includes(path: str) -> list[str]:
    """A generated header counts as its schema."""
    names = [name.replace(".capnp.h", ".capnp").replace("kafka/messages.h", "kafka/protocol.txt")
             .replace("schema/fields.h", "schema/generate_fields.cmake")
             for name in INCLUDE.findall(Path(path).read_text())]
    candidates = [folder + name for name in names for folder in ("", "client/include/", "broker/include/")]
    return [candidate for candidate in candidates if Path(candidate).is_file()]


def with_includes(path: str) -> set[str]:
    found, waiting = {path}, [path]
    while waiting:
        fresh = set(direct_includes(waiting.pop())) - found
        found |= fresh
        waiting.extend(fresh)
    return found


def tidy_command(unit: str, inputs: set[str], new: set[str]) -> list[str]:
    reported = "|".join(re.escape(name) for name in sorted(inputs & new))
    return [CLANG_TIDY, "--quiet", "--warnings-as-errors=*", f"--header-filter=(^|/)({reported})$",
            unit, "--", *CLANG_FLAGS]


def clean_marker(path: str, new: set[str], version: bytes) -> Path:
    """Exists if the file was found clean. Its name is a hash of everything that the result depends on."""
    inputs = with_includes(path)
    key = hashlib.sha256(version + repr(tidy_command(path, inputs, new)).encode())
    for name in [".clang-tidy", *sorted(inputs)]:
        key.update(hashlib.sha256(Path(name).read_bytes()).digest())
    return CACHE / key.hexdigest()


def tidy(paths: list[str], new: set[str], markers: dict[str, Path]) -> str:
    """Returns the findings.

    Most of the time goes into the headers, so several files are checked as one unit. They may clash
    there, so only findings in a single file count: a batch that has any is split.
    """
    unit = paths[0]
    if len(paths) > 1:
        # The static analyzer follows included sources only from a file with this prefix.
        unit = f"build-lint/UnifiedSource-{markers[paths[0]].name[:16]}.cc"
        Path(unit).write_text("".join(f'#include "{path}"  // NOLINT\n' for path in paths))
    command = tidy_command(unit, set().union(*map(with_includes, paths)), new)
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if len(paths) > 1:
        Path(unit).unlink()
    if done.returncode == 0:
        for path in paths:
            markers[path].touch()
        return ""
    if len(paths) == 1:
        return done.stdout or done.stderr or f"{unit}: clang-tidy exited with {done.returncode}\n"
    suspects = [path for path in paths if re.search(re.escape(path) + r":\d+:\d+: error", done.stdout)]
    others = [path for path in paths if path not in suspects]
    parts = [others, *([path] for path in suspects)] if suspects else [[path] for path in paths]
    return "".join(tidy(part, new, markers) for part in parts if part)


def batches(paths: list[str]) -> list[list[str]]:
    """Files of one component, such as broker/ or tests/sim/, share most of their headers."""
    def component(path: str) -> tuple[str, ...]:
        return Path(path).parts[:2 if path.startswith("tests/") else 1]

    def has_entry_point(path: str) -> bool:
        text = Path(path).read_text()
        return re.search(r"^int main\(|LLVMFuzzerTestOneInput", text, re.MULTILINE) is not None

    found = [[path] for path in paths if has_entry_point(path)]
    for _, group in itertools.groupby(sorted(path for path in paths if not has_entry_point(path)), component):
        files = list(group)
        found += [files[first:first + BATCH_FILES] for first in range(0, len(files), BATCH_FILES)]
    return sorted(found, key=len, reverse=True)


def clang_tidy(files: list[str]) -> bool:
    sources = [path for path in files if path.endswith(".cc")]
    covered = set().union(*map(with_includes, sources))
    units = sources + [path for path in files if path not in covered]
    generated = Path("build-lint/generated")
    for folder in (CACHE, generated):
        folder.mkdir(parents=True, exist_ok=True)
    schemas = map(str, Path("wire/schema").glob("*.capnp"))
    subprocess.run(["capnp", "compile", f"-oc++:{generated}", *schemas], check=True)
    fields = f"-DOUTPUT={generated}/wire/schema/fields.h"
    subprocess.run(["cmake", fields, "-P", "wire/schema/generate_fields.cmake"], check=True)
    subprocess.run([sys.executable, "-B", "wire/kafka/generate.py", generated / "wire/kafka"], check=True)
    version = subprocess.check_output([CLANG_TIDY, "--version"]).split(b"Host CPU")[0]
    new = set(files)
    markers = {path: clean_marker(path, new, version) for path in units}
    unchecked = [path for path in units if not markers[path].exists()]
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        findings = "".join(pool.map(lambda batch: tidy(batch, new, markers), batches(unchecked)))
    print(findings, end="", flush=True)
    return not findings


def succeeds(*command: str) -> bool:
    return subprocess.run(command, check=False).returncode == 0


def main() -> int:
    files = new_files()
    if sys.argv[1:] == ["--list"]:
        print("\n".join(files))
        return 0
    if sys.argv[1:]:
        print("usage: tools/lint [--list]", file=sys.stderr)
        return 2
    cpp = [path for path in files if path.endswith((".cc", ".h"))]
    python = [path for path in files if path.endswith(".py") or has_interpreter(path, b"python")]
    typed = [path for path in python if not path.startswith("tests/")]
    shell = [path for path in files if path.endswith(".sh") or has_interpreter(path, rb"(ba)?sh\b")]
    results = {
        "ruff": (python, not python or succeeds("ruff", "check", "--quiet", *python)),
        "mypy": (typed, not typed or succeeds("mypy", "--strict", "--scripts-are-modules",
                                              "--no-error-summary", "--cache-dir=build-lint/mypy", *typed)),
        "shellcheck": (shell, not shell or succeeds("shellcheck", *shell)),
        "clang-tidy": (cpp, not cpp or clang_tidy(cpp)),
    }
    for name, (checked, passed) in results.items():
        print(f"tools/lint: {name}: {len(checked)} files, {'clean' if passed else 'FAILED'}")
    return 0 if all(passed for _, passed in results.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
