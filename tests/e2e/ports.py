"""Leases of loopback ports, so that any number of tests can run beside each other."""

import random
import socket

BLOCK_PORTS = 200
# Above the default ports of `strandlog dev`, and below those of outgoing connections.
BLOCKS = range(18_000, 32_600, BLOCK_PORTS)

_leases = {}


def is_free(port):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # as a broker does
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
        return True


def lease(blocks=BLOCKS):
    """The first port of a block that is ours until release() or exit; None if all are taken.

    A lease is a name in the abstract socket namespace, which the kernel frees even after SIGKILL.
    """
    for base in random.SystemRandom().sample(blocks, len(blocks)):
        holder = socket.socket(socket.AF_UNIX)
        try:
            holder.bind(f"\0strandlog-test-ports-{base}")
        except OSError:
            holder.close()
            continue
        if all(map(is_free, range(base, base + BLOCK_PORTS))):
            _leases[base] = holder
            return base
        holder.close()
    return None


def release(base):
    if holder := _leases.pop(base, None):
        holder.close()
