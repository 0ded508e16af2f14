// Reassignments: their checks, their effect on the catalog, and the moves that follow.
#include "broker/controller/reassignment.h"

#include "broker/controller/reconciler.h"
#include "tests/broker/catalog_of_four.h"

namespace strandlog::broker {
namespace {

class Reassignment : public CatalogOfFour {
 protected:
  using Action = wire::Reassignment::Action;

  void assign(const std::vector<BrokerId>& brokers) {
    apply(wire::catalog::Reassign{{{kWhere, Action::kAssign, 0, brokers}}, 1000});
  }
  void set_copies(uint32_t copies) {
    apply(wire::catalog::Reassign{{{kWhere, Action::kSetCopies, copies}}, 1000});
  }
  View view() const {
    return {[this](BrokerId id) { return id == away_ ? Presence::kAway : Presence::kAlive; },
            [](const auto&) { return false; }};
  }
  std::vector<wire::catalog::MoveReplica> planned() {
    auto moves = plan_moves(catalog_, view(), 16);
    std::erase_if(moves, [](const auto& move) { return move.where != kWhere; });
    return moves;
  }
  Code refusal(const wire::Reassignment& item) {
    return check_reassignments(catalog_, {item}).error().code;
  }

  BrokerId away_;
};

TEST_F(Reassignment, RefusesBrokersThatCannotHoldTheReplicas) {
  EXPECT_EQ(refusal({kWhere, Action::kAssign, 0, {}}), Code::kInvalidArgument);
  EXPECT_EQ(refusal({kWhere, Action::kAssign, 0, {{1}, {1}}}), Code::kInvalidArgument);
  EXPECT_EQ(refusal({kWhere, Action::kAssign, 0, {{9}}}), Code::kInvalidArgument);
  EXPECT_EQ(refusal({kWhere, Action::kSetCopies, 5}), Code::kInvalidArgument);
  EXPECT_EQ(refusal({kWhere, Action::kCancel}), Code::kConflict);
  EXPECT_EQ(refusal({{broker::orders(), 1}, Action::kHold}), Code::kNotFound);
  want(4, wire::Wanted::kDraining);
  EXPECT_EQ(refusal({kWhere, Action::kAssign, 0, {{4}}}), Code::kInvalidArgument);
}

TEST_F(Reassignment, AddsTheNewReplicaBeforeItRemovesOne) {
  assign({{4}, {1}});
  EXPECT_EQ(partition().held_until_ms, 1000);
  auto moves = planned();
  ASSERT_EQ(moves.size(), 1U);
  EXPECT_EQ(moves[0].from, Uid{6});
  EXPECT_EQ(moves[0].to.broker, BrokerId{4});
  apply(moves[0]);
  made(8, 4);
  members(10, {replica(5, 1), replica(7, 3), replica(8, 4)});
  moves = planned();
  ASSERT_EQ(moves.size(), 1U);
  EXPECT_EQ(moves[0].from, Uid{7});
  EXPECT_EQ(moves[0].to.uid, Uid{});
  apply(moves[0]);
  members(12, {replica(5, 1), replica(8, 4)});
  EXPECT_FALSE(partition().is_reassigning());
  EXPECT_EQ(partition().copies, 2U);
  EXPECT_TRUE(planned().empty());
}

TEST_F(Reassignment, WaitsForAnUnreachableTarget) {
  away_ = {4};
  assign({{4}, {1}});
  EXPECT_TRUE(planned().empty());
}

TEST_F(Reassignment, CancellingKeepsTheReplicasAndEndsTheMove) {
  assign({{4}});
  apply(planned().at(0));
  apply(wire::catalog::Reassign{{{kWhere, Action::kCancel}}, 0});
  EXPECT_FALSE(partition().move);
  EXPECT_EQ(partition().copies, 3U);
  EXPECT_TRUE(planned().empty());
}

TEST_F(Reassignment, CancellingEndsAMoveOfTheBalancerAndHoldsThePartition) {
  move(5, replica(8, 4));
  EXPECT_TRUE(check_reassignments(catalog_, {{kWhere, Action::kCancel}}).ok());
  apply(wire::catalog::Reassign{{{kWhere, Action::kCancel}}, 1000});
  EXPECT_FALSE(partition().move);
  EXPECT_EQ(partition().held_until_ms, 1000);
}

TEST_F(Reassignment, YieldsToARebuildAndResumes) {
  assign({{1}, {2}, {4}});
  apply(planned().at(0));
  EXPECT_TRUE(plan_cancels_for_rebuilds(catalog_, view()).empty());
  wiped(2, 12);
  apply(plan_cancels_for_rebuilds(catalog_, view()).at(0));
  const auto rebuild = planned().at(0);
  EXPECT_EQ(rebuild.to.broker, BrokerId{2});
  apply(rebuild);
  EXPECT_TRUE(plan_cancels_for_rebuilds(catalog_, view()).empty());
  made(rebuild.to.uid.value, 12);
  members(10, {replica(5, 1), replica(7, 3), rebuild.to});
  EXPECT_EQ(planned().at(0).to.broker, BrokerId{4});
}

TEST_F(Reassignment, CancellingHalfwayRestoresTheReplicationFactor) {
  assign({{1}});
  apply(planned().at(0));
  members(10, {replica(5, 1), replica(7, 3)});
  apply(wire::catalog::Reassign{{{kWhere, Action::kCancel}}, 0});
  EXPECT_EQ(partition().copies, 3U);
  EXPECT_EQ(planned().at(0).from, Uid{}) << "a replica is added";
}

TEST_F(Reassignment, ALowerFactorDropsTheUnreachableReplicaFirst) {
  away_ = {2};
  set_copies(1);
  EXPECT_EQ(planned().at(0).from, Uid{6});
}

TEST_F(Reassignment, NoIntactReplicaIsRemovedWhileOneThatStaysIsUnreachable) {
  away_ = {2};
  assign({{1}, {2}});
  EXPECT_TRUE(planned().empty());
}

}  // namespace
}  // namespace strandlog::broker
