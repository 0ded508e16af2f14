// A share consumer that ../workers.py controls through stdin: java Worker SERVERS QUEUE MODE
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Worker {
  static final Map<String, ConsumerRecord<String, String>> held = new HashMap<>();

  static String run(ShareConsumer<String, String> consumer, String[] words) {
    var reply = new StringBuilder("ok");
    switch (words[0]) {
      case "poll" -> {
        for (var job : consumer.poll(Duration.ofMillis(200))) {
          held.put(job.value(), job);
          reply.append(" " + job.value() + ":" + job.deliveryCount().get());
        }
      }
      case "commit" ->
        consumer.commitSync(Duration.ofSeconds(10)).values().forEach(error -> error.ifPresent(one -> { throw one; }));
      default -> {
        var type = AcknowledgeType.valueOf(words[0].toUpperCase(Locale.ROOT));
        for (int i = 1; i < words.length; i++) consumer.acknowledge(held.get(words[i]), type);
      }
    }
    return reply.toString();
  }

  public static void main(String[] arguments) {
    var configs = new HashMap<String, Object>(Map.of("bootstrap.servers", arguments[0], "group.id", arguments[1]));
    if (!arguments[2].equals("implicit")) configs.put("share.acknowledgement.mode", "explicit");
    if (arguments[2].equals("guide")) configs.putAll(Map.of("max.poll.records", 10, "share.acquire.mode", "record_limit"));
    try (var consumer = new KafkaShareConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("jobs"));
      for (var lines = new Scanner(System.in); lines.hasNextLine();) {
        try {
          System.out.println(run(consumer, lines.nextLine().split(" ")));
        } catch (KafkaException | IllegalStateException error) {
          System.out.println("error " + error.toString().replace('\n', ' '));
        }
      }
    }
  }
}
