// Commits transactions of 100 records of 1 KiB, and prints how many per second.
// Arguments: SERVERS TOPIC PRODUCERS WARM_UP_SECONDS SECONDS
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Transactions {
  static final AtomicLong commits = new AtomicLong();

  static void produce(String servers, String topic, String id) {
    Map<String, Object> settings =
        Map.of("bootstrap.servers", servers, "transactional.id", id, "batch.size", 131072,
            "retry.backoff.ms", 2);
    var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    int partitions = producer.partitionsFor(topic).size();
    byte[] value = new byte[1024];
    new Random().nextBytes(value);
    producer.initTransactions();
    while (true) {
      producer.beginTransaction();
      for (int i = 0; i < 100; i++) producer.send(new ProducerRecord<>(topic, i % partitions, null, value));
      producer.commitTransaction();
      commits.incrementAndGet();
    }
  }

  public static void main(String[] args) throws InterruptedException {
    Thread.setDefaultUncaughtExceptionHandler(
        (thread, error) -> {
          error.printStackTrace();
          Runtime.getRuntime().halt(1);
        });
    for (int i = 0; i < Integer.parseInt(args[2]); i++) {
      String id = args[1] + "-" + i;
      new Thread(() -> produce(args[0], args[1], id)).start();
    }
    Thread.sleep(1000L * Integer.parseInt(args[3]));
    long before = commits.get(), began = System.nanoTime();
    Thread.sleep(1000L * Integer.parseInt(args[4]));
    System.out.println((commits.get() - before) * 1e9 / (System.nanoTime() - began));
    Runtime.getRuntime().halt(0);
  }
}
