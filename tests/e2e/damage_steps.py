"""Steps that corrupt a record in the segments of a broker."""

import os
import pathlib


def corrupt(k, broker, value, patterns=("*.seg",)):
    """Changes one byte of `value` in the segments of a stopped broker."""
    found = 0
    for path in [path for pattern in patterns for path in pathlib.Path(k.data(broker)).rglob(pattern)]:
        data = path.read_bytes()
        found += data.count(value)
        path.write_bytes(data.replace(value, b"#" + value[1:]))
    assert found > 0


def push_into_segments(k, topic, *flags):
    k.produce(topic, b"".join(b"k%d:%s\n" % (n, os.urandom(500).hex().encode()) for n in range(3000)), *flags)
