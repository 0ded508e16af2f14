// The clients of queue_peers.py. Each input line is "SYSTEM SERVERS QUEUE SECONDS". The output line has
// the jobs per second that were produced, delivered and acknowledged.
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.nats.client.Nats;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.StreamConfiguration;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

public class Jobs {
  static final int PRODUCERS = 4, WORKERS = 4, JOBS_PER_WORKER = 500, UNFINISHED = 8000;

  interface Step {
    void run() throws Exception;
  }

  final byte[] job = new byte[1024];
  final Semaphore room = new Semaphore(UNFINISHED);
  final AtomicLong finished = new AtomicLong();
  final Set<Integer> busyWorkers = ConcurrentHashMap.newKeySet();
  final List<Thread> threads = new ArrayList<>();
  final Deque<AutoCloseable> opened = new ArrayDeque<>();
  volatile boolean isOver;

  <T extends AutoCloseable> T open(T resource) {
    opened.push(resource);
    return resource;
  }

  void repeat(Step step) {
    Thread thread = new Thread(() -> {
      try {
        while (!isOver) step.run();
      } catch (Exception error) {
        throw new RuntimeException(error);
      }
    });
    threads.add(thread);
    thread.start();
  }

  void finish(int worker, int count) {
    if (count > 0) busyWorkers.add(worker);
    finished.addAndGet(count);
    room.release(count);
  }

  // Each of these starts the workers, and returns what opens a producer.
  Callable<Step> kafka(String servers, String name, boolean hasPriorities) throws Exception {
    var settings = new ArrayList<AlterConfigOp>();
    settings.add(new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET));
    if (hasPriorities)
      settings.add(new AlterConfigOp(new ConfigEntry("share.priority.enable", "true"), AlterConfigOp.OpType.SET));
    open(Admin.create(Map.of("bootstrap.servers", servers)))
        .incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), settings))
        .all().get();
    for (int i = 0; i < WORKERS; i++) {
      int worker = i;
      Map<String, Object> configs = Map.of("bootstrap.servers", servers, "group.id", name, "max.poll.records", JOBS_PER_WORKER);
      var consumer = open(new KafkaShareConsumer<>(configs, new ByteArrayDeserializer(), new ByteArrayDeserializer()));
      consumer.setAcknowledgementCommitCallback((offsets, error) -> {
        if (error == null) offsets.values().forEach(confirmed -> finish(worker, confirmed.size()));
      });
      consumer.subscribe(List.of(name));
      repeat(() -> consumer.poll(Duration.ofMillis(100)));
    }
    Map<String, Object> configs = Map.of("bootstrap.servers", servers, "batch.size", 128 << 10);
    return () -> {
      var producer = open(new KafkaProducer<>(configs, new ByteArraySerializer(), new ByteArraySerializer()));
      return () -> {
        var record = new ProducerRecord<byte[], byte[]>(name, job);
        if (hasPriorities)
          record.headers().add("strandlog-priority", new byte[] {(byte) ('0' + ThreadLocalRandom.current().nextInt(4))});
        producer.send(record);
      };
    };
  }

  // Its protocol does not confirm acknowledgements, so they count when they are sent.
  Callable<Step> rabbit(String server, String name) throws Exception {
    var factory = new ConnectionFactory();
    factory.setUri("amqp://" + server);
    var admin = open(factory.newConnection()).createChannel();
    admin.queueDeclare(name, true, false, false, Map.of("x-queue-type", "quorum"));
    open(() -> admin.queueDelete(name));
    for (int i = 0; i < WORKERS; i++) {
      int worker = i;
      var channel = open(factory.newConnection()).createChannel();
      channel.basicQos(JOBS_PER_WORKER);
      channel.basicConsume(name, false, (tag, delivery) -> {
        if (isOver || delivery.getEnvelope().getDeliveryTag() % 100 != 0) return;
        channel.basicAck(delivery.getEnvelope().getDeliveryTag(), true);
        finish(worker, 100);
      }, tag -> {});
    }
    return () -> {
      var producer = open(factory.newConnection()).createChannel();
      producer.confirmSelect();
      return () -> producer.basicPublish("", name, MessageProperties.MINIMAL_PERSISTENT_BASIC, job);
    };
  }

  // A worker waits for the confirmation of each batch's last acknowledgement.
  Callable<Step> nats(String server, String name) throws Exception {
    var connection = open(Nats.connect(server));
    var streams = connection.jetStreamManagement();
    streams.addStream(StreamConfiguration.builder().name(name).subjects(name).replicas(3).build());
    open(() -> streams.deleteStream(name));
    streams.addOrUpdateConsumer(name,
        ConsumerConfiguration.builder().durable(name).maxAckPending(WORKERS * JOBS_PER_WORKER).build());
    for (int i = 0; i < WORKERS; i++) {
      int worker = i;
      var subscription = open(Nats.connect(server)).jetStream()
          .subscribe(null, io.nats.client.PullSubscribeOptions.bind(name, name));
      repeat(() -> {
        var messages = subscription.fetch(JOBS_PER_WORKER, 2000);
        if (messages.isEmpty()) return;
        for (var message : messages.subList(0, messages.size() - 1)) message.ack();
        messages.get(messages.size() - 1).ackSync(Duration.ofSeconds(30));
        finish(worker, messages.size());
      });
    }
    return () -> {
      var producer = open(Nats.connect(server)).jetStream();
      return () -> producer.publishAsync(name, job);
    };
  }

  double measure(String system, String servers, String name, int seconds) throws Exception {
    new Random(1).nextBytes(job);
    Callable<Step> producers = switch (system) {
      case "kafka" -> kafka(servers, name, false);
      case "priorities" -> kafka(servers, name, true);
      case "rabbit" -> rabbit(servers, name);
      default -> nats(servers, name);
    };
    for (int producer = 0; producer < PRODUCERS; producer++) {
      Step send = producers.call();
      repeat(() -> {
        if (!room.tryAcquire(250, 100, TimeUnit.MILLISECONDS)) return;
        for (int i = 0; i < 250; i++) send.run();
      });
    }
    for (int waited = 0; busyWorkers.size() < WORKERS; waited++) {
      if (waited == 900) throw new TimeoutException("a worker gets no jobs");
      Thread.sleep(100);
    }
    Thread.sleep(1000);
    long before = finished.get(), began = System.nanoTime();
    Thread.sleep(1000L * seconds);
    double rate = (finished.get() - before) * 1e9 / (System.nanoTime() - began);
    isOver = true;
    for (Thread thread : threads) thread.join();
    for (AutoCloseable resource : opened) resource.close();
    return rate;
  }

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    for (Scanner input = new Scanner(System.in); input.hasNext();) {
      System.out.println(new Jobs().measure(input.next(), input.next(), input.next(), input.nextInt()));
    }
    System.exit(0);
  }
}
