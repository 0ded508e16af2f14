#!/usr/bin/env python3
"""The workers and promises of docs/QUEUES.md, with librdkafka, franz-go and Kafka's Java client.

The guide's workers run as they are written. The other cases control the workers in clients/, which
read one command per line, reply with "ok" or "error", and close at the end of their input:

    poll                                  the reply lists the jobs as VALUE:DELIVERIES
    accept|release|reject|renew VALUE...
    commit

Their mode "guide" has the options of the guide. "implicit" and "explicit" have the client's defaults.
"""

import datetime
import os
import pathlib
import re
import select
import signal
import subprocess
import time
import zipfile

import confluent_kafka
import pytest
from peers import DOWNLOADS, SOURCES, c, cases, java

GUIDE = pathlib.Path(c.ROOT, "docs/QUEUES.md")
PYTHON = DOWNLOADS / "venv/bin/python"
CLIENTS = ("python", "go", "java")
UNFINISHED = ("waiting", "in_flight", "delayed", "dying")


def only(*clients):
    return pytest.mark.parametrize("client", clients)


every_client = only(*CLIENTS)


def until(what, condition):
    return c.wait_for(what, condition, deadline=60, quietly=True)


def numbered(count):
    return [f"job{number}" for number in range(count)]


class Process:
    def __init__(self, words):
        self.process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.unread = b""

    def line(self):
        """Returns None at the end of the output."""
        while b"\n" not in self.unread:
            c.require(select.select([self.process.stdout], [], [], 60)[0], "the worker prints nothing")
            if not (data := os.read(self.process.stdout.fileno(), 4096)):
                return None
            self.unread += data
        line, self.unread = self.unread.split(b"\n", 1)
        return line.decode()

    def terminate(self):
        """Returns the remaining output. After SIGTERM, a JVM exits with 143."""
        self.process.terminate()
        rest = list(iter(self.line, None))
        c.require(self.process.wait(c.DEADLINE) in (0, 128 + signal.SIGTERM), "the worker has failed")
        return rest

    def kill(self):
        with self.process:
            self.process.kill()


class Worker(Process):
    def attempt(self, *words):
        self.process.stdin.write(" ".join(words).encode() + b"\n")
        reply = self.line()
        c.require(reply, f"the worker has exited during {words[0]}")
        return reply

    def do(self, *words):
        status, *rest = self.attempt(*words).split()
        c.require(status == "ok", f"{words[0]}: {' '.join(rest)}")
        return rest

    def poll(self):
        """Returns the number of deliveries of each job, by its value."""
        return {name: int(count) for name, count in (job.split(":") for job in self.do("poll"))}

    def take(self):
        return until("the worker gets a job", self.poll)

    def end(self, verb, *names):
        self.do(verb, *names)
        self.do("commit")

    def accept_some(self):
        if jobs := self.poll():
            self.end("accept", *jobs)
        return list(jobs)

    def accept_until(self, *names):
        """Returns all jobs that ran before these had run, in their order."""
        ran = []
        while missing := set(names).difference(ran):
            ran += until(f"{min(missing)} runs", self.accept_some)
        return ran

    def close(self):
        self.process.stdin.close()
        c.same(self.process.wait(c.DEADLINE), 0)


