// Copies the topic "in" to "out" exactly once, up to an offset: Pipeline SERVERS END VALUE_BYTES

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Pipeline {
  public static void main(String[] args) {
    long end = Long.parseLong(args[1]);
    String value = "x".repeat(Integer.parseInt(args[2]));
    Map<String, Object> writing = Map.of("bootstrap.servers", args[0], "transactional.id", "pipeline");
    Map<String, Object> reading =
        Map.of(
            "bootstrap.servers", args[0],
            "group.id", "pipeline",
            "enable.auto.commit", false,
            "auto.offset.reset", "earliest",
            "isolation.level", "read_committed",
            "max.poll.records", 5);
    try (var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer());
        var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer())) {
      producer.initTransactions();
      consumer.subscribe(List.of("in"));
      for (long next = 0; next < end; ) {
        var records = consumer.poll(Duration.ofSeconds(1));
        if (records.isEmpty()) continue;
        producer.beginTransaction();
        for (var record : records) {
          producer.send(new ProducerRecord<>("out", record.value(), value));
          next = record.offset() + 1;
        }
        var offsets = Map.of(new TopicPartition("in", 0), new OffsetAndMetadata(next));
        producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
        producer.commitTransaction();
      }
    }
  }
}
