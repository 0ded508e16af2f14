"""A topic, and a model of the records that its readers must get."""

import cluster as c
import confluent_kafka
import kafka_table as table
import kafka_wire as wire
import web
from archive_steps import TIERED, await_eviction
from cluster import same


class Log:
    """A topic with one partition, and the records that it must have. Record n has the value n."""

    def __init__(self, k, name, offsets=None):
        self.k, self.name = k, name
        self.offsets = dict(offsets or {})  # by value
        if offsets is None:
            k.on_cluster("topic", "create", name, "-p", "1")

    @staticmethod
    def timestamp(value):
        return 1_700_000_000_000 + 1000 * value

    @property
    def values(self):
        return list(self.offsets)

    def abort(self, count):
        end = self.end()
        producer = confluent_kafka.Producer(
            {"bootstrap.servers": self.k.kafka_servers, "transactional.id": "a"}
        )
        producer.init_transactions(c.DEADLINE)
        producer.begin_transaction()
        for _ in range(count):
            producer.produce(self.name, "0", "aborted")
        same(producer.flush(c.DEADLINE), 0)
        producer.abort_transaction(c.DEADLINE)
        c.wait_for("the marker", lambda: self.end() > end + count, quietly=True)
        return self

    def produce(self, keys, in_transaction=False):
        settings = {"transactional.id": self.name} if in_transaction else {"enable.idempotence": True}
        producer = confluent_kafka.Producer({"bootstrap.servers": self.k.kafka_servers, **settings})
        if in_transaction:
            producer.init_transactions(c.DEADLINE)
            producer.begin_transaction()

        def confirmed(error, record):
            same(error, None)
            self.offsets[int(record.value())] = record.offset()

        for value, key in enumerate(keys, max(self.offsets, default=0) + 1):
            producer.produce(self.name, str(value), key, timestamp=self.timestamp(value), callback=confirmed)
        same(producer.flush(c.DEADLINE), 0)
        if in_transaction:
            producer.commit_transaction(c.DEADLINE)
            c.wait_for("the marker", lambda: self.end() > max(self.offsets.values()) + 1, quietly=True)
        return self

    def end(self):
        return self.k.json("partition", "describe", f"{self.name}/0")["high_watermark"]

    def connect(self):
        return wire.Connection(self.k, c.wait_for("a leader", lambda: self.k.leader(self.name), quietly=True))

    def delete_below(self, offset):
        with self.connect() as connection:
            same(connection.delete_records(self.name, offset), (offset, 0))
        self.offsets = {value: at for value, at in self.offsets.items() if at >= offset}
        return self

    def compact(self, *superseded):
        self.k.on_cluster("topic", "set", self.name, "cleanup.policy=compact", "--yes")
        self.k.on_cluster("topic", "compact", self.name)
        for value in superseded:
            del self.offsets[value]
        return self

    def evict(self):
        self.k.on_cluster("topic", "set", self.name, *TIERED)
        await_eviction(self.k, self.name)
        self.k.on_cluster("topic", "set", self.name, "local.retention.ms=1h")
        return self

    def restored_as(self, name):
        self.k.on_cluster("backup", "create")
        self.k.on_cluster("backup", "restore-topic", self.name, f"--as={name}")
        return Log(self.k, name, self.offsets)

    def printed(self, command, *flags):
        """Only a log with lost offsets may make the command fail."""
        done = self.k.on_cluster(command, self.name, *flags, code=None if "lost" in self.name else 0)
        return numbers(done.stdout.split())

    def positions(self):
        """Where a consumer can be, with the values that it has yet to read."""
        for index, offset in enumerate(self.offsets.values()):
            yield offset + 1, self.values[index + 1 :]

    def offset_at(self, timestamp):
        topics = [{"name": self.name, "partitions": [{"timestamp": timestamp}]}]
        with self.connect() as connection:
            response = table.call(connection, "ListOffsets", topics=topics)
        return response["topics"][0]["partitions"][0]["offset"]

    def page(self, query):
        rows = web.api(self.k, 1, f"topics/{self.name}/records?partition=0&{query}")["records"]
        return [int(row["value"]["data"]) if "value" in row else None for row in rows]


def numbers(words):
    return [int(word) for word in words]
