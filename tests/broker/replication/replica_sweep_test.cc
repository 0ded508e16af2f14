// ReplicaSweep: which replicas a pass visits.
#include "broker/replication/replica_sweep.h"

#include <gtest/gtest.h>

#include "tests/broker/broker_one.h"

namespace strandlog::broker {
namespace {

class ReplicaSweepTest : public BrokerOne {
 protected:
  static constexpr size_t kReplicas = 300;
  static constexpr Uid kOther{10};

  void SetUp() override {
    elect();
    for (size_t i = 1; i < kReplicas; ++i) make(Uid{10 * i}, {1, 2, 3});
    follow();
    ASSERT_EQ(pass().size(), kReplicas);
  }
  /// `unfinished` asks for another visit.
  std::set<Uid> pass(Uid unfinished = {}) {
    replicas_.tick();
    EXPECT_TRUE(sweep_.start(now_, 0, applied_));
    std::set<Uid> visited;
    const auto visit = [&](const Replica& one) {
      visited.insert(one.spec.uid);
      return one.spec.uid == unfinished;
    };
    while (!sweep_.step(now_, visit)) now_ = now_.plus_ms(Sweep<Uid>::kStepMs);
    return visited;
  }

  Time now_;
  Index applied_;
  ReplicaSweep sweep_{replicas_};
};

TEST_F(ReplicaSweepTest, VisitsAChangedReplicaUntilItIsFinished) {
  EXPECT_TRUE(pass().empty());
  ASSERT_TRUE(replicas_.propose(replica(), EntryKind::kData, 1, view_of("x"), 0).ok());
  follow();
  EXPECT_EQ(pass(kShared), std::set{kShared});
  EXPECT_EQ(pass(), std::set{kShared});
  EXPECT_TRUE(pass().empty());
}

TEST_F(ReplicaSweepTest, VisitsAllAfterAChangeOfTheCatalogAndAfterTheIdlePeriod) {
  applied_ = Index{1};
  EXPECT_EQ(pass().size(), kReplicas);
  EXPECT_TRUE(pass().empty());
  now_ = now_.plus_ms(sweep_.idle_period_ms());
  EXPECT_EQ(pass().size(), kReplicas);
}

TEST_F(ReplicaSweepTest, ForgetsAClosedReplica) {
  sweep_.include_all();
  EXPECT_EQ(pass(kOther).size(), kReplicas);
  replicas_.close(kOther);
  EXPECT_TRUE(pass().empty());
}

TEST_F(ReplicaSweepTest, VisitsOnlyTheReplicasOfAChangedPartition) {
  store::ReplicaSpec other = spec_;
  other.uid = Uid{7};
  other.group.bytes[15] = 99;
  store_->make(other, replica().stored->configurations.front().value);
  replicas_.open(other.uid, false);
  pass();
  EXPECT_TRUE(pass().empty());

  replicas_.note_catalog_change(other.group);

  EXPECT_EQ(pass(), std::set{other.uid});
  EXPECT_EQ(replicas_.take_reconfigured(10), std::vector{other.uid});
}

}  // namespace
}  // namespace strandlog::broker
