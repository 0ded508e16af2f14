"""Links that read a source with holes. `programs` are those of the copy, which may be an earlier release."""

import re

import cluster as c
import hole_histories as holes
from daemons import Daemons


def require_reported_losses(programs=c.BIN):
    with holes.corruption() as (source, histories), Daemons() as copy:
        holes.start(copy, programs=programs)
        holes.await_link(source, copy, histories)
        for history in histories:
            report = f"partition={history.topic}/0 .*from={history.hole.start} to={history.hole.stop} "
            c.wait_for("the report", lambda text=report: re.search(text, copy.log()), quietly=True)
            c.same(copy.lines(history.topic), [value.encode() for _, value in history.records_from(0)])


def require_stop_at_jump(source, writer, programs=c.BIN, outcome=None):
    """Three brokers lose records that the copy has. `writer` is the cluster that has got them first."""
    with Daemons() as copy:
        holes.start(copy, programs=programs)
        histories = holes.begin(writer)[1:]
        if writer is not source:
            holes.await_link(writer, source, histories)
        holes.await_link(source, copy, histories)
        for history in histories:
            c.wait_for("broker 2 has all", lambda one=history: source.has_whole_log(one.topic, 2))
        source.dev("stop", 2)
        for history in histories:
            history.write(writer, "lost", outcome=outcome)
        holes.await_ends(writer, copy, histories)
        copy.stop()
        holes.recover_from_broker_2(source)
        if writer is source:
            histories[0].write(source, "three")
        holes.start(copy, programs=programs)
        stop = f"at offset {3 + bool(outcome)}, and 1 more partition: the source was truncated, and has"
        c.wait_for("both stop", lambda: stop.encode() in copy.on_cluster("link", "status", code=None).stdout)
        for history in histories:
            c.same(copy.lines(history.topic), [b"one", b"two", b"lost"])
