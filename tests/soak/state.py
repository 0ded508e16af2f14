"""Changes the state around the records, and compares it after faults and restores."""

import itertools
import subprocess

import cluster as c
import secure

QUEUE = "held"  # nobody works on it, so its jobs keep their states
TRIMMED = "trimmed"
JOB_FIELDS = ("partition", "offset", "last_offset", "state", "failures", "until")


def require_same(found, expected, when):
    differences = [
        f"{name}: {found[name]}, not {expected[name]}" for name in expected if found[name] != expected[name]
    ]
    c.require(not differences, f"{when}, this state differs:\n" + "\n".join(differences))


class State:
    def __init__(self, k):
        self.k, self.rounds = k, itertools.count(1)
        for topic in (QUEUE, TRIMMED):
            k.on_cluster("topic", "create", topic)
        k.on_cluster("queue", "create", QUEUE, f"--topic={QUEUE}", "--max-deliveries=1")
        self.finish_a_job_and_fail_another()
        secure.create_user(k, "user-0", "read --topic topic-0")
        self.produce(TRIMMED, "first")
        # A link gives its topics the source's value once the defaults differ. That must not happen mid-fault.
        self.set_default(0)

    def set_default(self, number):
        self.k.on_cluster("cluster", "config", "set", f"max.message.bytes={(2 << 20) + number}", "--yes")

    def produce(self, topic, text, *flags):
        path = self.k.path("record")
        with open(path, "w") as file:
            file.write(text + "\n")
        with open(path, "rb") as file:
            self.k.on_cluster("produce", topic, *flags, stdin=file)

    def finish_a_job_and_fail_another(self):
        k = self.k
        self.produce(QUEUE, "good\nbad")
        words = ("-s", k.servers, "queue", "work", QUEUE, "--", "grep", "-q", "good")
        worker = k.launch(*words, stderr=subprocess.DEVNULL)
        c.wait_for("a job is dead", lambda: k.json("queue", "describe", QUEUE)["dead"] == 1, quietly=True)
        worker.terminate()
        worker.wait(c.DEADLINE)

    def change(self):
        """Changes every part of read(), and returns the new state. Grants and users are also revoked."""
        k, number, before = self.k, next(self.rounds), self.read()
        secure.create_user(k, f"user-{number}", f"read --topic topic-{number}")
        k.on_cluster("user", "delete", f"user-{number - 1}")
        k.on_cluster("quota", "set", f"user-{number}", f"--connections={number}")
        self.set_default(number)
        k.on_cluster("topic", "set", TRIMMED, f"retention.ms={30 + number}d", "--yes")
        k.on_cluster("queue", "set", QUEUE, f"--retry-delays={number}s")
        self.produce(QUEUE, "later", "-H", f"strandlog-not-before={10**13 + number}")
        self.produce(QUEUE, "waiting")
        self.produce(TRIMMED, "next")
        k.on_cluster("topic", "trim", TRIMMED, f"--before={number}", "--yes")

        def shows_all_changes():
            now = self.read()
            is_new = all(now[name] != before[name] for name in now) and now["job counts"][:2] == [number] * 2
            return now if is_new and now == self.read() else None

        return c.wait_for("the changes are visible", shows_all_changes, quietly=True)

    def read(self):
        k = self.k
        queue = k.json("queue", "describe", QUEUE)
        return {
            "users": k.json("user", "list"),
            "ACLs": k.json("acl", "list"),
            "quotas": k.json("quota", "list"),
            "cluster defaults": k.json("cluster", "config", "list"),
            "topics": k.json("topic", "export"),
            "log start": k.json("topic", "describe", TRIMMED)["partitions"][0]["start"],
            "queue configs": [queue["configs"], k.json("queue", "describe", "q")["configs"]],
            "job counts": [queue[state] for state in ("waiting", "delayed", "in_flight", "dying", "dead")],
            "jobs": [
                [row[field] for field in JOB_FIELDS] for row in k.json("queue", "jobs", QUEUE, "--limit=1000")
            ],
        }

    def read_at_rest(self):
        """Also has what moves while the clients run."""
        groups = sorted(one["group"] for one in self.k.json("group", "list"))
        offsets = {group: self.k.json("offsets", "get", group) for group in groups}
        return self.read() | {"offsets": {group: found for group, found in offsets.items() if found}}
