// Consumers and queue workers against real brokers.
#include <poll.h>

#include "tests/library/live.h"

namespace strandlog::client {
namespace {

TEST(Reading, ALeaderlessPartitionDelaysNoOther) {
  Live live(3);
  for (const int partition : {0, 1})
    ASSERT_DONE(live.producer.send_sync(record("t", std::to_string(partition), partition)));
  const int dead = *live.topic.partitions[0].leader;
  ASSERT_DONE(live.cluster.stop(dead));
  Consumer consumer = member_of(live.client, "g");
  ASSERT_DONE(consumer.subscribe({"t"}));
  EXPECT_THAT(poll_values(consumer, 1), ElementsAre("1"));
  const ConsumerStatistics read = consumer.statistics().value().at({"t", 1});
  EXPECT_EQ(std::tie(read.position, read.end), std::tuple(1, 1));
  ASSERT_DONE(live.cluster.restart(dead));
  EXPECT_THAT(poll_values(consumer, 1), ElementsAre("0"));
}

TEST(Reading, CloseFinishesAnInterruptedCommitOrReportsIt) {
  Live live;
  ASSERT_DONE(live.producer.send_sync(record("t", "x")));
  Client client = connect_to(live.cluster.servers());
  Consumer first = member_of(client, "first"), second = member_of(client, "second");
  for (Consumer* consumer : {&first, &second}) {
    ASSERT_DONE(consumer->subscribe({"t"}));
    EXPECT_THAT(poll_values(*consumer, 1), ElementsAre("x"));
  }
  client.interrupt();
  (void)first.commit();
  ASSERT_DONE(first.close(kPatience));
  EXPECT_THAT(outcome(first.poll()), HasSubstr("closed"));
  EXPECT_EQ(member_of(live.client, "first").committed({"t"}).value().at({"t", 0}), 1);
  EXPECT_TRUE(
      eventually([&] { return live.admin.describe_group("first").value().members.empty(); }));
  ASSERT_DONE(live.cluster.crash(1));
  EXPECT_THAT(outcome(second.close(100ms)), HasSubstr("not confirmed"));
}

TEST(Reading, AssignFindsATopicThatWasJustRecreated) {
  Live live;
  Client reader = connect_to(live.cluster.servers());
  Consumer consumer = reader.consumer({}).value();
  ASSERT_DONE(consumer.offsets({{{"t", 0}, Position::end()}}));
  ASSERT_DONE(live.admin.delete_topic("t"));
  ASSERT_DONE(live.admin.create_topic({"t", 1, 0, {}}));
  for (const char* value : {"a", "b"}) ASSERT_DONE(live.producer.send_sync(record("t", value)));
  ASSERT_DONE(consumer.assign({{{"t", 0}, Position::at(1)}}));
  EXPECT_THAT(poll_values(consumer, 1), ElementsAre("b"));
}

bool is_readable(int fd, milliseconds wait) {
  pollfd item{fd, POLLIN, 0};
  return ::poll(&item, 1, static_cast<int>(wait.count())) == 1;
}

TEST(Working, AJobThatArrivesAfterThePollStaysLocked) {
  Lines lines;
  Live live;
  live.create_queue({{"share.record.lock.duration.ms", "12000"}});
  QueueConsumer queue = live.client.queue_consumer("q").value();
  EXPECT_FALSE(is_readable(queue.fd(), 200ms));
  ASSERT_DONE(live.producer.send_sync(record("t", "x")));
  ASSERT_TRUE(is_readable(queue.fd(), kPatience));
  ASSERT_TRUE(queue.poll(1, 0ms).value().empty());
  ASSERT_TRUE(is_readable(queue.fd(), kPatience));
  std::this_thread::sleep_for(13s);
  const Job job = queue.poll(1, 0ms).value().at(0);
  EXPECT_EQ(job.deliveries, 1);
  for (const char* failures : {"failed: 0", "failed: 1"}) {
    queue.accept(job);
    queue.commit_async(
        [&](const auto& failed) { lines.add("failed: " + std::to_string(failed.size())); });
    EXPECT_TRUE(lines.await(failures));
  }
}

TEST(Working, RenewalsDelayNoFetch) {
  Live live;
  live.create_queue();
  for (const char* value : {"long", "next"})
    ASSERT_DONE(live.producer.send_sync(record("t", value)));
  QueueConsumer queue = live.client.queue_consumer("q").value();
  const Job first = queue.poll(1, kPatience).value().at(0);
  ASSERT_GE(queue.fd(), 0);  // each poll() then gets one attempt
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  for (queue.renew(first); queue.poll(1, 0ms).value().empty(); queue.renew(first))
    ASSERT_TRUE(std::chrono::steady_clock::now() < deadline);
}

TEST(Working, ALoopWithoutAWaitDrainsTheQueue) {
  Live live;
  live.create_queue();
  for (const milliseconds wait : {0ms, 1ms}) {
    for (int i = 0; i < 20; ++i) ASSERT_DONE(live.producer.send_sync(record("t", "x")));
    QueueConsumer queue = live.client.queue_consumer("q").value();
    for (int left = 20; left > 0; --left) {
      const auto began = std::chrono::steady_clock::now();
      std::vector<Job> jobs = queue.poll(1, wait).value();
      if (jobs.empty()) {  // only a slow machine excuses that
        ASSERT_TRUE(std::chrono::steady_clock::now() - began >= 250ms) << left;
        jobs = queue.poll(1, kPatience).value();
      }
      queue.accept(jobs.at(0));
    }
    EXPECT_TRUE(queue.poll(1, wait).value().empty());
  }
}

TEST(Working, PollsWithoutAWaitStayShortWithoutJobsOrALeader) {
  Live live;
  live.create_queue({{"share.record.lock.duration.ms", "600000"}});
  QueueConsumer queue = live.client.queue_consumer("q").value();
  const auto polls_quickly = [&] {
    const auto began = std::chrono::steady_clock::now();
    for (int i = 0; i < 400; ++i) EXPECT_TRUE(queue.poll(1, 0ms).value().empty());
    return std::chrono::steady_clock::now() - began < kPatience;  // 400 times 250 ms is more
  };
  EXPECT_TRUE(polls_quickly());
  for (const char* value : {"a", "b"}) ASSERT_DONE(live.producer.send_sync(record("t", value)));
  const Job job = queue.poll(1, kPatience).value().at(0);
  ASSERT_DONE(live.cluster.crash(1));
  queue.accept(job);  // the next fetch waits for this
  EXPECT_TRUE(polls_quickly());
  (void)queue.close(0ms);
}

TEST(Working, CloseAcknowledgesAndReleasesAfterAnInterrupt) {
  Live live;
  live.create_queue({{"share.record.lock.duration.ms", "600000"}});
  for (const char* value : {"done", "held"})
    ASSERT_DONE(live.producer.send_sync(record("t", value)));
  Client client = connect_to(live.cluster.servers());
  QueueConsumer queue = client.queue_consumer("q").value();
  const Job done = queue.poll(1, kPatience).value().at(0);
  ASSERT_EQ(queue.poll(1, kPatience).value().size(), 1u);
  queue.accept(done);
  client.interrupt();
  EXPECT_TRUE(queue.close(kPatience).empty());
  QueueConsumer next = live.client.queue_consumer("q").value();
  const Job held = next.poll(2, kPatience).value().at(0);
  EXPECT_EQ(held.value, "held");
  ASSERT_DONE(live.cluster.crash(1));
  next.accept(held);
  EXPECT_EQ(next.close(0ms).size(), 1u);
}

TEST(Reading, AnOpenTransactionShowsInTheEnds) {
  Live live;
  Producer open = live.client.producer({.transactional_id = "x"}).value();
  ASSERT_DONE(open.init_transactions());
  ASSERT_DONE(open.begin_transaction());
  ASSERT_DONE(open.send_sync(record("t", "pending")));
  ASSERT_DONE(live.producer.send_sync(record("t", "late")));
  Consumer consumer = live.client.consumer({.enable_partition_eof = true}).value();
  EXPECT_EQ(consumer.ends({{"t", 0}}).value().at({"t", 0}).end, 0);
  EXPECT_EQ(consumer.log_ends({{"t", 0}}).value().at({"t", 0}).end, 2);
  ASSERT_DONE(consumer.assign({{{"t", 0}, Position::start()}}));
  const Polled polled = consumer.poll(10, kPatience).value();
  ASSERT_EQ(polled.events.size(), 1u);
  EXPECT_EQ(polled.events.front().held_back, 2);
}

}  // namespace
}  // namespace strandlog::client
