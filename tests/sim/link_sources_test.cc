// Links from sources that behave unlike an idle Strandlog cluster. A script plays other products.
#include "base/crc32c.h"
#include "base/endian.h"
#include "broker/link/fetched_batch.h"
#include "tests/sim/small_link.h"

namespace strandlog::sim {
namespace {

TEST(LinkSources, AnOpenTransactionIsNoLagButAFailoverNamesIt) {
  SmallLink story;
  ClientProcess writer(story.east, story.dice.fork(), 100);
  writer.start([](ClientProcess& self) {
    auto producer = self.client.producer({.transactional_id = "open"}).value();
    EXPECT_TRUE(producer.init_transactions().ok() && producer.begin_transaction().ok() &&
                producer.send_sync({"plain", 0, "k", "open", {}, {}}).ok());
    self.runtime->pause(30'000);
  });
  story.settle();

  const auto status = story.ask(story.west, {});
  EXPECT_EQ(status.total.lag, 0U);
  EXPECT_LT(status.total.lag_ms, 2000U);
  EXPECT_FALSE(story.may_promote());
  EXPECT_THAT(story.ask(story.west, {.action = LinkAction::kFailOver, .dry_run = true}).notes,
              has_line("plain/0 lacks offsets 1 to 1"));
  story.east.run_ms(30'000);
}

TEST(LinkSources, AStaleEpochInOldMetadataIsNotSent) {
  SmallLink story([](SmallLink& early) {
    early.script.rewrite<kafka::ApiVersionsRequest>([](const auto&, auto& response) {
      for (auto& api : response.apis) {
        if (api.key == kafka::MetadataRequest::kApi.key) api.max_version = 8;
      }
    });
    early.script.rewrite<kafka::MetadataRequest>([](const auto&, auto& response) {
      for (auto& topic : response.topics) {
        for (auto& partition : topic.partitions) partition.leader_epoch = 0;
      }
    });
  });
  story.compare(true);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

/// Changes the responses to the fetches of one topic.
void rewrite_fetches(SmallLink& story, const std::string& name,
                     const std::function<void(int64_t, kafka::FetchResponse::Partition&)>& change) {
  const std::string id(text_of(catalog_of(story.east).topic_named(name)->id.bytes));
  story.script.rewrite<kafka::FetchRequest>([id, change](const auto& request, auto& response) {
    const auto asked = std::ranges::find(request.topics, id, &kafka::FetchRequest::Topic::name);
    for (auto& topic : response.topics) {
      for (auto& partition : topic.partitions) {
        if (topic.name == id && partition.index == 0)
          change(asked->partitions[0].offset, partition);
      }
    }
  });
}

void shift_timestamps(int64_t /*from*/, kafka::FetchResponse::Partition& partition) {
  constexpr size_t kCrcAt = 17, kAfterCrc = 21, kBaseTimestampAt = 27;
  const auto batches = broker::fetched_batches(partition, {}).value();
  partition.records.pieces.clear();
  for (const broker::FetchedBatch& batch : batches) {
    std::vector<uint8_t> bytes(batch.bytes.view().begin(), batch.bytes.view().end());
    store_be<uint64_t>(&bytes[kBaseTimestampAt], batch.header.base_timestamp_ms + 5);
    store_be<uint32_t>(&bytes[kCrcAt], crc32c(ByteView(bytes).subspan(kAfterCrc)));
    partition.records.pieces.push_back(Bytes::take(std::move(bytes)));
  }
}

TEST(LinkSources, OnlyACompactedTopicMayHaveOtherTimestamps) {
  SmallLink story;
  rewrite_fetches(story, "keyed", shift_timestamps);
  story.restart_copy();
  story.settle();

  const auto verified = story.repeat(story.west, {LinkAction::kVerify}, [](const auto& link) {
    return link.verification.is_complete;
  });
  EXPECT_THAT(verified.verification.differences, testing::IsEmpty());
  EXPECT_THAT(verified.notes, has_line("keyed have other timestamps"));
  EXPECT_TRUE(story.may_promote());

  rewrite_fetches(story, "plain", shift_timestamps);
  EXPECT_THAT(story.differences(story.west), has_line("plain/0: the records at offset 0 differ"));
}

TEST(LinkSources, AnEmptyTailBecomesAGapOnceTheOperatorAcceptsIt) {
  SmallLink story;
  rewrite_fetches(story, "keyed", [](int64_t from, kafka::FetchResponse::Partition& partition) {
    const auto batches = broker::fetched_batches(partition, {}).value();
    partition.records.pieces.clear();
    if (from == 0) partition.records.pieces.push_back(batches.front().bytes);
  });
  ASSERT_TRUE(story.put(story.east, "keyed", "hidden", std::nullopt).ok());
  story.expect_reason(story.west, "keyed/0 at offset 1 for link l: the source returns nothing");
  EXPECT_FALSE(story.may_promote());

  story.ask(story.west, {.action = LinkAction::kCreate, .accepts_empty_tails = true});

  story.await_copy(story.west);
  EXPECT_THAT(story.differences(story.west), testing::IsEmpty());
  story.reach(story.west, LinkAction::kPromote, "promoted");
  EXPECT_EQ(story.put(story.west, "keyed", "b", "2").value(), 2);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkSources, TheJumpOfAFailoverIsNotReportedAsMissedOffsets) {
  SmallLink story;
  story.reach(story.west, LinkAction::kFailOver, "failed-over");
  EXPECT_GT(story.put(story.west, "plain", "k", "after").value(), 1'000'000'000);
  story.reach(story.east, LinkAction::kReverse, "copying");
  story.await_copy(story.east);

  story.compare(true);
  const auto told = story.east.admin().broker_events(story.east.broker(1).config().listen, {});
  for (const auto& event : told.value().events) EXPECT_NE(event.name, "link-offsets-missed");
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkSources, TheOldTimestampLimitAppliesWhereTheNewOnesAreUnlimited) {
  SmallLink story([](SmallLink& early) {
    early.script.rewrite<kafka::DescribeConfigsRequest>([](const auto&, auto& response) {
      for (auto& topic : response.resources)
        topic.configs.insert(
            topic.configs.begin(),
            {.name = "message.timestamp.difference.max.ms", .value = "5000", .source = 1});
    });
  });
  const broker::SettingMap& configs = catalog_of(story.west).topic_named("plain")->settings;
  EXPECT_EQ(broker::setting_of(configs, "message.timestamp.before.max.ms"), 5000);
  EXPECT_FALSE(configs.contains("message.timestamp.after.max.ms"));
}

TEST(LinkSources, RecordsFromRedpandaAgeFromTheirCopy) {
  for (const bool is_redpanda : {false, true}) {
    SmallLink story([&](SmallLink& early) {
      early.disguise_source();
      early.script.rewrite<kafka::DescribeConfigsRequest>([=](const auto&, auto& response) {
        for (auto& topic : response.resources) {
          if (is_redpanda)
            topic.configs.push_back({.name = "redpanda.remote.read", .value = "false"});
          topic.configs.push_back({.name = "retention.ms", .value = "60000", .source = 1});
        }
      });
      early.east.run_ms(100'000);
    });
    const auto notes = story.preview_promotion().notes;
    EXPECT_EQ(testing::Matches(has_line("the oldest 1 offset of plain/0"))(notes), !is_redpanda);
  }
}

TEST(LinkSources, APlanSaysWhichSizesItDoesNotKnow) {
  SmallLink story;
  const auto plan = [&] {
    return story.ask(story.west, {.action = LinkAction::kCreate, .dry_run = true});
  };
  EXPECT_FALSE(plan().total.is_size_partial);

  story.script.rewrite<kafka::DescribeConfigsRequest>([](const auto&, auto& response) {
    for (auto& topic : response.resources) {
      if (topic.name == "keyed")
        topic.configs.push_back({.name = "confluent.tier.enable", .value = "true"});
    }
  });
  EXPECT_TRUE(plan().topics.at(0).is_size_partial);
  EXPECT_FALSE(plan().topics.at(1).is_size_partial);

  story.script.rewrite<kafka::DescribeLogDirsRequest>(
      [](const auto&, auto& response) { response.directories.clear(); });
  EXPECT_TRUE(plan().topics.at(1).is_size_partial);
  EXPECT_THAT(plan().notes, has_line("does not tell the whole size"));
}

/// In virtual milliseconds: of the promotion, and of the reversal.
std::pair<int64_t, int64_t> switch_over(int64_t latency_ms) {
  constexpr int kPartitions = 200, kGroups = 600;
  SmallLink story([](SmallLink& early) {
    EXPECT_TRUE(early.east.admin().create_topic({"wide", kPartitions, 0, {}}).ok());
    early.run(early.east, [](client::Client& client) {
      auto producer = client.producer({}).value();
      for (int i = 0; i < kPartitions; ++i)
        EXPECT_TRUE(producer.send({"wide", i, {}, "v", {}, {}}).ok());
      EXPECT_TRUE(producer.flush(std::chrono::seconds(60)).ok());
    });
    for (int i = 0; i < kGroups; ++i)
      EXPECT_TRUE(early.east.admin()
                      .set_offsets("g" + std::to_string(i), {{{"wide", i % kPartitions}, 1}})
                      .ok());
  });
  story.script.latency_ms = latency_ms;
  story.settle();
  const auto time_of = [&](SimCluster& cluster, LinkAction action, const char* state) {
    const Time began = cluster.schedule().now();
    EXPECT_EQ(story.reach(cluster, action, state).groups, kGroups);
    return (cluster.schedule().now().us - began.us) / 1000;
  };
  const int64_t promotion_ms = time_of(story.west, LinkAction::kPromote, "promoted");
  return {promotion_ms, time_of(story.east, LinkAction::kReverse, "copying")};
}

TEST(LinkSources, DistanceCostsNoRoundTripForEachPartitionOrGroup) {
  const auto near = switch_over(0), far = switch_over(150);
  EXPECT_LT(far.first - near.first, 6000);
  EXPECT_LT(far.second - near.second, 6000);
}

TEST(LinkSources, AReversalThatRunsOutOfTimeContinues) {
  constexpr int kPartitions = 30;
  SmallLink story([](SmallLink& early) {
    EXPECT_TRUE(early.east.admin().create_topic({"wide", kPartitions, 0, {}}).ok());
    early.run(early.east, [](client::Client& client) {
      for (int i = 0; i < kPartitions; ++i)
        EXPECT_TRUE(client.producer({}).value().send_sync({"wide", i, {}, "v", {}, {}}).ok());
    });
  });
  story.reach(story.west, LinkAction::kPromote, "promoted");
  story.script.latency_ms = 1000;
  story.script.rewrite<kafka::FetchRequest>([](const auto&, auto& response) {
    bool has_room = true;  // for one batch, as if each were huge
    for (auto& topic : response.topics) {
      for (auto& partition : topic.partitions) {
        if (!std::exchange(has_room, false)) partition.records = {};
      }
    }
  });

  const auto first = story.ask(story.east, {LinkAction::kReverse});
  EXPECT_EQ(first.state, "planned");
  EXPECT_THAT(first.waits, has_line("are not compared yet"));
  EXPECT_EQ(story.ask(story.east, {LinkAction::kReverse}).state, "copying");
}

}  // namespace
}  // namespace strandlog::sim
