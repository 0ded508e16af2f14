"""What an operator changes about a topic that is there: settings, partitions, where it begins."""
import cases
import cluster as c
import pytest
from command_line import holds, k, produce, run, same, topic, values

pytestmark = pytest.mark.usefixtures("command_cluster")


def start_and_end(name):
    return [(p["start"], p["end"]) for p in k.partitions(name)]


def test_settings_count_without_a_restart():
    t = topic(1, 3)
    big = b"x" * 3000 + b"\n"
    same(produce(t, big, "-z", "none")["failed"], 0)
    same(run("topic", "set", t, "max.message.bytes=2000", "retention.bytes=-1", "-o", "json").json(),
         {"topic": t, "settings": {"max.message.bytes": "2000", "retention.bytes": "-1"}})
    holds("max.message.bytes = 2000", run("topic", "describe", t).out.decode())

    def refused():  # the partition's leader applies it a moment later
        return produce(t, big, "-z", "none", code=None)["failed"] == 1

    c.wait_for("longer ones are refused", refused)
    run("topic", "set", t, "--unset", "max.message.bytes", "--unset", "retention.bytes")
    c.wait_for("and taken again", lambda: not refused())
    run("topic", "set", t, "retention.ms=1ms", "--yes")
    c.wait_for("old records go", lambda: start_and_end(t)[0][0] >= 2)


def test_wrong_changes_are_explained():
    t = topic(2)
    for words, code, part in (
            (["set", t], 2, "nothing to set"),
            (["set", t, "retention.ms"], 2, "expected KEY=VALUE"),
            (["set", t, "retention.mz=1"], 2, 'did you mean "retention.ms"'),
            (["set", t, "retention.ms=soon"], 2, "must be a number from -1"),
            (["set", t, "--unset", "retention.mz"], 2, 'did you mean "retention.ms"'),
            (["set", t, "retention.ms=1d", "--unset", "retention.ms"], 2, "twice in one request"),
            (["set", t + "x", "retention.ms=1d"], 3, f'did you mean "{t}'),
            (["add-partitions", t], 2, "-p TOTAL is missing"),
            (["add-partitions", t, "-p", "0"], 2, "at least 1"),
            (["add-partitions", t, "-p", "1"], 6, "can only increase"),
            (["add-partitions", "nope", "-p", "3"], 3, "does not exist"),
            (["trim", t], 2, "--before POS is missing"),
            (["trim", t, "--before", "soon"], 2, "expected start, end"),
            (["trim", t, "--before", "1"], 3, "ends at 0; nothing was deleted"),
            (["trim", t, "--before", "end", "-p", "7"], 3, "has no partition 7"),
            (["trim", "nope", "--before", "end"], 3, "does not exist")):
        holds(part, run("topic", *words, code=code).err)
    same(start_and_end(t), [(0, 0)] * 2)


def test_partitions_are_added():
    t = topic(1, 3)
    keys = b"".join(b"%d:%d\n" % (i, i) for i in range(100))
    produce(t, keys, "-K", ":")
    done = run("topic", "add-partitions", t, "-p", 4, "-o", "json").json()
    same([len(p["replicas"]) for p in done["partitions"]], [3] * 4)
    c.require(all(p["leader"] for p in done["partitions"]), done)
    run("topic", "add-partitions", t, "-p", 4)  # it is so already

    def all_know():
        return all(len(run("-s", server, "topic", "describe", t, "-o", "json",
                           servers=False).json()["partitions"]) == 4
                   for server in k.servers.split(","))

    c.wait_for("every broker knows them", all_know)
    same(produce(t, keys, "-K", ":")["failed"], 0)
    c.require(all(end > 0 for _, end in start_and_end(t)), f"{start_and_end(t)}")
    same(sorted(values(t)), sorted(2 * [b"%d" % i for i in range(100)]))


def test_changes_outlive_the_catalogs_leader():
    t = topic(1, 3)
    leader = run("health", "-o", "json").json()["catalog_leader"]
    k.dev("kill", leader)
    try:
        run("--timeout", "60s", "topic", "set", t, "retention.ms=86400000")
    finally:
        k.dev("start", leader)
    holds("retention.ms = 86400000", run("-s", k.server(leader), "topic", "describe", t,
                                         servers=False).out.decode())
    c.wait_for("healthy again", lambda: run("health", code=None).code == 0)


def test_old_records_are_let_go():
    t = topic(2, 3)
    for partition in (0, 1):
        produce(t, b"".join(b"%d\n" % i for i in range(50)), "-p", partition)
    shown = run("topic", "trim", t, "--before", "end", "-o", "json", code=2)
    holds("add --yes", shown.err)
    wanted = {"topic": t, "dry_run": True, "partitions": [
        {"partition": p, "start": 0, "before": 50, "new_start": 50} for p in (0, 1)]}
    same(shown.json(), wanted)
    same(start_and_end(t), [(0, 50)] * 2, "a dry run changes nothing")
    done = run("topic", "trim", t, "--before", "end", "-p", 1, "--yes", "-o", "json").json()
    same(done, {**wanted, "dry_run": False, "partitions": wanted["partitions"][1:]})
    same(start_and_end(t), [(0, 50), (50, 50)])
    run("topic", "trim", t, "--before", "10", "-p", 1, "--yes")  # a start never goes back
    produce(t, b"new\n", "-p", 1)
    same(run("consume", t, "--from", "start", "--to", "end", "-p", 1).lines(), [b"new"])
    run("topic", "trim", t, "--before", "@-1h", "-p", 0, "--yes")
    same(start_and_end(t), [(0, 50), (50, 51)], "nothing is so old")
    produce(t, b"new\n", "-p", 0)
    run("topic", "trim", t, "--before", "-1", "-p", 0, "--yes")
    same(start_and_end(t)[0], (50, 51), "between two batches")


if __name__ == "__main__":
    cases.main(__file__)
