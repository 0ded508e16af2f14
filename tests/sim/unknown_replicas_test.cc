// What the plan of a forced recovery says about topics that the catalog's voters have lost.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/sim/unattended.h"

namespace strandlog::sim {
namespace {

/// Of four brokers, voter 3 misses the creation of "late". Then voters 1 and 2 lose their disks.
class LateTopic {
 public:
  explicit LateTopic(uint32_t level, bool stays_up = false)
      : run({.brokers = 4, .configure = [level](auto& config) {
               config.max_feature_level = level;
               config.replace_after_ms = 600'000;
               config.balance.is_enabled = false;
             }}) {
    // A crash can cost its tables the registration of broker 4.
    if (!stays_up) run.broker(3).kill();
    for (const size_t other : {1, 2, 4}) run.cut(3, other);
    run.wait_ms(3000);
    run.create("late", 1, 3);
    run.set_traffic(false);
    run.wait_ms(3000);
    for (const size_t number : {1, 2}) run.broker(number).wipe();
    run.cluster.network().heal_all();
    for (const size_t number : {1, 2, 3}) run.start(number);
    run.wait_ms(8000);
  }

  bool plans(const std::string& effect) {
    const auto plan = run.cluster.admin().plan_recovery(client::ArchiveUse::kRequired);
    EXPECT_TRUE(plan.ok()) << plan.error().text;
    return plan.ok() && std::ranges::any_of(plan->effects, [&](const auto& one) {
             return one.effect == effect && one.name == "late";
           });
  }

  Unattended run;
};

TEST(RecoveryPlans, ComeFromTheTablesOfABrokerThatDoesNotVote) {
  LateTopic story(kSupportedFeatureLevel);
  const wire::BackupRequest request{wire::BackupRequest::Action::kPlanRecovery};
  const auto error_of = [&](size_t number) {
    return story.run.cluster.port()
        .call(story.run.broker(number).config().listen, request, 5000)
        .answer.error;
  };
  EXPECT_EQ(error_of(3).value_or(wire::WireError{}).code, Code::kStale);
  EXPECT_FALSE(error_of(4).has_value());
  EXPECT_FALSE(story.plans("unused"));
}

TEST(RecoveryPlans, AskABrokerThatOnlyTheSurvivorsLogKnows) {
  EXPECT_TRUE(LateTopic(kFloorFeatureLevel).plans("unused"));
}

size_t live_replicas_of(Unattended& run, size_t number, const std::string& topic) {
  return static_cast<size_t>(
      std::ranges::count_if(run.broker(number).store().replicas(), [&](const auto& one) {
        return one.second.life == store::Life::kLive && one.second.spec.topic_name == topic;
      }));
}

TEST(UnknownReplicas, AreNamedAndKeptUntilAnOperatorDiscardsThem) {
  LateTopic story(kFloorFeatureLevel, true);
  Unattended& run = story.run;
  EXPECT_TRUE(story.plans("unused"));
  run.force_recovery();
  run.expect_always([&] { return live_replicas_of(run, 4, "late") == 1; }, "it is deleted");
  EXPECT_TRUE(run.health_says("does not know, such as late/0"));
  const auto listed = run.cluster.admin().discard_unknown_replicas("", true);
  ASSERT_TRUE(listed.ok() && listed->size() == 1);
  EXPECT_GE(listed->front().end, 12);
  EXPECT_FALSE(run.cluster.admin().discard_unknown_replicas("", false).ok()) << "below level 24";

  for (const size_t number : {1, 2, 3, 4}) {
    run.broker(number).set_feature_levels(kSupportedFeatureLevel, kSupportedFeatureLevel);
    run.broker(number).next_config().lifetimes.deleted_topic_ms = 1000;
    run.restart(number);
  }
  run.expect_soon([&] { return run.catalog().feature_level() == kSupportedFeatureLevel; }, "level");
  run.wait_ms(3000);
  const auto of_another = run.cluster.admin().discard_unknown_replicas("other", false);
  EXPECT_TRUE(of_another.ok() && of_another->empty());
  EXPECT_TRUE(run.cluster.admin().discard_unknown_replicas("late", false).ok());
  run.expect_soon([&] { return live_replicas_of(run, 4, "late") == 0; }, "it is not deleted");
  run.cluster.expect_healthy();
}

TEST(UnknownReplicas, OfAStoreThatResumesGoByThemselves) {
  Unattended run({});
  run.create("t", 1, 3);
  run.broker(3).kill();
  SimBroker::Directory original = run.broker(3).backup();
  run.replace_disk(3);
  run.expect_redundancy();
  run.broker(3).restore(std::move(original));
  run.start(3);
  run.expect_redundancy();
  run.cluster.expect_healthy();
  EXPECT_EQ(live_replicas_of(run, 3, "t"), 1U);
}

}  // namespace
}  // namespace strandlog::sim