class Queue:
    """The queue "mail" of the topic "jobs", as in the guide, and the workers of one client."""

    def __init__(self, k, programs):
        self.k, self.programs, self.started = k, programs, []

    def create(self, *flags, partitions=1):
        self.k.on_cluster("topic", "create", "jobs", "-p", str(partitions))
        self.command("create", "--topic=jobs", *flags)

    def command(self, verb, *words):
        return self.k.on_cluster("queue", verb, "mail", *words)

    def produce(self, values, *flags):
        path = pathlib.Path(self.k.path("input"))
        path.write_text("".join(f"{value}\n" for value in values))
        with path.open() as lines:
            self.k.on_cluster("produce", "jobs", *flags, stdin=lines)

    def spread(self, values):
        count = len(self.k.partitions("jobs"))
        for partition in range(count):
            self.produce(values[partition::count], "-p", str(partition))

    def counts(self):
        return self.k.json("queue", "describe", "mail")

    def jobs(self, *flags):
        return self.k.json("queue", "jobs", "mail", *flags)

    def failed(self):
        jobs = self.jobs("--limit=10000")
        return [
            f"{job['partition']}@{job['offset']} {job['state']}"
            for job in jobs
            if job["failures"] or job["state"] == "dead"
        ]

    def reaches(self, **wanted):
        until(f"the queue has {wanted}", lambda: self.counts().items() >= wanted.items())

    def is_empty(self):
        counts = self.counts()
        return counts["complete"] and not any(counts[state] for state in UNFINISHED)

    def ends(self, dead=0):
        until("all jobs have ended", self.is_empty)
        c.same(self.counts()["dead"], dead, "dead jobs")

    def drain(self, worker):
        """Accepts jobs until none is left, and returns them."""
        ran = []

        def is_drained():
            while jobs := worker.accept_some():
                ran.extend(jobs)
            return self.is_empty()

        until("all jobs have ended", is_drained)
        return ran

    def has_nothing_for(self, worker):
        """A job that was available would come before a new one, or with it."""
        self.produce(["marker"])
        c.same(worker.accept_until("marker"), ["marker"])

    def worker(self, mode="guide", queue="mail"):
        self.started.append(Worker([*self.programs["scripted"], self.k.kafka_servers, queue, mode]))
        return self.started[-1]

    def guide_worker(self):
        self.started.append(Process([*self.programs["guide"], self.k.kafka_servers]))
        return self.started[-1]

    def holder(self, name, *flags):
        """Produces a job, and returns a new worker that holds it."""
        self.produce([name], *flags)
        worker = self.worker()
        c.same(worker.take(), {name: 1})
        return worker

    def kill_leader(self):
        old = self.k.leader("jobs")
        self.k.dev("kill", old)
        until("another broker leads", lambda: self.k.leader("jobs") not in (None, 0, old))


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("workers")
    for language, name in zip(CLIENTS, ("mail_worker.py", "mail_worker.go", "MailWorker.java"), strict=True):
        (block,) = re.findall(rf"(?ms)^```{language}\n(.*?)^```", GUIDE.read_text())
        (folder / name).write_text(block)
    build = ["go", "build", "-o", folder / "mail_worker", folder / "mail_worker.go"]
    subprocess.run(build, cwd=DOWNLOADS / "go", check=True)
    sources = [folder / "MailWorker.java", SOURCES / "Worker.java"]
    subprocess.run(["javac", "-proc:none", "-cp", DOWNLOADS / "libs/*", "-d", folder, *sources], check=True)

    def compiled(name):
        *words, libraries, _ = java(name)
        return [*words, f"{libraries}{os.pathsep}{folder}", name]

    return {
        "python": {"guide": [PYTHON, folder / "mail_worker.py"], "scripted": [PYTHON, SOURCES / "worker.py"]},
        "go": {"guide": [folder / "mail_worker"], "scripted": [DOWNLOADS / "go/worker"]},
        "java": {"guide": compiled("MailWorker"), "scripted": compiled("Worker")},
    }


@pytest.fixture
def q(client, programs):
    with c.Cluster(settings={"balance.enable": "false"}) as k:
        queue = Queue(k, programs[client])
        try:
            yield queue
        finally:
            for worker in queue.started:
                worker.kill()


# The guide's workers


@every_client
def test_the_guides_worker_accepts_and_releases(q):
    q.create("--max-deliveries=3", "--retry-delays=100ms,1h")
    q.produce(["ann@example.com", "nobody", "bob@example.com"])
    worker = q.guide_worker()
    until("one job has failed twice", lambda: [job["failures"] for job in q.jobs()] == [2])
    c.same(worker.terminate(), ["ann@example.com", "bob@example.com"])
    c.same([(job["offset"], job["state"]) for job in q.jobs()], [(1, "delayed")])
    q.reaches(members=0)


