// ConsumerCore: what is fetched from whom, how far ahead, and what errors do.
#include "client/consumer/consumer_core.h"

#include <gtest/gtest.h>

#include "tests/client/entries.h"
#include "tests/client/fake_world.h"

namespace strandlog::client {
namespace {

struct ConsumerTester : FetchSink {
  explicit ConsumerTester(ConsumerConfig config = {}, uint32_t partitions = 2)
      : world(partitions), core(world.core.requests(), world.core.router(), *this, config, 5000) {
    world.core.add(core);
  }
  void deliver(FetchedRun run) override { runs.push_back(std::move(run)); }
  void trouble(FetchTrouble trouble) override { troubles.push_back(std::move(trouble)); }

  void assign(std::map<int32_t, int64_t> offsets) {
    std::map<TopicPartition, StartAt> starts;
    for (auto [partition, offset] : offsets) starts[{"t", partition}] = {offset, 1};
    core.assign(starts);
    world.settle();
  }
  /// "partition@offset …" of a fetch.
  static std::string text(const Asked& asked) {
    std::string out;
    for (const auto& item : asked.body<wire::FetchRequest>().items) {
      out += (out.empty() ? "" : " ") + std::to_string(item.where.partition) + "@" +
             std::to_string(item.from.value);
    }
    return out;
  }
  /// Answers partition 0 with an entry at `base`, the others with nothing.
  void give(const Asked& asked, uint64_t base, const std::vector<std::string>& values,
            bool is_end = false) {
    wire::FetchAnswer answer;
    std::vector<Bytes> blobs;
    for (const auto& item : asked.body<wire::FetchRequest>().items) {
      auto& out = answer.items.emplace_back();
      out.where = item.where;
      if (item.where.partition != 0) continue;
      out.is_end = is_end;
      if (values.empty()) continue;
      out.frames = 1;
      blobs.push_back(Bytes::take(data_entry(group_of(0), base, values)));
    }
    world.answer(asked, answer, blobs);
    world.settle();
  }
  void fail(const Asked& asked, wire::WireError error) {
    wire::FetchAnswer answer;
    for (const auto& item : asked.body<wire::FetchRequest>().items) {
      auto& out = answer.items.emplace_back();
      out.where = item.where;
      if (item.where.partition == 0) out.error = error;
    }
    world.answer(asked, answer);
    world.settle();
  }

  /// Responds without records, and returns the next fetch.
  Asked park(const Asked& asked, uint32_t partition, uint64_t session, uint64_t continues = 0) {
    wire::FetchAnswer answer{{}, session, continues};
    for (const auto& item : asked.body<wire::FetchRequest>().items) {
      answer.items.emplace_back().where = item.where;
      answer.items.back().is_parked = item.where.partition == partition;
    }
    world.answer(asked, answer);
    world.settle();
    return world.take();
  }

