// The Java client's round trip; see ../clients.py.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class RoundTrip {
  public static void main(String[] arguments) throws Exception {
    String servers = arguments[0], name = arguments[1], protocol = arguments[2];
    try (var admin = Admin.create(Map.of("bootstrap.servers", servers))) {
      admin.createTopics(List.of(new NewTopic(name, 3, (short) 3))).all().get();
    }
    Map<String, Object> writing = Map.of("bootstrap.servers", servers, "transactional.id", name);
    try (var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
      producer.initTransactions();
      producer.beginTransaction();
      producer.send(new ProducerRecord<>(name, "aborted")).get();
      producer.abortTransaction();
      producer.beginTransaction();
      for (int i = 0; i < 100; i++) producer.send(new ProducerRecord<>(name, "" + i, "" + i));
      producer.commitTransaction();
    }
    Map<String, Object> reading = Map.of("bootstrap.servers", servers, "group.id", name,
        "group.protocol", protocol, "auto.offset.reset", "earliest", "isolation.level", "read_committed");
    try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(name));
      for (int count = 0; count < 100; ) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          System.out.println(record.value());
          count++;
        }
      }
      consumer.commitSync();
    }
  }
}