@every_client
def test_restarts_of_the_guides_worker_fail_no_job(q):
    """The addresses are long, so a worker blocks on its output long before the backlog ends."""
    q.create("--max-deliveries=1", partitions=3)
    addresses = [f"{name}@{'x' * 4000}" for name in numbered(600)]
    q.spread(addresses)
    sent = []
    for _ in range(5):
        worker = q.guide_worker()
        sent += [worker.line(), *worker.terminate()]
        q.reaches(in_flight=0, members=0)
        c.same(q.failed(), [])
    c.require(len(sent) < len(addresses), "the backlog has ended too early")
    worker = q.guide_worker()
    sent += [worker.line() for _ in addresses[len(sent) :]]
    c.require(sorted(sent + worker.terminate()) == sorted(addresses), "a job did not run exactly once")
    q.ends()


# Acknowledgements and locks


@every_client
def test_an_accept_is_final_and_each_queue_gets_the_new_records(q):
    q.create()
    q.holder("first").end("accept", "first")
    q.started[0].kill()
    q.k.on_cluster("queue", "create", "other", "--topic=jobs", "--from=end")
    q.has_nothing_for(q.worker())
    c.same(q.worker(queue="other").take(), {"marker": 1})
    q.ends()


@every_client
def test_a_release_retries_after_each_delay_and_dies_at_the_limit(q):
    q.create("--max-deliveries=3", "--retry-delays=500ms,1500ms")
    worker = q.holder("job")
    for deliveries, delay in ((2, 0.5), (3, 1.5)):
        began = time.monotonic()
        worker.end("release", "job")
        c.same(worker.take(), {"job": deliveries})
        c.require(time.monotonic() - began >= delay - 0.01, f"delivery {deliveries} came early")
    worker.end("release", "job")
    q.ends(dead=1)
    q.has_nothing_for(worker)


@every_client
def test_a_rejected_job_is_dead_until_a_redrive(q):
    q.create()
    worker = q.holder("job")
    worker.end("reject", "job")
    q.ends(dead=1)
    q.has_nothing_for(worker)
    q.command("redrive", "jobs/0@0")
    c.same(worker.accept_until("job"), ["job"])
    c.same(q.k.on_cluster("cat", "jobs").stdout.split(), [b"job", b"marker"])


@every_client
def test_a_dead_letter_returns_a_deleted_job(q):
    q.create("--max-deliveries=1", "--dead-letter-topic=dead")
    worker = q.holder("job")
    worker.end("release", "job")
    q.ends(dead=1)
    c.same(q.k.on_cluster("cat", "dead").stdout.split(), [b"job"])
    q.k.on_cluster("topic", "trim", "jobs", "--before=end", "--yes")
    c.same(q.k.on_cluster("cat", "jobs").stdout, b"")
    q.command("redrive")
    c.same(q.drain(worker), ["job"])


@only("go", "java")
def test_renewals_keep_a_lock(q, client):
    """The lock on "clock" is younger, so it expires first only if the renewals count."""
    q.create("--lock-timeout=5s")
    other = q.worker()
    other.do("commit")  # It has started, but fetches nothing before it polls.
    worker = q.holder("long")

    def renew():
        worker.end("renew", "long")
        if client == "java":
            c.same(worker.take(), {"long": 1})

    def has_clock_expired():
        states = [job["state"] for job in q.jobs()]
        c.same(states[0], "in_flight")
        renew()
        return states[1] == "waiting"

    q.produce(["clock"])
    c.same(other.take(), {"clock": 1})
    q.command("pause")
    until("the younger lock expires", has_clock_expired)
    worker.end("accept", "long")
    c.same([job["offset"] for job in q.jobs()], [1])


@every_client
def test_a_job_that_outlasts_its_lock_runs_again(q):
    """This also shows that no client renews by itself."""
    q.create("--lock-timeout=2s", "--max-deliveries=1")
    first = q.holder("job")
    q.command("set", "--lock-timeout=1h")
    second = q.worker()
    c.same(list(second.take()), ["job"])
    first.do("accept", "job")
    c.require(first.attempt("commit").startswith("error"), "the first worker's accept has counted")
    second.end("accept", "job")
    q.ends()


