// The rule behind /health/ready, as a table.
#include "broker/api/readiness.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

TEST(Readiness, NeedsAServingBrokerWithCurrentReplicas) {
  const struct {
    const char* state;
    uint64_t rebuilding, lagging, leaderless;
    bool was_ready;
    Readiness readiness;
  } rows[] = {{"ready", 0, 0, 0, false, Readiness::kReady},
              {"ready", 1, 1, 1, true, Readiness::kRebuilding},
              {"ready", 0, 1, 1, true, Readiness::kCatchingUp},
              {"ready", 0, 0, 1, false, Readiness::kAwaitingLeaders},
              {"ready", 0, 0, 1, true, Readiness::kReady},
              {"starting: no controller is known yet", 0, 0, 0, true, Readiness::kNotServing},
              {"this data directory is stale", 0, 0, 0, true, Readiness::kNotServing}};
  for (const auto& row : rows) {
    PartitionSurvey found;
    found.rebuilding = row.rebuilding;
    found.lagging = row.lagging;
    found.leaderless = row.leaderless;
    EXPECT_EQ(judge_readiness(phase_of_state(row.state), found, row.was_ready), row.readiness)
        << &row - rows;
  }
}

}  // namespace
}  // namespace strandlog::broker
