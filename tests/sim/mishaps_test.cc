// What befalls brokers one after the other, or all of them at once, while records are sent.
#include <gtest/gtest.h>

#include <algorithm>

#include "client/admin/log_trim.h"
#include "tests/sim/story.h"

namespace strandlog::sim {
namespace {

using Violations = std::vector<std::string>;

// Nobody types anything: there is nothing left to go on from.
Violations all_disks_are_lost() {
  Story story;
  story.send(0, 20);
  for (size_t n : {1, 2, 3}) story.cluster.broker(n).wipe();
  for (size_t n : {1, 2, 3}) story.start(n);
  story.wait_ms(20'000);
  for (size_t n : {1, 2, 3}) {
    const SimBroker& broker = story.cluster.broker(n);
    story.expect(broker.is_up() && broker.store().replicas().empty(), "something was founded");
    auto status = story.cluster.admin().broker_status(broker.config().listen);
    story.expect(status.ok() && status->state.starts_with("blank: waiting"), "it is not blank");
  }
  story.expect(!story.cluster.admin().describe_cluster().ok(), "there is a cluster");
  return story.cluster.violations();
}

TEST(Mishaps, ThreeBlankBrokersWaitAndFoundNothing) { tell(all_disks_are_lost); }

// Nothing tells a current copy from its original, and nobody has to know.
Violations all_disks_are_copied() {
  Story story;
  story.send(0, 20);
  story.send(1, 20);
  std::set<Uid> before;
  for (size_t n : {1, 2, 3}) before.insert({story.uid(n, 0), story.uid(n, 1)});
  for (size_t n : {1, 2, 3}) story.kill(n);
  for (size_t n : {1, 2, 3}) {
    SimBroker& broker = story.cluster.broker(n);
    broker.restore(broker.backup());
    story.start(n);
  }
  story.send(0, 20);
  std::set<Uid> after;
  for (size_t n : {1, 2, 3}) {
    after.insert({story.uid(n, 0), story.uid(n, 1)});
    story.expect(story.refusals(n) == 0, "somebody was refused");
    story.expect(story.cluster.broker(n).set_aside() == 0, "a current copy was set aside");
  }
  story.expect(after == before, "a replica was made anew");
  story.read();
  return story.end();
}

TEST(Mishaps, AWholeFleetOnCopiedDisksIsTakenAsItIs) { tell(all_disks_are_copied); }

// Who leads when it is back has never heard how far its old replica was.
Violations another_leads_when_a_wiped_one_is_back() {
  Story story;
  story.send(0, 20);
  auto [wiped, heir] = story.followers(0);
  const Uid old = story.uid(wiped, 0);
  story.cluster.broker(wiped).wipe();
  story.wait_ms(2'000);
  auto moved = story.cluster.admin().transfer_leader("t", 0, static_cast<int32_t>(heir));
  story.expect(moved.ok(), "it does not move: " + (moved.ok() ? "" : moved.error().text));
  story.send(0, 20);
  story.start(wiped);
  story.cluster.expect_redundancy();
  story.expect(story.uid(wiped, 0) != old, "it has its old replica");
  story.expect(story.leader(0) == heir, "another one leads");
  story.read();
  return story.end();
}

TEST(Mishaps, AWipedFollowerComesBackToAnotherLeader) {
  tell(another_leads_when_a_wiped_one_is_back);
}

Violations a_broker_restarts_again_and_again() {
  Story story;
  size_t broker = story.leader(0);
  for (int i = 0; i < 20; ++i) {
    story.begin_send(i % 2, 5);
    story.kill(broker);
    story.begin_send(i % 2, 5);
    story.start(broker);
    story.wait_ms(i * 30);  // some of its lives end before it has found the others
  }
  story.send(0, 10);
  story.read();
  return story.end();
}

TEST(Mishaps, ABrokerMayRestartTwentyTimesInARow) { tell(a_broker_restarts_again_and_again); }

Violations one_is_wiped_while_another_restarts() {
  Story story;
  story.send(0, 20);
  auto [wiped, restarts] = story.followers(0);
  story.begin_send(0, 10);
  story.kill(restarts);
  story.cluster.broker(wiped).wipe();
  story.start(wiped);
  story.begin_send(0, 10);
  story.wait_ms(500);
  story.start(restarts);
  story.cluster.expect_redundancy();
  story.send(0, 10);
  story.read();
  return story.end();
}

TEST(Mishaps, OneBrokerMayLoseItsDiskWhileAnotherRestarts) {
  tell(one_is_wiped_while_another_restarts);
}

// A machine's power goes: first one broker's, then everybody's.
Violations the_power_goes(const std::vector<size_t>& brokers) {
  Story story;
  story.send(0, 20);
  story.send(1, 20);
  for (int i = 0; i < 5; ++i) {
    story.begin_send(0, 10);
    story.begin_send(1, 3 * i);
    for (size_t n : brokers) story.cluster.broker(n).lose_power({true, true});
    story.wait_ms(100);
    for (size_t n : brokers) story.start(n);
    story.leader(0);
  }
  story.send(0, 10);
  story.expect_out_of_service({});
  story.read();
  return story.end();
}

TEST(Mishaps, WhatIsAcknowledgedSurvivesALossOfPower) {
  tell([] { return the_power_goes({2}); });
  tell([] { return the_power_goes({1, 2, 3}); });
}

// D3. The majority that is left is one who slept through it and one whose power went.
Violations a_sleeper_and_a_power_cut_are_the_majority() {
  Story story;
  story.send(0, 5);
  const size_t leader = story.leader(0);
  const auto [sleeper, other] = story.followers(0);
  SimCluster& cluster = story.cluster;
  cluster.broker(sleeper).pause();
  cluster.network().cut(cluster.broker(leader).host(), cluster.broker(sleeper).host());
  story.send(0, 20);
  cluster.broker(other).lose_power({true, true});
  cluster.broker(leader).pause();
  cluster.broker(sleeper).resume();
  story.start(other);
  story.send(0, 5);
  story.read();
  return story.end();
}

TEST(Mishaps, WhoSleptAndWhoLostPowerForgetNothingTogether) {
  tell(a_sleeper_and_a_power_cut_are_the_majority);
}

// A log's start is its snapshot (ADR 15). The power goes so long after a follower was given one.
Violations the_power_goes_behind_a_snapshot(int64_t us) {
  Story story;
  const size_t late = story.followers(0).first;
  story.kill(late);
  story.send(0, 100);
  story.expect(client::trim_logs(story.cluster.port(), {{{"t", 0}, 60}}, false, 30'000).ok(),
               "the trim was not taken");
  story.start(late);
  const Uid uid = story.uid(late, 0);
  Schedule& schedule = story.cluster.schedule();
  const auto has_it = [&] { return story.replica(late, 0).start.index > Index{}; };
  for (int i = 0; i < 200'000 && !has_it(); ++i) schedule.run_until(Time{schedule.now().us + 50});
  story.expect(has_it(), "it is given no snapshot");
  schedule.run_until(Time{schedule.now().us + us});
  story.cluster.broker(late).lose_power({true, true});
  story.start(late);
  story.expect_soon([&] { return story.replica(late, 0).next_offset == Offset{100}; }, "it lags");
  story.expect(story.uid(late, 0) == uid, "it cost its replica");
  return story.end();
}

TEST(Mishaps, AFollowerMayLosePowerWhileItTakesASnapshot) {
  for (int64_t us = 0; us < 20'000; us += 100 + us / 2) {
    SCOPED_TRACE("after " + std::to_string(us) + " us");
    tell([us] { return the_power_goes_behind_a_snapshot(us); });
  }
}

}  // namespace
}  // namespace strandlog::sim
