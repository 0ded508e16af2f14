// Runs the Java clients of progress.py. progress_worker.py describes the input and output.
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Progress {
  static final int PARTITIONS = 3;
  static final Duration INTERVAL = Duration.ofSeconds(1);

  static void report(String name, String stage, int partition, String created, Exception error) {
    if (error == null) {
      System.out.println(name + " " + stage + " " + partition + " " + created);
    } else {
      System.err.println(name + ": " + stage + " failed: " + error);
    }
  }

  static void produce(String name, String servers) {
    Map<String, Object> config = Map.of("bootstrap.servers", servers, "client.id", name + "-producer");
    var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    while (true) {
      // On Linux, nanoTime reads the same clock as Python's time.monotonic.
      String created = Double.toString(System.nanoTime() / 1e9);
      for (int partition = 0; partition < PARTITIONS; partition++) {
        var record = new ProducerRecord<String, String>(name, partition, null, created);
        producer.send(record, (ack, error) -> report(name, "produce", record.partition(), created, error));
      }
      LockSupport.parkNanos(INTERVAL.toNanos());
    }
  }

  static void consume(String name, String group, String servers) {
    Map<String, Object> config =
        Map.of("bootstrap.servers", servers, "client.id", name + "-consumer", "group.id", group);
    var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(name));
    while (true) {
      var newest = new HashMap<Integer, String>();
      var records = consumer.poll(INTERVAL);
      if (records.isEmpty()) continue;
      records.forEach(record -> newest.put(record.partition(), record.value()));
      newest.forEach((partition, created) -> report(name, "consume", partition, created, null));
      consumer.commitAsync(records.nextOffsets(), (offsets, error) ->
          newest.forEach((partition, created) -> report(name, "commit", partition, created, error)));
    }
  }

  public static void main(String[] arguments) {
    var input = new Scanner(System.in);
    while (input.hasNext()) {
      String name = input.next(), group = input.next(), servers = input.next();
      new Thread(() -> produce(name, servers), name + "-producer").start();
      new Thread(() -> consume(name, group, servers), name + "-consumer").start();
    }
    System.exit(0);
  }
}
