// When a standby shows progress and transactions, and what its failover keeps of them.
#include "broker/catalog/link_rows.h"
#include "tests/sim/small_link.h"

namespace strandlog::sim {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class LinkMoments : public testing::Test, public SmallLink {
 protected:
  using SmallLink::SmallLink;
  void TearDown() override { EXPECT_THAT(violations(), IsEmpty()); }

  /// One transaction, which writes the value to both topics.
  void commit_to_both(const std::string& value) {
    run(east, [&](client::Client& client) {
      auto producer = client.producer({.transactional_id = "t"}).value();
      EXPECT_TRUE(producer.init_transactions().ok() && producer.begin_transaction().ok() &&
                  producer.send({"plain", 0, value, value, {}, {}}).ok() &&
                  producer.send({"keyed", 0, value, value, {}, {}}).ok() &&
                  producer.commit_transaction().ok());
    });
  }
  /// The link gets no more records of "keyed".
  void hold_back_keyed() {
    const std::string id(text_of(catalog_of(east).topic_named("keyed")->id.bytes));
    script.rewrite<kafka::FetchRequest>([this, id](const auto&, auto& response) {
      for (auto& topic : response.topics) {
        if (topic.name == id && is_held_back) topic.partitions.at(0) = {};
      }
    });
  }
  std::vector<std::string> visible(SimCluster& cluster, const std::string& topic = "plain") {
    std::vector<std::string> values;
    for (const auto& [place, record] : read(cluster, {{topic, 0}})) values.push_back(*record.value);
    return values;
  }
  int64_t copied_offset() {
    auto group = west.admin().describe_group("readers");
    return group.ok() && !group->offsets.empty() ? group->offsets[{"plain", 0}] : -1;
  }
  void commit_readers(int64_t offset) {
    ASSERT_TRUE(east.admin().set_offsets("readers", {{{"plain", 0}, offset}}).ok());
  }
  Link fail_over_topic(const std::string& topic) {
    Link report = ask(west, {.action = Action::kFailOverTopics, .promoted_topics = {topic}});
    settle();
    return report;
  }

