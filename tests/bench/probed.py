"""A cluster whose brokers run with cost_probe.cc, and Kafka clients for it."""

import ctypes
import mmap
import os
import pathlib
import random
import time
from typing import Any

import cluster as c
import confluent_kafka
import processes


class Probe(ctypes.Structure):
    """The struct of cost_probe.cc. All brokers of a cluster share one."""

    _fields_ = tuple(
        (name, ctypes.c_int64)
        for name in ("bytes_per_ms", "latency_us", "loop_opens", "longest_iteration_us", "segment_writes")
    )


class Probed(c.Cluster):  # type: ignore[misc]
    def __init__(self, programs: str, brokers: int) -> None:
        super().__init__(brokers)
        self.programs = programs
        with open(self.path("probe"), "w+b") as file:
            file.truncate(ctypes.sizeof(Probe))
            self.probe = Probe.from_buffer(mmap.mmap(file.fileno(), 0))
        self.env |= {
            "LD_PRELOAD": os.path.join(c.BIN, "cost_probe.so"),
            "COST_PROBE_FILE": self.path("probe"),
        }
        self.pids: list[int] = []

    def __enter__(self) -> Probed:
        super().__enter__()
        del self.env["LD_PRELOAD"]  # the commands that follow must not count
        self.pids = [self.pid(broker) for broker in range(1, self.brokers + 1)]
        return self

    @property
    def tool(self) -> str:
        return os.path.join(self.programs, "strandlog")

    def create(self, topic: str, partitions: int) -> None:
        self.on_cluster("topic", "create", topic, "-p", str(partitions), "--timeout", "200s")

    def total(self, counter: str) -> int:
        return sum(int(self.counters(broker).get(counter, 0)) for broker in range(1, self.brokers + 1))

    def loops_us(self) -> float:
        paths = (pathlib.Path(f"/proc/{pid}/task/{pid}/schedstat") for pid in self.pids)
        return sum(int(path.read_text().split()[0]) for path in paths) / 1000

    def peak_mib(self) -> float:
        return float(max(map(processes.peak_resident_bytes, self.pids))) / (1 << 20)

    def await_rest(self) -> None:
        def rests() -> bool:
            before = self.loops_us()
            time.sleep(2)
            return self.loops_us() - before < 50_000 * len(self.pids)

        c.wait_for("the brokers rest", rests, deadline=200, quietly=True)

    def slow_down(self, times: int) -> None:
        """Imitates a volume of 125 MB/s and 1 ms, `times` slower, so that the processor is no limit."""
        self.probe.latency_us, self.probe.bytes_per_ms = 1000 * times, 125_000 // times


class Writer:
    def __init__(self, k: Probed, topic: str, partitions: int, **settings: Any) -> None:
        self.client = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, **settings})
        self.topic, self.partitions, self.dice = topic, partitions, random.Random(1)

    def write(self, records: int, size: int, at_once: int = 1) -> None:
        """To random partitions. It waits for the acknowledgements after each `at_once` records."""
        value, errors = self.dice.randbytes(size), []
        for sent in range(1, records + 1):
            partition = self.dice.randrange(self.partitions)
            self.client.produce(
                self.topic, value, partition=partition, callback=lambda e, _: errors.append(e)
            )
            if sent % at_once == 0 or sent == records:
                c.require(self.client.flush(120) == 0 and not any(errors), "records were not acknowledged")
                errors.clear()


class Reader:
    def __init__(self, k: Probed, topic: str, partitions: int) -> None:
        settings = {"bootstrap.servers": k.kafka_servers, "group.id": "width", "enable.auto.commit": False}
        self.client = confluent_kafka.Consumer(settings)
        self.client.assign([confluent_kafka.TopicPartition(topic, one, 0) for one in range(partitions)])

    def read(self, records: int) -> None:
        for _ in range(records):
            record = self.client.poll(120)
            c.require(record is not None and not record.error(), "a record did not arrive")
