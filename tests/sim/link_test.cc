// Links between two simulated clusters.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/sim/small_link.h"
#include "tests/sim/story.h"

#ifndef SIM_SEEDS
#define SIM_SEEDS 1  // the linter lacks the build's definitions
#endif

namespace strandlog::sim {
namespace {

int64_t readers_offset(SimCluster& cluster) {
  auto group = cluster.admin().describe_group("readers");
  return group.ok() && !group->offsets.empty() ? group->offsets[{"plain", 0}] : -1;
}

void set_readers_offset(SimCluster& cluster, int64_t offset) {
  EXPECT_TRUE(cluster.wait_for(120'000, [&] {
    return cluster.admin().set_offsets("readers", {{{"plain", 0}, offset}}).ok();
  }));
}

/// As an operator would, it deletes the topics that cannot continue, so that they are copied again.
/// Returns those.
std::set<std::string> reverse_link(LinkedClusters& story, SimCluster& old_source) {
  std::set<std::string> deleted;
  story.repeat(old_source, {LinkAction::kReverse}, [&](const auto& link) {
    for (const std::string& problem : link.problems) {
      const std::string topic = problem.substr(0, problem.find('/'));
      if (problem.find("delete the topic") != std::string::npos &&
          old_source.admin().delete_topic(topic).ok())
        deleted.insert(topic);
    }
    return link.state == "copying";
  });
  story.expect(story.differences(old_source).empty(), "a reversed topic differs");
  return deleted;
}

std::vector<std::string> switch_back_and_forth(uint64_t seed) {
  LinkedClusters story(seed, 3);
  SimCluster &east = story.east, &west = story.west;
  story.write(east, 5000);
  story.begin_faults();
  story.reach(west, LinkAction::kCreate, "copying");
  story.write(east, 20'000);
  story.expect(story.differences(west).empty(), "verify finds a difference");
  set_readers_offset(east, 7);
  story.reach(west, LinkAction::kPromote, "promoted");
  story.heal();
  story.compare(true);
  story.expect(readers_offset(west) == 7, "the group's offset was not copied");

  story.begin_faults();
  story.write(west, 3000);
  story.expect(reverse_link(story, east).empty(), "a promoted topic cannot be reversed");
  set_readers_offset(west, 5);
  story.write(west, 15'000);
  story.heal();
  story.await_copy(east);
  story.compare(true);
  story.expect(readers_offset(east) == 5, "the reversed link has not copied the group's offset");
  story.expect(!story.put(east, "plain", "k", "refused").ok(), "a copy takes a write");
  west.expect_healthy();
  if (!story.violations().empty()) return story.violations();

  story.is_cut = true;
  story.write(west, 2000);
  story.repeat(east, {LinkAction::kFailOver}, [](const auto& link) { return !link.notes.empty(); });
  story.begin_faults();
  story.reach(east, LinkAction::kDescribe, "failed-over");
  story.write(east, 5000);
  story.heal();
  story.compare(false);

  story.expect(reverse_link(story, west).contains("plain"),
               "a reversal hides records that were never copied");
  story.await_copy(west);
  story.compare(true);
  return story.violations();
}

// --gtest_random_seed=N chooses other seeds.
TEST(Link, TwoClustersSwitchBackAndForthThroughFaults) {
  const auto first = static_cast<uint64_t>(GTEST_FLAG_GET(random_seed)) * SIM_SEEDS;
  tell([=] { return switch_back_and_forth(first); },
       {Mutant::kLinkDropsGaps, Mutant::kLinkCopiesAborted, Mutant::kFailoverReusesOffsets});
  for (uint64_t seed = first + 1; seed < first + SIM_SEEDS; ++seed)
    EXPECT_THAT(switch_back_and_forth(seed), testing::IsEmpty()) << "seed " << seed;
}

TEST(Link, ASourceThatRegrewWhileTheLinkWasDownStopsTheTopic) {
  tell(
      [] {
        SmallLink story;
        story.replace_tail({"a", "b", "c"});
        story.expect_reason(story.west, "has another record before this offset");
        story.expect(!story.may_promote(), "a diverged copy can be promoted");
        return story.violations();
      },
      Mutant::kLinkTrustsItsEnd);
}

TEST(Link, ASourceThatWasTruncatedStopsTheTopicUntilItIsDeleted) {
  SmallLink story;
  story.replace_tail({});
  story.expect_reason(story.west, "plain/0 at offset 3 for link l: the source's log was truncated");
  story.append({"a", "b", "c"});
  story.expect_reason(story.west, "has another record before this offset");
  story.restart_copy();
  story.expect_reason(story.west, "stopped, because of plain/0 at offset 3");
  story.expect(!story.may_promote(), "a diverged copy can be promoted");
  EXPECT_TRUE(story.west.admin().delete_topic("plain").ok());
  story.await_copy(story.west);
  story.compare(true);
  story.west.expect_healthy();
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(Link, VerifyFindsOneAlteredRecord) {
  SmallLink story;
  story.replace_tail({"z", "y"});
  EXPECT_THAT(story.differences(story.west),
              testing::ElementsAre("plain/0: the records at offset 1 differ"));
  story.restart_copy();
  story.await_copy(story.west);
  EXPECT_FALSE(story.may_promote());
}

TEST(Link, HealthNamesAnUnreachableADeletedAndARecreatedSource) {
  SmallLink story;
  story.is_cut = true;
  story.expect_reason(story.west, "for link l: the connection broke");
  story.restart_copy();
  story.west.run_ms(3000);
  EXPECT_GT(story.reach(story.west, LinkAction::kDescribe, "copying").total.lag_ms, 20'000U);
  story.is_cut = false;
  story.west.expect_healthy();
  ASSERT_TRUE(story.east.admin().delete_topic("keyed").ok());
  story.expect_reason(story.west, "keyed/0 at offset 1 for link l: the topic was deleted");
  ASSERT_TRUE(story.east.admin().create_topic({"keyed", 1, 0, {}}).ok());
  for (const char* key : {"a", "b"}) ASSERT_TRUE(story.put(story.east, "keyed", key, "1").ok());
  story.expect_reason(story.west, "keyed/0 at offset 1 for link l: the topic was recreated");
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(Link, RecordsThatTheSourceHasDeletedAreReported) {
  SmallLink story;
  story.is_cut = true;
  story.append({"a", "b"});
  ASSERT_TRUE(story.east.admin().alter_topic({"plain", {{"retention.ms", "20000"}}}).ok());
  story.east.run_ms(40'000);
  ASSERT_TRUE(story.east.admin().alter_topic({"plain", {}, {"retention.ms"}}).ok());
  story.append({"c"});
  story.is_cut = false;
  story.expect_reason(story.west, "could not copy offsets 1 to 2 of plain/0");
  story.west.run_ms(11'000);
  story.compare(true);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(Link, AnEmptyCopyReportsMissedRecordsAfterARestart) {
  SmallLink story;
  ASSERT_TRUE(story.east.admin().create_topic({"idle", 1, 0, {{"retention.ms", "40000"}}}).ok());
  story.west.run_ms(12'000);
  story.is_cut = true;
  story.restart_copy();
  ASSERT_TRUE(story.put(story.east, "idle", "k", "missed").ok());
  story.east.run_ms(90'000);
  story.is_cut = false;
  story.expect_reason(story.west, "could not copy offsets 0 to 0 of idle/0");
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(Link, AMissedTombstoneNeedsAVerificationThatFindsIt) {
  SmallLink story;
  ASSERT_TRUE(story.east.admin().alter_topic({"keyed", {{"delete.retention.ms", "5000"}}}).ok());
  story.west.run_ms(11'000);
  story.is_cut = true;
  ASSERT_TRUE(story.put(story.east, "keyed", "a", std::nullopt).ok());
  story.east.run_ms(60'000);
  ASSERT_TRUE(story.put(story.east, "keyed", "b", "2").ok());
  story.is_cut = false;
  story.expect_reason(story.west, "keyed/0 that may lack tombstones");
  story.restart_copy();
  story.await_copy(story.west);
  EXPECT_FALSE(story.may_promote());
  EXPECT_THAT(story.differences(story.west),
              testing::ElementsAre("keyed/0: only the copy has a record at offset 0"));
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

/// West overwrites the only key of "keyed", and compacts the older records away.
void overwrite_and_compact(SmallLink& story) {
  for (const char* value : {"2", "3"}) EXPECT_TRUE(story.put(story.west, "keyed", "a", value).ok());
  story.west.run_ms(60'000);
}

TEST(Link, ATopicIsReversedAlthoughItsLastCommonRecordWasCompacted) {
  for (const auto& [action, state] : {std::pair(LinkAction::kPromote, "promoted"),
                                      std::pair(LinkAction::kFailOver, "failed-over")}) {
    SCOPED_TRACE(state);
    SmallLink story;
    story.reach(story.west, action, state);
    story.reach(story.west, LinkAction::kDelete, state);
    overwrite_and_compact(story);
    story.reach(story.east, LinkAction::kReverse, "copying");
    story.expect_reason(story.east, "run `strandlog link verify l`");
    EXPECT_THAT(story.differences(story.east), testing::IsEmpty());
    story.east.expect_healthy();
    story.await_copy(story.east);
    story.compare(true);
    EXPECT_THAT(story.violations(), testing::IsEmpty());
  }
}

TEST(Link, CompactionDoesNotHideALateWriteFromAReversal) {
  tell(
      [] {
        SmallLink story;
        story.reach(story.west, LinkAction::kPromote, "promoted");
        EXPECT_TRUE(story.put(story.east, "keyed", "late", "1").ok());
        overwrite_and_compact(story);
        story.expect(reverse_link(story, story.east).contains("keyed"),
                     "a reversal hides a record that was never copied");
        return story.violations();
      },
      Mutant::kReversalIgnoresEnds);
}

TEST(Link, APromotionWaitsForAnOpenTransactionAndReportsLateWrites) {
  tell([] {
    SmallLink story;
    ClientProcess writer(story.east, story.dice.fork(), 100);
    writer.start([](ClientProcess& self) {
      client::ProducerConfig config;
      config.transactional_id = "slow";
      auto producer = self.client.producer(config).value();
      EXPECT_TRUE(producer.init_transactions().ok() && producer.begin_transaction().ok() &&
                  producer.send_sync({"plain", 0, "k", "slow", {}, {}}).ok());
      self.runtime->pause(30'000);
      EXPECT_TRUE(producer.commit_transaction().ok());
    });
    story.west.run_ms(10'000);
    story.reach(story.west, LinkAction::kPromote, "promoted");
    story.west.run_ms(30'000);
    story.compare(true);
    const auto next = story.put(story.west, "plain", "k", "next");
    story.expect(next.ok() && *next == 3, "offsets do not continue after a promotion");
    story.append({"late"});
    story.expect_reason(story.west, "topic plain has grown by 1 offset at the source");
    EXPECT_TRUE(story.east.admin().create_topic({"new", 1, 0, {}}).ok());
    EXPECT_TRUE(story.put(story.east, "new", "k", "late").ok());
    story.expect_reason(story.west, "topic new has grown by 1 offset at the source");
    story.reach(story.west, LinkAction::kDelete, "promoted");
    story.west.expect_healthy();
    return story.violations();
  });
}

TEST(Link, OffsetsAreCappedAndRewoundButNeverReplaceLocalOnes) {
  SmallLink story;
  story.append({"a", "b"});
  const auto after_commit = [&](int64_t offset) {
    set_readers_offset(story.east, offset);
    story.west.run_ms(12'000);
    return readers_offset(story.west);
  };
  EXPECT_EQ(after_commit(100), 3);
  story.restart_copy();
  EXPECT_EQ(after_commit(1), 1);
  set_readers_offset(story.west, 2);
  story.restart_copy();
  EXPECT_EQ(after_commit(3), 2);
  EXPECT_FALSE(story.may_promote());
  ASSERT_TRUE(story.west.admin().delete_group("readers").ok());
  EXPECT_EQ(after_commit(3), 3);
  ASSERT_TRUE(story.east.admin().delete_group("readers").ok());
  EXPECT_TRUE(story.may_promote());
  EXPECT_EQ(readers_offset(story.west), -1);
}

}  // namespace

TEST(Link, ATruncatedSourceDeletesNothingOfTheCopyAndCannotContinueIt) {
  SmallLink story;
  story.replace_tail({});
  ASSERT_TRUE(story.east.admin().alter_topic({"plain", {{"retention.ms", "1000"}}}).ok());
  story.east.run_ms(40'000);
  story.is_cut = true;
  story.append({"a", "b", "c"});
  story.east.run_ms(20'000);
  story.is_cut = false;
  story.expect_reason(story.west, "plain/0 at offset 3 for link l: the source was truncated");
  story.west.run_ms(20'000);
  EXPECT_EQ(story.west.admin().describe_topic("plain").value().partitions.at(0).start, 0);
  EXPECT_THAT(story.violations(), testing::IsEmpty());
}

TEST(Link, RecordsThatTheSourceStillHadOutliveThePromotion) {
  SmallLink story;
  // An unfinished job keeps the expired record at the source.
  ASSERT_TRUE(
      story.east.admin().create_queue({"q", {"plain"}, {{wire::kQueueReset, "earliest"}}}).ok());
  ASSERT_TRUE(story.east.admin().alter_topic({"plain", {{"retention.ms", "60000"}}}).ok());
  story.west.run_ms(90'000);
  story.reach(story.west, LinkAction::kPromote, "promoted");
  ASSERT_TRUE(story.west.admin().delete_queue("q").ok());
  const auto start_after = [&](int64_t ms) {
    story.west.run_ms(ms);
    return story.west.admin().describe_topic("plain").value().partitions.at(0).start;
  };
  EXPECT_EQ(start_after(40'000), 0);
  EXPECT_EQ(start_after(120'000), 1);
}

}  // namespace strandlog::sim
