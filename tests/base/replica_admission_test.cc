// Which brokers can take a replica for each purpose.
#include "base/replica_admission.h"

#include <gtest/gtest.h>

namespace strandlog {
namespace {

TEST(ReplicaAdmission, AsksMoreOfABrokerTheLessAReplicaIsNeeded) {
  using enum ReplicaPurpose;
  const auto refusal_with = [](bool TargetBroker::*fault, ReplicaPurpose purpose) {
    TargetBroker broker{.is_reachable = true, .is_active = true};
    broker.*fault = !(broker.*fault);
    return refusal_of(broker, purpose);
  };
  EXPECT_EQ(refusal_with(&TargetBroker::is_reachable, kNewPartition), ReplicaRefusal::kUnreachable);
  EXPECT_EQ(refusal_with(&TargetBroker::is_active, kNewPartition), ReplicaRefusal::kDrained);
  EXPECT_EQ(refusal_with(&TargetBroker::is_stalled, kNewPartition), ReplicaRefusal::kStalled);
  EXPECT_EQ(refusal_with(&TargetBroker::is_full, kNewPartition), ReplicaRefusal::kNone);
  EXPECT_EQ(refusal_with(&TargetBroker::is_full, kInternalLog), ReplicaRefusal::kNoRoom);
  EXPECT_EQ(refusal_with(&TargetBroker::has_refused, kInternalLog), ReplicaRefusal::kNone);
  EXPECT_EQ(refusal_with(&TargetBroker::has_refused, kMissingCopy), ReplicaRefusal::kNoRoom);
  EXPECT_EQ(refusal_with(&TargetBroker::is_crowded, kMissingCopy), ReplicaRefusal::kNone);
  EXPECT_EQ(refusal_with(&TargetBroker::is_crowded, kReplacement), ReplicaRefusal::kNoRoom);
  EXPECT_EQ(refusal_with(&TargetBroker::is_slow, kReplacement), ReplicaRefusal::kNone);
  EXPECT_EQ(refusal_with(&TargetBroker::is_slow, kImprovement), ReplicaRefusal::kSlow);
}

}  // namespace
}  // namespace strandlog
