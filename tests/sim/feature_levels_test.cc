// Feature levels: the gate below the floor (I59), and the rise above it (I26).
#include <gtest/gtest.h>

#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

/// A program, and its feature.level.max.
struct Release {
  uint32_t supported, cap;
};
constexpr uint32_t kOldLevel = 17;
constexpr Release kOld{kOldLevel, kOldLevel}, kPreviousCapped{kFloorFeatureLevel, kOldLevel},
    kPrevious{kFloorFeatureLevel, kFloorFeatureLevel},
    kCurrentCapped{kSupportedFeatureLevel, kFloorFeatureLevel},
    kCurrent{kSupportedFeatureLevel, kSupportedFeatureLevel};

/// Three brokers of an earlier release, with records.
class Upgrade : public Story {
 public:
  explicit Upgrade(Release release) : Story(3, config_of(release)) { send(0, 20); }

  void run_as(Release release, std::initializer_list<size_t> brokers) {
    for (const size_t number : brokers) kill(number);
    for (const size_t number : brokers) {
      cluster.broker(number).set_feature_levels(release.supported, release.cap);
      start(number);
    }
  }
  bool is_at(uint32_t level) {
    return std::ranges::all_of(cluster.brokers(), [&](const auto& broker) {
      // A broker that is refused may not be able to rebuild its catalog.
      const auto known = [&] { return std::max(broker->shard().feature_level(), kOldLevel); };
      return !broker->is_up() || known() == level;
    });
  }
  void expect_level_after(int64_t ms, uint32_t level, const std::string& when) {
    wait_ms(ms);
    expect(is_at(level), "I59: the level is not " + std::to_string(level) + " " + when);
    cluster.look_at_brokers();
  }
  bool says(size_t number, const std::string& words) {
    return cluster.broker(number).shard().stage().text.find(words) != std::string::npos;
  }
  std::vector<std::string> finish(bool is_whole = true) {
    if (!cluster.violations().empty()) return cluster.violations();
    send(0, 20);
    read();
    return end(is_whole);
  }

 private:
  static broker::BrokerConfig config_of(Release release) {
    broker::BrokerConfig config = small_files();
    config.supported_feature_level = release.supported;
    config.max_feature_level = release.cap;
    config.floor_feature_level = kFirstFeatureLevel;
    return config;
  }
};

TEST(Floor, ANewClusterIsAtItsHighestLevelBeforeABrokerIsReady) {
  SimCluster cluster(7, {});
  std::function<void()> look = [&] {
    for (const auto& broker : cluster.brokers()) {
      if (broker->is_up() && broker->shard().stage().phase == BrokerPhase::kReady) {
        EXPECT_EQ(broker->shard().feature_level(), kSupportedFeatureLevel);
      }
    }
    cluster.schedule().after_us(500, look);
  };
  look();

  cluster.come_to_life();

  EXPECT_EQ(cluster.broker(3).shard().stage().text, "ready");
}

TEST(Floor, AMajorityRaisesTheLevelAfterListening) {
  tell([] {
    Upgrade story(kOld);
    story.kill(3);
    const Term term = story.replica(1, 0).term;
    story.run_as(kCurrent, {1, 2});
    story.expect_level_after(9000, kOldLevel, "while the brokers listen");
    story.expect(story.replica(1, 0).term == term, "I59: a partition runs below the floor");
    story.expect(story.says(1, "starting: the cluster is at feature level 17"), "it seems ready");
    const auto early =
        story.cluster.port().ask_any(wire::CreateTopicRequest{"early", 1, 1, {}}, 300, 300);
    story.expect(!client::body_of<wire::CreateTopicAnswer>(early).ok() && story.is_at(kOldLevel),
                 "I59: the controller makes changes below the floor");
    story.expect_level_after(3000, kFloorFeatureLevel, "without a dead broker");
    if (!story.cluster.violations().empty()) return story.cluster.violations();
    story.send(0, 20);
    story.run_as(kOld, {3});
    story.wait_ms(3000);
    story.expect(story.refusals(1) > 0 && story.says(1, "ready"), "an old broker is not refused");
    story.run_as(kCurrent, {3});
    story.expect_level_after(5000, kSupportedFeatureLevel, "with a late broker");
    return story.finish();
  });
}

