// Which replicas should move: lost ones, the most endangered first, where there is a majority.
#include "broker/controller/reconciler.h"

#include <algorithm>

#include "broker/controller/store_needs.h"
#include "tests/broker/catalog_of_four.h"

namespace strandlog::broker {
namespace {

class ReconcilerTest : public CatalogOfFour {
 protected:
  std::vector<wire::catalog::MoveReplica> plan(size_t most = 10) {
    return plan_moves(catalog_, view(), most);
  }
  View view() {
    auto presence = [this](BrokerId id) {
      if (gone_.contains(id)) return Presence::kGone;
      return dead_.contains(id) ? Presence::kAway : Presence::kAlive;
    };
    auto is_faulty = [this](const auto& replica) { return faulty_.contains(replica.uid); };
    View view{presence, is_faulty};
    view.has_room = [this](BrokerId id) { return !full_.contains(id); };
    view.is_crowded = [this](BrokerId id) { return full_.contains(id) || crowded_.contains(id); };
    view.gave_up = [this](BrokerId id) { return gave_up_.contains(id); };
    return view;
  }
  // Another topic on these brokers.
  wire::TopicPartition another_on(const std::vector<uint8_t>& brokers, uint8_t number = 1) {
    const uint64_t kNext = kCreation + number;
    TopicId id;
    id.bytes[0] = static_cast<uint8_t>(1 + number);
    wire::catalog::CreateTopic create{id, std::string(number, 'b'), {}, {{{}, kNext, {}}}, 0};
    for (uint8_t n : brokers) create.partitions[0].replicas.push_back(replica(10u * number + n, n));
    apply(create);
    for (uint8_t n : brokers) {
      apply(wire::catalog::ReplicaCreated{Uid{10u * number + n}, store_number(n), kNext});
    }
    return {id, 0};
  }
  std::set<BrokerId> dead_, gone_, full_, crowded_, gave_up_;
  std::set<Uid> faulty_;
};

TEST_F(ReconcilerTest, WhatIsWholeStaysAsItIs) { EXPECT_TRUE(plan().empty()); }

TEST_F(ReconcilerTest, OneReplicaGetsTwoMoreTogetherOrNone) {
  apply(wire::catalog::SetFeatureLevel{kLevelSalvage});
  const wire::TopicPartition single = another_on({1});
  apply(wire::catalog::Reassign{{{single, wire::Reassignment::Action::kSetCopies, 3}}, 0});
  full_ = {BrokerId{3}, BrokerId{4}};
  EXPECT_TRUE(plan().empty());

  full_ = {BrokerId{3}};
  const auto moves = plan();
  ASSERT_EQ(moves.size(), 1U);
  apply(moves[0]);
  const auto learners = catalog_.partition(single)->move.value_or(CatalogMove{}).learners();
  ASSERT_EQ(learners.size(), 2U);
  EXPECT_EQ((std::set{learners[0].broker, learners[1].broker}),
            (std::set{BrokerId{2}, BrokerId{4}}));

  apply(wire::catalog::CancelMove{single, moves[0].creation, learners[1].uid});
  for (const auto& learner : learners) EXPECT_TRUE(catalog_.is_doomed(single.topic, learner.uid));
}

TEST_F(ReconcilerTest, TheLastOfThreeReplicasTakesAnySecondOne) {
  apply(wire::catalog::SetFeatureLevel{kLevelSalvage});
  members(9, {replica(5, 1)});
  full_ = {BrokerId{3}, BrokerId{4}};
  const auto moves = plan();
  ASSERT_EQ(moves.size(), 1U);
  EXPECT_EQ(moves[0].to.broker, BrokerId{2});
}

TEST_F(ReconcilerTest, ReassignmentsLeavePlacesForRebuilds) {
  for (uint8_t number = 1; number <= 4; ++number) {
    apply(wire::catalog::Reassign{
        {{another_on({1}, number), wire::Reassignment::Action::kAssign, 0, {BrokerId{4}}}}, 1000});
  }
  for (const auto& move : plan(4)) apply(move);
  gone_ = {BrokerId{2}};

  EXPECT_EQ(std::ranges::count(plan(4), kWhere, &wire::catalog::MoveReplica::where), 1);
}

TEST_F(ReconcilerTest, ADestroyedVoterWhoseBrokerHasAnotherIsRebuiltElsewhere) {
  members(9, {replica(5, 1), replica(6, 2), replica(20, 2)});

  const auto moves = plan();

  ASSERT_EQ(moves.size(), 1U);
  EXPECT_EQ(moves[0].from, Uid{20});
  apply(moves[0]);
  EXPECT_TRUE(coming()) << "the catalog allows one replica per store";
}

TEST_F(ReconcilerTest, ABrokerThatIsAwayIsNotLost) {
  dead_ = {BrokerId{3}};

  EXPECT_TRUE(plan().empty());
}

TEST_F(ReconcilerTest, OneThatIsOutOfServiceIsReplacedWhereItIs) {
  faulty_ = {Uid{6}};

  std::vector<wire::catalog::MoveReplica> moves = plan();

  ASSERT_EQ(moves.size(), 1u);
  EXPECT_EQ(moves[0].where, kWhere);
  EXPECT_EQ(moves[0].from, Uid{6});
  EXPECT_EQ(moves[0].to, replica(8, 2));
}

TEST_F(ReconcilerTest, SmallReplicasShareAPlace) {
  another_on({1, 2, 3});
  faulty_ = {Uid{6}, Uid{12}};
  View seen = view();
  const auto moves = plan_moves(catalog_, seen, 1);
  ASSERT_EQ(moves.size(), 1u);

  seen.is_small = [](const auto&) { return true; };

  EXPECT_EQ(plan_moves(catalog_, seen, 1).size(), 2u);
  apply(moves[0]);
  EXPECT_EQ(plan_moves(catalog_, seen, 1).size(), 1u);
  EXPECT_TRUE(plan(1).empty());
}

TEST_F(ReconcilerTest, APlanInStepsReachesEveryPartitionAndStartsAgain) {
  const wire::TopicPartition other = another_on({1, 2, 3});
  faulty_ = {Uid{6}, Uid{12}};
  PlanCursor cursor{.step = 1};

  for (const wire::TopicPartition& expected : {kWhere, other, kWhere}) {
    const auto moves = plan_next_moves(catalog_, view(), 10, cursor);
    ASSERT_EQ(moves.size(), 1u);
    EXPECT_EQ(moves[0].where, expected);
  }
}

TEST_F(ReconcilerTest, OneThatCannotReadAllItHasIsReplacedAndCountsMeanwhile) {
  auto presence = [this](BrokerId id) {
    return dead_.contains(id) ? Presence::kAway : Presence::kAlive;
  };
  auto nothing = [](const auto&) { return false; };
  auto is_damaged = [](const auto& replica) { return replica.uid == Uid{6}; };
  dead_ = {BrokerId{3}};

  auto moves = plan_moves(catalog_, {presence, nothing, is_damaged}, 10);

  ASSERT_EQ(moves.size(), 1u);
  EXPECT_EQ(moves[0].from, Uid{6});
  EXPECT_EQ(moves[0].to, replica(8, 2));
}

TEST_F(ReconcilerTest, OneThatIsOutOfServiceCountsForNoMajority) {
  faulty_ = {Uid{6}};
  dead_ = {BrokerId{3}};

  EXPECT_TRUE(plan().empty()) << "one of three is left";
}

TEST_F(ReconcilerTest, WhatIsOutOfServiceOnASilentBrokerWaitsForIt) {
  faulty_ = {Uid{6}};
  dead_ = {BrokerId{2}};

  EXPECT_TRUE(plan().empty());
}

TEST_F(ReconcilerTest, WhatWasOnABrokerThatIsGoneComesToOneThatHasNoneOfIt) {
  gone_ = {BrokerId{3}};

  std::vector<wire::catalog::MoveReplica> moves = plan();

  ASSERT_EQ(moves.size(), 1u) << "nobody is left for the catalog's";
  EXPECT_EQ(moves[0].where, kWhere);
  EXPECT_EQ(moves[0].from, Uid{7});
  EXPECT_EQ(moves[0].to, replica(8, 4));
}

TEST_F(ReconcilerTest, NothingComesToABrokerWhoseDiskIsFull) {
  gone_ = {BrokerId{1}};
  ASSERT_EQ(plan().size(), 1u);

  full_ = {plan()[0].to.broker};

  EXPECT_TRUE(plan().empty()) << "no other has none of it";
}

TEST_F(ReconcilerTest, ABrokerNearItsBudgetIsGivenTheClustersOwnLogsAlone) {
  apply(wire::catalog::RegisterBroker{{BrokerId{5}, store_number(5), "", ""}, BootEpoch{1}});
  gone_ = {BrokerId{3}};
  ASSERT_EQ(plan().size(), 2u);

  for (auto* reason : {&crowded_, &gave_up_}) {
    *reason = {BrokerId{4}, BrokerId{5}};
    auto moves = plan();
    ASSERT_EQ(moves.size(), 1u);
    EXPECT_EQ(moves[0].where, kCatalogPartition);
    reason->clear();
  }
}

TEST_F(ReconcilerTest, OneNewcomerAtATimeIsGivenUpWhereThereIsNoRoom) {
  wire::TopicPartition other = another_on({1, 2, 3});
  gone_ = {BrokerId{3}};
  for (const auto& move : plan()) {
    apply(move);
    const uint64_t creation = catalog_.partition(move.where)->creation;
    apply(wire::catalog::ReplicaCreated{move.to.uid, move.to.store, creation});
  }
  EXPECT_TRUE(plan_retreats(catalog_, view()).empty());

  crowded_ = {BrokerId{4}};
  auto retreats = plan_retreats(catalog_, view());

  ASSERT_EQ(retreats.size(), 1u);
  EXPECT_EQ(retreats[0].where, other) << "it began last";
  apply(retreats[0]);
  EXPECT_TRUE(plan_retreats(catalog_, view()).empty()) << "it has not left yet";

  dead_ = {BrokerId{1}, BrokerId{2}};  // who would have to agree to that
  retreats = plan_retreats(catalog_, view());

  ASSERT_EQ(retreats.size(), 1u) << "it cannot leave: the next one goes";
  EXPECT_EQ(retreats[0].where, kWhere);
}

TEST_F(ReconcilerTest, OneThatIsDamagedIsMendedWhereItsDiskTakesTwo) {
  faulty_ = {Uid{6}};
  crowded_ = {BrokerId{2}};
  ASSERT_EQ(plan().size(), 1u) << "it counts once for the budget";
  full_ = {BrokerId{2}};
  EXPECT_TRUE(plan().empty());

  full_ = {};
  apply(plan()[0]);
  full_ = {BrokerId{2}};

  EXPECT_EQ(plan_retreats(catalog_, view()).size(), 1u);
}

TEST_F(ReconcilerTest, ACopyThatThereNeverWasComesToABrokerNearItsBudget) {
  members(20, {replica(5, 1), replica(6, 2)});
  crowded_ = {BrokerId{3}, BrokerId{4}};

  auto moves = plan();
  ASSERT_EQ(moves.size(), 1u);
  EXPECT_EQ(moves[0].from, Uid{});
  apply(moves[0]);

  EXPECT_TRUE(plan_retreats(catalog_, view()).empty());
}

TEST_F(ReconcilerTest, WhatABrokerHadBeforeItWasWipedIsNotGivenUp) {
  wiped(3, 33);
  for (const auto& move : plan()) apply(move);

  full_ = {BrokerId{3}};

  EXPECT_TRUE(plan_retreats(catalog_, view()).empty());
}

TEST_F(ReconcilerTest, ItComesToTheBrokerWithTheFewestReplicas) {
  apply(wire::catalog::RegisterBroker{{BrokerId{5}, store_number(5), "", ""}, BootEpoch{1}});
  another_on({1, 2, 4});
  gone_ = {BrokerId{3}};

  std::vector<wire::catalog::MoveReplica> moves = plan();

  ASSERT_EQ(moves.size(), 2u);
  EXPECT_EQ(moves[0].where, kCatalogPartition);
  EXPECT_EQ(moves[0].to.broker, BrokerId{5});
  EXPECT_EQ(moves[1].where, kWhere);
  EXPECT_EQ(moves[1].to.broker, BrokerId{5}) << "4 has one already";
}

TEST_F(ReconcilerTest, WhatABrokerThatIsToLeaveHasGoesToOthersWhileItLives) {
  want(3, wire::Wanted::kLeaving);

  std::vector<wire::catalog::MoveReplica> moves = plan();

  ASSERT_EQ(moves.size(), 2u);
  EXPECT_EQ(moves[0].where, kCatalogPartition) << "which votes everywhere: one voter less";
  EXPECT_EQ(moves[0].from, Uid{3});
  EXPECT_EQ(moves[0].to, wire::CatalogReplica{});
  EXPECT_EQ(moves[1].from, Uid{7});
  EXPECT_EQ(moves[1].to, replica(8, 4));
}

TEST_F(ReconcilerTest, ABrokerThatIsToLeaveCountsAsHealthyUntilThen) {
  want(3, wire::Wanted::kLeaving);
  dead_ = {BrokerId{2}};

  EXPECT_EQ(plan().size(), 2u) << "two of three are there";
}

TEST_F(ReconcilerTest, WhatWasLostOnABrokerThatIsToLeaveComesElsewhere) {
  wiped(3, 33);
  want(3, wire::Wanted::kLeaving);

  std::vector<wire::catalog::MoveReplica> moves = plan();

  ASSERT_EQ(moves.size(), 2u);
  EXPECT_EQ(moves[1].to, replica(8, 4));
}

TEST_F(ReconcilerTest, ABrokerThatIsDrainedKeepsWhatItHasAndGetsNothing) {
  want(3, wire::Wanted::kDraining);
  EXPECT_TRUE(plan().empty());

  want(3, wire::Wanted::kLeaving);
  want(4, wire::Wanted::kDraining);

  std::vector<wire::catalog::MoveReplica> moves = plan();
  ASSERT_EQ(moves.size(), 1u) << "nobody is left for the topic's";
  EXPECT_EQ(moves[0].where, kCatalogPartition);
}

// With as many voters as brokers stay, the one that leaves is replaced, now or later.
TEST_F(ReconcilerTest, TheCatalogsGroupGetsNoSmallerThanItHasTo) {
  wiped(5, 5);
  want(3, wire::Wanted::kLeaving);
  dead_ = {BrokerId{5}};
  for (const auto& move : plan()) EXPECT_NE(move.where, kCatalogPartition);

  dead_ = {};

  EXPECT_EQ(plan()[0].to.broker, BrokerId{5});
}

TEST_F(ReconcilerTest, AnotherDiskOfABrokerThatIsGoneIsNotWaitedFor) {
  wiped(3, 33);
  gone_ = {BrokerId{3}};

  std::vector<wire::catalog::MoveReplica> moves = plan();

  ASSERT_EQ(moves.size(), 1u);
  EXPECT_EQ(moves[0].to.broker, BrokerId{4});
}

TEST_F(ReconcilerTest, ALostReplicaIsReplacedByAFreshOneOnTheSameBroker) {
  wiped(3, 33);

  std::vector<wire::catalog::MoveReplica> moves = plan();

  ASSERT_EQ(moves.size(), 2u);  // of the catalog and of the topic
  EXPECT_EQ(moves[0].where, kCatalogPartition);
  EXPECT_EQ(moves[0].from, Uid{3});
  EXPECT_EQ(moves[0].to, replica(8, 3, 33));
  EXPECT_EQ(moves[1].where, kWhere);
  EXPECT_EQ(moves[1].from, Uid{7});
  EXPECT_EQ(moves[1].to, replica(9, 3, 33));
}

// Its move had been given up, and it was destroyed, when a leader that lagged gave it a vote.
TEST_F(ReconcilerTest, AVoterThatWasNeverMadeIsReplacedWhereItIs) {
  members(20, {replica(5, 1), replica(6, 2), replica(9, 4)});

  std::vector<wire::catalog::MoveReplica> moves = plan();

  ASSERT_EQ(moves.size(), 1u);
  EXPECT_EQ(moves[0].from, Uid{9});
  EXPECT_EQ(moves[0].to.broker, BrokerId{4});
}

TEST_F(ReconcilerTest, WhatIsOnTheMoveIsLeftAloneUntilItsStoreIsLostToo) {
  wiped(3, 33);
  for (const auto& move : plan()) apply(move);
  EXPECT_TRUE(plan().empty());

  wiped(3, 34);

  EXPECT_EQ(plan(2).size(), 2u) << "moves that cannot end hold nobody up";
}

TEST_F(ReconcilerTest, NobodyCanBeTakenInWithoutAMajority) {
  wiped(2, 22);
  wiped(3, 33);

  for (const auto& move : plan()) EXPECT_NE(move.where, kWhere);
}

TEST_F(ReconcilerTest, MovesInGroupsWithoutAMajorityHoldNobodyUp) {
  wire::TopicPartition led = another_on({1, 3, 4});
  wiped(3, 33);
  for (const auto& move : plan(2)) apply(move);
  ASSERT_TRUE(plan(2).empty()) << "two are under way";

  dead_ = {BrokerId{2}};

  std::vector<wire::catalog::MoveReplica> moves = plan(2);
  ASSERT_EQ(moves.size(), 1u);
  EXPECT_EQ(moves[0].where, led);
}

TEST_F(ReconcilerTest, OneThatNobodyCanTakeHoldsUpNoOther) {
  apply(wire::catalog::RegisterBroker{{BrokerId{5}, store_number(5), "", ""}, BootEpoch{1}});
  wire::TopicPartition everywhere = another_on({1, 2, 3, 4, 5});
  wiped(5, 55);
  gone_ = {BrokerId{5}};
  faulty_ = {Uid{12}};

  std::vector<wire::catalog::MoveReplica> moves = plan();

  ASSERT_EQ(moves.size(), 1u);
  EXPECT_EQ(moves[0].where, everywhere);
  EXPECT_EQ(moves[0].from, Uid{12});
}

TEST_F(ReconcilerTest, TheCatalogsGroupDoesNotShrinkToWhoHasNoMajority) {
  std::vector<wire::CatalogReplica> voters{replica(1, 1), replica(2, 2), replica(3, 3)};
  apply(wire::GroupMembers{kCatalogPartition, 0, Index{5}, voters});
  want(4, wire::Wanted::kLeaving);
  want(2, wire::Wanted::kLeaving);
  auto shrinks = [this] {
    std::vector<wire::catalog::MoveReplica> moves = plan();
    return std::any_of(moves.begin(), moves.end(), [](const auto& move) {
      return move.where == kCatalogPartition && move.to.uid == Uid{};
    });
  };
  EXPECT_TRUE(shrinks());
  dead_ = {BrokerId{3}};
  EXPECT_FALSE(shrinks()) << "1 and 3 would be left, and 3 is silent";
}

TEST_F(ReconcilerTest, AStoreCanBeSparedWhereTheOthersAreAMajority) {
  auto can_spare = [&](uint8_t broker) {
    auto presence = [this](BrokerId id) {
      return dead_.contains(id) ? Presence::kAway : Presence::kAlive;
    };
    auto is_faulty = [this](const auto& replica) { return faulty_.contains(replica.uid); };
    return broker::can_spare(catalog_, {presence, is_faulty}, store_number(broker));
  };
  dead_ = {BrokerId{3}};
  EXPECT_TRUE(can_spare(3));

  faulty_ = {Uid{6}};
  EXPECT_FALSE(can_spare(3)) << "of the topic's replicas one is well";
  EXPECT_TRUE(can_spare(4)) << "it has none";
}

TEST_F(ReconcilerTest, APartitionThatWentOnWithOneCopyGetsTheOthersBack) {
  wiped(2, 22);
  wiped(3, 33);
  members(20, {replica(5, 1)});

  std::vector<wire::catalog::MoveReplica> moves = plan();

  auto ours = std::find_if(moves.begin(), moves.end(),
                           [](const auto& move) { return move.where == kWhere; });
  ASSERT_NE(ours, moves.end());
  EXPECT_EQ(ours->from, Uid{});
  EXPECT_NE(ours->to.broker, BrokerId{1});
}

TEST_F(ReconcilerTest, ABrokerIsGivenNoMoreAtATimeThanTheBound) {
  another_on({1, 2, 4});
  wiped(3, 33);
  wiped(4, 44);

  std::vector<wire::catalog::MoveReplica> moves = plan(1);

  ASSERT_EQ(moves.size(), 2u);
  EXPECT_NE(moves[0].to.broker, moves[1].to.broker);
  EXPECT_NE(moves[0].to.uid, moves[1].to.uid);
}

TEST_F(ReconcilerTest, TheMostEndangeredComesFirst) {
  wiped(5, 5);
  apply(wire::catalog::MoveReplica{kCatalogPartition, 0, Uid{}, replica(50, 5)});
  apply(wire::catalog::ReplicaCreated{Uid{50}, store_number(5), 0});
  apply(wire::GroupMembers{
      kCatalogPartition,
      0,
      Index{9},
      {replica(1, 1), replica(2, 2), replica(3, 3), replica(4, 4), replica(50, 5)}});

  wiped(3, 33);  // the catalog's group can lose another one, the topic's cannot

  EXPECT_EQ(plan(1)[0].where, kWhere);
}

// Founded by one broker, which others have joined.
TEST(Reconciler, TheCatalogsGroupGrowsWithTheCluster) {
  Catalog catalog;
  auto apply = [&](const wire::catalog::Command& command) {
    catalog.apply(catalog.applied().plus(1), command);
  };
  auto none = [](const wire::CatalogReplica&) { return false; };
  auto everybody = [](BrokerId) { return Presence::kAlive; };
  wire::FoundingDocument document;
  document.founders.push_back({{BrokerId{1}, store_number(1), "", ""}, Uid{1}});
  apply(wire::catalog::Found{document});
  apply(wire::catalog::RegisterBroker{{BrokerId{2}, store_number(2), "", ""}, BootEpoch{1}});
  EXPECT_TRUE(plan_moves(catalog, {everybody, none}, 10).empty()) << "two are no better than one";

  apply(wire::catalog::RegisterBroker{{BrokerId{3}, store_number(3), "", ""}, BootEpoch{1}});
  auto without_three = [](BrokerId id) {
    return id == BrokerId{3} ? Presence::kAway : Presence::kAlive;
  };
  EXPECT_TRUE(plan_moves(catalog, {without_three, none}, 10).empty()) << "it would stay at two";

  auto moves = plan_moves(catalog, {everybody, none}, 10);
  ASSERT_EQ(moves.size(), 1u);
  EXPECT_EQ(moves[0].from, Uid{});
  EXPECT_EQ(moves[0].to.broker, BrokerId{2});
}

}  // namespace
}  // namespace strandlog::broker
