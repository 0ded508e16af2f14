// Reads partitions with KafkaJS; see ../holes.py.
const { Kafka, logLevel } = require("kafkajs");

async function read(kafka, run) {
  const [level, topic, start] = run.split(":");
  let offset = start;
  const consumer = kafka.consumer({ groupId: run, readUncommitted: level === "uncommitted", maxWaitTimeInMs: 500 });
  // It starts again by itself, as when a new Kafka has no group coordinator yet.
  consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || console.log(run, payload.error.message));
  // It commits nothing, and joins again when a leader changes.
  consumer.on(consumer.events.GROUP_JOIN, () => {
    consumer.seek({ topic, partition: 0, offset });
    console.log(run, "ready");
  });
  await consumer.connect();
  await consumer.subscribe({ topic });
  await consumer.run({
    autoCommit: false,
    eachMessage: async ({ message }) => {
      console.log(run, message.offset, message.value.toString("hex"));
      offset = String(BigInt(message.offset) + 1n);
    },
  });
}

const [servers, ...runs] = process.argv.slice(2);
const kafka = new Kafka({ brokers: servers.split(","), logLevel: logLevel.NOTHING });
for (const run of runs) read(kafka, run);
