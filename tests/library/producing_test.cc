// The producer against real brokers.

#include "tests/library/live.h"

namespace strandlog::client {
namespace {

TEST(Producing, TakesEveryCodecAndTheLargestRecord) {
  Live live;
  ASSERT_DONE(live.admin.create_topic({"large", 1, 0, {{"max.message.bytes", "68157440"}}}));
  ProducerConfig config{.buffer_memory = 200u << 20, .max_message_bytes = 65u << 20};
  config.delivery_timeout = 10min;  // under a sanitizer, each copy of a record takes seconds
  std::vector<std::string> sent;
  for (const char* codec : {"gzip", "snappy", "none"}) {
    ASSERT_DONE(set(config, "compression.type", codec));
    ASSERT_DONE(live.client.producer(config).value().send_sync(
        record("large", sent.emplace_back(200'000, codec[0]))));
  }
  EXPECT_LT(live.client.statistics().begin()->second.sent_bytes, 300'000u);
  Producer producer = live.client.producer(config).value();
  for (const size_t bytes : {64u << 20, 1u, 20u << 20})
    ASSERT_DONE(producer.send(record("large", sent.emplace_back(bytes, 'x'))));
  EXPECT_THAT(outcome(producer.send_sync(record("t", sent.back()))), HasSubstr("too-large"));
  ASSERT_EQ(producer.close(10min).value().acked, 3u);
  config.compression = Compression::kLz4;
  ASSERT_DONE(live.client.producer(config).value().send_sync(
      record("large", sent.emplace_back(64u << 20, 'y'))));
  EXPECT_TRUE(read_values(live.client, "large", sent.size()) == sent);
}

TEST(Producing, KeylessRecordsAvoidADeadLeaderUntilItReturns) {
  Live live(3);
  const int dead = *live.topic.partitions[0].leader;
  Producer producer = live.client.producer({.batch_size = 1, .delivery_timeout = 10s}).value();
  ASSERT_DONE(producer.send_sync(record("t", "x", 0)));
  ASSERT_DONE(live.cluster.crash(dead));
  EXPECT_THAT(outcome(producer.send_sync(record("t", "x", 0))), HasSubstr("; "));
  for (int i = 0; i < 20; ++i) ASSERT_DONE(producer.send_sync(record("t", "x")));
  ASSERT_DONE(live.cluster.restart(dead));
  EXPECT_TRUE(
      eventually([&] { return producer.send_sync(record("t", "x")).value().partition == 0; }));
}

TEST(Producing, KeysFollowARecreatedTopic) {
  Live live;
  for (const int partitions : {6, 4, 7}) {
    Admin other = connect_to(live.cluster.servers()).admin();
    ASSERT_DONE(other.delete_topic("t"));
    ASSERT_DONE(other.create_topic({"t", static_cast<uint32_t>(partitions), 0, {}}));
    for (char key = 'a'; key < 'p'; ++key) {
      const auto ack = live.producer.send_sync({"t", {}, std::string(1, key), "x", {}, {}});
      if (key == 'a' && !ack.ok()) continue;
      EXPECT_EQ(ack->partition, (murmur2(&key, 1) & INT32_MAX) % partitions);
    }
  }
}

TEST(Producing, AMissingPartitionDelaysNoOtherRecord) {
  Live live;
  ASSERT_DONE(live.producer.send_sync(record("t", "x")));
  std::this_thread::sleep_for(100ms);  // until it may ask for metadata at once
  ASSERT_DONE(live.producer.try_send(record("t", "x", 9)));
  ASSERT_DONE(live.producer.try_send(record("t", "x", 0)));
  ASSERT_DONE(live.producer.flush(kPatience));
  EXPECT_EQ(live.producer.totals().failed, 1u);

  TopicChange change;
  change.name = "t";
  change.partitions = 6;
  ASSERT_DONE(connect_to(live.cluster.servers()).admin().alter_topic(change));
  Producer fresh = live.client.producer({}).value();
  for (const int partition : {0, 5}) ASSERT_DONE(fresh.try_send(record("t", "x", partition)));
  EXPECT_EQ(fresh.close(kPatience).value().acked, 2u);
}

TEST(Producing, ACallbackReachesANewTopic) {
  Live live;
  ASSERT_DONE(live.producer.try_send(record("missing", "x"), [&](const Result<Ack>& ack) {
    ASSERT_DONE(live.producer.send(record("t", code_name(ack.error().code))));
  }));
  EXPECT_THAT(read_values(live.client, "t", 1), ElementsAre("not-found"));
}

TEST(Producing, RecordsThatWaitForMetadataKeepTheirOrder) {
  Live live;
  ASSERT_DONE(live.cluster.crash(1));
  ASSERT_DONE(live.producer.try_send(record("t", "a")));
  ASSERT_DONE(live.producer.send(record("t", "b")));
  EXPECT_THAT(outcome(live.producer.flush(0ms)), HasSubstr("timeout"));
  ASSERT_DONE(live.cluster.restart(1));
  EXPECT_EQ(live.producer.close(kPatience).value().acked, 2u);
  EXPECT_THAT(read_values(live.client, "t", 2), ElementsAre("a", "b"));
}

TEST(Producing, CallbacksCountAgainstTheBuffer) {
  Live live;
  constexpr size_t kBuffer = 100'000;
  for (const char* topic : {"t", "unknown"}) {
    ASSERT_DONE(live.cluster.restart(1));
    Producer producer = live.client.producer({.buffer_memory = kBuffer}).value();
    ASSERT_DONE(producer.send_sync(record("t", "x")));
    ASSERT_DONE(live.cluster.crash(1));
    size_t accepted = 0, completed = 0;
    while (producer.try_send(record(topic, "x"), [&](const auto&) { ++completed; })) ++accepted;
    EXPECT_LT(accepted, kBuffer / sizeof(Callback));
    EXPECT_EQ(producer.close(0ms).value().failed, accepted);
    EXPECT_EQ(completed, accepted);
  }
}

TEST(Producing, CloseEndsTheTransactionOrSaysThatItCannot) {
  Live live;
  const auto begin = [](Client& client, const std::string& value) {
    Producer producer =
        client.producer({.transactional_id = value, .transaction_timeout = 10min}).value();
    EXPECT_TRUE(producer.init_transactions() && producer.begin_transaction() &&
                producer.send_sync(record("t", value)));
    return producer;
  };
  Client client = connect_to(live.cluster.servers());
  Producer aborting = begin(client, "aborted"), committing = begin(client, "committed");
  client.interrupt();
  EXPECT_FALSE(committing.commit_transaction().ok());
  ASSERT_DONE(aborting.close(kPatience));
  ASSERT_DONE(committing.close(kPatience));
  EXPECT_THAT(read_values(live.client, "t", 1), ElementsAre("committed"));

  Producer cut_off = begin(live.client, "open");
  ASSERT_DONE(cut_off.try_send(record("missing", "x")));
  EXPECT_THAT(outcome(cut_off.commit_transaction()), HasSubstr("does not exist"));
  ASSERT_DONE(live.cluster.crash(1));
  EXPECT_THAT(outcome(cut_off.close(100ms)), HasSubstr("may stay open"));
}

}  // namespace
}  // namespace strandlog::client
