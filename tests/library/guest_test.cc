// The client with forks, signals and few descriptors, and what it reports.
#include <sys/resource.h>
#include <sys/wait.h>

#include <csignal>

#include "tests/library/live.h"

namespace strandlog::client {
namespace {

TEST(Guest, AForkedChildGetsErrors) {
  auto live = std::make_unique<Live>();
  live->create_queue();
  std::optional<Consumer> consumer = member_of(live->client, "g");
  std::optional<QueueConsumer> queue = live->client.queue_consumer("q").value();
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(60);
    for (const std::string& one :
         {outcome(live->producer.send(record("t", "child"))), outcome(live->producer.flush(1h)),
          outcome(live->admin.list_topics()), outcome(consumer->poll()), outcome(queue->poll()),
          outcome(live->client.producer({})), outcome(live->cluster.wipe(1))}) {
      if (one.find("parent process") == std::string::npos) ::_exit(1);
    }
    consumer.reset();
    queue.reset();
    live.reset();
    ::_exit(0);
  }
  int status = -1;
  ::waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(live->producer.send_sync(record("t", "parent")).value().offset, 0);
}

TEST(Guest, ASignalHandlerMayWakeAndInterrupt) {
  Live live;
  Consumer consumer = live.client.consumer({}).value();
  ASSERT_GE(consumer.fd(), 0);
  static std::function<void()> handler;
  std::atomic<int> signals = 0;
  handler = [&] { ++signals < 3000 ? consumer.wake() : live.client.interrupt(); };
  std::signal(SIGUSR1, [](int) { handler(); });
  std::thread sender([&, target = pthread_self()] {
    for (; signals < 3000; std::this_thread::sleep_for(20us)) pthread_kill(target, SIGUSR1);
  });
  while (consumer.poll(1, signals < 2900 ? 0ms : 1h).ok()) continue;
  sender.join();
  std::signal(SIGUSR1, SIG_IGN);
  EXPECT_THAT(outcome(consumer.poll()), HasSubstr("interrupted"));
}

TEST(Guest, FewDescriptorsGiveAnError) {
  Live live;
  ASSERT_DONE(live.cluster.crash(1));
  rlimit before{};
  ::getrlimit(RLIMIT_NOFILE, &before);
  const rlimit low{256, before.rlim_max};
  ::setrlimit(RLIMIT_NOFILE, &low);
  std::vector<int> taken;
  for (int fd = 0; (fd = ::dup(2)) >= 0;) taken.push_back(fd);
  // A sanitizer needs two for itself.
  for (int left = 1; left <= 20; ++left, taken.pop_back()) {
    ::close(taken.back());
    if (left < 3) continue;
    auto client = Client::connect({.servers = live.cluster.servers(), .connect_timeout = 20ms});
    EXPECT_THAT(client.ok() ? outcome(client->admin().list_topics()) : outcome(client),
                HasSubstr(client.ok() ? "unreachable" : "ulimit"));
  }
  EXPECT_THAT(outcome(TestCluster::start()), HasSubstr("ulimit"));
  for (const int fd : taken) ::close(fd);
  ::setrlimit(RLIMIT_NOFILE, &before);
}

TEST(GuestDeathTest, AnUncheckedResultPrintsItsError) {
  EXPECT_DEATH(Client::connect({.servers = {"no port"}}).value().admin(), "no port");
}

TEST(Monitoring, ConnectionsAreLoggedReportedAndCounted) {
  Lines log, events;
  Live live;
  const std::string address = live.cluster.servers()[0];
  Client client = Client::connect({.servers = {address},
                                   .log_level = LogLevel::kInfo,
                                   .on_log = [&](const LogMessage& one) { log.add(one.text); },
                                   .on_connection =
                                       [&](const ConnectionEvent& one) {
                                         events.add(std::to_string(static_cast<int>(one.kind)));
                                       }})
                      .value();
  Producer producer = client.producer({}).value();
  ASSERT_DONE(producer.send_sync(record("t", "a")));
  EXPECT_TRUE(client.statistics().at(address).is_connected);
  EXPECT_GE(client.statistics().at(address).responses, 2u);
  ASSERT_DONE(live.cluster.crash(1));
  for (const char* value : {"b", "c"}) ASSERT_DONE(producer.send(record("t", value)));
  EXPECT_TRUE(events.await("0\n1\n2\n"));
  EXPECT_TRUE(log.await("disconnected address=" + address));
  const ProducerStatistics waiting = producer.statistics().at({"t", 0});
  EXPECT_EQ(std::tie(waiting.acked, waiting.pending, waiting.leader), std::tuple(1u, 2u, address));
  ASSERT_DONE(live.cluster.restart(1));
  EXPECT_TRUE(events.await("2\n0\n"));
}

TEST(Monitoring, ErrorsNameAKafkaPortAndAnotherCluster) {
  Live live;
  Admin wrong = connect_to({live.cluster.kafka_servers()}, 500ms).admin();
  EXPECT_TRUE(
      eventually([&] { return outcome(wrong.list_topics()).find("Kafka") != std::string::npos; }));
  Consumer consumer = live.client.consumer({}).value();
  ASSERT_DONE(consumer.assign({{{"t", 0}, Position::start()}}));
  ASSERT_DONE(live.cluster.wipe(1));
  ASSERT_DONE(live.cluster.restart(1));
  EXPECT_TRUE(eventually([&] {
    return consumer.statistics().value().at({"t", 0}).last_error.find("cluster") !=
           std::string::npos;
  }));
}

}  // namespace
}  // namespace strandlog::client
