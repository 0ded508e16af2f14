"""Reads partitions with one of three Python clients; see ../holes.py. It also runs on Python 3.11."""

import asyncio
import os
import sys
import threading


def say(run, text):
    os.write(1, f"{run} {text}\n".encode())


def with_librdkafka(servers, run, level, topic, offset):
    import confluent_kafka

    settings = {"bootstrap.servers": servers, "group.id": run, "isolation.level": level}
    consumer = confluent_kafka.Consumer(settings | {"enable.partition.eof": True, "check.crcs": True})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, offset)])
    say(run, "ready")
    while record := consumer.poll():
        if not record.error():
            say(run, f"{record.offset()} {record.value().hex()}")
        else:
            say(run, "end" if record.error().name() == "_PARTITION_EOF" else record.error())


def with_kafka_python(servers, run, level, topic, offset):
    import kafka

    isolation = {"isolation_level": level} if level == "read_committed" else {}
    consumer = kafka.KafkaConsumer(bootstrap_servers=servers.split(","), **isolation)
    consumer.assign([kafka.TopicPartition(topic, 0)])
    consumer.seek(kafka.TopicPartition(topic, 0), offset)
    say(run, "ready")
    for record in consumer:
        say(run, f"{record.offset} {record.value.hex()}")


def with_aiokafka(servers, run, level, topic, offset):
    import aiokafka

    async def read():
        async with aiokafka.AIOKafkaConsumer(bootstrap_servers=servers, isolation_level=level) as consumer:
            consumer.assign([aiokafka.TopicPartition(topic, 0)])
            consumer.seek(aiokafka.TopicPartition(topic, 0), offset)
            say(run, "ready")
            async for record in consumer:
                say(run, f"{record.offset} {record.value.hex()}")

    asyncio.run(read())


def main(client, servers, *runs):
    clients = {"librdkafka": with_librdkafka, "kafka-python": with_kafka_python, "aiokafka": with_aiokafka}
    threads = []
    for run in runs:
        level, topic, offset = run.split(":")
        arguments = (servers, run, "read_" + level, topic, int(offset))
        threads.append(threading.Thread(target=clients[client], args=arguments))
        threads[-1].start()
    for thread in threads:
        thread.join()


main(*sys.argv[1:])
