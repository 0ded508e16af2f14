// Kafka's producers and consumers under load. One JVM serves all runs, so it warms up only once.
// Each line of stdin has the fields of a Run. It is answered by the lines "begin" and "end" around the
// measured time, and "RECORDS_PER_SECOND P50_MS P99_MS P99.9_MS PAUSES_MS LONGEST_PAUSE_MS". Latency counts
// from when a record was due. The pauses are this JVM's garbage collections within the measured time.
import com.sun.management.GarbageCollectionNotificationInfo;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;
import javax.management.NotificationEmitter;
import javax.management.openmbean.CompositeData;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Workload {
  // A rate of 0 is unlimited. Each group reads every record. A bulk run has large batches, no keys and no
  // committed offsets; any other has keys and the clients' default settings.
  record Run(String servers, String topic, int seconds, long rate, int recordBytes, int producers, int groups,
      int members, boolean isBulk) {}

  static final long SECOND = 1_000_000_000L;
  static final long PATIENCE = 120 * SECOND;
  static volatile Workload current;

  final Run run;
  final ByteBuffer value;
  final List<Producer<Long, byte[]>> producers = new ArrayList<>();
  final List<Thread> threads = new ArrayList<>();
  final Queue<LongStream> latencies = new ConcurrentLinkedQueue<>();
  final AtomicLong received = new AtomicLong();
  final AtomicLong done = new AtomicLong(); // within the measured time
  final Queue<Long> pausesMs = new ConcurrentLinkedQueue<>();
  volatile long begin = Long.MAX_VALUE, end;
  volatile boolean isOver;

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
    watchCollections();
    for (var in = new Scanner(System.in); in.hasNext(); ) {
      new Workload(new Run(in.next(), in.next(), in.nextInt(), in.nextLong(), in.nextInt(), in.nextInt(),
          in.nextInt(), in.nextInt(), in.nextBoolean())).measure();
    }
  }

  static void watchCollections() {
    for (var collector : ManagementFactory.getGarbageCollectorMXBeans()) {
      ((NotificationEmitter) collector).addNotificationListener((notification, unused) -> {
        var collection = GarbageCollectionNotificationInfo.from((CompositeData) notification.getUserData());
        var measured = current;
        if (measured != null && measured.isMeasuring()) measured.pausesMs.add(collection.getGcInfo().getDuration());
      }, null, null);
    }
  }

  boolean isMeasuring() {
    long now = System.nanoTime();
    return now >= begin && now < end;
  }

  static void fail(Throwable error) {
    error.printStackTrace();
    System.exit(1);
  }

  Workload(Run run) {
    this.run = run;
    value = ByteBuffer.allocate(run.recordBytes);
    new Random(1).nextBytes(value.array());
  }

  void measure() throws Exception {
    current = this;
    startClients();
    long primed = reachEveryLeader();
    awaitConsumers(primed);
    long sent = produce();
    producers.forEach(Producer::close);
    awaitConsumers(primed + sent);
    isOver = true;
    for (var thread : threads) thread.join();
    report();
  }

  void spawn(Runnable work) {
    var thread = new Thread(work);
    threads.add(thread);
    thread.start();
  }

  void startClients() {
    for (int i = 0; i < run.groups * run.members; i++) {
      int group = i / run.members, member = i % run.members;
      spawn(() -> consume(group, member));
    }
    var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", run.servers));
    if (run.isBulk) settings.putAll(Map.of("batch.size", 128 << 10, "buffer.memory", 8 << 20, "linger.ms", 1));
    while (producers.size() < run.producers) {
      producers.add(new KafkaProducer<>(settings, new LongSerializer(), new ByteArraySerializer()));
    }
  }

  long reachEveryLeader() {
    long sent = 0;
    for (var producer : producers) {
      for (var partition : producer.partitionsFor(run.topic)) {
        send(producer, partition.partition(), sent++, Long.MIN_VALUE);
      }
    }
    producers.forEach(Producer::flush);
    return sent;
  }

  long produce() {
    long start = System.nanoTime(), sent = 0;
    begin = start + (run.isBulk ? 1 : 2) * SECOND;
    end = begin + run.seconds * SECOND;
    spawn(() -> { // on a thread of its own, because send() can block
      announce("begin", begin);
      announce("end", end);
    });
    for (long now = start; now < end; now = System.nanoTime()) {
      long due = run.rate == 0 ? now : start + sent * SECOND / run.rate;
      if (due > now) {
        LockSupport.parkNanos(Math.max(due - now, 200_000));
        continue;
      }
      send(producers.get((int) (sent % run.producers)), null, sent, due);
      sent++;
    }
    return sent;
  }

  void send(Producer<Long, byte[]> producer, Integer partition, long number, long due) {
    Long key = run.isBulk ? null : number;
    producer.send(new ProducerRecord<>(run.topic, partition, key, value.putLong(0, due).array()), this::acknowledged);
  }

  void acknowledged(RecordMetadata metadata, Exception error) {
    if (error != null) fail(error);
    if (run.groups == 0) count(1);
  }

  static void announce(String word, long time) {
    while (System.nanoTime() < time) LockSupport.parkNanos(time - System.nanoTime());
    System.out.println(word);
  }

  void awaitConsumers(long records) throws Exception {
    for (long deadline = System.nanoTime() + PATIENCE; received.get() < records * run.groups; Thread.sleep(10)) {
      if (System.nanoTime() > deadline) {
        throw new TimeoutException(received + " of " + records * run.groups + " records arrived");
      }
    }
  }

  void count(int records) {
    if (isMeasuring()) done.addAndGet(records);
  }

  void consume(int group, int member) {
    var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", run.servers, "auto.offset.reset", "earliest"));
    if (!run.isBulk) settings.put("group.id", "bench-" + group);
    var own = LongStream.builder();
    try (var consumer = new KafkaConsumer<>(settings, new ByteBufferDeserializer(), new ByteBufferDeserializer())) {
      var share = new ArrayList<TopicPartition>();
      int partitions;
      while ((partitions = consumer.partitionsFor(run.topic).size()) == 0) { // the topic is new
        LockSupport.parkNanos(SECOND / 10);
      }
      for (int p = member; p < partitions; p += run.members) share.add(new TopicPartition(run.topic, p));
      consumer.assign(share);
      while (!isOver) {
        var records = consumer.poll(Duration.ofMillis(100));
        long now = System.nanoTime();
        for (var record : records) {
          long due = record.value().getLong();
          if (due >= begin) own.add(now - due);
        }
        received.addAndGet(records.count());
        count(records.count());
      }
    }
    latencies.add(own.build());
  }

  void report() {
    long[] sorted = latencies.stream().flatMapToLong(own -> own).sorted().toArray();
    System.out.print((double) done.get() / Math.max(run.groups, 1) / run.seconds);
    for (double rank : new double[] {0.5, 0.99, 0.999}) {
      System.out.print(" " + (sorted.length == 0 ? Double.POSITIVE_INFINITY : sorted[(int) (rank * sorted.length)] / 1e6));
    }
    var pauses = pausesMs.stream().mapToLong(ms -> ms).summaryStatistics();
    System.out.println(" " + pauses.getSum() + " " + Math.max(pauses.getMax(), 0));
  }
}
