// Commits transactions of 100 records of 1 KiB. Prints how many per second and the p99 of their duration in
// milliseconds, both after the warm-up, and then how many in all.
// Arguments: SERVERS TOPIC PRODUCERS WARM_UP_SECONDS SECONDS
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Transactions {
  static final AtomicLong commits = new AtomicLong();
  static final Queue<Long> durations = new ConcurrentLinkedQueue<>();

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
      long began = System.nanoTime();
      producer.beginTransaction();
      for (int i = 0; i < 100; i++) producer.send(new ProducerRecord<>(topic, i % partitions, null, value));
      producer.commitTransaction();
      durations.add(System.nanoTime() - began);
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
    durations.clear();
    long before = commits.get(), began = System.nanoTime();
    Thread.sleep(1000L * Integer.parseInt(args[4]));
    double rate = (commits.get() - before) * 1e9 / (System.nanoTime() - began);
    long[] sorted = durations.stream().mapToLong(one -> one).sorted().toArray();
    System.out.println(rate + " " + sorted[sorted.length * 99 / 100] / 1e6 + " " + commits.get());
    Runtime.getRuntime().halt(0);
  }
}