  FakeWorld world;
  ConsumerCore core;
  std::vector<FetchedRun> runs;
  std::vector<FetchTrouble> troubles;
};

TEST(ConsumerCore, AsksALeaderForAllItsPartitionsAtOnce) {
  ConsumerTester consumer;
  consumer.assign({{0, 10}, {1, 20}});
  ASSERT_EQ(consumer.world.inbox.size(), 1u);
  Asked asked = consumer.world.take();
  EXPECT_EQ(ConsumerTester::text(asked), "0@10 1@20");
  EXPECT_EQ(asked.body<wire::FetchRequest>().max_wait_ms, 500u);
}

TEST(ConsumerCore, NamesAParkedPartitionAgainAfterItsRecords) {
  ConsumerTester consumer;
  consumer.assign({{0, 10}});
  const Asked first = consumer.world.take();
  const Asked second = consumer.park(first, 0, 7);
  EXPECT_EQ(ConsumerTester::text(second), "");
  EXPECT_EQ(second.body<wire::FetchRequest>().session, 7U);

  wire::FetchAnswer woken{{}, 0, 7};
  woken.items.emplace_back().where = first.body<wire::FetchRequest>().items.front().where;
  woken.items.back().frames = 1;
  consumer.world.answer(second, woken, {Bytes::take(data_entry(group_of(0), 10, {"a"}))});
  consumer.world.settle();

  EXPECT_EQ(consumer.runs.size(), 1U);
  EXPECT_EQ(ConsumerTester::text(consumer.world.take()), "0@11");
}

TEST(ConsumerCore, NamesAParkedPartitionAgainAfterALostSessionOrASeek) {
  ConsumerTester consumer;
  consumer.assign({{0, 10}});
  const Asked after_loss = consumer.park(consumer.park(consumer.world.take(), 0, 7), 0, 0);
  EXPECT_EQ(ConsumerTester::text(after_loss), "0@10");

  consumer.park(after_loss, 0, 8);
  consumer.core.seek({"t", 0}, {3, 2});
  consumer.world.settle();

  const Asked after_seek = consumer.world.take();
  EXPECT_EQ(ConsumerTester::text(after_seek), "0@3");
  EXPECT_EQ(after_seek.body<wire::FetchRequest>().session, 0U);
}

TEST(ConsumerCore, RecordsDoNotMakeItVisitAllPartitions) {
  ConsumerTester consumer;
  consumer.assign({{0, 0}, {1, 0}});
  Asked asked = consumer.park(consumer.world.take(), 1, 7);
  const uint64_t plans = consumer.core.plans();
  for (uint64_t offset = 0; offset < 20; ++offset) {
    ASSERT_EQ(ConsumerTester::text(asked), "0@" + std::to_string(offset));
    wire::FetchAnswer answer{{}, 7, 7};
    answer.items.emplace_back().where = asked.body<wire::FetchRequest>().items.front().where;
    answer.items.back().frames = 1;
    consumer.world.answer(asked, answer, {Bytes::take(data_entry(group_of(0), offset, {"a"}))});
    consumer.world.settle();
    asked = consumer.world.take();
  }
  EXPECT_EQ(consumer.core.plans(), plans);
}

TEST(ConsumerCore, FetchesOnBehindWhatItGot) {
  ConsumerTester consumer;
  consumer.assign({{0, 0}});
  consumer.give(consumer.world.take(), 0, {"a", "b"});
  ASSERT_EQ(consumer.runs.size(), 1u);
  EXPECT_EQ(ConsumerTester::text(consumer.world.take()), "0@2");
}

TEST(ConsumerCore, TellsWhereTheEndIsOnceForEach) {
  ConsumerConfig config;
  config.enable_partition_eof = true;
  ConsumerTester consumer(config);
  consumer.assign({{0, 0}});
  consumer.give(consumer.world.take(), 0, {"a", "b"});
  EXPECT_TRUE(consumer.troubles.empty()) << "one more is there";
  consumer.give(consumer.world.take(), 2, {"c"}, true);
  consumer.give(consumer.world.take(), 3, {}, true);
  ASSERT_EQ(consumer.troubles.size(), 1u);
  EXPECT_TRUE(consumer.troubles[0].is_end);
  EXPECT_EQ(consumer.troubles[0].offset, 3);
  consumer.give(consumer.world.take(), 3, {"d"}, true);
  EXPECT_EQ(consumer.troubles.size(), 2u);
}

TEST(ConsumerCore, StopsFetchingAheadAtItsBound) {
  ConsumerConfig config;
  config.fetch_max_bytes = 1000;
  ConsumerTester consumer(config);
  consumer.assign({{0, 0}});
  consumer.give(consumer.world.take(), 0, {std::string(800, 'a')});
  ASSERT_EQ(consumer.world.inbox.size(), 1u);
  consumer.give(consumer.world.take(), 1, {std::string(800, 'b')});
  EXPECT_TRUE(consumer.world.inbox.empty());

  consumer.core.release({"t", 0}, 1, consumer.runs[0].bytes);
  consumer.world.settle();

  EXPECT_EQ(ConsumerTester::text(consumer.world.take()), "0@2");
}

TEST(ConsumerCore, ReportsOutOfRangeOnceAndWaitsForASeek) {
  ConsumerTester consumer;
  consumer.assign({{0, 99}});
  consumer.fail(consumer.world.take(), {strandlog::Code::kOutOfRange, "above the end", {}, ""});
  consumer.world.pass_ms(5000);
  ASSERT_EQ(consumer.troubles.size(), 1u);
  EXPECT_EQ(consumer.troubles[0].error.code, Code::kOutOfRange);
  EXPECT_EQ(consumer.troubles[0].offset, 99);
  EXPECT_TRUE(consumer.world.inbox.empty());

  consumer.core.seek({"t", 0}, {3, 2});
  consumer.world.settle();

  EXPECT_EQ(ConsumerTester::text(consumer.world.take()), "0@3");
}

class ConsumerBehind : public testing::TestWithParam<strandlog::Code> {};

INSTANTIATE_TEST_SUITE_P(What, ConsumerBehind,
                         testing::Values(strandlog::Code::kExpired, strandlog::Code::kLost));

TEST_P(ConsumerBehind, WhatIsGoneGoesOnWhereItIsTold) {
  ConsumerTester consumer;
  consumer.assign({{0, 5}});
  Asked asked = consumer.world.take();
  wire::FetchAnswer answer;
  auto& item = answer.items.emplace_back();
  item.where = asked.body<wire::FetchRequest>().items[0].where;
  item.error = wire::WireError{GetParam(), "gone", {}, ""};
  item.log_start = Offset{100};
  consumer.world.answer(asked, answer);
  consumer.world.settle();

  ASSERT_EQ(consumer.runs.size(), 1u);
  ASSERT_TRUE(consumer.runs[0].missing.has_value());
  EXPECT_EQ(consumer.runs[0].missing->next, 100);
  EXPECT_EQ(static_cast<int>(consumer.runs[0].missing->why.code), static_cast<int>(GetParam()));
  EXPECT_TRUE(consumer.troubles.empty());
  EXPECT_EQ(ConsumerTester::text(consumer.world.take()), "0@100");
}

// Brokers that are gone and ones that do not answer.
// Over a slow link a long answer takes longer than it is waited for, and so would its repetition.
TEST(ConsumerCore, AsksForLessAfterAnAnswerThatDidNotComeInTime) {
  ConsumerConfig config;
  config.fetch_max_bytes = 1 << 20;
  ConsumerTester consumer(config);
  consumer.assign({{0, 0}});
  auto next = [&] {
    while (consumer.world.inbox.empty()) consumer.world.pass_ms(100);
    return consumer.world.take();
  };
  auto asked_for = [](const Asked& asked) { return asked.body<wire::FetchRequest>().max_bytes; };
  EXPECT_EQ(asked_for(next()), 1u << 20);
  EXPECT_EQ(asked_for(next()), 1u << 19);
  Asked last = next();
  EXPECT_EQ(asked_for(last), 1u << 18);

  consumer.give(last, 0, {"a"});
  last = next();
  EXPECT_EQ(asked_for(last), 1u << 19);
  consumer.give(last, 1, {"b"});
  EXPECT_EQ(asked_for(next()), 1u << 20);
}

class ConsumerAlone : public testing::TestWithParam<bool> {};

INSTANTIATE_TEST_SUITE_P(IsSilence, ConsumerAlone, testing::Bool());

TEST_P(ConsumerAlone, SaysSoOnceAfterAWhileAndReadsOnWhenALeaderIsBack) {
  ConsumerTester consumer;
  consumer.assign({{0, 7}});
  if (!GetParam()) {
    for (uint64_t broker : {1, 2, 3}) {
      consumer.world.net.absent.insert(address_of(broker));
      consumer.world.net.cut(address_of(broker));
    }
  }
  consumer.world.pass_ms(25'000);
  EXPECT_TRUE(consumer.troubles.empty());
  consumer.world.pass_ms(25'000);
  ASSERT_EQ(consumer.troubles.size(), 1u);
  EXPECT_EQ(consumer.troubles[0].where, (TopicPartition{"t", 0}));
  EXPECT_EQ(consumer.troubles[0].offset, 7);
  EXPECT_EQ(consumer.troubles[0].error.code, Code::kUnreachable);
  EXPECT_EQ(consumer.troubles[0].error.retry, Retry::kSafe) << "it goes on by itself";
  consumer.world.pass_ms(60'000);
  EXPECT_EQ(consumer.troubles.size(), 1u);

  consumer.world.net.absent.clear();
  consumer.world.net.cut(address_of(1));
  consumer.world.inbox.clear();
  while (consumer.world.inbox.empty()) consumer.world.pass_ms(100);
  consumer.give(consumer.world.take(), 7, {"a"});
  ASSERT_EQ(consumer.runs.size(), 1u);
  consumer.world.pass_ms(50'000);
  EXPECT_EQ(consumer.troubles.size(), 2u) << "silent anew";
}

// A fetch names 1024 partitions at most.
TEST(ConsumerCore, ComesToEachOfManyPartitionsOfALeader) {
  ConsumerTester consumer({}, 1501);
  consumer.world.lead(1500, 2, 1);
  std::map<int32_t, int64_t> all;
  for (int32_t p = 0; p <= 1500; ++p) all[p] = 0;
  consumer.assign(all);
  std::set<uint32_t> asked_for;
  for (int round = 0; round < 4; ++round) {
    ASSERT_EQ(consumer.world.inbox.size(), 2u);
    std::vector<Asked> both{consumer.world.take(), consumer.world.take()};
    for (const Asked& asked : both) {
      wire::FetchAnswer nothing;
      for (const auto& item : asked.body<wire::FetchRequest>().items) {
        asked_for.insert(item.where.partition);
        nothing.items.emplace_back().where = item.where;
      }
      consumer.world.answer(asked, nothing);
      consumer.world.settle();
    }
  }
  EXPECT_EQ(asked_for.size(), 1501u);
}

TEST(ConsumerCore, RestsBetweenFetchesThatDoNotWait) {
  ConsumerConfig config;
  config.fetch_max_wait = milliseconds(0);
  ConsumerTester consumer(config);
  consumer.assign({{1, 0}});
  consumer.give(consumer.world.take(), 0, {});
  EXPECT_TRUE(consumer.world.inbox.empty());
  consumer.world.pass_ms(10);
  EXPECT_EQ(consumer.world.inbox.size(), 1u);
}

TEST(ConsumerCore, GoesToTheNewLeaderSilently) {
  ConsumerTester consumer;
  consumer.assign({{0, 4}});
  consumer.fail(consumer.world.take(),
                {strandlog::Code::kNotLeader, "", BrokerId{2}, address_of(2)});
  consumer.world.pass_ms(1);
  Asked asked = consumer.world.take();
  EXPECT_EQ(asked.address, address_of(2));
  EXPECT_EQ(ConsumerTester::text(asked), "0@4");
  EXPECT_TRUE(consumer.troubles.empty());
}

TEST(ConsumerCore, FindsTheNewLeaderAfterTheLinkBroke) {
  ConsumerTester consumer;
  consumer.assign({{0, 4}});
  consumer.world.take();
  consumer.world.net.absent.insert(address_of(1));
  consumer.world.net.cut(address_of(1));
  consumer.world.lead(0, 3, 2);
  consumer.world.pass_ms(200);
  ASSERT_EQ(consumer.world.inbox.size(), 1u);
  EXPECT_EQ(consumer.world.take().address, address_of(3));
}

TEST(ConsumerCore, FindsTheNewLeaderWhileTheOldOneIsSilent) {
  ConsumerTester consumer;
  consumer.assign({{0, 4}});
  consumer.world.take();
  consumer.world.pass_ms(900);
  consumer.world.lead(0, 3, 2);
  consumer.world.pass_ms(300);
  ASSERT_EQ(consumer.world.inbox.size(), 1u);
  EXPECT_EQ(consumer.world.take().address, address_of(3));
}

// Seed 2719: an answer of the leader before this one took the reader back.
TEST(ConsumerCore, WhatAnEarlierLeaderAnswersLateCountsNoMore) {
  for (bool fails : {false, true}) {
    ConsumerTester consumer;
    consumer.assign({{0, 0}});
    Asked late = consumer.world.take();
    consumer.world.lead(0, 3, 2);
    consumer.world.core.router().learn(
        "t", 0, {strandlog::Code::kNotLeader, "", BrokerId{3}, address_of(3)});
    consumer.world.pass_ms(1);
    Asked asked = consumer.world.take();
    ASSERT_EQ(asked.address, address_of(3));
    consumer.give(asked, 0, {"a", "b"});
    ASSERT_EQ(ConsumerTester::text(consumer.world.take()), "0@2");

    if (fails) {
      consumer.fail(late, {strandlog::Code::kOutOfRange, "above the end", {}, ""});
    } else {
      consumer.give(late, 0, {"a"});
    }

    EXPECT_EQ(consumer.runs.size(), 1u);
    EXPECT_TRUE(consumer.troubles.empty());
  }
}

TEST(ConsumerCore, RetriesWhatPasses) {
  ConsumerTester consumer;
  consumer.assign({{0, 4}});
  for (auto code :
       {strandlog::Code::kNoLeader, strandlog::Code::kTimeout, strandlog::Code::kBusy,
        strandlog::Code::kFaulty, strandlog::Code::kNotFound, strandlog::Code::kWrongIdentity}) {
    consumer.fail(consumer.world.take(), {code, "", {}, ""});
    consumer.world.pass_ms(600);
    ASSERT_EQ(consumer.world.inbox.size(), 1u);
  }
  EXPECT_TRUE(consumer.troubles.empty());
}

TEST(ConsumerCore, ForgetsWhatWasAskedBeforeASeek) {
  ConsumerTester consumer;
  consumer.assign({{0, 0}});
  Asked old = consumer.world.take();
  consumer.core.seek({"t", 0}, {50, 2});
  consumer.world.settle();
  EXPECT_EQ(ConsumerTester::text(consumer.world.take()), "0@50");
  consumer.give(old, 0, {"a"});
  EXPECT_TRUE(consumer.runs.empty());
}

TEST(ConsumerCore, TriesAgainAfterBytesThatAreNoEntries) {
  ConsumerTester consumer;
  consumer.assign({{0, 0}});
  Asked asked = consumer.world.take();
  wire::FetchAnswer answer;
  answer.items.push_back({{kTopic, 0}, std::nullopt, {}, {}, {}, 1});
  consumer.world.answer(asked, answer, {Bytes::copy("garbage")});
  consumer.world.settle();
  ASSERT_EQ(consumer.troubles.size(), 1u);
  EXPECT_EQ(consumer.troubles[0].error.code, Code::kCorruption);
  consumer.world.pass_ms(100);
  EXPECT_EQ(ConsumerTester::text(consumer.world.take()), "0@0");
}

TEST(ConsumerCore, ReportsADeletedTopic) {
  ConsumerTester consumer;
  consumer.assign({{0, 0}});
  consumer.world.metadata.topics.clear();
  consumer.fail(consumer.world.take(), {strandlog::Code::kNotFound, "", {}, ""});
  consumer.world.pass_ms(1000);
  ASSERT_EQ(consumer.troubles.size(), 1u);
  EXPECT_EQ(consumer.troubles[0].error.code, Code::kNotFound);
}

TEST(ConsumerCore, DeliversNothingAfterItsTrouble) {
  ConsumerTester consumer;
  consumer.assign({{0, 0}});
  Asked under_way = consumer.world.take();
  consumer.world.metadata.topics.clear();
  consumer.world.core.router().want("t");
  consumer.world.pass_ms(100);
  ASSERT_EQ(consumer.troubles.size(), 1u);
  consumer.give(under_way, 0, {"a"});
  EXPECT_TRUE(consumer.runs.empty());
}

TEST(ConsumerCore, ReportsAPartitionThatTheTopicNoLongerHas) {
  ConsumerTester consumer;
  consumer.assign({{1, 0}});
  consumer.world.take();
  consumer.world.metadata.topics[0].id = uuid_of<TopicId>(8);
  consumer.world.metadata.topics[0].partitions.resize(1);
  consumer.world.net.cut(address_of(1));
  consumer.world.pass_ms(5000);
  ASSERT_EQ(consumer.troubles.size(), 1u);
  EXPECT_EQ(consumer.troubles[0].error.code, Code::kNotFound);
  EXPECT_EQ(consumer.troubles[0].error.text,
            "topic \"t\" has 1 partitions; there is no partition 1");
}

/// Before the client has heard that the old one is gone.
void create_again(FakeWorld& world) {
  world.metadata.topics[0].id = uuid_of<TopicId>(8);
  world.metadata.topics[0].partitions[0].group = group_of(50);
  ++world.metadata.catalog_index;
}

TEST(ConsumerCore, DoesNotReadOnAtItsOffsetInATopicThatWasCreatedAgain) {
  ConsumerTester consumer;
  consumer.assign({{0, 0}});
  consumer.give(consumer.world.take(), 0, {"a", "b"});
  create_again(consumer.world);
  consumer.fail(consumer.world.take(), {strandlog::Code::kNotFound, "gone", {}, {}});
  consumer.world.pass_ms(1000);
  ASSERT_EQ(consumer.troubles.size(), 1u);
  EXPECT_EQ(consumer.troubles[0].error.code, Code::kNotFound);
  EXPECT_EQ(consumer.troubles[0].offset, 2);

  consumer.world.inbox.clear();
  consumer.core.seek({"t", 0}, {1, 2});
  consumer.world.settle();
  EXPECT_EQ(ConsumerTester::text(consumer.world.take()), "0@1");
}

TEST(ConsumerCore, KeepsItsOffsetInAPartitionWhoseCreationBeginsAnew) {
  ConsumerTester consumer;
  consumer.assign({{0, 2}});
  consumer.give(consumer.world.take(), 2, {});
  consumer.world.metadata.topics[0].partitions[0].group = group_of(7);
  consumer.fail(consumer.world.take(), {strandlog::Code::kNotFound, "gone", {}, {}});
  consumer.world.pass_ms(1000);
  ASSERT_TRUE(consumer.troubles.empty());
  EXPECT_EQ(ConsumerTester::text(consumer.world.take()), "0@2");
}

TEST(ConsumerCore, DoesNotResumeAtItsOffsetInATopicThatWasCreatedAgain) {
  ConsumerTester consumer;
  create_again(consumer.world);
  consumer.core.change({}, {{{"t", 0}, {2, 1, kTopic}}});
  consumer.world.pass_ms(1000);
  EXPECT_TRUE(consumer.world.inbox.empty());
  ASSERT_EQ(consumer.troubles.size(), 1u);
  EXPECT_EQ(consumer.troubles[0].error.code, Code::kNotFound);
}

}  // namespace
}  // namespace strandlog::client
