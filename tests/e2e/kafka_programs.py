"""kcat and librdkafka producers, as several tests use them."""

import subprocess

import cluster as c
import confluent_kafka


def kcat(k, *words, stdin=b""):
    done = subprocess.run(
        ["kcat", "-F", "/dev/null", "-q", "-b", k.kafka_servers, *words],
        input=stdin,
        capture_output=True,
        timeout=c.DEADLINE,
        check=False,
    )
    c.require(done.returncode == 0, f"kcat {' '.join(words)}: {done.stderr.decode()}")
    return done.stdout.decode()


def new_producer(k, name="p", timeout_ms=600_000):
    producer = confluent_kafka.Producer(
        {
            "bootstrap.servers": k.kafka_servers,
            "transactional.id": name,
            "transaction.timeout.ms": timeout_ms,
            "log_level": 0,
        }
    )
    producer.init_transactions(c.DEADLINE)
    return producer


def begin_with(producer, value):
    producer.begin_transaction()
    producer.produce("t", value)
    c.require(producer.flush(c.DEADLINE) == 0, "the record was not delivered")
