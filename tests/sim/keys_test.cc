// Conditions, message IDs and lookups through faults. The patches in tests/mutants name these
// tests.
#include <gtest/gtest.h>

#include "client/admin/log_trim.h"
#include "tests/sim/backup_story.h"
#include "tests/sim/key_workload.h"
#include "wire/kafka/key_hash.h"

namespace strandlog::sim {
namespace {

using client::kNoRecord;
using Cleanup = KeyWorkload::Cleanup;
using Settings = std::map<std::string, std::string>;

broker::BrokerConfig for_keys() {
  broker::BrokerConfig config = Story::small_files();
  config.cleaner = {.backoff_ms = 200, .part_bytes = 600, .step_bytes = 4000};
  config.retention_check_ms = 500;
  config.worker_threads = 2;
  config.min_job_cost = 4000;
  return config;
}

void crash_and_wipe(Story& story) {
  for (size_t round = 0; round < 12; ++round) {
    const size_t broker = 1 + round % 3;
    story.wait_ms(5000);
    story.cluster.broker(broker).lose_power({});
    story.wait_ms(round % 2 == 0 ? 5000 : 100);
    if (round % 5 == 4) story.cluster.broker(broker).wipe();
    story.start(broker);
    if (round % 5 == 4) story.cluster.expect_redundancy();
  }
}

void race_through_faults(Story& story, const KeyWorkload::Options& options) {
  KeyWorkload keys(story.cluster, 1, options);
  crash_and_wipe(story);
  keys.finish();

  EXPECT_EQ(story.cluster.violations(), std::vector<std::string>());
  EXPECT_GT(keys.operations().stored(), 500U);
  EXPECT_GT(keys.operations().duplicates(), 20U);
  EXPECT_GT(keys.refusals(), 100U);
}

client::PartitionDescription first_partition(Story& story) {
  client::PartitionDescription first;
  story.expect_soon(
      [&] {
        first = story.cluster.admin().describe_topic(KeyWorkload::kTopic).value().partitions.at(0);
        return first.leader && first.high_watermark > 0;
      },
      "no leader");
  return first;
}

TEST(KeyRaces, WithCompaction) {
  Story story(3, for_keys());
  race_through_faults(story, {Cleanup::kCompaction});
  EXPECT_GT(first_partition(story).compacted_to, 100);
}

TEST(KeyRaces, WithExpiryAndTrims) {
  Story story(3, for_keys());
  race_through_faults(story, {Cleanup::kExpiry});
  EXPECT_GT(first_partition(story).start, 100);
}

TEST(KeyRaces, WithTheArchive) {
  BackupStory story(with_backups(500, kNoBackupDueMs));
  race_through_faults(
      story, {.settings = {{"remote.storage.enable", "true"}, {"local.retention.ms", "0"}}});
  EXPECT_GT(first_partition(story).local_start, 100);
}

TEST(KeyRaces, AcrossARestore) {
  BackupStory story(with_backups(kNoBackupDueMs, kNoBackupDueMs));
  KeyWorkload keys(story.cluster, 2, {});
  story.wait_ms(10'000);
  story.checker.create_point();
  story.wait_ms(3000);
  keys.finish();
  const size_t before = keys.operations().stored();

  ASSERT_TRUE(story.cluster.admin().delete_topic(KeyWorkload::kTopic).ok());
  const auto request = client::restore_request({.topic = KeyWorkload::kTopic});
  story.expect_soon([&] { return story.cluster.admin().backup(request).ok(); }, "no restore");
  story.expect_soon(
      [&] { return story.cluster.admin().backup({}).value().restore.value().state == "done"; },
      "the restore does not end");
  keys.continue_after_restore();
  EXPECT_LT(keys.operations().stored(), before);
  EXPECT_GT(keys.operations().stored(), 50U);
  crash_and_wipe(story);
  keys.finish();

  EXPECT_EQ(story.cluster.violations(), std::vector<std::string>());
}

/// One step at a time, on the topic "k". Results are texts, such as "3=paid" or "busy".
class Keys : public testing::Test {
 protected:
  void create(Settings settings = {}, uint32_t partitions = 1) {
    settings.insert({{"key.index", "true"}, {"retention.ms", "-1"}, {"retention.bytes", "-1"}});
    ASSERT_TRUE(story_.cluster.admin().create_topic({"k", partitions, 3, settings}).ok());
  }
  void set(const Settings& settings) {
    story_.expect_soon(
        [&] {
          return story_.cluster.admin().alter_topic({"k", settings}).ok();
        },
        "no change of configs");
  }
  ClientProcess& start(const std::function<void(client::Client&)>& program) {
    ClientProcess& process = processes_.emplace_back(
        story_.cluster, Dice(processes_.size()), 8000 + static_cast<uint32_t>(processes_.size()));
    process.start([program](ClientProcess& own) { program(own.client); });
    return process;
  }
  std::string run(const std::function<std::string(client::Client&)>& program) {
    std::string result;
    const ClientProcess& process = start([&](client::Client& client) { result = program(client); });
    EXPECT_TRUE(story_.cluster.wait_for(600'000, [&] { return process.has_ended; }));
    return result;
  }
  static std::string text_of_ack(const client::Result<client::Ack>& ack) {
    if (ack.ok()) return (ack->is_duplicate ? "duplicate of " : "") + std::to_string(ack->offset);
    const auto last = ack.error().last_offset;
    return last ? "last is " + std::to_string(*last) : code_name(ack.error().code);
  }
  std::string put(const client::Record& record, std::optional<int64_t> expects = {}) {
    return run([&](client::Client& client) {
      auto producer = client.producer({.delivery_timeout = client::milliseconds(20'000)}).value();
      return text_of_ack(expects ? producer.send_if_sync(*expects, {record})
                                 : producer.send_sync(record));
    });
  }
  std::string put(const std::string& key, const std::optional<std::string>& value,
                  std::optional<int64_t> expects = {}) {
    return put({.topic = "k", .key = key, .value = value}, expects);
  }
  std::string get(const std::string& key) {
    return run([&](client::Client& client) -> std::string {
      const auto found = client.key_reader(client::milliseconds(20'000)).value().get("k", key);
      if (!found.ok()) return code_name(found.error().code);
      return *found ? std::to_string(found->value().offset) + "=" + found->value().value.value()
                    : "absent";
    });
  }
  /// With one attempt.
  std::string ask(size_t broker, const std::string& key, uint32_t partition = 0) {
    const auto& cluster = story_.cluster.broker(broker).shard().catalog();
    const wire::ReadKeysRequest request{{{{cluster.topic_named("k")->id, partition}, key}}};
    const auto answer = client::body_of<wire::ReadKeysAnswer>(
        story_.cluster.port().call(story_.cluster.client_addresses().at(broker - 1), request, 3000),
        "");
    if (!answer.ok() || answer->items.at(0).error) return "error";
    const Offset last = answer->items.at(0).last_offset;
    return last == wire::kAbsentKey ? "absent" : std::to_string(last.value);
  }
  size_t leader(size_t partition = 0) {
    std::optional<int32_t> found;
    story_.expect_soon(
        [&] {
          const auto topic = story_.cluster.admin().describe_topic("k");
          return topic.ok() && (found = topic->partitions.at(partition).leader);
        },
        "no leader");
    return static_cast<size_t>(found.value());
  }
  void lead_from(size_t broker) {
    story_.expect_soon(
        [&] {
          return story_.cluster.admin().transfer_leader("k", 0, static_cast<int32_t>(broker)).ok();
        },
        "no transfer");
  }
  void fill() {
    run([](client::Client& client) {
      auto producer = client.producer({.compression = client::Compression::kNone}).value();
      for (int i = 0; i < 3000; ++i) (void)producer.send({"k", {}, std::to_string(i), "x"}).ok();
      return "";
    });
  }
  void leave_no_room_for_an_index(size_t broker) {
    story_.wait_ms(3000);
    const store::Store::Figures space = story_.cluster.broker(broker).store().figures();
    story_.disk(broker).leave_free(space.free_bytes - space.room_bytes + (20u << 10));
    story_.wait_ms(3000);
  }
  void compact() {
    ASSERT_TRUE(client::compact_logs(story_.cluster.port(), {{"k", 0}}, 5000, 30'000).ok());
  }
  void delete_without_a_trace(const std::string& key) {
    put(key, std::nullopt);
    for (int pass = 0; pass < 3; ++pass) {
      put("b", "x");
      compact();
      story_.wait_ms(1000);
    }
  }
  bool health_says(const std::string& text) {
    return std::ranges::any_of(story_.cluster.health_reasons(),
                               [&](const std::string& one) { return one.find(text) != one.npos; });
  }
  uint64_t counter(size_t broker, const std::string& name) {
    return story_.cluster.broker(broker).shard().metrics().counters.at(name);
  }
  void TearDown() override {
    processes_.clear();
    EXPECT_EQ(story_.cluster.violations(), std::vector<std::string>());
  }

  Story story_{3, for_keys()};
  std::list<ClientProcess> processes_;
};

TEST_F(Keys, ATombstoneIsAbsentBeforeAndAfterCompaction) {
  create({{"cleanup.policy", "compact"}, {"delete.retention.ms", "0"}});
  EXPECT_EQ(put("a", "1", kNoRecord), "0");
  EXPECT_EQ(put("a", "2", kNoRecord), "last is 0") << "I72";
  EXPECT_EQ(put("a", std::nullopt, 0), "1");

  for (int pass = 0; pass < 3; ++pass) {
    EXPECT_EQ(get("a"), "absent") << "I72";
    EXPECT_EQ(put("a", "2", 1), "last is -1") << "I72";
    put("b", "x");
    compact();
  }

  EXPECT_EQ(put("a", "3", kNoRecord), "5");
}

TEST_F(Keys, KeysWithOneHashAreToldApart) {
  std::map<int32_t, std::string> by_hash;
  std::string first, second;
  for (Dice dice(1); first.empty();) {
    second = std::to_string(dice.next());
    first = std::exchange(by_hash[wire::key_hash(second.data(), second.size())], second);
  }
  create();
  EXPECT_EQ(put(first, "1"), "0");

  for (const int64_t ms : {0, 6000}) {  // in the tail, and then in the index
    story_.wait_ms(ms);
    EXPECT_EQ(put(second, "2", 0), "last is -1") << "I72";
    EXPECT_EQ(get(first), "0=1");
  }
}

TEST_F(Keys, ARefusalWaitsUntilItsCauseIsCommitted) {
  create();
  put("warm", "up");
  for (const size_t broker : {1U, 2U, 3U}) {
    if (broker != leader()) story_.cluster.broker(broker).stall_disk(600);
  }
  std::multiset<std::string> results;
  for (const char* value : {"1", "2"}) {
    start([&results, value](client::Client& client) {
      results.insert(text_of_ack(
          client.producer({}).value().send_if_sync(kNoRecord, {{"k", {}, "a", value}})));
    });
  }

  story_.wait_ms(400);
  EXPECT_TRUE(results.empty()) << "I72";
  story_.wait_ms(5000);
  EXPECT_EQ(results, (std::multiset<std::string>{"1", "last is 1"})) << "I72";
}

TEST_F(Keys, ADeposedLeaderServesNothing) {
  create();
  put("a", "old");
  const size_t old = leader();
  SimBroker& deposed = story_.cluster.broker(old);
  std::string refusal;
  bool may_send = false;
  ClientProcess& stale = start([&](client::Client& client) {
    auto producer = client.producer({}).value();
    (void)producer.send_sync({"k", {}, "warm", "up"}).ok();
    while (!may_send) processes_.back().runtime->pause(1);
    refusal = text_of_ack(producer.send_if_sync(7, {{"k", {}, "a", "x"}}));
  });
  story_.wait_ms(1000);
  // Its own clock stands still, so it does not notice that it has been cut off.
  deposed.pause();
  for (const auto& other : story_.cluster.brokers()) {
    story_.cluster.network().cut(other->host(), deposed.host());
    story_.cluster.network().cut(deposed.host(), other->host());
  }
  story_.wait_ms(3000);
  processes_.emplace_front(story_.cluster, Dice(9), 8999).start([](ClientProcess& own) {
    (void)own.client.producer({}).value().send_sync({"k", {}, "a", "new"}).ok();
  });
  story_.expect_soon([&] { return processes_.front().has_ended; }, "no write");

  may_send = true;
  deposed.resume();
  EXPECT_EQ(ask(old, "a"), "error") << "I72";
  story_.expect_soon([&] { return stale.has_ended; }, "no result");
  EXPECT_EQ(refusal, "last is 2") << "I72";
  story_.cluster.heal();
}

TEST_F(Keys, AnOpenTransactionHoldsOnlyItsOwnKeysAtANewLeader) {
  create();
  put("a", "1");
  bool ends = false;
  ClientProcess& open = start([&](client::Client& client) {
    auto producer = client.producer({.transactional_id = "open"}).value();
    EXPECT_TRUE(producer.init_transactions().ok() && producer.begin_transaction().ok() &&
                producer.send_sync({"k", {}, "a", "aborted"}).ok());
    while (!ends) std::next(processes_.begin())->runtime->pause(100);
    EXPECT_TRUE(producer.abort_transaction().ok());
  });
  story_.wait_ms(3000);
  EXPECT_EQ(put("b", "2"), "2");
  lead_from(1 + leader() % 3);

  EXPECT_EQ(get("b"), "2=2");
  EXPECT_EQ(put("b", "3", 2), "3");
  EXPECT_EQ(ask(leader(), "a"), "error") << "I72";
  ends = true;
  story_.expect_soon([&] { return open.has_ended; }, "no abort");
  for (const int64_t ms : {0, 6000}) {
    story_.wait_ms(ms);
    EXPECT_EQ(get("a"), "0=1") << "I72";
  }
}

TEST_F(Keys, AnIndexThatCompactionHasOvertakenStartsOver) {
  create({{"cleanup.policy", "compact"}, {"delete.retention.ms", "0"}});
  put("first", "keeps the log start");
  put("a", "1");
  const size_t behind = 1 + leader() % 3;
  story_.wait_ms(6000);
  ASSERT_EQ(counter(behind, "key_index_records_total"), 2U);
  story_.cluster.broker(behind).begin_stop();
  story_.wait_ms(5000);
  delete_without_a_trace("a");

  story_.start(behind);
  lead_from(behind);

  EXPECT_EQ(put("a", "2", 1), "last is -1") << "I72";
}

TEST_F(Keys, AnIdOutlastsRetentionAndCompactionUntilItsWindowEnds) {
  create({{"cleanup.policy", "compact,delete"},
          {"retention.ms", "1000"},
          {"segment.ms", "500"},
          {"message.id.window.ms", "60000"}});
  const client::Record record{.topic = "k", .key = "a", .value = "1", .id = "once"};
  EXPECT_EQ(put(record), "0");
  for (int i = 0; i < 3; ++i) {
    put("a", "later");
    story_.wait_ms(6000);
    compact();
    lead_from(1 + leader() % 3);
    EXPECT_EQ(put(record), "duplicate of 0") << "I73";
  }

  story_.wait_ms(70'000);
  EXPECT_EQ(get("a"), "absent");
  EXPECT_EQ(put(record), "4");
  EXPECT_EQ(story_.events(leader(), "message-ids-deleted"), 0U);
}

TEST_F(Keys, ATrimEndsAnIdsWindowWithAnEvent) {
  create();
  const client::Record record{.topic = "k", .key = "a", .value = "1", .id = "once"};
  put(record);
  story_.wait_ms(6000);

  ASSERT_TRUE(client::trim_logs(story_.cluster.port(), {{{"k", 0}, 1}}, false, 30'000).ok());

  EXPECT_EQ(put("a", "2", 0), "last is -1") << "I72";
  EXPECT_EQ(put(record), "1");
  EXPECT_EQ(story_.events(leader(), "message-ids-deleted"), 1U);
}

TEST_F(Keys, EachRecordOfABatchGetsItsOwnResult) {
  create();
  put({.topic = "k", .value = "x", .id = "old"});

  const std::string results = run([](client::Client& client) {
    auto producer = client.producer({.linger = client::milliseconds(50)}).value();
    std::string all;
    const auto note = [&](const client::Result<client::Ack>& ack) {
      all += text_of_ack(ack) + ", ";
    };
    for (const char* id : {"new", "old", "new", "other"})
      (void)producer.send({.topic = "k", .value = "x", .id = id}, note).ok();
    (void)producer.send({.topic = "k", .key = "c", .value = "x", .id = "new"}, note).ok();
    for (int i = 0; i < 2; ++i) (void)producer.send_if(kNoRecord, {{"k", {}, "a", "x"}}, note).ok();
    (void)producer.send({"k", {}, "b", "x"}, note).ok();
    return all + std::to_string(producer.close(client::milliseconds(20'000)).value().duplicates);
  });

  EXPECT_EQ(results, "1, duplicate of 0, duplicate of 1, 2, conflict, 3, last is 3, 4, 2") << "I73";
}

TEST_F(Keys, NoKeyIsServedWhileOneMayBeInAnotherPartition) {
  create({{"key.index", "false"}}, 2);
  const auto own = static_cast<int32_t>(wire::KeyPlacement{.partitions = 2}.partition_of("a"));
  const client::Record misplaced{"k", 1 - own, "a", "new"};
  put("a", "old");
  const ClientProcess& open = start([&](client::Client& client) {  // it delays the check
    auto producer = client.producer({.transactional_id = "open"}).value();
    EXPECT_TRUE(producer.init_transactions().ok() && producer.begin_transaction().ok() &&
                producer.send_sync({"k", 1 - own, {}, "x"}).ok());
    std::next(processes_.begin())->runtime->pause(10'000);
    EXPECT_TRUE(producer.abort_transaction().ok());
  });
  story_.wait_ms(3000);
  EXPECT_EQ(put(misplaced), "1");

  set({{"key.index", "true"}});

  story_.wait_ms(1000);
  EXPECT_EQ(ask(leader(static_cast<size_t>(own)), "a", static_cast<uint32_t>(own)), "error")
      << "I72";
  story_.expect_soon([&] { return open.has_ended; }, "no abort");
  EXPECT_EQ(get("a"), "invalid-argument") << "I72";
  EXPECT_EQ(put("a", "x", 0), "invalid-argument") << "I72";
  EXPECT_EQ(put(misplaced), "corrupt-batch") << "I72";
  EXPECT_TRUE(health_says("replay the topic"));
  EXPECT_FALSE(story_.cluster.admin().alter_topic({.name = "k", .partitions = 3}).ok()) << "I72";

  ASSERT_TRUE(client::trim_logs(story_.cluster.port(), {{{"k", 1 - own}, 2}}, false, 30'000).ok());
  story_.wait_ms(3000);
  EXPECT_EQ(get("a"), "0=old");
}

TEST_F(Keys, ALossIsAnErrorForOlderKeysUntilItIsAccepted) {
  create({{"cleanup.policy", "compact"}}, 3);
  const std::string old = put("a", "old");
  story_.wait_ms(1000);
  story_.kill(1);
  put("a", "lost");
  for (const size_t broker : {2U, 3U}) story_.cluster.broker(broker).wipe();
  for (const size_t broker : {1U, 2U, 3U}) story_.start(broker);
  story_.wait_ms(15'000);
  ASSERT_TRUE(story_.cluster.force_recovery());
  story_.wait_ms(40'000);

  const std::string offset = put("b", "new");
  EXPECT_EQ(get("b"), offset + "=new");
  EXPECT_EQ(get("a"), "lost") << "I72";
  EXPECT_EQ(put("c", "x", kNoRecord), "lost") << "I72";
  const std::string last = std::to_string(std::stoll(offset) - 1);
  const std::string all = "0:" + last + ",1:" + last + ",2:" + last;
  EXPECT_TRUE(health_says("accepted.corruption=" + all + "`"));

  set({{"accepted.corruption", all}});
  story_.wait_ms(1000);
  EXPECT_EQ(get("a"), old + "=old");
}

TEST_F(Keys, AnIncompleteIndexNeitherGetsNorKeepsTheLeadership) {
  create({{"key.index", "false"}});
  fill();
  put({.topic = "k", .key = "a", .value = "1", .headers = {{client::kMessageIdHeader, "once"}}});
  const size_t full = 1 + leader() % 3;
  leave_no_room_for_an_index(full);

  set({{"key.index", "true"}});

  EXPECT_EQ(put({.topic = "k", .key = "a", .value = "1", .id = "once"}), "duplicate of 3000")
      << "I73";
  story_.wait_ms(3000);
  EXPECT_FALSE(story_.cluster.admin().transfer_leader("k", 0, static_cast<int32_t>(full)).ok());
  EXPECT_TRUE(health_says("cannot keep the index of keys"));

  const size_t old = leader(), other = 6 - old - full;
  story_.kill(other);
  put("b", "only the full broker has this too");
  story_.kill(old);
  story_.start(other);
  EXPECT_EQ(leader(), full);
  EXPECT_EQ(get("a"), "3000=1") << "I72";  // from its tail
  story_.wait_ms(8000);
  EXPECT_EQ(leader(), other);
  story_.start(old);
  story_.disk(full).leave_free(1u << 30);
  lead_from(full);
  EXPECT_EQ(get("a"), "3000=1");
}

TEST_F(Keys, AnIdOfAnotherKeyIsNoRetry) {
  create();
  EXPECT_EQ(put({.topic = "k", .key = "a", .value = "1", .id = "x"}), "0");

  for (const int64_t ms : {0, 6000}) {  // in the tail, and then in the index
    story_.wait_ms(ms);
    EXPECT_EQ(put({.topic = "k", .key = "b", .value = "1", .id = "x"}, kNoRecord), "conflict");
    EXPECT_EQ(put({.topic = "k", .value = "1", .id = "x"}), "conflict");
    EXPECT_EQ(put({.topic = "k", .key = "a", .value = "2", .id = "x"}), "duplicate of 0");
  }
  EXPECT_EQ(get("b"), "absent");
}

TEST_F(Keys, AnIdNeedsAResponse) {
  create();
  const std::string result = run([](client::Client& client) {
    auto producer = client.producer({.acks = client::Acks::kNone, .enable_idempotence = false});
    return text_of_ack(producer.value().send_sync({.topic = "k", .value = "1", .id = "x"}));
  });
  EXPECT_EQ(result, "invalid-argument");
}

TEST_F(Keys, ARestartIsNoLackOfSpace) {
  create();
  put("a", "1");
  for (const size_t broker : {1U, 2U, 3U}) story_.kill(broker);
  for (const size_t broker : {1U, 2U, 3U}) story_.start(broker);

  EXPECT_EQ(get("a"), "0=1");
  EXPECT_FALSE(health_says("cannot keep the index of keys"));
}

TEST_F(Keys, AnIndexWithoutSpaceDoesNotHoldRetention) {
  create({{"key.index", "false"}, {"segment.ms", "500"}});
  fill();
  for (const size_t broker : {1U, 2U, 3U}) leave_no_room_for_an_index(broker);

  set({{"key.index", "true"}});
  story_.wait_ms(1000);
  set({{"retention.ms", "1000"}});

  story_.wait_ms(20'000);
  EXPECT_EQ(story_.cluster.admin().describe_topic("k").value().partitions.at(0).start, 3000);
}

TEST_F(Keys, ATransactionWithTooManyKeysFailsInsteadOfWaitingForItself) {
  create();
  const std::string result = run([](client::Client& client) {
    auto producer = client.producer({.transactional_id = "large"}).value();
    EXPECT_TRUE(producer.init_transactions().ok() && producer.begin_transaction().ok());
    for (int i = 0; i < 9000; ++i)
      (void)producer.send({"k", {}, std::to_string(i) + std::string(4000, 'k'), "x"}).ok();
    EXPECT_TRUE(producer.flush(client::milliseconds(60'000)).ok());
    const auto ack = producer.send_sync({.topic = "k", .value = "x", .id = "last"});
    EXPECT_TRUE(producer.abort_transaction().ok());
    return text_of_ack(ack);
  });

  EXPECT_EQ(result, "invalid-argument");
  EXPECT_EQ(get("a"), "absent");
}

TEST_F(Keys, TheRetryOfAStoredAppendIsNotRefused) {
  create();

  const std::string result = run([this](client::Client& client) {
    auto producer = client.producer({.request_timeout = client::milliseconds(100)}).value();
    EXPECT_TRUE(producer.send_sync({"k", {}, "warm", "up"}).ok());
    for (const auto& broker : story_.cluster.brokers()) broker->stall_disk(400);
    std::string ack = text_of_ack(producer.send_if_sync(kNoRecord, {{"k", {}, "a", "1"}}));
    EXPECT_GT(producer.totals().requests, 2U);
    return ack;
  });

  EXPECT_EQ(result, "1") << "I72";
}

TEST_F(Keys, AnIndexThatACrashHasLeftOvertakenStartsOver) {
  create({{"cleanup.policy", "compact"}, {"delete.retention.ms", "0"}});
  put("first", "keeps the log start");
  EXPECT_EQ(put("a", "1"), "1");
  const size_t crashed = 1 + leader() % 3;
  SimBroker& broker = story_.cluster.broker(crashed);
  story_.wait_ms(6000);
  const store::MemoryStateStore flushed = broker.state();
  delete_without_a_trace("a");

  broker.begin_stop();  // for a checkpoint
  story_.wait_ms(5000);
  SimBroker::Directory directory = broker.backup();
  directory.state = flushed;
  broker.restore(std::move(directory));
  story_.start(crashed);
  lead_from(crashed);

  EXPECT_EQ(put("a", "2", 1), "last is -1") << "I72";
}

}  // namespace
}  // namespace strandlog::sim