TEST(Floor, ARollingUpgradeFromBelowIsRefusedAndCanBeUndone) {
  for (const Release old : {kOld, kPreviousCapped}) {
    tell([&] {
      Upgrade story(old);
      story.run_as(kCurrent, {1});
      story.expect_level_after(15'000, kOldLevel, "beside two old brokers");
      story.expect(story.says(1, "waiting: broker 2 allows only feature level 17") &&
                       story.events(1, "peer-refused") > 0,
                   "I59: an old broker is not refused");
      story.send(0, 20);
      story.run_as(kCurrent, {2});
      story.expect_level_after(30'000, kOldLevel, "beside one old broker");
      wire::FetchRequest fetch{.items = {{{story.replica(1, 0).spec.topic, 0}, {}}},
                               .of_copy = true};
      const client::Reply copy =
          story.cluster.port().call(story.cluster.broker(1).config().listen, fetch, 1000);
      const auto* fetched = std::get_if<wire::FetchAnswer>(&copy.answer.body);
      story.expect(fetched != nullptr && !fetched->items.at(0).error, "a copy cannot be read");
      story.run_as(old, {1, 2});
      return story.finish();
    });
  }
}

TEST(Floor, AGatedBrokerLeavesARunningClusterItsController) {
  tell([] {
    Upgrade story(kPreviousCapped);
    story.run_as(kPrevious, {2});
    story.run_as(kCurrent, {3});
    story.wait_ms(3000);
    client::AdminCore admin = story.cluster.admin();
    for (const int32_t to : {2, 3})
      story.expect(admin.transfer_leader("__catalog", 0, to).ok(), "the controller stays");
    story.expect_level_after(15'000, kOldLevel, "beside a capped broker");
    story.expect(story.says(1, "ready"), "I59: the running cluster has no controller");
    story.run_as(kPrevious, {1});
    story.expect_level_after(5000, kFloorFeatureLevel, "without the cap");
    return story.finish();
  });
}

TEST(Floor, PowerMayFailAtAnyMomentOfTheRaise) {
  for (int64_t ms = 0; ms < 300; ms += 15) {
    tell([&] {
      Upgrade story(kOld);
      story.run_as(kCurrent, {1, 2, 3});
      story.expect_soon([&] { return !story.says(1, "no controller"); }, "there is no controller");
      story.wait_ms(ms);
      for (const auto& broker : story.cluster.brokers()) {
        broker->lose_power(store::FakeDisk::Harm{true, true});
        SimBroker::Directory directory = broker->backup();
        if (ms % 2 == 0) directory.format = kOldLevel;  // it is written a moment later
        broker->restore(std::move(directory));
      }
      story.run_as(kCurrent, {1, 2, 3});
      story.expect_level_after(5000, kSupportedFeatureLevel, "with all brokers");
      return story.finish();
    });
  }
}

// With the higher format, the catalog's level has fallen in the recovery.
TEST(Floor, ACatalogWithoutAMajorityIsRecoveredFirst) {
  for (const uint32_t format : {kOldLevel, kFloorFeatureLevel}) {
    Upgrade story(kOld);
    story.wait_ms(1000);
    SimBroker::Directory survivor = story.cluster.broker(1).backup();
    survivor.format = format;
    story.cluster.broker(1).restore(std::move(survivor));
    for (const size_t number : {2, 3}) story.cluster.broker(number).wipe();
    story.run_as(kCurrent, {1, 2, 3});
    story.wait_ms(15'000);
    ASSERT_TRUE(story.says(1, "no controller"));

    EXPECT_TRUE(story.cluster.force_recovery());

    story.wait_ms(5000);
    EXPECT_TRUE(story.is_at(kSupportedFeatureLevel));
    const size_t leader = story.leader(0);
    ASSERT_NE(leader, 0U);
    EXPECT_GE(story.replica(leader, 0).next_offset, Offset{20});
  }
}

TEST(Floor, RebuildingTheCatalogsTablesStopsNoPartition) {
  Story story;
  story.cluster.create_topic("single", {3, 1});
  for (const size_t number : {1, 2, 3}) story.kill(number);
  SimBroker::Directory directory = story.cluster.broker(1).backup();
  directory.state = {};
  story.cluster.broker(1).restore(std::move(directory));

  story.start(1);
  story.wait_ms(3000);

  ASSERT_EQ(story.cluster.broker(1).shard().feature_level(), kFirstFeatureLevel);
  auto status = story.cluster.admin().broker_status(story.cluster.broker(1).config().listen);
  EXPECT_EQ(status.value().counters["replicas_leading"], 1U) << "I59: its partition is held";
}

std::vector<std::string> a_cluster_is_upgraded() {
  Upgrade story(kPrevious);
  story.run_as(kCurrent, {1});
  story.wait_ms(5000);
  story.run_as(kCurrent, {2});
  story.expect_level_after(8000, kFloorFeatureLevel, "beside an old broker");
  if (!story.cluster.violations().empty()) return story.cluster.violations();
  story.run_as(kCurrentCapped, {3});
  story.expect_level_after(8000, kFloorFeatureLevel, "while it is held");
  story.run_as(kPrevious, {3});
  story.send(0, 20);
  story.expect_level_after(8000, kFloorFeatureLevel, "after a rollback");
  story.run_as(kCurrent, {3});
  story.expect_level_after(8000, kSupportedFeatureLevel, "after the upgrade");
  story.run_as(kCurrentCapped, {3});
  story.expect_level_after(8000, kSupportedFeatureLevel, "after a late hold");
  return story.finish();
}

TEST(FeatureLevels, RiseOnlyWhenEveryBrokerSupportsAndAllowsIt) {
  tell(a_cluster_is_upgraded, Mutant::kLevelIgnoresOldBroker);
}

TEST(FeatureLevels, ABrokerBelowTheClustersLevelIsRefused) {
  tell([] {
    Upgrade story(kCurrent);
    story.cluster.broker(3).wipe();
    story.run_as(kPrevious, {3});
    story.wait_ms(5000);
    story.expect(story.refusals(1) > 0, "the old broker is not refused");
    story.expect(story.cluster.broker(3).store().replicas().empty(), "the old broker has replicas");
    story.run_as(kCurrent, {3});
    story.wait_ms(5000);
    story.cluster.expect_redundancy();
    return story.finish(false);
  });
}

}  // namespace
}  // namespace strandlog::sim
