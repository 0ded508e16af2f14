// The catalog's voters and the topics' replicas follow the brokers that there are.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/sim/unattended.h"

namespace strandlog::sim {
namespace {

using Brokers = std::vector<size_t>;

TEST(CatalogVoters, SpreadOverRacksAndOutliveAZoneAndThenADisk) {
  Unattended run({.brokers = 9, .racks = "aaabbbccc"});
  run.create("t", 6, 3);
  run.expect_redundancy();
  for (const size_t number : {1, 2, 3}) run.broker(number).kill();
  run.wait_ms(2000);
  run.expect_redundancy();
  run.replace_disk(run.holders("")[0]);
  run.expect_redundancy();
  for (const size_t number : {1, 2, 3}) run.start(number);
  run.expect_redundancy();
  run.expect_no_loss();
}

TEST(CatalogVoters, StayInOneRackWithoutTheBalancerAndHealthSaysSo) {
  Unattended run({.brokers = 6, .racks = "aaabbc", .configure = [](auto& config) {
                    config.balance.is_enabled = false;
                  }});
  run.expect_always([&] { return run.holders("") == Brokers{1, 2, 3, 4, 5}; }, "a voter moved");
  run.expect(run.health_says("no majority without rack a: move a voter"), "health is silent");
}

size_t racks_of(Unattended& run, uint32_t partition) {
  std::set<size_t> racks;
  for (const size_t holder : run.holders("t", partition)) racks.insert((holder - 1) / 2);
  return racks.size();
}

TEST(Racks, AreUsedAgainWhenAZoneReturnsAlthoughTheBalancerIsOff) {
  Unattended run({.brokers = 6, .racks = "aabbcc", .configure = [](auto& config) {
                    config.balance.is_enabled = false;
                  }});
  run.create("t", 2, 3);
  for (const size_t number : {5, 6}) run.broker(number).kill();
  run.expect_soon([&] { return racks_of(run, 0) == 2 && racks_of(run, 1) == 2; }, "no rebuild");
  for (const size_t number : {5, 6}) run.start(number);
  run.expect_soon([&] { return racks_of(run, 0) == 3 && racks_of(run, 1) == 3; },
                  "a repair has weakened a placement for good");
  run.expect_no_loss();
}

TEST(Racks, ThatAnOperatorHasChosenStayAndHealthNamesThem) {
  Unattended run({.brokers = 6, .racks = "aabbcc", .configure = [](auto& config) {
                    config.balance.is_enabled = false;
                    config.balance.hold_ms = 1000;
                  }});
  run.create("t", 1, 3);
  const Brokers before = run.holders("t");
  const auto from = static_cast<int32_t>(before.back());
  ASSERT_TRUE(
      run.cluster.admin().move_replica("t", 0, from, before.front() == 1 ? 2 : 1, false).ok());
  run.expect_soon([&] { return racks_of(run, 0) == 2; }, "the replica does not move");
  run.expect_always([&] { return racks_of(run, 0) == 2; }, "a repair has undone a manual move");
  run.expect(run.health_says("such as t/0 in rack a"), "health is silent");
}

TEST(CatalogVoters, TwoRacksAreNoFault) {
  Unattended run({.brokers = 6, .racks = "aaabbb"});
  run.cluster.expect_healthy();
}

TEST(CatalogVoters, ShrinkToThreeAndNoFurther) {
  Unattended run({.brokers = 5});
  run.broker(5).kill();
  run.expect_redundancy();
  run.expect(run.holders("").size() == 3 && run.repairs("catalog-voters") == 2, "not two steps");
  run.broker(4).kill();
  run.broker(run.holders("")[2]).kill();
  run.expect_always([&] { return run.holders("").size() == 3; }, "one of three voters has gone");
  for (const size_t number : {3, 4, 5}) run.start(number);
  run.expect_redundancy();
}

TEST(CatalogVoters, TheControllerStaysWhenTheyShrink) {
  Unattended run({.brokers = 5});
  for (size_t leader = run.leader(""); leader != 5; leader = run.leader("")) {
    run.broker(leader).kill();
    run.start(leader);
    run.expect_redundancy();
  }

  run.broker(1).kill();
  run.expect_redundancy();

  EXPECT_EQ(run.holders("").size(), 3U);
  EXPECT_EQ(run.leader(""), 5U);
}

TEST(CatalogVoters, StayWhileABrokerIsOnlyAway) {
  Unattended run(
      {.brokers = 5, .configure = [](auto& config) { config.replace_after_ms = 600'000; }});
  run.broker(5).kill();
  run.expect_always([&] { return run.holders("").size() == 5; }, "a voter has gone too early");
}

TEST(CatalogVoters, ADeadOneIsReplacedIfThereIsASpare) {
  Unattended run({.brokers = 6});
  run.broker(5).kill();
  run.expect_always([&] { return run.holders("").size() == 5; }, "a voter has gone for nobody");
  run.expect(run.holders("") == Brokers{1, 2, 3, 4, 6}, "the spare does not vote");
}

/// A broker that has replicas of "t", and is not the controller.
size_t some_holder(Unattended& run) {
  const Brokers holders = run.holders("t");
  return holders.front() == run.leader("") ? holders.back() : holders.front();
}

TEST(Absences, OfACrashLoopAddUp) {
  Unattended run({.brokers = 4});
  run.create("t", 1, 3);
  const size_t crashing = some_holder(run);
  for (int crashes = 0; crashes < 5; ++crashes) {
    run.broker(crashing).kill();
    run.wait_ms(Unattended::kReplaceAfterMs / 2);
    run.start(crashing);
    run.wait_ms(3000);
  }
  run.expect(std::ranges::count(run.holders("t"), crashing) == 0, "a crash loop is not replaced");
  run.expect(run.health_says("add up to replace.after"), "health passes between the crashes");
  run.create("new", 1, 3);
  run.expect(std::ranges::count(run.holders("new"), crashing) == 0, "it gets a new partition");
  run.expect_no_loss();
  run.cluster.expect_healthy();
}

TEST(Absences, KeepARepairFromUsingTheOnlyBrokerOfARack) {
  Unattended run({.brokers = 4, .racks = "aabc"});
  run.expect_redundancy();
  for (int crashes = 0; crashes < 6; ++crashes) {
    run.broker(4).kill();
    run.wait_ms(Unattended::kReplaceAfterMs / 2);
    run.start(4);
    run.wait_ms(3000);
  }
  run.expect_always([&] { return run.holders("") == Brokers{1, 2, 3}; }, "a vote has returned");
  run.expect_redundancy();
}

TEST(Absences, OfOccasionalRestartsAreForgotten) {
  Unattended run(
      {.brokers = 4, .configure = [](auto& config) { config.balance.is_enabled = false; }});
  run.create("t", 1, 3);
  const Brokers before = run.holders("t");
  const size_t restarting = some_holder(run);
  for (int restarts = 0; restarts < 5; ++restarts) {
    run.broker(restarting).kill();
    run.wait_ms(4000);
    run.start(restarting);
    run.wait_ms(50'000);
  }
  run.expect(run.holders("t") == before, "restarts have cost a replica");
}

TEST(Absences, OfADrainedBrokerCostItsReplicasOnlyAfterTheStatedTime) {
  Unattended run({.brokers = 4, .configure = [](auto& config) {
                    config.replace_drained_after_ms = 2 * Unattended::kStaysManualMs;
                  }});
  run.create("t", 1, 3);
  const Brokers before = run.holders("t");
  const size_t drained = some_holder(run);
  ASSERT_TRUE(
      run.cluster.admin().want_broker(static_cast<int32_t>(drained), wire::Wanted::kDraining).ok());
  run.wait_ms(3000);
  run.broker(drained).kill();
  run.expect_always([&] { return run.holders("t") == before; }, "maintenance has emptied a broker");
  run.expect_redundancy();
}

TEST(Retirement, ChangesOnlyWhatARestartWaitsFor) {
  Unattended run({.brokers = 3, .spares = 1, .configure = [](auto& config) {
                    config.max_feature_level = kFloorFeatureLevel;
                  }});
  run.create("t", 3, 3);
  run.broker(3).kill();
  run.wait_ms(5000);
  run.expect(run.health_says("broker 3 at", 1), "a broker with replicas has retired");
  run.start(4);
  run.expect_soon([&] { return run.cluster.health_reasons(1).empty(); }, "it blocks a restart");
  run.expect(run.health_says("broker 3 at"), "health hides a dead broker");
  for (const size_t number : {1, 2, 4}) {
    run.broker(number).set_feature_levels(kSupportedFeatureLevel, kSupportedFeatureLevel);
    run.restart(number);
    run.expect_soon([&] { return run.cluster.health_reasons(1).empty(); }, "it blocks a restart");
  }
  run.expect_always([&] { return run.catalog().feature_level() == kFloorFeatureLevel; },
                    "the feature level has left a retired broker behind");
  run.expect_no_loss();
}

TEST(Retirement, AForcedRecoveryStillAsksTheRetiredBroker) {
  Unattended run({.brokers = 4});
  run.broker(4).kill();
  run.wait_ms(5000);
  for (const size_t number : {1, 2}) run.replace_disk(number);
  run.wait_ms(15'000);
  const client::Reply reply =
      run.cluster.port().call(run.broker(3).config().listen, wire::WriteOffRequest{{}, true}, 5000);
  run.expect(reply.answer.error && reply.answer.error->text.starts_with("broker 4 is unreachable"),
             "the recovery does not wait for a broker that may have voted");
  run.start(4);
  run.force_recovery();
  run.expect_redundancy();
}

TEST(Growth, GoesFromOneReplicaStraightToThree) {
  Unattended run({.brokers = 1, .spares = 2});
  run.create("default", 4, 0);
  run.create("chosen", 1, 1);
  run.start(2);
  run.expect_always([&] { return run.partition("default").copies == 1; }, "it has two replicas");
  run.start(3);
  run.expect_redundancy();
  run.expect(run.holders("chosen").size() == 1, "a chosen factor has changed");
  run.expect(run.catalog().topic_named("default")->wanted_replicas == 0, "the wish stays");
  run.expect_no_loss();
}

void copy_slowly(broker::BrokerConfig& config) {
  config.restore_bytes_per_second = 20'000;
  config.settled_append_bytes = 5000;
}

void expect_growth_without_a_joiner(Unattended& run, size_t dying) {
  run.expect_soon([&] { return run.partition("t").move.has_value(); }, "it does not grow");
  run.wait_ms(1000);
  run.broker(dying).kill();
  const size_t before = run.acknowledged("t");
  run.expect_always([&] { return run.holders("t").size() != 2 && run.holders("").size() != 2; },
                    "there are exactly two voters");
  EXPECT_GT(run.acknowledged("t"), before + 100) << "a joiner has stopped the partition";
  run.start(dying);
  run.expect_soon([&] { return run.holders("t").size() == 3; }, "it does not grow again");
  run.expect_no_loss();
}

TEST(Growth, OutlastsEitherJoiner) {
  for (const size_t dying : {2, 3}) {
    Unattended run({.brokers = 1, .spares = 2, .configure = copy_slowly});
    run.create("t", 1, 0);
    run.wait_ms(30'000);
    for (const size_t number : {2, 3}) run.start(number);
    expect_growth_without_a_joiner(run, dying);
  }
}

TEST(Growth, ThatAnOperatorAsksForOutlastsAJoiner) {
  for (const bool names_brokers : {false, true}) {
    Unattended run({.configure = copy_slowly});
    run.create("t", 1, 1);
    run.wait_ms(30'000);
    const wire::Reassignment item{{run.catalog().topic_named("t")->id, 0},
                                  names_brokers ? wire::Reassignment::Action::kAssign
                                                : wire::Reassignment::Action::kSetCopies,
                                  3,
                                  {BrokerId{1}, BrokerId{2}, BrokerId{3}}};
    const size_t dying = run.holders("t").front() % 3 + 1;
    const auto reply = run.cluster.port().ask_any(wire::ReassignRequest{{item}}, 5000, 5000);
    ASSERT_FALSE(reply.failure);
    expect_growth_without_a_joiner(run, dying);
  }
}

TEST(Growth, ObeysTheRateLimitForAShortLogInMemory) {
  Unattended run({.configure = [](auto& config) {
    config.restore_bytes_per_second = 1000;
    config.settled_append_bytes = 1000;
  }});
  run.create("t", 1, 1);
  run.set_traffic(false);
  ASSERT_TRUE(run.cluster.admin().set_replication("t", 2).ok());
  run.wait_ms(3000);
  EXPECT_EQ(run.holders("t").size(), 1U) << "6 kB were copied within 3 seconds";
  run.expect_soon([&] { return run.holders("t").size() == 2; }, "the copy does not end");
}

/// The disks are lost while broker 1 copies "t" to brokers 2 and 3.
void lose_during_growth(Unattended& run, const Brokers& lost) {
  run.create("t", 1, 0);
  run.wait_ms(60'000);
  run.set_traffic(false);
  for (const size_t number : {2, 3}) run.start(number);
  run.expect_soon([&] { return run.partition("t").copies_made().size() == 3; }, "it does not grow");
  run.start(4);
  run.wait_ms(3000);
  ASSERT_EQ(run.holders("t"), Brokers{1});
  for (const size_t number : lost) run.broker(number).wipe();
  for (const size_t number : lost) run.start(number);
  run.wait_ms(5000);
}

TEST(Growth, LeavesALearnerFromWhichARecoveryContinues) {
  for (const size_t lost : {2, 3}) {
    Unattended run({.brokers = 1, .spares = 3, .configure = copy_slowly});
    lose_during_growth(run, {1, lost});
    run.allow_forced_recovery();
    ASSERT_TRUE(run.cluster.force_recovery({.partitions = {{"__catalog", 0}}}));
    const auto stranded = run.cluster.admin().list_stranded();
    ASSERT_TRUE(stranded.ok() && stranded->size() == 1 && stranded->front().left.size() == 1);
    EXPECT_EQ(stranded->front().state, "ready");
    EXPECT_GT(stranded->front().left.front().end, 0);
    run.force_recovery();
    EXPECT_NE(run.leader("t"), 0U);
  }
}

TEST(Growth, ThatLosesEveryDiskCanStartAgainEmpty) {
  Unattended run({.brokers = 1, .spares = 3, .configure = copy_slowly});
  lose_during_growth(run, {1, 2, 3});
  run.allow_forced_recovery();
  EXPECT_TRUE(run.cluster.force_recovery({.may_start_empty = {{"t", 0}}}));
  EXPECT_NE(run.leader("t"), 0U);
}

TEST(Growth, ObeysBothPauses) {
  for (const auto pause :
       {&client::AdminCore::pause_balancing, &client::AdminCore::pause_repairs}) {
    Unattended run({.brokers = 1, .spares = 2});
    run.create("t", 1, 0);
    run.expect((run.cluster.admin().*pause)(true).ok(), "no pause");
    for (const size_t number : {2, 3}) run.start(number);
    run.expect_always([&] { return run.partition("t").copies == 1; }, "it grew during a pause");
    run.expect((run.cluster.admin().*pause)(false).ok(), "the pause does not end");
    run.expect_redundancy();
  }
}

TEST(Growth, WaitsForRoomOnEveryTarget) {
  Unattended run({.brokers = 1, .spares = 2});
  run.create("t", 1, 0);
  run.wait_ms(60'000);
  run.broker(3).next_config().disk_budget = 100'000;
  for (const size_t number : {2, 3}) run.start(number);
  run.expect_always([&] { return run.partition("t").copies == 1; }, "it grew without room");
  run.broker(3).next_config().disk_budget = 0;
  run.restart(3);
  run.expect_redundancy();
}

TEST(Growth, LeavesAnAssignedPartitionAlone) {
  Unattended run({.brokers = 1, .spares = 2});
  run.create("t", 1, 0);
  const wire::TopicPartition where{run.catalog().topic_named("t")->id, 0};
  const wire::Reassignment pin{where, wire::Reassignment::Action::kAssign, 0, {BrokerId{1}}};
  const client::Reply reply =
      run.cluster.port().call(run.broker(1).config().listen, wire::ReassignRequest{{pin}}, 5000);
  ASSERT_FALSE(reply.failure || reply.answer.error);
  for (const size_t number : {2, 3}) run.start(number);
  run.expect_always([&] { return run.holders("t") == Brokers{1}; }, "an assigned partition grew");
}

TEST(Shrinking, LowersTheReplicasOfGroupsAndOfNoOtherTopic) {
  Unattended run({});
  run.cluster.create_topic("t", {1, 3});
  run.set_traffic(false);
  (void)run.cluster.port().ask_any(wire::CreateTopicRequest{wire::kGroupsTopic, 1, 0, {}}, 5000,
                                   5000);
  run.wait_ms(3000);
  const auto refused = run.cluster.admin().want_broker(3, wire::Wanted::kLeaving);
  ASSERT_FALSE(refused.ok());
  EXPECT_NE(refused.error().text.find("topic set-replicas t -r 2"), std::string::npos)
      << refused.error().text;
  run.expect(run.cluster.admin().set_replication("t", 1).ok(), "the factor cannot be lowered");
  for (const int32_t number : {3, 2}) {
    run.expect_soon(
        [&] { return run.cluster.admin().want_broker(number, wire::Wanted::kLeaving).ok(); },
        "__groups keeps a broker from leaving");
    run.expect_soon([&] { return std::ssize(run.catalog().brokers()) < number; }, "it stays");
  }
  run.expect(run.holders(wire::kGroupsTopic) == Brokers{1}, "__groups is not on the last broker");
}

TEST(Placement, ADrainedBrokerGetsItsReplicaLater) {
  Unattended run({});
  run.expect(run.cluster.admin().want_broker(3, wire::Wanted::kDraining).ok(), "not drained");
  run.create("t", 2, 3);
  run.expect(run.holders("t") == Brokers{1, 2}, "a drained broker has a new replica");
  run.expect(run.cluster.admin().want_broker(3, wire::Wanted::kActive).ok(), "not undrained");
  run.expect_redundancy();
  run.expect_no_loss();
}

}  // namespace
}  // namespace strandlog::sim
