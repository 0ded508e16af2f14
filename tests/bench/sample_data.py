"""The records that several benchmarks write."""

import json
import os
import random
import subprocess
import uuid

import cluster as c

KEY_BYTES = 9


def order():
    customer = str(uuid.UUID(int=random.getrandbits(128)))
    note = "deliver to the side door after six, ring twice and wait"
    fields = {"order": random.getrandbits(30), "customer": customer, "cents": random.randrange(10**5)}
    return fields | {"status": random.choice(["paid", "open"]), "note": note}


def write_lines(path, size, count):
    with open(path, "w") as lines:
        for _ in range(count):
            lines.write(f"k{random.randrange(500_000)}|{json.dumps([order() for _ in range(size // 190)])}\n")


def load(k, keys, records, value_bytes):
    """The keys come in a scattered order, so that every batch has superseded records."""
    words = ("-s", k.servers, "produce", "t", "-K", ":", "-z", "none", "-q")
    producer = k.launch(*words, stdin=subprocess.PIPE)
    value = os.urandom(value_bytes // 2).hex().encode()
    for first in range(0, records, 10_000):
        numbers = (n if n < keys else n * n // 7 % keys for n in range(first, first + 10_000))
        producer.stdin.write(b"".join(b"%09d:%s\n" % (n * 7919 % keys, value) for n in numbers))
    producer.stdin.close()
    c.require(producer.wait() == 0, "the producer failed")