  bool is_held_back = true;
};

TEST_F(LinkMoments, OffsetsAndLogStartsWaitForEveryTopicAndShowTheirAge) {
  commit_readers(0);
  settle();
  hold_back_keyed();
  ASSERT_TRUE(put(east, "keyed", "result", "of first").ok());
  commit_readers(1);
  trim_source(1);
  west.run_ms(30'000);

  EXPECT_EQ(copied_offset(), 0);
  EXPECT_THAT(visible(west), ElementsAre("first"));
  EXPECT_GE(ask(west, {}).progress_age_ms, 30'000U);
  expect_reason(west, "follow only once topic keyed has caught up");

  is_held_back = false;
  settle();
  EXPECT_EQ(copied_offset(), 1);
  EXPECT_THAT(visible(west), IsEmpty());
  EXPECT_LT(ask(west, {}).progress_age_ms.value(), 6000U);
}

TEST_F(LinkMoments, ATopicThatIsGoneAtTheSourceDelaysNothingAndCanFailOverAlone) {
  hold_back_keyed();
  ASSERT_TRUE(put(east, "keyed", "lost", "2").ok());
  commit_readers(1);
  settle();
  ASSERT_TRUE(east.admin().delete_topic("keyed").ok());
  west.run_ms(40'000);
  EXPECT_EQ(copied_offset(), 1);
  EXPECT_THAT(ask(west, {.action = Action::kFailOver, .dry_run = true}).notes,
              has_line("no longer wait for topic keyed"));

  EXPECT_THAT(fail_over_topic("keyed").notes, has_line("transactions can be split"));
  EXPECT_GT(put(west, "keyed", "b", "3").value(), 1'000'000'000);
  EXPECT_THAT(visible(west, "keyed"), ElementsAre("1", "3"));
  append({"second"});
  west.run_ms(60'000);
  EXPECT_THAT(visible(west), ElementsAre("first", "second"));
  EXPECT_FALSE(put(west, "plain", "k", "refused").ok());
  west.expect_healthy();
}

TEST_F(LinkMoments, ATopicThatOneResponseOmitsStillDelaysProgress) {
  hold_back_keyed();
  commit_to_both("split");
  commit_readers(1);
  settle();
  const Time end = west.schedule().now().plus_ms(6000);
  script.rewrite<kafka::MetadataRequest>([&](const auto&, auto& response) {
    if (west.schedule().now() < end)
      std::erase_if(response.topics, [](const auto& one) { return one.name == "keyed"; });
  });
  settle();
  EXPECT_EQ(copied_offset(), -1);
  EXPECT_THAT(visible(west), ElementsAre("first"));
}

TEST_F(LinkMoments, AFailoverAbortsAPartOfATransactionAndTheWayBackKnowsThat) {
  commit_to_both("whole");
  settle();
  hold_back_keyed();
  commit_to_both("split");
  restart_copy();
  settle();
  EXPECT_THAT(visible(west), ElementsAre("first", "whole"));

  const Link report = reach(west, Action::kFailOver, "failed-over");
  EXPECT_THAT(report.notes, has_line("each transaction is whole or absent"));
  EXPECT_THAT(report.notes, has_line("a failover with --topics keeps them: plain"));
  EXPECT_EQ(report.total.lag, std::nullopt);
  ASSERT_TRUE(put(west, "plain", "k", "new").ok());
  restart_copy();
  EXPECT_THAT(visible(west), ElementsAre("first", "whole", "new"));
  EXPECT_THAT(ask(east, {Action::kReverse}).problems,
              has_line("aborted transactions of topic plain"));
}

TEST_F(LinkMoments, AFailoverByNameKeepsAllThatWasCopied) {
  hold_back_keyed();
  commit_to_both("split");
  settle();
  ASSERT_THAT(visible(west), ElementsAre("first"));
  fail_over_topic("pl*");
  EXPECT_THAT(visible(west), ElementsAre("first", "split"));
}

TEST_F(LinkMoments, ASourceWithoutCutsHasItsTransactionsShownAtOnce) {
  hold_back_keyed();
  script.rewrite<kafka::DescribeConfigsRequest>([](const auto&, auto& response) {
    for (auto& topic : response.resources)
      std::erase_if(topic.configs,
                    [](const auto& one) { return one.name == broker::kLinkServesCuts; });
  });
  settle();
  commit_to_both("split");
  west.run_ms(1000);
  EXPECT_THAT(visible(west), ElementsAre("first", "split"));
  EXPECT_THAT(reach(west, Action::kFailOver, "failed-over").notes, has_line("can be split"));
}

TEST(LinkLevels, ALinkThatWasHalfPromotedAtLevel23ContinuesWithTypedRows) {
  SmallLink story({}, {}, [](broker::BrokerConfig& config, bool) {
    config.max_feature_level = kFloorFeatureLevel;
  });
  ASSERT_TRUE(story.east.admin().set_offsets("readers", {{{"keyed", 0}, 1}}).ok());
  story.repeat(story.west,
               {.action = LinkAction::kPromote,
                .promoted_topics = {"keyed"},
                .promoted_groups = {"readers"}},
               [](const auto& link) { return link.waits.empty(); });
  story.settle();
  const auto has_old_rows = [&] {
    return !catalog_of(story.west).configs().of({wire::ConfigEntity::Kind::kLink, "l"}).empty();
  };
  ASSERT_TRUE(has_old_rows());
  const broker::LinkProgress before = broker::progress_of_link(catalog_of(story.west), "l");
  ASSERT_EQ(before.topics.size() + before.groups.size(), 2U);

  for (SimCluster* cluster : {&story.east, &story.west}) {
    cluster->broker(1).kill();
    cluster->broker(1).set_feature_levels(kSupportedFeatureLevel, kSupportedFeatureLevel);
    cluster->broker(1).start();
  }
  story.west.run_ms(30'000);
  story.restart_copy();
  story.append({"second"});
  story.settle();

  EXPECT_FALSE(has_old_rows());
  const broker::LinkProgress after = broker::progress_of_link(catalog_of(story.west), "l");
  EXPECT_TRUE(after.topics == before.topics && after.groups == before.groups && after.cut);
  story.reach(story.west, LinkAction::kPromote, "promoted");
  story.compare(true);
  EXPECT_THAT(story.violations(), IsEmpty());
}

}  // namespace
}  // namespace strandlog::sim
