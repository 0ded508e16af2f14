// One of two replicas loses its disk: when the other one may continue, and when it may not.
#include <gtest/gtest.h>

#include <algorithm>

#include "store/format/segment_format.h"
#include "tests/sim/journal_holes.h"
#include "tests/sim/unattended.h"

namespace strandlog::sim {
namespace {

// Five brokers, so that the catalog outlives what happens to the two with replicas.
class TwoReplicas : public testing::Test {
 protected:
  TwoReplicas() {
    run_.create("t", 1, 2);
    survivor_ = run_.holders("t")[0];
    other_ = run_.holders("t")[1];
    for (size_t number = 1; number <= 5; ++number) {
      if (number != survivor_ && number != other_) witnesses_.push_back(number);
    }
  }

  static void configure(broker::BrokerConfig& config) {
    config.balance.is_enabled = false;
    config.scrub_interval_ms = 5000;
    config.replace_after_ms = 600'000;
  }
  void pause_repairs(bool is_paused) {
    run_.expect_soon([&] { return run_.cluster.admin().pause_repairs(is_paused).ok(); },
                     "repairs cannot be paused or resumed");
  }
  void isolate(size_t number, const std::vector<size_t>& from) {
    for (const size_t peer : from) run_.cut(number, peer);
  }

  Unattended run_{{.brokers = 5, .configure = configure}};
  size_t survivor_ = 0, other_ = 0;
  std::vector<size_t> witnesses_;
};

TEST_F(TwoReplicas, ContinueWithoutAGapAndBarNoStore) {
  for (int losses = 0; losses < 3; ++losses) {
    run_.replace_disk(run_.holders("t")[losses % 2]);
    run_.expect_redundancy();
    run_.wait_ms(3000);
  }
  run_.expect(run_.catalog().written_off().empty(), "a whole store is barred");
  run_.expect(run_.repairs("two-replicas") > 0, "the repair is no event");
  run_.expect_no_loss();
}

TEST_F(TwoReplicas, AMissingMountCondemnsNoDisk) {
  run_.broker(other_).kill();
  SimBroker::Directory disk = run_.broker(other_).backup();
  run_.replace_disk(other_);
  run_.expect_redundancy();
  run_.wait_ms(3000);
  run_.broker(other_).restore(std::move(disk));
  run_.start(other_);
  run_.expect_redundancy();
  run_.expect(run_.broker(other_).set_aside() == 0, "an intact disk was quarantined");
  run_.expect_no_loss();
}

TEST_F(TwoReplicas, WaitForTheCatalogsDecision) {
  pause_repairs(true);
  run_.replace_disk(other_);
  run_.expect_manual("t", "`strandlog restore resume`");
  pause_repairs(false);
  run_.expect_redundancy();
  run_.expect_no_loss();
}

TEST_F(TwoReplicas, WaitForABrokerThatIsOnlyDown) {
  run_.broker(other_).kill();
  run_.wait_ms(3000);
  run_.expect_always([&] { return run_.leader("t") == 0; }, "one continued without the other");
  run_.expect_no_loss();
}

TEST_F(TwoReplicas, AcknowledgeNothingUntilTheNewOneVotes) {
  run_.broker(other_).wipe();
  witnesses_.push_back(other_);
  const auto want = [&](wire::Wanted wanted) {
    for (const size_t number : witnesses_) {
      run_.expect_soon(
          [&] {
            return run_.cluster.admin().want_broker(static_cast<int32_t>(number), wanted).ok();
          },
          "a broker cannot be drained");
    }
  };
  want(wire::Wanted::kDraining);
  run_.wait_ms(1000);
  const size_t before = run_.acknowledged("t");
  run_.start(other_);
  run_.expect_soon([&] { return run_.holders("t").size() == 1; }, "the survivor does not continue");
  run_.restart(survivor_);
  run_.expect_always([&] { return run_.acknowledged("t") == before; }, "one disk has acknowledged");
  run_.expect(run_.leader("t") == survivor_, "nobody can read meanwhile");
  want(wire::Wanted::kActive);
  run_.expect_redundancy();
  run_.expect_no_loss();
}

TEST_F(TwoReplicas, AnOperatorMayAcceptOneInstead) {
  run_.broker(other_).wipe();
  witnesses_.push_back(other_);
  for (const size_t number : witnesses_) {
    const auto id = static_cast<int32_t>(number);
    run_.expect_soon(
        [&] { return run_.cluster.admin().want_broker(id, wire::Wanted::kDraining).ok(); },
        "a broker cannot be drained");
  }
  run_.start(other_);
  run_.expect_soon([&] { return run_.holders("t").size() == 1; }, "the survivor does not continue");
  const size_t before = run_.acknowledged("t");
  run_.expect_soon([&] { return run_.health_says("set-replicas t -r 1"); },
                   "health names no way out");
  run_.expect(run_.cluster.admin().set_replication("t", 1).ok(), "the factor cannot be lowered");
  run_.expect_soon([&] { return run_.acknowledged("t") > before; }, "it still takes no records");
  run_.expect_no_loss();
}

TEST_F(TwoReplicas, ARollbackThatAWitnessNoticesStaysManual) {
  SimBroker::Directory copy = run_.broker(survivor_).backup();
  run_.wait_ms(5000);
  run_.replace_disk(other_);
  run_.roll_back(survivor_, std::move(copy));
  run_.expect_manual("t");
}

// The witnesses know only the time of the copy, and see both brokers again before the loss. Only
// the lost disk knew better, and the survivor has not met it since.
TEST_F(TwoReplicas, ARollbackThatNoWitnessNoticesStaysManual) {
  for (const size_t number : {survivor_, other_}) isolate(number, witnesses_);
  run_.wait_ms(2000);
  SimBroker::Directory copy = run_.broker(survivor_).backup();
  const size_t before = run_.acknowledged("t");
  run_.expect_soon([&] { return run_.acknowledged("t") > before + 20; },
                   "the pair takes no records");
  run_.broker(survivor_).kill();
  run_.wait_ms(20'000);  // the cut connections give up what they hold
  run_.cluster.network().heal_all();
  run_.cut(survivor_, other_);
  run_.broker(survivor_).restore(std::move(copy));
  run_.start(survivor_);
  run_.wait_ms(8000);
  run_.expect(run_.broker(survivor_).set_aside() == 0, "a witness has noticed the rollback");
  run_.broker(other_).wipe();
  run_.cluster.network().heal_all();
  run_.start(other_);
  run_.expect_manual("t");
}

TEST_F(TwoReplicas, WitnessesThatWereDownConfirmNothing) {
  run_.broker(other_).pause();  // they have seen an earlier silence
  run_.wait_ms(3000);
  run_.broker(other_).resume();
  run_.wait_ms(3000);
  for (const size_t number : witnesses_) run_.broker(number).kill();
  run_.wait_ms(3000);
  run_.broker(other_).wipe();
  run_.wait_ms(1000);
  for (const size_t number : witnesses_) run_.start(number);
  run_.start(other_);
  run_.expect_manual("t");
  run_.expect(run_.health_says("no third broker witnessed"), "health does not say why");
}

TEST_F(TwoReplicas, WitnessesThatMetTheSurvivorAfterTheLossConfirmNothing) {
  for (const size_t number : {survivor_, other_}) isolate(number, witnesses_);
  run_.wait_ms(2000);
  run_.restart(survivor_);
  run_.wait_ms(5000);
  run_.broker(other_).wipe();
  run_.wait_ms(20'000);
  run_.cluster.network().heal_all();
  run_.start(other_);
  run_.expect_manual("t");
}

TEST_F(TwoReplicas, ALossDuringAMoveStaysManual) {
  run_.expect_soon(
      [&] {
        (void)run_.cluster.admin().set_replication("t", 3).ok();
        return run_.partition("t").move.has_value();
      },
      "the partition does not grow");
  const size_t to = run_.partition("t").move->to.broker.value;
  run_.broker(to).stall_disk(300'000);
  run_.replace_disk(other_);
  run_.expect_manual("t");
}

TEST_F(TwoReplicas, ACorruptSurvivorStaysManual) {
  pause_repairs(true);
  run_.wait_ms(30'000);
  run_.replace_disk(other_);
  store::FakeDisk& disk = run_.broker(survivor_).disk();
  const Uid uid = run_.partition("t").on(BrokerId{survivor_})->uid;
  const std::vector<std::string> files = disk.files();
  const auto segment = std::ranges::find_if(
      files, [&](const auto& path) { return path.starts_with(store::segment_directory(uid)); });
  ASSERT_NE(segment, files.end());
  corrupt_all_copies(disk, *segment, disk.bytes_of(*segment).size() / 2);
  run_.expect_soon([&] { return run_.health_says("with corrupt entries"); }, "no scrub finds it");
  pause_repairs(false);
  run_.expect_manual("t");
}

TEST(TwoReplicasWithADeadBroker, HealthAsksForItsSuccessor) {
  Unattended run({});
  run.create("t", 1, 2);
  const size_t dead = run.holders("t")[0];
  run.broker(dead).wipe();
  run.expect_manual("t", "start broker " + std::to_string(dead) + ", with an empty data directory");
  run.start(dead);
  run.expect_redundancy();
  run.expect_no_loss();
}

TEST(TwoReplicasWithoutRepairs, StayManual) {
  Unattended run({.configure = [](auto& config) { config.repairs_enabled = false; }});
  run.create("t", 1, 2);
  run.replace_disk(run.holders("t")[0]);
  run.expect_manual("t");
}

}  // namespace
}  // namespace strandlog::sim
