"""Runs the librdkafka or C++ clients of progress.py, in the clients' network namespace.

Each input line, "NAME GROUP SERVERS", starts a producer and a consumer of the topic NAME. The producer
sends the monotonic time to every partition once a second. An output line, "NAME STAGE PARTITION CREATED",
says that the record with that time has passed a stage. The worker exits at the end of its input.
"""

import argparse
import json
import os
import struct
import subprocess
import sys
import threading
import time
import types

import cluster as c
import confluent_kafka
import kafka_wire as wire

PARTITIONS = range(3)
INTERVAL = 1.0
OFFSET_FETCH = 9


def log(name, text):
    os.write(sys.stderr.fileno(), f"{time.time():.3f} {name}: {text}\n".encode())


def spawn(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


class Client:
    def __init__(self, name):
        self.name = name
        self.created = {}  # by partition and the offset that commits the record

    def report(self, stage, partition, created):
        os.write(sys.stdout.fileno(), f"{self.name} {stage} {partition} {created}\n".encode())

    def consumed(self, partition, offset, created):
        self.created[partition, offset + 1] = created
        self.report("consume", partition, created)

    def committed(self, partition, offset):
        if created := self.created.pop((partition, offset), None):
            self.report("commit", partition, created)

    def finish(self):
        """Returns whether the client ended without an error."""
        return True


class Librdkafka(Client):
    def __init__(self, name, group, servers, options):
        super().__init__(name)
        config = {"bootstrap.servers": servers, "client.id": name}
        if options.debug:
            config["debug"] = "broker,topic,metadata,cgrp"
        spawn(self.produce, config)
        spawn(self.consume, {**config, "group.id": group, "on_commit": self.on_commit})

    def produce(self, config):
        producer = confluent_kafka.Producer(config)
        while True:
            now = time.monotonic()
            for partition in PARTITIONS:
                producer.produce(self.name, str(now), partition=partition, on_delivery=self.on_delivery)
            while (left := now + INTERVAL - time.monotonic()) > 0.001:
                producer.poll(left)

    def on_delivery(self, error, message):
        if error:
            log(self.name, f"produce failed: {error}")
        else:
            self.report("produce", message.partition(), float(message.value()))

    def consume(self, config):
        consumer = confluent_kafka.Consumer(config)
        consumer.subscribe([self.name])
        while True:
            messages = consumer.consume(1000, INTERVAL)
            for message in messages:
                if message.error():
                    log(self.name, f"consume failed: {message.error()}")
                else:
                    self.consumed(message.partition(), message.offset(), float(message.value()))
            if messages:
                consumer.commit()

    def on_commit(self, error, partitions):
        if error and error.code() != confluent_kafka.KafkaError._NO_OFFSET:
            log(self.name, f"commit failed: {error}")
        for result in partitions:
            if not error and not result.error:
                self.committed(result.partition, result.offset)


class Native(Client):
    """`strandlog produce` and `strandlog consume -g`, which print neither acknowledgements nor commits.

    The producer's exit code shows the former. The latter are read with bare requests to every broker,
    so that the measurement does not depend on a client finding the coordinator.
    """

    def __init__(self, name, group, servers, options):
        super().__init__(name)
        self.servers = servers
        self.stopping = threading.Event()
        self.producer = self.launch("produce", "--format", "jsonl")
        self.consumer = self.launch("consume", "-g", group, "-f", r"%p %o %v\n")
        spawn(self.produce)
        spawn(self.consume)
        for address in options.kafka_servers.split(","):
            spawn(self.watch_commits, group, address)

    def launch(self, verb, *arguments):
        command = [os.path.join(c.BIN, "strandlog"), "-s", self.servers, verb, self.name, *arguments]
        pipe = subprocess.PIPE
        process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True)

        def copy_errors():
            for line in process.stderr:
                log(self.name, f"{verb}: {line.rstrip()}")
            log(self.name, f"{verb} exited with {process.wait()}")

        spawn(copy_errors)
        return process

    def produce(self):
        try:
            with self.producer.stdin as pipe:
                while not self.stopping.is_set():
                    for partition in PARTITIONS:
                        print(json.dumps({"partition": partition, "value": str(time.monotonic())}), file=pipe)
                    pipe.flush()
                    self.stopping.wait(INTERVAL)
        except BrokenPipeError:
            pass  # copy_errors logs why the producer exited

    def consume(self):
        for line in self.consumer.stdout:
            partition, offset, created = line.split()
            self.consumed(int(partition), int(offset), float(created))

    def watch_commits(self, group, address):
        topic = wire.string(self.name) + wire.array([struct.pack(">i", p) for p in PARTITIONS])
        request = wire.frame(OFFSET_FETCH, 1, wire.string(group) + wire.array([topic]))
        row = struct.Struct(">iqhh")  # partition, offset, empty metadata, error
        while not self.stopping.wait(INTERVAL):
            try:
                with wire.Connection(types.SimpleNamespace(kafka_servers=address), 1) as connection:
                    rows = connection.call(request)[-row.size * len(PARTITIONS) :]
            except (OSError, c.Failed):
                continue  # a broker that is cut off may close its connections
            for partition, offset, _, error in row.iter_unpack(rows):
                if not error:
                    self.committed(partition, offset)

    def finish(self):
        self.stopping.set()
        self.consumer.kill()
        return self.producer.wait() == 0


def main():
    libraries = {"librdkafka": Librdkafka, "cpp": Native}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("library", choices=libraries)
    parser.add_argument("kafka_servers")
    parser.add_argument("--debug", action="store_true")
    options = parser.parse_args()
    clients = [libraries[options.library](*line.split(), options) for line in sys.stdin]
    results = [client.finish() for client in clients]
    os._exit(0 if all(results) else 1)  # librdkafka's threads can block a normal exit


if __name__ == "__main__":
    main()
