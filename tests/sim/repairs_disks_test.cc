// Slow disks: all of them make a slow cluster, and a single one is evacuated.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/sim/unattended.h"

namespace strandlog::sim {
namespace {

constexpr int64_t kHungMs = 3'600'000;

void without_balancer(broker::BrokerConfig& config) { config.balance.is_enabled = false; }

bool holds_any(Unattended& run, size_t number) { return run.catalog().names(BrokerId{number}); }

TEST(SlowDisks, EverywhereKeepTheirLeadersAndTheirReplicas) {
  for (const int64_t ms : {1200, 4000}) {
    Unattended run({.brokers = 4, .configure = without_balancer});
    run.create("t", 1, 3);
    const size_t leader = run.leader("t");
    const std::vector<size_t> holders = run.holders("t");
    for (size_t number = 1; number <= 4; ++number) run.slow_disk(number, ms);
    const size_t before = run.acknowledged("t");
    run.expect_always([&] { return run.leader("t") == leader && !run.partition("t").move; },
                      "a slow disk gave way to one that is as slow");
    run.expect(run.acknowledged("t") > before + 50, "slow disks have stopped the cluster");
    run.expect(run.holders("t") == holders && run.health_says("slow disk"), "health is silent");
    run.expect_no_loss();
  }
}

TEST(SlowDisks, EverywhereStillElectInOneTermAndAreNotBalanced) {
  Unattended run({});
  run.create("t", 6, 3);
  for (size_t number = 1; number <= 3; ++number) run.slow_disk(number, 2500);
  run.wait_ms(10'000);
  const size_t leader = run.leader("t");
  const size_t other = leader % 3 + 1;
  const Uid uid = run.partition("t").on(BrokerId{other})->uid;
  const auto term = [&] { return run.broker(other).store().replicas().at(uid).term; };
  const Term before = term();
  run.broker(leader).kill();
  run.expect_soon([&] { return run.leader("t") != 0; }, "slow disks elect nobody");
  run.expect(term() <= before.plus(1), "elections time out before the votes are written");
  run.start(leader);
  run.slow_disk(leader, 2500);
  const auto are_terms_kept = [&] { return term() <= before.plus(1); };
  run.expect_always(are_terms_kept, "the balancer causes a slow election");
  run.set_traffic(false);
  run.wait_ms(60'000);
  for (uint32_t number = 0; number < 6; ++number)
    run.expect(run.leader("t", number) != leader, "the balancer takes an idle disk for a fast one");
}

TEST(SlowDisks, AHungOneAmongThemGivesUpItsLeaderships) {
  Unattended run({.configure = without_balancer});
  run.create("t", 1, 3);
  const size_t leader = run.leader("t");
  for (size_t number = 1; number <= 3; ++number)
    run.slow_disk(number, number == leader ? kHungMs : 1200);
  run.expect_soon([&] { return run.leader("t") != leader && run.leader("t") != 0; },
                  "the hung disk still leads");
}

TEST(SlowDisks, AHungOneIsEvacuatedAndGetsNothingNew) {
  Unattended run({.brokers = 4});
  run.create("t", 8, 3);
  const size_t hung = run.leader("");
  run.slow_disk(hung, kHungMs);
  run.wait_ms(Unattended::kReplaceAfterMs - 2000);
  run.expect(run.repairs("evacuation") == 0, "it is evacuated before replace.after");
  run.expect_redundancy();
  run.create("later", 8, 3);
  run.expect_always([&] { return !holds_any(run, hung); }, "the hung disk has a replica");
  run.expect(run.repairs("evacuation") == 1, "the evacuation is not one event");
  run.restart(hung);
  run.expect_no_loss();
}

TEST(SlowDisks, AHungOneOfThreeBlocksNoNewTopic) {
  Unattended run({});
  run.create("t", 3, 3);
  run.slow_disk(3, kHungMs);
  run.wait_ms(5000);
  const Time began = run.cluster.schedule().now();
  run.create("later", 3, 3);
  run.expect(run.cluster.schedule().now() < began.plus_ms(6000), "the creation waited for it");
  run.expect_always([&] { return !run.partition("later").move; }, "a replica goes to a hung disk");
  run.restart(3);
  run.slow_disk(3, 0);
  run.expect_redundancy();
  run.expect_no_loss();
}

TEST(SlowDisks, TwoAreEvacuatedOneAfterTheOther) {
  Unattended run({.brokers = 7, .configure = without_balancer});
  run.create("t", 14, 5);
  for (const size_t number : {6, 7}) run.slow_disk(number, 3000);
  run.expect_redundancy();
  run.expect_no_loss();
}

TEST(SlowDisks, NoneIsEvacuatedWithoutAMajorityInSync) {
  Unattended run({.brokers = 5, .configure = [](auto& config) {
                    without_balancer(config);
                    config.replace_after_ms = 30'000;
                  }});
  run.create("t", 1, 3);
  std::vector<size_t> followers = run.holders("t");
  const size_t leader = run.leader("t");
  std::erase(followers, leader);
  run.slow_disk(followers[0], 1500);
  run.wait_ms(25'000);
  run.broker(followers[1]).kill();
  run.wait_ms(1000);
  const Time until = run.cluster.schedule().now().plus_ms(20'000);
  run.expect_soon(
      [&] {
        run.expect(!run.partition("t").move, "it is evacuated while the partition needs it");
        return run.cluster.schedule().now() >= until;
      },
      "time stands still");
}

TEST(SlowDisks, OneOfTwoReplicasStaysManual) {
  Unattended run({.configure = without_balancer});
  run.create("t", 1, 2);
  const std::vector<size_t> holders = run.holders("t");
  run.slow_disk(holders[1], 1500);
  run.expect_always([&] { return !run.partition("t").move && run.holders("t") == holders; },
                    "it is evacuated while the partition needs it");
  run.expect(run.health_says("strandlog broker remove"), "health does not name the command");
}

TEST(SlowDisks, NoneIsEvacuatedToAnotherSlowOne) {
  Unattended run({.brokers = 4, .configure = without_balancer});
  run.create("t", 1, 3);
  const std::vector<size_t> holders = run.holders("t");
  const size_t spare = 10 - holders[0] - holders[1] - holders[2];
  run.slow_disk(holders[2], 5000);
  // It stalls too rarely to fail: its series of stalls has lasted for less than replace.after.
  run.wait_ms(7000);
  run.broker(spare).stall_disk(3000);
  const Time until = run.cluster.schedule().now().plus_ms(18'000);
  run.expect_soon(
      [&] {
        run.expect(run.holders("t") == holders && !run.partition("t").move,
                   "a slow disk is the target of an evacuation");
        return run.cluster.schedule().now() >= until;
      },
      "time stands still");
  run.expect_soon([&] { return run.holders("t") != holders; },
                  "it stays after the target recovered");
}

// A disk may crawl only under load, and look fine once it is empty.
TEST(SlowDisks, TheBalancerLetsAnEvacuatedOneRest) {
  Unattended run({.brokers = 4});
  run.create("t", 8, 3);
  run.slow_disk(4, 3000);
  run.expect_redundancy();
  run.slow_disk(4, 0);
  run.expect_always([&] { return !holds_any(run, 4); }, "the balancer refills it at once");
  run.expect_soon([&] { return holds_any(run, 4); }, "the balancer never tries it again");
}

TEST(SlowDisks, TheBalancerReturnsNoLeaderBetweenStalls) {
  Unattended run({});
  run.create("t", 6, 3);
  run.wait_ms(20'000);
  const auto leads = [&] {
    return std::ranges::any_of(std::vector<uint32_t>{0, 1, 2, 3, 4, 5},
                               [&](uint32_t number) { return run.leader("t", number) == 2; });
  };
  for (int stalls = 0; stalls < 4; ++stalls) {
    run.broker(2).stall_disk(4000);
    run.wait_ms(15'000);
    run.expect(!leads(), "a leader has returned to a slow disk");
  }
  run.expect_soon(leads, "no leader returns after the stalls");
}

}  // namespace
}  // namespace strandlog::sim
