// The plans of tiering, as tables.
#include "broker/tiering/tier_plan.h"

#include <gtest/gtest.h>

namespace strandlog::broker {
namespace {

/// Segment and object n end at index n, offset 10 n and time 1000 n, and have 100 bytes. Segments 1
/// to 4 are local, and objects 1 and 2 are remote.
class TierPlans : public testing::Test {
 protected:
  TierPlans() {
    store::RemoteLog remote{.catalog_index = {7}};
    for (uint64_t n = 1; n <= 4; ++n) {
      const auto time_ms = static_cast<int64_t>(1000 * n);
      pieces_.push_back({{{n}, {1}, {10 * n}, 0, time_ms}, 100});
      if (n <= 2)
        remote.nodes.push_back(
            {.begin = remote.end(), .end = {{10 * n}, 100 * n}, .appended_ms = time_ms});
    }
    remote.first = remote.nodes.front();
    log_.start.remote = std::make_shared<const store::RemoteLog>(remote);
    log_.configurations.emplace_back();
    log_.bytes = 400;
  }

  store::ReplicaState log_;
  std::vector<store::LogPiece> pieces_;
  TierInput input_{
      .log = log_, .pieces = pieces_, .stable = {4}, .settings = {true, true}, .now_ms = 5000};
};

TEST_F(TierPlans, EvictsOnlyWhatIsRemoteAndWanted) {
  const struct {
    uint64_t evicts_to, remote_end, max_bytes, start;
  } rows[] = {{4, 40, 999, 40}, {4, 39, 999, 30}, {4, 9, 999, 0}, {2, 40, 999, 20},
              {0, 40, 999, 0},  {4, 40, 200, 20}, {4, 40, 0, 10}};
  for (const auto& row : rows) {
    const auto start =
        plan_eviction(log_, pieces_, {row.evicts_to}, {row.remote_end}, row.max_bytes);
    EXPECT_EQ(start ? start->offset.value : 0, row.start) << &row - rows;
  }
  log_.configurations.front().index = Index{3};
  EXPECT_FALSE(plan_eviction(log_, pieces_, {2}, {40}, 999));
  log_.prefix = std::make_shared<const store::CompactedPrefix>();
  EXPECT_FALSE(plan_eviction(log_, pieces_, {4}, {40}, 999));
}

TEST_F(TierPlans, CopiesEndedSegmentsAndWhatTheEvictionAwaits) {
  const struct {
    int64_t local_ms;
    uint64_t stable;
    bool is_over_budget, copies;
    uint64_t evicts_to, min_end;
  } rows[] = {{-1, 4, false, true, 0, 30}, {-1, 2, false, true, 0, 0}, {0, 4, false, true, 4, 21},
              {0, 2, false, true, 2, 0},   {0, 4, false, false, 4, 0}, {-1, 4, true, true, 1, 30}};
  for (const auto& row : rows) {
    input_.settings = {true, row.copies, false, row.local_ms};
    input_.stable = {row.stable};
    input_.is_over_budget = row.is_over_budget;
    const TierPlan plan = plan_tier_step(input_);
    EXPECT_EQ(plan.evicts_to.value, row.evicts_to) << &row - rows;
    EXPECT_EQ(plan.copy ? plan.copy->min_end.value : 0, row.min_end) << &row - rows;
  }
}

TEST_F(TierPlans, ExpiresWholeObjectsBeyondTheRetention) {
  const struct {
    int64_t ms, bytes, retained;
  } rows[] = {{-1, -1, 2}, {4000, -1, 2}, {3999, -1, 1}, {0, -1, 0}, {-1, 101, 2}, {-1, 100, 1}};
  for (const auto& row : rows) {
    input_.retention_ms = row.ms;
    input_.retention_bytes = row.bytes;
    const auto expiry = plan_tier_step(input_).expiry;
    const auto stays = [&](const store::RemoteNode& node) {
      return !expiry || expiry->retains(node);
    };
    EXPECT_EQ(std::ranges::count_if(log_.start.remote->nodes, stays), row.retained) << &row - rows;
  }
  input_.may_expire = false;
  EXPECT_FALSE(plan_tier_step(input_).expiry);
}

TEST_F(TierPlans, DropsTheRemoteLogOnlyIfACurrentCatalogSaysSo) {
  const struct {
    uint64_t applied;
    bool is_enabled, deletes_on_disable, drops;
  } rows[] = {{7, false, true, true},
              {6, false, true, false},
              {7, true, true, false},
              {7, false, false, false}};
  for (const auto& row : rows) {
    input_.settings = {row.is_enabled, false, row.deletes_on_disable};
    input_.catalog_applied = {row.applied};
    EXPECT_EQ(plan_tier_step(input_).drops_remote, row.drops) << &row - rows;
  }
}

}  // namespace
}  // namespace strandlog::broker