@every_client
def test_a_late_accept_counts(q):
    q.create("--lock-timeout=1s")
    worker = q.holder("job")
    q.command("pause")
    q.reaches(waiting=1, in_flight=0)
    worker.end("accept", "job")
    q.ends()


@every_client
def test_workers_share_a_partition_and_pass_an_unfinished_job(q):
    q.create("--lock-timeout=1h")
    q.holder("slow")
    q.produce(numbered(2500))
    small = q.worker()
    jobs = small.take()
    c.require(len(jobs) <= 10, f"{len(jobs)} jobs exceed the limit of a fetch")
    small.end("accept", *jobs)
    small.close()
    q.worker("explicit").accept_until(*set(numbered(2500)).difference(jobs))
    q.reaches(waiting=0, in_flight=1)


# Restarts and crashes


@pytest.mark.parametrize("mode", ["implicit", "explicit", "unfinished"])
@every_client
def test_a_default_close_fails_no_job(q, mode):
    """A worker closes after one poll. It has acknowledged nothing, all, or only the first job.

    A job that three closing workers have held is a suspect, so only the first three cannot fail any.
    """
    q.create(partitions=1 if mode == "implicit" else 3)
    q.spread(numbered(3000))
    for restart in range(1, 6):
        worker = q.worker("implicit" if mode == "implicit" else "explicit")
        jobs = list(worker.take())[: 1 if mode == "unfinished" else None]
        if mode != "implicit":
            worker.do("accept", *jobs)
        worker.close()
        q.reaches(in_flight=0, members=0)
        failed = q.failed()
        c.require(
            len(failed) <= (3 * (restart - 3) if restart > 3 else 0), f"after close {restart}: {failed}"
        )
        q.reaches(dead=0)
        q.spread([f"{name}.{restart}" for name in numbered(1500)])


@every_client
def test_only_a_committed_release_is_a_failure(q):
    q.create("--retry-delays=1h")
    worker = q.holder("job")
    worker.do("release", "job")
    worker.close()
    q.reaches(in_flight=0)
    c.same(q.failed(), [])
    worker = q.worker()
    c.same(worker.take(), {"job": 2})
    worker.end("release", "job")
    worker.close()
    c.same([(job["state"], job["failures"]) for job in q.jobs()], [("delayed", 1)])


@every_client
def test_sigkill_fails_no_job(q):
    """A fourth kill could hit an isolated suspect, which the guide counts as a failure."""
    q.create("--max-deliveries=1", "--lock-timeout=1h", partitions=3)
    q.spread(numbered(9))
    for _ in range(3):
        worker = q.worker("explicit")
        worker.take()
        worker.kill()
        q.reaches(in_flight=0)
    c.same(sorted(q.drain(q.worker())), sorted(numbered(9)))
    q.ends()


@every_client
def test_a_job_that_kills_its_workers_dies_alone(q):
    q.create("--max-deliveries=1")
    q.produce([*numbered(8)[:4], "poison", *numbered(8)[4:]])
    ran = []
    q.worker()

    def has_ended():
        worker = q.started[-1]
        if "poison" in (jobs := worker.poll()):
            worker.kill()
            q.worker()
        elif jobs:
            worker.end("accept", *jobs)
            ran.extend(jobs)
        return not jobs and q.is_empty()

    until("all jobs have ended", has_ended)
    c.same(sorted(ran), numbered(8))
    c.same([(job["offset"], job["state"]) for job in q.jobs()], [(4, "dead")])
    c.same(len(q.started) - 1, 4, "crashes")


@every_client
def test_a_leaders_death_loses_no_job_and_repeats_the_held_one(q):
    q.create("--max-deliveries=1")
    worker = q.holder("accepted")
    worker.end("accept", "accepted")
    q.produce(["held"])
    c.same(worker.take(), {"held": 1})
    q.produce(numbered(30))
    q.kill_leader()
    worker.do("accept", "held")
    c.require(worker.attempt("commit").startswith("error"), "the client has acknowledged at a new leader")
    c.same(sorted(q.drain(worker)), sorted(["held", *numbered(30)]))
    q.ends()


# Order, delays and transactions


