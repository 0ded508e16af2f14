"""The rows of tools/bench --all that set the command beside kcat, and a secure cluster beside a plain one."""

import json
import os
import pathlib
import shlex
import subprocess
import tempfile
from functools import partial

from rows import Row, meter_of, records_in

import cluster as c
import rows_disk
import sample_data

READ = "-C -e -q -X fetch.wait.max.ms=10 -X queued.min.messages=2000000 -X queued.max.messages.kbytes=1000000"
WRITE = "-P -K '|' -z lz4 -X acks=all"
TASKS = {  # the command, and the same with kcat
    "produce": ("$strandlog produce to -K '|' <lines", f"$kcat {WRITE} -t to -l lines"),
    "produce JSON lines": ("$strandlog produce to --format jsonl <objects", f"$kcat {WRITE} -t to -l lines"),
    "cat": ("$strandlog cat from", f"$kcat {READ} -t from"),
    "cat as JSON": ("$strandlog cat from -o json", f"$kcat {READ} -t from -J"),
    "replay": (
        "$strandlog replay from --into to --name once --exactly-once",
        f"$kcat {READ} -t from -K '|' | $kcat {WRITE} -t to",
    ),
}


def shell(k, directory, line):
    login = pathlib.Path(k.dir, "admin.kcat.conf") if k.secure else os.devnull
    line = line.replace("$strandlog", shlex.join([k.tool, "-s", k.servers]))
    line = line.replace("$kcat", shlex.join(["kcat", "-F", str(login), "-b", k.kafka_servers]))
    done = subprocess.run(
        ["bash", "-o", "pipefail", "-c", line],
        cwd=directory,
        env=k.env,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        check=False,
    )
    c.require(done.returncode == 0, f"{line}: {done.stderr[-1000:].decode(errors='replace')}")


def run_task(directory, units, line, fill="$strandlog produce from -K '|' <lines", secure=False):
    with c.Cluster(secure=secure) as k:
        k.on_cluster("topic", "create", "from", "to", "-p", "6")
        if " from" in line:
            shell(k, directory, fill)
        os.sync()
        with meter_of(k) as meter:
            shell(k, directory, line)
    return meter.figures(units)


def scratch():
    return tempfile.TemporaryDirectory(dir=os.environ.get("TMPDIR", "/var/tmp"))


def command_rows(_):
    for size, count in ((200, 1_500_000), (10_000, 30_000)):
        with scratch() as directory:
            sample_data.write_lines(f"{directory}/lines", size, count)
            with open(f"{directory}/lines") as lines, open(f"{directory}/objects", "w") as objects:
                for line in lines:
                    key, _, value = line[:-1].partition("|")
                    print(json.dumps({"key": key, "value": value}), file=objects)
            for feature, commands in TASKS.items():
                ours, kcat = (partial(run_task, directory, count, line) for line in commands)
                yield Row(feature, "command", f"{size:,} B records", "records", ours, "kcat", kcat)


def consume(seconds, secure=False):
    with c.Cluster(secure=secure) as k:
        rows_disk.create_topic(k, 6)
        rows_disk.bench_produce(k, 128 << 10, 64, seconds)
        megabytes = records_in(k, "t") * rows_disk.RECORD_BYTES / 1e6
        with meter_of(k) as meter:
            result = k.json("bench", "consume", "-t", "t")
    return meter.figures(megabytes, result["mb_per_s"])


def encryption_rows(seconds):
    megabytes = 400
    # Without idempotence: with it, librdkafka polls in a busy loop and limits both runs.
    write = "$kcat -P -q -X acks=all -X batch.size=131072 -l lines -t"
    with scratch() as directory:
        block = "".join(os.urandom(500).hex() + "\n" for _ in range(1000))
        pathlib.Path(directory, "lines").write_text(block * megabytes)
        kafka = partial(run_task, directory, megabytes, fill=f"{write} from")
        for feature, interface, run in (
            ("produce", "C++", partial(rows_disk.produce, 6, 128 << 10, 64, seconds)),
            ("consume", "C++", partial(consume, seconds)),
            ("produce", "Kafka", partial(kafka, f"{write} to")),
            ("consume", "Kafka", partial(kafka, f"$kcat {READ} -t from -f %S")),
        ):
            secure = partial(run, secure=True)
            yield Row(f"encrypted {feature}", interface, "128 KiB batches", "MB", secure, "plaintext", run)
