#!/usr/bin/python3
"""Produce requests at the edges: unknown producers and the largest batches."""

import cluster as c
import kafka_wire as wire
from kafka_clients import same
from kafka_limits import batch

TOO_LARGE, RETRY, OUT_OF_ORDER, UNKNOWN_PRODUCER = 10, 19, 45, 59


def an_unknown_producer_begins_anywhere():
    with c.Cluster(1) as k, wire.Connection(k, 1) as connection:
        k.on_cluster("topic", "create", "t")
        for sequence, wanted in ((5, (0, 0)), (6, (0, 1)), (5, (0, 0)), (8, (OUT_OF_ORDER, -1))):
            same(connection.produce("t", batch(b"x", 7, sequence)), wanted)
        same(connection.produce("t", batch(b"never stored", 7, 4))[0], UNKNOWN_PRODUCER)


def no_batch_overtakes_one_for_the_former_leader():
    with c.Cluster(1) as k:
        k.on_cluster("topic", "create", "t")
        k.dev("kill", 1)
        k.dev("start", 1)
        c.wait_for("a new term", lambda: k.all_led("t"))
        with wire.Connection(k, 1) as connection:
            errors = [connection.produce("t", batch(b"%d" % n, 7, n))[0] for n in (6, 5, 6, 5, 6)]
        same(errors, [RETRY, RETRY, RETRY, 0, 0])
        same(k.on_cluster("cat", "t").stdout, b"5\n6\n")


if __name__ == "__main__":
    CASES = (
        an_unknown_producer_begins_anywhere,
        no_batch_overtakes_one_for_the_former_leader,
    )
    c.main({case.__name__: case for case in CASES})
