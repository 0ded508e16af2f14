// Who belongs to a cluster: successors, strangers, removed volumes, stale copies and duplicates.
#include <gtest/gtest.h>

#include <memory>

#include "tests/sim/unattended.h"
#include "wire/codec.h"

namespace strandlog::sim {
namespace {

/// A further machine with the settings of broker `like`, and an empty disk.
std::unique_ptr<SimBroker> machine_like(Unattended& run, size_t like, const std::string& host) {
  SimBroker::Options options;
  options.config = run.broker(like).config();
  auto machine =
      std::make_unique<SimBroker>(run.cluster.schedule(), run.cluster.network(), Dice(3), options);
  machine->move_to(host);
  return machine;
}

bool is_member(Unattended& run, size_t number) {
  const auto known = run.catalog().brokers().find(BrokerId{number});
  return known != run.catalog().brokers().end() &&
         known->second.address.store == run.broker(number).store_id();
}

void remove_broker(Unattended& run, int32_t number) {
  run.expect_soon(
      [&] { return run.cluster.admin().want_broker(number, wire::Wanted::kLeaving).ok(); },
      "the broker cannot be removed");
  run.expect_soon([&] { return !is_member(run, static_cast<size_t>(number)); }, "it stays");
}

TEST(Successors, AtNewAddressesAllowAForcedRecovery) {
  Unattended run({});
  run.create("t", 2, 3);
  run.set_traffic(false);
  run.wait_ms(2000);
  for (const size_t number : {1, 2}) run.broker(number).wipe();
  for (const size_t number : {1, 2}) {
    run.broker(number).move_to("new" + std::to_string(number), {"broker3:9001"});
    run.start(number);
  }
  run.force_recovery();
  run.expect_redundancy();
}

TEST(Successors, KeepTheMachinesThatTheyReplacedFromServing) {
  for (const bool are_successors_up : {true, false}) {
    Unattended run({});
    run.create("t", 2, 3);
    run.set_traffic(false);
    run.wait_ms(2000);
    std::vector<std::unique_ptr<SimBroker>> old_machines;
    for (const size_t number : {1, 2}) {
      run.broker(number).kill();
      SimBroker::Directory directory = run.broker(number).backup();
      const std::string host = "broker" + std::to_string(number);
      run.broker(number).move_to("new" + host, {"broker3:9001"});
      old_machines.push_back(machine_like(run, number, host));
      old_machines.back()->restore(std::move(directory));
      run.broker(number).wipe();
    }
    for (const size_t number : {1, 2}) run.start(number);
    run.force_recovery();
    run.expect_redundancy();
    for (const size_t number : {1, 2}) {
      if (!are_successors_up) run.broker(number).kill();
    }
    run.wait_ms(3000);
    for (const auto& machine : old_machines) ASSERT_TRUE(machine->start());
    run.wait_ms(200);
    const auto refuses = [&](const std::string& address) {
      return run.cluster.port()
          .call(address, wire::MetadataRequest{}, 1000)
          .answer.error.has_value();
    };
    // One that has quarantined its data has a new store.
    const auto serves_old_data = [&](const auto& machine) {
      return machine->is_up() && machine->set_aside() == 0 && !refuses(machine->config().listen);
    };
    run.expect_always([&] { return std::ranges::none_of(old_machines, serves_old_data); },
                      "a replaced machine serves clients");
    EXPECT_FALSE(refuses(run.broker(3).config().listen));
  }
}

TEST(Strangers, AtADeadBrokersAddressAreNotCaptured) {
  Unattended run({});
  run.broker(3).kill();
  const auto stranger = machine_like(run, 3, "broker3");
  stranger->next_config().id = BrokerId{101};
  stranger->next_config().seeds = {"broker3:9001"};
  SimBroker::Directory blank = stranger->backup();
  blank.identity.broker = BrokerId{101};
  stranger->restore(std::move(blank));
  ASSERT_TRUE(stranger->start());
  run.expect_always([&] { return stranger->shard().cluster().is_nil(); }, "it has joined");
}

TEST(Strangers, WithADeadBrokersIdAndAddressJoinOnlyTheirOwnSeeds) {
  Unattended run({});
  run.broker(3).kill();
  const auto stranger = machine_like(run, 3, "broker3");
  stranger->next_config().seeds = {"staging1:9001", "staging2:9001", "broker3:9001"};
  ASSERT_TRUE(stranger->start());
  run.expect_always([&] { return stranger->shard().cluster().is_nil(); }, "it has joined");
}

TEST(OtherSeeds, ThatAreAllLostWaitForAForcedRecovery) {
  Unattended run({.brokers = 5});
  run.create("t", 1, 5);
  run.set_traffic(false);
  run.wait_ms(2000);
  for (size_t number = 1; number <= 5; ++number)
    run.broker(number).next_config().seeds = {"broker1:9001", "broker2:9001", "broker3:9001"};
  for (const size_t number : {1, 2, 3}) run.broker(number).wipe();
  for (const size_t number : {1, 2, 3}) run.start(number);
  run.expect_always([&] { return run.broker(1).shard().cluster().is_nil(); }, "it has joined");
  const auto waiting = run.cluster.admin().waiting_brokers(false);
  ASSERT_TRUE(waiting.ok());
  EXPECT_EQ(*waiting, (std::vector<int32_t>{1, 2, 3}));
  run.force_recovery();
  run.expect_redundancy();
}

TEST(OtherSeeds, ThatAreDownStopNoMember) {
  Unattended run({});
  run.create("t", 1, 3);
  run.broker(3).kill();
  run.broker(3).move_to("moved", {"gone1:9001", "gone2:9001"});
  run.start(3);
  run.expect_redundancy();
}

TEST(Strangers, WithARemovedBrokersIdAndAddressAreNotEvenCalled) {
  Unattended run({.brokers = 4});
  const StoreId removed = run.broker(4).store_id();
  remove_broker(run, 4);
  run.broker(4).wipe();
  run.broker(4).next_config().seeds = {};
  run.start(4);
  run.expect_always([&] { return run.broker(4).shard().cluster().is_nil(); }, "it has joined");
  size_t calls = 0;
  run.cluster.network().set_tap([&](const Sighting& seen) {
    const auto message = wire::decode_peer_message(seen.message.control);
    calls += message.ok() && message->to_store == removed ? 1 : 0;
  });
  run.wait_ms(5000);
  run.expect(calls == 0, "the cluster still calls a removed broker");
  run.cluster.network().set_tap([](const Sighting&) {});
}

TEST(Strangers, AWipedBrokerNeedsNoSeeds) {
  Unattended run({});
  run.create("t", 2, 3);
  run.broker(3).next_config().seeds = {};
  run.replace_disk(3);
  run.expect_redundancy();
}

TEST(Invitations, AreNeededAndWorkOnce) {
  Unattended run({.brokers = 4});
  run.create("t", 4, 3);
  for (const bool has_seeds : {true, false}) {
    const StoreId removed = run.broker(4).store_id();
    remove_broker(run, 4);
    if (!has_seeds) run.broker(4).next_config().seeds = {};
    run.restart(4);
    run.expect_always([&] { return run.broker(4).store_id() == removed && !is_member(run, 4); },
                      "a removed volume has returned without an invitation");
    run.expect(run.cluster.admin().invite_broker(4).ok(), "it cannot be invited");
    run.expect_soon([&] { return is_member(run, 4); }, "an invited volume does not return");
    run.expect(run.broker(4).store_id() != removed, "it has kept its store ID");
    run.expect(run.catalog().invitation_of(BrokerId{4}) == nullptr, "the invitation stays");
    run.expect(!run.cluster.admin().invite_broker(4).ok(), "a member can be invited");
  }
  run.expect_no_loss();
}

TEST(Invitations, NameOneRemoval) {
  Unattended run({.brokers = 4});
  remove_broker(run, 4);
  run.broker(4).kill();
  SimBroker::Directory first = run.broker(4).backup();
  run.replace_disk(4);
  run.expect_soon([&] { return is_member(run, 4); }, "an empty disk does not join");
  remove_broker(run, 4);
  run.broker(4).restore(std::move(first));
  run.start(4);
  run.expect(run.cluster.admin().invite_broker(4).ok(), "it cannot be invited");
  run.expect_always([&] { return !is_member(run, 4); },
                    "the volume of another removal has returned");
}

TEST(Invitations, ComeFromACountOnlyAfterAScaleDown) {
  Unattended run({.brokers = 4});
  const auto upgrade = [&](uint32_t count) {
    run.expect_soon([&] { return run.cluster.admin().set_broker_count(count).ok(); }, "no count");
  };
  remove_broker(run, 4);
  for (const uint32_t count : {4, 4, 5}) upgrade(count);
  run.expect_always([&] { return !is_member(run, 4); }, "an upgrade has undone a removal");
  upgrade(3);
  run.broker(4).kill();
  upgrade(4);
  run.start(4);
  run.expect_soon([&] { return is_member(run, 4); }, "a scale-up does not invite the volume");
  remove_broker(run, 4);
  upgrade(4);
  run.expect_always([&] { return !is_member(run, 4); }, "an upgrade has undone the next removal");
}

TEST(StaleDirectories, AreRebuiltPerPartitionAndNeverTrusted) {
  Unattended run({.configure = [](auto& config) { config.balance.is_enabled = false; }});
  run.create("t", 3, 3);
  run.create("scratch", 1, 1);
  const size_t stale = run.holders("scratch")[0];
  SimBroker::Directory copy = run.broker(stale).backup();
  run.wait_ms(5000);
  run.broker(stale).kill();
  SimBroker::Directory original = run.broker(stale).backup();
  run.roll_back(stale, std::move(copy));
  run.expect_manual("scratch");
  for (uint32_t number = 0; number < 3; ++number) {
    const broker::CatalogPartition partition = run.partition("t", number);
    run.expect(partition.on(BrokerId{stale})->store == run.broker(stale).store_id() &&
                   run.broker(stale).set_aside() == 1,
               "a scratch topic blocks a rebuild");
  }
  run.expect(!run.broker(stale).shard().is_led_everywhere(), "the quarantine is not pinned");
  run.expect(run.repairs("stale-directory") == 1, "the repair is not one event");
  run.broker(stale).restore(std::move(original));
  run.start(stale);
  run.expect_redundancy();
  run.expect_no_loss();
}

TEST(StaleDirectories, OfARunningCloneTakeNobodysPlace) {
  Unattended run({.configure = [](auto& config) { config.replace_after_ms = 600'000; }});
  run.create("scratch", 3, 1);
  const auto clone = machine_like(run, 3, "clone");
  clone->restore(run.broker(3).backup());
  run.restart(3);
  run.wait_ms(5000);
  ASSERT_TRUE(clone->start());
  run.wait_ms(10'000);
  run.broker(3).kill();
  run.expect_always([&] { return clone->set_aside() == 0; }, "a clone has displaced its original");
  clone->kill();
  run.expect_no_loss();
}

TEST(StaleDirectories, StayWhileTheyMayHoldANewVoter) {
  Unattended run({.brokers = 4, .configure = [](auto& config) {
                    config.balance.is_enabled = false;
                    config.replace_after_ms = 600'000;
                    config.restore_bytes_per_second = 1000;
                  }});
  run.create("t", 1, 3);
  run.wait_ms(60'000);
  const std::vector<size_t> holders = run.holders("t");
  const size_t target = 10 - holders[0] - holders[1] - holders[2];
  SimBroker::Directory copy = run.broker(target).backup();
  const auto moved = run.cluster.admin().move_replica("t", 0, static_cast<int32_t>(holders[0]),
                                                      static_cast<int32_t>(target), false);
  run.expect(moved.ok(), "no move");
  run.wait_ms(4000);
  run.expect(run.partition("t").move.has_value(), "the move is over");
  run.roll_back(target, std::move(copy));
  run.expect_always([&] { return run.broker(target).set_aside() == 0; },
                    "a store that may vote was quarantined");
}

class Duplicates : public testing::Test {
 protected:
  // The duplicate takes the ID while the original is down, and gets its replicas.
  Duplicates() {
    run_.create("t", 3, 3);
    run_.broker(3).kill();
    run_.expect(duplicate_->start(), "the duplicate does not start");
    run_.wait_ms(15'000);
    run_.start(3);
    run_.wait_ms(15'000);
    run_.expect(!is_member(run_, 3), "the original has displaced a running broker");
  }

  static constexpr int64_t kReplaceAfterMs = 2 * Unattended::kStaysManualMs;
  Unattended run_{{.configure = [](auto& config) { config.replace_after_ms = kReplaceAfterMs; }}};
  std::unique_ptr<SimBroker> duplicate_ = machine_like(run_, 3, "duplicate");
};

TEST_F(Duplicates, KeepTheIdThroughARestart) {
  duplicate_->kill();
  run_.expect_always([&] { return !is_member(run_, 3); }, "a restart has cost a successor its ID");
  ASSERT_TRUE(duplicate_->start());
  run_.wait_ms(5000);
  run_.expect(!is_member(run_, 3) && run_.repairs("original-resumes") == 0, "it has not returned");
  duplicate_->kill();
}

TEST_F(Duplicates, GiveWayToTheOriginalOnceTheyStop) {
  duplicate_->kill();
  run_.wait_ms(kReplaceAfterMs);
  run_.expect_redundancy();
  ASSERT_TRUE(duplicate_->start());
  run_.wait_ms(15'000);
  run_.broker(3).kill();
  run_.expect_always([&] { return is_member(run_, 3); }, "the duplicate has taken the ID again");
  duplicate_->kill();
  run_.expect_no_loss();
}

TEST(Successors, GiveWaySoonToADiskThatAPartitionNeeds) {
  Unattended run({.configure = [](auto& config) { config.replace_after_ms = 600'000; }});
  run.create("scratch", 3, 1);
  const auto successor = machine_like(run, 3, "successor");
  run.broker(3).kill();
  ASSERT_TRUE(successor->start());
  run.wait_ms(15'000);
  run.start(3);
  run.wait_ms(15'000);
  successor->kill();
  run.expect_soon([&] { return is_member(run, 3); }, "the only copy has to wait");
  run.expect(run.repairs("original-resumes") == 1, "the repair is not one event");
}

TEST_F(Duplicates, KeepTheIdWhileAPartitionNeedsTheirDisk) {
  run_.create("scratch", 3, 1);
  duplicate_->kill();
  run_.expect_always([&] { return !is_member(run_, 3); }, "the only copy has lost its place");
}

}  // namespace
}  // namespace strandlog::sim
