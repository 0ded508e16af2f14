// The loads of key_load.cc on NATS JetStream: Keys SERVER conditions|ids|lookups IN_FLIGHT SECONDS KEYS
import io.nats.client.Connection;
import io.nats.client.Message;
import io.nats.client.Nats;
import io.nats.client.api.StreamConfiguration;
import io.nats.client.impl.Headers;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;

public class Keys {
  static final int WARM_SECONDS = 4;

  final byte[] value = "x".repeat(80).getBytes();
  final String stream = "s" + System.nanoTime();
  final List<Double> times = new ArrayList<>();
  Connection connection;
  String kind;
  long keys, next;
  boolean isMeasured, isOver;

  CompletableFuture<Message> request(long chain, long sequence, long number) {
    if (kind.equals("lookups")) {
      String query = "{\"last_by_subj\":\"" + stream + "." + number * 2654435761L % keys + "\"}";
      return connection.request("$JS.API.STREAM.MSG.GET." + stream, query.getBytes());
    }
    Headers headers = kind.equals("ids")
        ? new Headers().put("Nats-Msg-Id", "id-" + number)
        : new Headers().put("Nats-Expected-Last-Subject-Sequence", Long.toString(sequence));
    return connection.request(stream + "." + chain, headers, value);
  }

  synchronized void begin(long chain, long sequence) {
    long began = System.nanoTime();
    request(chain, sequence, next++).whenComplete((reply, error) -> {
      synchronized (this) {
        if (isOver) return;
        String text = error == null ? new String(reply.getData()) : error.toString();
        // The server can acknowledge a write before it has stopped counting it as in flight.
        if (text.contains("\"err_code\":10164")) {
          begin(chain, sequence);
          return;
        }
        if (error != null || text.contains("\"error\"")) {
          System.err.println(text);
          Runtime.getRuntime().halt(1);
        }
        if (isMeasured) times.add((System.nanoTime() - began) / 1e6);
        int first = text.indexOf("\"seq\":") + 6, end = first;
        while (Character.isDigit(text.charAt(end))) end++;
        begin(chain, Long.parseLong(text, first, end, 10));
      }
    });
  }

  void run(String server, int chains, int seconds) throws Exception {
    connection = Nats.connect(server);
    var info = connection.jetStreamManagement()
        .addStream(StreamConfiguration.builder().name(stream).subjects(stream + ".*").replicas(3).build());
    // A client of the leader saves a hop between the servers.
    int port = connection.getServerInfo().getPort() + 10 * (info.getClusterInfo().getLeader().charAt(1) - '1');
    connection = Nats.connect("127.0.0.1:" + port);
    for (long key = 0; kind.equals("lookups") && key < keys;) {
      List<CompletableFuture<Message>> acks = new ArrayList<>();
      for (; acks.size() < 500 && key < keys; key++) acks.add(connection.request(stream + "." + key, value));
      for (var ack : acks) ack.get();
    }
    for (int chain = 0; chain < chains; chain++) begin(chain, 0);
    Thread.sleep(1000L * WARM_SECONDS);
    synchronized (this) {
      isMeasured = true;
    }
    long began = System.nanoTime();
    Thread.sleep(1000L * seconds);
    synchronized (this) {
      isOver = true;
    }
    double rate = times.size() * 1e9 / (System.nanoTime() - began);
    Collections.sort(times);
    System.out.println(rate + " " + times.get(times.size() * 99 / 100) + " " + next);
  }

  public static void main(String[] arguments) throws Exception {
    Keys load = new Keys();
    load.kind = arguments[1];
    load.keys = Long.parseLong(arguments[4]);
    load.run(arguments[0], Integer.parseInt(arguments[2]), Integer.parseInt(arguments[3]));
    System.exit(0);
  }
}
