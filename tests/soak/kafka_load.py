"""The soak's Kafka clients. They compare every acknowledgement, record and offset with the model."""

import collections
import random
import threading
import time

import cluster as c
import confluent_kafka as kafka
from model import EVENTS, TOPICS


class Loop(threading.Thread):
    """Repeats step() until finish(). check() raises what step() has raised."""

    def __init__(self):
        super().__init__(daemon=True)
        self.error, self.is_stopping = None, False
        self.start()

    def run(self):
        try:
            while not self.is_stopping:
                self.step()
        except Exception as error:
            self.error = error

    def check(self):
        if self.error:
            raise self.error

    def finish(self):
        self.is_stopping = True
        self.join(c.DEADLINE)
        c.require(not self.is_alive(), f"{type(self).__name__} is stuck")
        self.check()


class Feeder(Loop):
    def __init__(self, login, topics=TOPICS):
        self.topics = topics
        options = {"enable.idempotence": True, "message.timeout.ms": 0, "compression.type": "lz4"}
        self.producer = kafka.Producer(login | options)
        self.began, self.sent = time.monotonic(), collections.Counter()
        self.ends = {(one.name, n): 0 for one in topics.values() for n in range(one.partitions)}
        self.reports = collections.deque()
        super().__init__()

    def step(self):
        for name, topic in self.topics.items():
            for number in range(self.sent[name], int((time.monotonic() - self.began) * topic.rate)):
                key, value = topic.make(number)
                self.producer.produce(name, value or None, key, number % topic.partitions, self.on_delivery)
                self.sent[name] += 1
        time.sleep(0.25)
        self.take_reports()

    def on_delivery(self, error, message):
        self.reports.append((error, message))

    def take_reports(self):
        self.producer.poll(0)
        while self.reports:
            error, one = self.reports.popleft()
            c.require(not error, f"a record of {one.topic()} failed: {error}")
            if one.offset() is not None:  # librdkafka also infers success from a later batch
                self.topics[one.topic()].check(one.partition(), one.offset(), one.key(), one.value())
            self.ends[one.topic(), one.partition()] += 1

    def finish(self):
        super().finish()
        c.require(self.producer.flush(c.DEADLINE) == 0, "records are not acknowledged")
        self.take_reports()


def new_consumer(login, group):
    options = {"group.id": group, "enable.auto.commit": False, "check.crcs": True}
    return kafka.Consumer(login | options | {"auto.offset.reset": "earliest", "session.timeout.ms": 20_000})


def read_events(consumer):
    """Yields partitions and offsets."""
    for one in consumer.consume(2000, 1):
        if one.error():
            print(f"   a consumer reports: {one.error()}")
            continue
        EVENTS.check(one.partition(), one.offset(), one.key(), one.value())
        yield one.partition(), one.offset()


class Group:
    NAME = "readers"

    def __init__(self):
        self.read, self.committed = [0] * EVENTS.partitions, [0] * EVENTS.partitions


class Member(Loop):
    """Skips no record, and never resumes below a commit that was confirmed before its assignment."""

    def __init__(self, login, group):
        self.login, self.group = login, group
        self.subscribe()
        super().__init__()

    def subscribe(self):
        self.consumer, self.leaves_at = new_consumer(self.login, Group.NAME), time.monotonic() + 100
        self.positions, self.floors = {}, list(self.group.committed)
        self.consumer.subscribe([EVENTS.name], on_revoke=lambda *_: self.positions.clear())

    def step(self):
        for partition, offset in read_events(self.consumer):
            low, high = self.floors[partition], self.group.read[partition]
            c.require(low <= offset <= high, f"the group got events/{partition} at {offset}: {low}..{high}")
            self.positions[partition] = offset + 1
            self.group.read[partition] = max(high, offset + 1)
        self.commit()
        if time.monotonic() > self.leaves_at:
            self.consumer.close()
            self.subscribe()

    def commit(self):
        # After a rebalance, it must not undo the commits of the partition's other owners.
        ahead = [one for one in self.positions.items() if one[1] == self.group.read[one[0]]]
        offsets = [kafka.TopicPartition(EVENTS.name, *one) for one in ahead]
        try:
            for one in self.consumer.commit(offsets=offsets, asynchronous=False) if offsets else ():
                if not one.error:
                    self.group.committed[one.partition] = one.offset
        except kafka.KafkaException:
            pass  # the next step repeats it

    def finish(self):
        super().finish()
        self.consumer.close()


class Replayer(Loop):
    """Reads runs of old records, most of which are only in the bucket."""

    def __init__(self, login, feeder):
        self.consumer = new_consumer(login | {"queued.max.messages.kbytes": 1024}, "unused")
        self.feeder, self.chance, self.records = feeder, random.Random(1), 0
        super().__init__()

    def step(self):
        time.sleep(3)
        partition = self.chance.randrange(EVENTS.partitions)
        position = self.chance.randint(0, self.feeder.ends[EVENTS.name, partition])
        end = min(position + 1000, self.feeder.ends[EVENTS.name, partition])
        self.consumer.assign([kafka.TopicPartition(EVENTS.name, partition, position)])
        while position < end:
            for _, offset in read_events(self.consumer):
                c.require(offset == position, f"events/{partition} gave offset {offset} for {position}")
                position += 1
                self.records += 1
        self.consumer.unassign()

    def finish(self):
        super().finish()
        self.consumer.close()
