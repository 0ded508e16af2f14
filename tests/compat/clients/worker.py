"""A share consumer that ../workers.py controls through stdin: worker.py SERVERS QUEUE MODE"""

import sys

from confluent_kafka import IllegalStateException, KafkaException, ShareConsumer

TYPES = {"accept": 1, "release": 2, "reject": 3, "renew": 4}  # as in Kafka's protocol
EXPLICIT = {"share.acknowledgement.mode": "explicit"}
MODES = {"implicit": {}, "explicit": EXPLICIT, "guide": EXPLICIT | {"max.poll.records": 10}}

servers, queue, mode = sys.argv[1:]
consumer = ShareConsumer({"bootstrap.servers": servers, "group.id": queue, **MODES[mode]})
consumer.subscribe(["jobs"])
held = {}


def run(verb, *names):
    if verb == "poll":
        jobs = {job.value().decode(): job for job in consumer.poll(0.2) if not job.error()}
        held.update(jobs)
        return ["ok", *(f"{name}:{job.delivery_count()}" for name, job in jobs.items())]
    if verb == "commit":
        errors = [error for error in consumer.commit_sync(10).values() if error]
        return ["error", *errors] if errors else ["ok"]
    for name in names:
        consumer.acknowledge(held[name], TYPES[verb])
    return ["ok"]


for line in sys.stdin:
    try:
        print(*run(*line.split()), flush=True)
    except (IllegalStateException, KafkaException, ValueError) as error:
        print("error", repr(error), flush=True)
consumer.close()
