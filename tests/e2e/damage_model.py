"""Damage to the files of a data directory, and what it leaves of the entries in them."""

import dataclasses
import pathlib
import re
import struct

PAGE = 4096
SIZES = (4 << 10, 8 << 10, 64 << 10, 1 << 20, None)
VALUE = re.compile(rb"<(\w+-\d+)>")


def log_files(directory):
    root = pathlib.Path(directory)
    return sorted([*root.glob("journal/*.jnl"), *root.glob("partitions/*/*.seg")])


def entries_in(directory):
    """The bytes of each entry, with the files and positions that have it."""
    found = {}
    for path in log_files(directory):
        data = path.read_bytes()
        for header in re.finditer(rb"SL\x01[\x01-\x0b].\x00\x00\x00", data, re.DOTALL):
            (length,) = struct.unpack_from("<I", data, header.start() + 12)
            entry = data[header.start() : header.start() + 64 + length]
            found.setdefault(entry, []).append((path.relative_to(directory), header.start()))
    return found


def newest_commit(directory):
    """The file, position and length of the last group commit."""
    found = []
    for path in pathlib.Path(directory).glob("journal/*.jnl"):
        data = path.read_bytes()
        for at in range(0, len(data), PAGE):
            if data.startswith(b"SRND", at):
                number, size = struct.unpack_from("<Q32xI", data, at + 24)
                found.append((number, path.relative_to(directory), at, size))
    return max(found)[1:]


@dataclasses.dataclass(frozen=True)
class Damage:
    how: str
    file: pathlib.Path
    begin: int
    end: int

    @staticmethod
    def draw(directory, random):
        """Most bytes that matter lie in the journal, so it gets most of the damage."""
        pattern = random.choices(["journal/*", "partitions/*/*", "state/*", "*"], [14, 3, 1, 2])[0]
        pages = [
            (path, at)
            for path in sorted(pathlib.Path(directory).glob(pattern))
            if path.is_file()
            for at in range(0, len(path.read_bytes().rstrip(b"\0")), PAGE)
        ]
        if not pages:
            return Damage.draw(directory, random)
        path, at = random.choice(pages)
        how, size = random.choice(["zero", "scramble", "cut"]), random.choice(SIZES)
        begin, end = (0, path.stat().st_size) if size is None else (at, at + size)
        end = path.stat().st_size if how == "cut" else min(end, path.stat().st_size)
        return Damage(how, path.relative_to(directory), begin, end)

    def apply(self, directory, random):
        with open(directory / self.file, "r+b") as file:
            file.seek(self.begin)
            if self.how == "cut":
                file.truncate()
            else:
                length = self.end - self.begin
                file.write(bytes(length) if self.how == "zero" else random.randbytes(length))

    def touches(self, file, position, length):
        return file == self.file and position < self.end and self.begin < position + length

    def spared(self, entries):
        return {
            entry
            for entry, places in entries.items()
            if not all(self.touches(file, at, len(entry)) for file, at in places)
        }

    def touched(self, entries):
        return {
            entry
            for entry, places in entries.items()
            if any(self.touches(file, at, len(entry)) for file, at in places)
        }

    def leaves_last_commit(self, commit):
        file, at, length = commit
        loses_header = file == self.file and self.begin == 0 and self.end >= 2 * PAGE
        return not loses_header and not self.touches(file, at, length)


def values_in(entries):
    return {value.decode() for entry in entries for value in VALUE.findall(entry)}