@every_client
def test_a_retry_holds_up_only_its_key(q):
    q.create("--ordered", "--retry-delays=0", "--lock-timeout=1h")
    first = q.holder("a1", "-k", "a")
    q.produce(["a:a2", "b:b1", "a:a3", "b:b2"], "-K:")
    second = q.worker()
    c.same(second.accept_until("b2"), ["b1", "b2"])
    second.close()
    first.end("release", "a1")
    c.same(first.take(), {"a1": 2})
    first.end("reject", "a1")
    for name in ("a2", "a3"):
        c.same(first.take(), {name: 1})
        first.end("accept", name)
    q.ends(dead=1)


@every_client
def test_jobs_in_added_partitions_wait_for_earlier_ones(q):
    q.create("--ordered", "--lock-timeout=1h")
    first = q.holder("old", "-k", "a")
    q.command("set", "share.partition.growth.enable=true")
    q.k.on_cluster("topic", "add-partitions", "jobs", "-p", "2")
    q.produce(["new"], "-k", "a", "-p", "1")
    second = q.worker()

    def has_joined():
        c.same(second.poll(), {})
        return q.counts()["members"] == 2

    until("the second worker joins", has_joined)
    c.same([job for _ in range(10) for job in second.poll()], [])
    first.end("accept", "old")
    first.close()
    c.same(q.drain(second), ["new"])


@pytest.mark.parametrize("order", ["unordered", "ordered"])
@every_client
def test_a_delayed_job_is_not_early_and_holds_up_only_its_key(q, order):
    q.create(*["--ordered"] * (order == "ordered"))
    q.produce(["distant"], "-k", "a", "--delay=1h")
    worker = q.holder("other", "-k", "b")
    worker.end("accept", "other")
    due = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=2)
    q.produce(["soon"], "-k", "c", "-H", f"strandlog-not-before={due.isoformat()}")
    q.produce(["a:after-distant", "c:after-soon"], "-K:")
    ran = worker.accept_until("soon")
    c.require(time.time() >= due.timestamp() - 0.01, "the job came early")
    if "after-soon" not in ran:
        ran += worker.accept_until("after-soon")
    if order == "ordered":
        c.same(ran, ["soon", "after-soon"])
    else:
        c.same(sorted(ran), ["after-distant", "after-soon", "soon"])
    q.has_nothing_for(worker)


@every_client
def test_a_job_with_an_unreadable_time_is_dead(q):
    q.create()
    q.produce(["job"], "-H", "strandlog-not-before=tomorrow")
    q.has_nothing_for(q.worker())
    q.ends(dead=1)


@every_client
def test_only_committed_transactions_are_delivered(q):
    q.create()
    worker = q.worker()
    producer = confluent_kafka.Producer({"bootstrap.servers": q.k.kafka_servers, "transactional.id": "t"})
    producer.init_transactions(c.DEADLINE)

    def begin(value):
        producer.begin_transaction()
        producer.produce("jobs", value)
        c.same(producer.flush(c.DEADLINE), 0)

    begin("aborted")
    producer.abort_transaction(c.DEADLINE)
    q.produce(["plain"])
    begin("open")
    c.same(worker.accept_until("plain"), ["plain"])
    c.same([job for _ in range(5) for job in worker.poll()], [])
    producer.commit_transaction(c.DEADLINE)
    c.same(q.drain(worker), ["open"])
    q.ends()


# Replacing, cancelling and priorities


@every_client
def test_a_record_replaces_or_cancels_the_waiting_job_of_its_key(q):
    q.create("--replace-by-key")
    q.produce(["a:old", "b:cancelled", "c:kept", "a:new"], "-K:")
    producer = confluent_kafka.Producer({"bootstrap.servers": q.k.kafka_servers})
    producer.produce("jobs", None, "b")
    c.same(producer.flush(c.DEADLINE), 0)
    c.same(sorted(q.drain(q.worker())), ["kept", "new"])
    q.ends()


