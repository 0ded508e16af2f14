// The state around the records that a link copies, and what it says about the rest.
#include "broker/catalog/link_rows.h"
#include "tests/sim/small_link.h"

namespace strandlog::sim {
namespace {

TEST(LinkState, WhatDoesNotFollowIsStillNamedWhenTheSourceIsGone) {
  SmallLink story;
  for (SimCluster* cluster : {&story.west, &story.east})
    ASSERT_TRUE(cluster->admin().create_topic({"refunds", 1, 0, {}}).ok());
  ASSERT_TRUE(story.east.admin().set_offsets("readers", {{{"plain", 0}, 1}}).ok());
  story.settle();
  story.is_cut = true;
  story.restart_copy();

  story.expect_reason(story.west, "not follow all of the source of link l: topic refunds");
  const auto preview = story.ask(story.west, {.action = LinkAction::kFailOver, .dry_run = true});
  EXPECT_EQ(preview.groups, 1U);
  EXPECT_THAT(preview.notes, has_line("topic refunds"));
  EXPECT_THAT(story.reach(story.west, LinkAction::kFailOver, "failed-over").notes,
              has_line("topic refunds"));
  story.west.expect_healthy();
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

broker::SettingMap own_configs(SimCluster& cluster, const std::string& topic) {
  broker::SettingMap configs = catalog_of(cluster).topic_named(topic)->settings;
  std::erase_if(configs, [](const auto& one) { return broker::is_link_config(one.first); });
  return configs;
}

TEST(LinkState, ADrillThereAndBackLeavesTheConfigsAsTheyWere) {
  SmallLink story({}, {}, [](broker::BrokerConfig& config, bool is_east) {
    config.own_lifetimes.values.retention_ms = is_east ? 900'000'000 : 800'000'000;
  });
  const broker::SettingMap original = own_configs(story.east, "keyed");
  broker::SettingMap copied = original;
  copied["retention.ms"] = "900000000";

  for (const auto& [standby, active] :
       {std::pair(&story.west, &story.east), {&story.east, &story.west}}) {
    story.reach(*standby, LinkAction::kPromote, "promoted");
    story.reach(*active, LinkAction::kReverse, "copying");
    story.settle();
    EXPECT_EQ(own_configs(story.east, "keyed"), original);
    EXPECT_EQ(own_configs(story.west, "keyed"), copied);
  }

  ASSERT_TRUE(story.east.admin().alter_topic({"keyed", {}, {"max.compaction.lag.ms"}}).ok());
  story.settle();
  EXPECT_FALSE(own_configs(story.west, "keyed").contains("max.compaction.lag.ms"));
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkState, UnreadRecordsOutliveASizeLimitUntilTheyAreReadOrTheTimeHasPassed) {
  for (const bool is_read : {true, false}) {
    SmallLink story({}, {}, [](broker::BrokerConfig& config, bool is_east) {
      config.own_lifetimes.values.unread_ms = 200'000;
      if (is_east) config.store.segment_bytes = 4u << 20;  // as Kafka's, far above the limit
    });
    story.script.rewrite<kafka::DescribeConfigsRequest>([](const auto&, auto& response) {
      for (auto& topic : response.resources)
        topic.configs.push_back({.name = "retention.bytes", .value = "1000", .source = 1});
    });
    for (int i = 0; i < 20; ++i) {
      std::string value;
      while (value.size() < 40'000) value += std::to_string(story.dice.next());
      story.append({value});
    }
    ASSERT_TRUE(story.east.admin().set_offsets("nightly", {{{"plain", 0}, 1}}).ok());
    story.reach(story.west, LinkAction::kPromote, "promoted");
    story.reach(story.west, LinkAction::kDelete, "promoted");
    const auto start_after = [&](int64_t ms) {
      story.west.run_ms(ms);
      return story.west.admin().describe_topic("plain").value().partitions.at(0).start;
    };

    story.expect(start_after(60'000) == 0, "retention has deleted unread records");
    EXPECT_EQ(story.west.admin().describe_topic("plain").value().partitions.at(0).holds.size(), 1U);
    ASSERT_TRUE(
        story.west.admin().set_offsets("nightly", {{{"plain", 0}, is_read ? 21 : 20}}).ok());
    story.expect((start_after(40'000) > 0) == is_read, "retention does not follow the group");
    EXPECT_GT(start_after(140'000), 0);
    EXPECT_THAT(story.violations(), testing::IsEmpty());
  }
}

TEST(LinkState, OnlyARequestAdoptsATopicAndOnlyOneThatWasNeverWritten) {
  SmallLink story;
  for (const char* topic : {"empty", "written"}) {
    ASSERT_TRUE(story.west.admin().create_topic({topic, 1, 0, {{"retention.ms", "5"}}}).ok());
    ASSERT_TRUE(story.east.admin().create_topic({topic, 2, 0, {}}).ok());
    ASSERT_TRUE(story.put(story.east, topic, "k", "theirs").ok());
  }
  ASSERT_TRUE(story.put(story.west, "written", "k", "ours").ok());
  story.settle();
  EXPECT_THAT(story.ask(story.west, {}).problems, has_line("topic empty: it exists here already"));

  wire::LinkRequest request{.action = LinkAction::kCreate, .adopted = {"*"}};
  EXPECT_THAT(story.ask(story.west, request).problems, has_line("written cannot be adopted"));
  request.excluded = {"written"};
  EXPECT_THAT(story.ask(story.west, request).notes, has_line("take the source's configs: empty"));

  story.settle();
  EXPECT_THAT(own_configs(story.west, "empty"), testing::IsEmpty());
  story.reach(story.west, LinkAction::kPromote, "promoted");
  EXPECT_EQ(story.west.admin().describe_topic("empty").value().partitions.size(), 2U);
  EXPECT_EQ(story.put(story.west, "empty", "k", "next").value(), 1);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkState, APromotedLinkIsComparedWithItsSourceOnRequest) {
  SmallLink story;
  ASSERT_TRUE(story.east.admin().set_offsets("readers", {{{"keyed", 0}, 0}}).ok());
  story.reach(story.west, LinkAction::kPromote, "promoted");
  EXPECT_TRUE(story.preview_promotion().verification.is_complete);
  EXPECT_THAT(story.preview_promotion().problems, testing::IsEmpty());

  ASSERT_TRUE(story.west.admin().delete_topic("plain").ok());
  ASSERT_TRUE(story.east.admin().set_offsets("readers", {{{"keyed", 0}, 1}}).ok());
  EXPECT_THAT(story.preview_promotion().problems, has_line("records of these topics: plain"));
  EXPECT_THAT(story.preview_promotion().problems, has_line("since the promotion: readers"));
  EXPECT_THAT(story
                  .ask(story.west,
                       {.action = LinkAction::kPromote, .dry_run = true, .ignores_groups = true})
                  .problems,
              testing::Not(has_line("readers")));
  story.west.expect_healthy();

  story.is_cut = true;
  EXPECT_FALSE(story.preview_promotion().verification.is_complete);
  EXPECT_THAT(story.preview_promotion().problems, has_line("promoted topics were deleted here"));
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(LinkState, ATopicThatIsWrittenDuringItsAdoptionStaysThisClusters) {
  SmallLink story;
  for (SimCluster* cluster : {&story.west, &story.east})
    ASSERT_TRUE(cluster->admin().create_topic({"raced", 1, 0, {}}).ok());
  story.script.latency_ms = 300;
  bool is_planning = false;
  story.script.rewrite<kafka::DescribeLogDirsRequest>(
      [&](const auto&, auto&) { is_planning = true; });
  // The plan measures the source after its check of the topic, and outlives this request.
  const wire::LinkRequest request{.action = LinkAction::kCreate, .name = "l", .adopted = {"*"}};
  while (!is_planning) (void)story.west.port().ask_any(request, 200, 200);

  ASSERT_EQ(story.put(story.west, "raced", "k", "ours").value(), 0);
  story.west.run_ms(60'000);

  EXPECT_EQ(story.put(story.west, "raced", "k", "more").value(), 1);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

}  // namespace
}  // namespace strandlog::sim
