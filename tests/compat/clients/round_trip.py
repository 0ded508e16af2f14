"""The round trips of librdkafka and kafka-python; see ../clients.py."""

import itertools
import sys

import confluent_kafka
import confluent_kafka.admin
import kafka
import kafka.admin


def with_librdkafka(servers, name, protocol):
    common = {"bootstrap.servers": servers, "enable.metrics.push": False}
    admin = confluent_kafka.admin.AdminClient(common)
    admin.create_topics([confluent_kafka.admin.NewTopic(name, 3, 3)])[name].result()
    producer = confluent_kafka.Producer(common | {"transactional.id": name})
    producer.init_transactions()
    for values, end in ((["aborted"], producer.abort_transaction), (range(100), producer.commit_transaction)):
        producer.begin_transaction()
        for value in values:
            producer.produce(name, str(value), str(value))
        producer.flush()
        end()
    reading = {"group.id": name, "group.protocol": protocol, "auto.offset.reset": "earliest"}
    consumer = confluent_kafka.Consumer(common | reading)
    consumer.subscribe([name])
    for _ in range(100):
        print(consumer.poll().value().decode())
    consumer.close()


def with_kafka_python(servers, name):
    kafka.KafkaAdminClient(bootstrap_servers=servers).create_topics([kafka.admin.NewTopic(name, 3, 3)])
    producer = kafka.KafkaProducer(bootstrap_servers=servers, transactional_id=name)
    producer.init_transactions()
    for values, end in ((["aborted"], producer.abort_transaction), (range(100), producer.commit_transaction)):
        producer.begin_transaction()
        for value in values:
            producer.send(name, str(value).encode(), str(value).encode())
        producer.flush()
        end()
    producer.close()
    reading = {"group_id": name, "auto_offset_reset": "earliest", "isolation_level": "read_committed"}
    consumer = kafka.KafkaConsumer(name, bootstrap_servers=servers, **reading)
    for record in itertools.islice(consumer, 100):
        print(record.value.decode())
    consumer.commit()
    consumer.close()


if __name__ == "__main__":
    (with_librdkafka if sys.argv[3:] else with_kafka_python)(*sys.argv[1:])