@every_client
def test_a_running_job_that_is_replaced_or_cancelled_is_not_retried(q):
    q.create("--replace-by-key", "--retry-delays=0", "--lock-timeout=1h")
    worker = q.holder("old", "-k", "a")
    q.produce(["new"], "-k", "a")
    worker.end("release", "old")
    c.same(worker.take(), {"new": 1})
    q.command("cancel", "--key=a")
    worker.end("release", "new")
    q.has_nothing_for(worker)
    q.ends()


@every_client
def test_an_operator_cancels_one_delayed_job_and_makes_another_due(q):
    q.create()
    q.produce(["cancelled", "due"], "--delay=1h")
    q.command("cancel", "jobs/0@0")
    q.command("make-due", "jobs/0@1")
    c.same(q.drain(q.worker()), ["due"])
    q.ends()


@every_client
def test_an_urgent_job_passes_the_backlog_and_the_least_urgent_still_run(q):
    q.create("--priorities")
    q.produce([f"low{number}" for number in range(50)], "--priority=0")
    q.produce(numbered(3000))
    q.produce(["urgent"], "--priority=3")
    until("the leader has indexed it", lambda: 3 in (job["priority"] for job in q.jobs("--limit=10000")))
    ran = q.drain(q.worker())
    c.require(ran.index("urgent") < 100, f"it was delivery {ran.index('urgent')}")
    c.require(ran.index("low0") < ran.index("job2000"), "the least urgent jobs had no share")
    c.same(len(ran), 3051)


# Daily work


@every_client
def test_pause_resume_and_purge(q):
    q.create()
    worker = q.holder("running")
    q.command("pause")
    q.produce(["purged"])
    q.produce(["delayed"], "--delay=1h")
    worker.end("accept", "running")
    c.same([job for _ in range(5) for job in worker.poll()], [])
    q.command("purge", "--yes")
    q.produce(["kept"])
    q.command("resume")
    c.same(q.drain(worker), ["kept"])
    q.ends()


@every_client
def test_a_queue_that_a_subscription_creates_has_kafkas_rules(q):
    q.k.on_cluster("topic", "create", "jobs", "-p", "1")
    worker = q.worker()

    def offer():
        q.produce([f"job{time.monotonic_ns()}"])
        return worker.poll()

    jobs = until("the worker gets a job", offer)
    worker.end("release", *jobs)
    c.same(q.counts()["delayed"], 0)
    c.require("share.retry.delays.ms" not in q.counts()["configs"], "the queue has retry delays")


# The clients' limits. The cases above show those of expired locks and new leaders.


@only("python")
def test_python_cannot_renew(q):
    q.create()
    c.require(q.holder("job").attempt("renew", "job").startswith("error"), "the client can renew now")


@every_client
def test_only_go_accepts_an_unacknowledged_job_at_the_next_poll(q, client):
    q.create()
    worker = q.holder("job")
    if client == "go":
        worker.poll()
        q.ends()
    else:
        c.require("IllegalState" in worker.attempt("poll"), "the client has polled")
        q.reaches(in_flight=1)


@every_client
def test_a_default_close_does_not_accept_the_last_poll(q):
    q.create()
    q.produce(["job"])
    worker = q.worker("implicit")
    worker.take()
    worker.close()
    q.reaches(waiting=1, in_flight=0)


def test_an_acknowledgement_cannot_carry_a_delay():
    """Every Kafka client is bound to these fields of the protocol."""
    for request in ("ShareFetch", "ShareAcknowledge"):
        schema = f"common/message/{request}Request.json"
        (jar,) = DOWNLOADS.glob("libs/kafka-clients-*.jar")
        with zipfile.ZipFile(jar) as files:
            names = re.findall(r'"name": *"(\w+)"', files.read(schema).decode())
        batch = names[names.index("AcknowledgementBatches") + 1 :][:3]
        c.same(batch, ["FirstOffset", "LastOffset", "AcknowledgeTypes"])
        c.same([name for name in names if "delay" in name.lower()], [])


def test_kafkajs_has_no_share_consumer():
    requests = (DOWNLOADS / "node_modules/kafkajs/src/protocol/requests/apiKeys.js").read_text()
    c.require("Fetch" in requests and "ShareFetch" not in requests, "KafkaJS has a share consumer now")


if __name__ == "__main__":
    cases.main(__file__)
