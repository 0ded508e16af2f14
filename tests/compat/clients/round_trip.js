// The round trip of KafkaJS; see ../clients.py.
const { Kafka, logLevel } = require("kafkajs");

async function main(servers, name) {
  const kafka = new Kafka({ brokers: servers.split(","), logLevel: logLevel.NOTHING });
  const admin = kafka.admin();
  await admin.createTopics({ topics: [{ topic: name, numPartitions: 3, replicationFactor: 3 }] });
  await admin.disconnect();

  const producer = kafka.producer({ transactionalId: name, maxInFlightRequests: 1, idempotent: true });
  await producer.connect();
  const aborted = await producer.transaction();
  await aborted.send({ topic: name, messages: [{ value: "aborted" }] });
  await aborted.abort();
  const committed = await producer.transaction();
  const messages = Array.from({ length: 100 }, (_, i) => ({ key: `${i}`, value: `${i}` }));
  await committed.send({ topic: name, messages });
  await committed.commit();
  await producer.disconnect();

  const consumer = kafka.consumer({ groupId: name, maxWaitTimeInMs: 100 });
  await consumer.subscribe({ topics: [name], fromBeginning: true });
  let count = 0;
  await new Promise((done) =>
    consumer.run({
      eachMessage: async ({ message }) => {
        console.log(message.value.toString());
        if (++count === 100) done();
      },
    }),
  );
  await consumer.disconnect();
}

main(...process.argv.slice(2));
