// Reads partitions with the Java client; see ../holes.py.
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

void read(String servers, String run) {
  var parts = run.split(":");
  var where = new TopicPartition(parts[1], 0);
  Map<String, Object> settings = Map.of("bootstrap.servers", servers, "isolation.level", "read_" + parts[0]);
  try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
    consumer.assign(List.of(where));
    consumer.seek(where, Long.parseLong(parts[2]));
    // Kafka Streams and Connect restore their state until the position reaches this offset.
    long end = consumer.endOffsets(List.of(where)).get(where);
    IO.println(run + " ready");
    while (true) {
      for (var record : consumer.poll(Duration.ofMillis(500))) {
        IO.println(run + " " + record.offset() + " " + HexFormat.of().formatHex(record.value()));
      }
      if (consumer.position(where) == end) {
        IO.println(run + " end");
        end = -1;
      }
    }
  }
}

void main(String[] arguments) {
  for (var run : List.of(arguments).subList(1, arguments.length)) {
    Thread.ofPlatform().start(() -> read(arguments[0], run));
  }
}
