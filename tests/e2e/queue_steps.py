"""Steps that tests of queues share."""

import json
import pathlib

import cluster as c


def create(k, name, *flags, partitions=1):
    k.on_cluster("topic", "create", name, "-p", str(partitions))
    k.on_cluster("queue", "create", name, "--topic", name, *flags)


def work(k, name, script="cat; echo", *flags):
    return k.on_cluster(
        "queue", "work", name, "--until-empty", *flags, "--", "sh", "-c", script
    ).stdout.split()


def work_until(k, name, last):
    """Runs jobs up to the one with this value, and returns their values. Scheduled jobs stay."""
    output = pathlib.Path(k.path("jobs"))
    command = ("queue", "work", name, "--timeout", f"{c.DEADLINE}s", "--", "sh", "-c", "cat; echo")
    with output.open("wb") as file:
        worker = k.launch("-s", k.servers, *command, stdout=file)
    c.wait_for(f"job {last.decode()} runs", lambda: last in output.read_bytes().split(), quietly=True)
    c.wait_for("it is finished", lambda: counts(k, name)["in_flight"] == 0, quietly=True)
    worker.terminate()
    worker.wait(c.DEADLINE)
    return output.read_bytes().split()


def counts(k, name="q"):
    return k.json("queue", "describe", name)


def await_counts(k, deadline=c.DEADLINE, **wanted):
    """Of the queue "q", also while it has no leader."""

    def has_them():
        done = k.query("-s", k.servers, "queue", "describe", "q", "-o", "json")
        return done.returncode == 0 and json.loads(done.stdout).items() >= wanted.items()

    c.wait_for(f"the queue has {wanted}", has_them, deadline=deadline, quietly=True)


def has_urgent_job(k, name="q"):
    return any(job["priority"] == 3 for job in k.json("queue", "jobs", name, "--limit=10000"))


def await_condition(k, text):
    c.wait_for(f"health shows: {text}", lambda: text in k.on_cluster("health", code=None).stdout.decode())
