// What the plan of a forced recovery says about topics that the catalog's voters have lost.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/sim/unattended.h"

namespace strandlog::sim {
namespace {

/// Of four brokers, voter 3 misses the creation of "late". Then voters 1 and 2 lose their disks.
class LateTopic {
 public:
  explicit LateTopic(uint32_t level)
      : run({.brokers = 4, .configure = [level](auto& config) {
               config.max_feature_level = level;
               config.replace_after_ms = 600'000;
               config.balance.is_enabled = false;
             }}) {
    run.broker(3).kill();
    run.wait_ms(3000);
    run.create("late", 1, 3);
    run.set_traffic(false);
    run.wait_ms(3000);
    for (const size_t number : {1, 2}) run.broker(number).wipe();
    for (const size_t number : {1, 2, 3}) run.start(number);
    run.wait_ms(8000);
  }

  bool plans(const std::string& effect) {
    const auto plan = run.cluster.admin().plan_recovery(client::ArchiveUse::kRequired);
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
}

}  // namespace
}  // namespace strandlog::sim
