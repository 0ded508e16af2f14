"""Steps that tests of queues share."""

import cluster as c


def create(k, name, *flags, partitions=1):
    k.on_cluster("topic", "create", name, "-p", str(partitions))
    k.on_cluster("queue", "create", name, "--topic", name, *flags)


def work(k, name, script="cat; echo", *flags):
    return k.on_cluster(
        "queue", "work", name, "--until-empty", *flags, "--", "sh", "-c", script
    ).stdout.split()


def counts(k, name="q"):
    return k.json("queue", "describe", name)


def await_condition(k, text):
    c.wait_for(f"health shows: {text}", lambda: text in k.on_cluster("health", code=None).stdout.decode())
