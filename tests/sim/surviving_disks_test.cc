// I68: after any set of disks is lost, a forced recovery brings back what the other disks have.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <map>

#include "store/engine/inspect.h"
#include "tests/sim/unattended.h"

namespace strandlog::sim {
namespace {

class DiskLossRun {
 public:
  // A third of the clusters have grown from one broker.
  explicit DiskLossRun(uint64_t seed)
      : dice_(seed),
        brokers_(1 + seed % 7),
        founders_(seed % 3 == 1 ? 1 : brokers_),
        run_({.seed = seed,
              .brokers = founders_,
              .spares = brokers_ - founders_,
              .configure = configure}) {}

  /// Returns how many records it has checked.
  size_t play() {
    run_.create("early", 2, 0);
    for (size_t number = founders_ + 1; number <= brokers_; ++number) run_.start(number);
    run_.expect_soon([&] { return run_.catalog().brokers().size() == brokers_; }, "no growth");
    run_.wait_ms(dice_.between(0, 15'000));
    const std::vector<size_t> voters = run_.holders("");
    const size_t lagging =
        voters.size() >= 3 && dice_.percent(70) ? voters[dice_.below(voters.size())] : 0;
    if (lagging != 0) run_.broker(lagging).kill();
    run_.wait_ms(3000);
    run_.create("late", static_cast<uint32_t>(brokers_), 1);
    for (uint64_t moves = dice_.below(6); moves > 0; --moves) move_a_replica();
    run_.set_traffic(false);
    run_.wait_ms(dice_.pick<int64_t>({0, 3000}));

    const std::set<size_t> lost = draw_losses(voters, lagging);
    const Records surviving = acknowledged_without(lost);
    run_.allow_forced_recovery();
    for (const size_t number : lost) run_.broker(number).wipe();
    for (size_t number = 1; number <= brokers_; ++number) {
      if (lost.contains(number) || dice_.percent(30)) run_.broker(number).kill();
      if (!run_.broker(number).is_up()) run_.start(number);
    }
    run_.wait_ms(5000);
    const std::set<std::string> named = topics_with_unused_replicas();
    recover();
    size_t checked = 0;
    for (const auto& [where, records] : surviving) {
      if (!named.contains(where.topic)) expect_served(where, records);
      checked += records.size();
    }
    return checked;
  }

 private:
  using Values = std::map<int64_t, std::string>;  ///< by offset
  using Records = std::map<Place, Values>;

  static void configure(broker::BrokerConfig& config) {
    config.replace_after_ms = 600'000;
    config.balance.is_enabled = false;
  }

  // I69: the command makes one request and dies, and controllers crash at any step.
  void recover() {
    auto requested = run_.cluster.admin().request_recovery({});
    for (int attempt = 0; attempt < 20 && !requested.ok(); ++attempt) {
      run_.wait_ms(1000);
      requested = run_.cluster.admin().request_recovery({});
    }
    if (!requested.ok()) run_.cluster.violated("I68: it is refused: " + requested.error().text);
    for (uint64_t crashes = dice_.below(3); crashes > 0; --crashes) {
      run_.cluster.wait_for(
          30'000, [&] { return run_.catalog().forced_recovery() && run_.leader("") != 0; });
      run_.wait_ms(dice_.between(0, 400));
      if (const size_t controller = run_.leader(""); controller != 0) run_.restart(controller);
    }
    if (!run_.cluster.await_recovery())
      run_.cluster.violated("I69: the recovery does not finish by itself");
    const auto stranded = run_.cluster.admin().list_stranded();
    if (!stranded.ok() ||
        std::ranges::count(*stranded, "ready", &client::StrandedPartition::state) > 0)
      return run_.cluster.violated("I69: the recovery has left a partition that it could recover");
    // As the command's second run does. A learner may have some of those records.
    client::RecoverySpec rest;
    for (const auto& one : *stranded) rest.may_start_empty.push_back({one.topic, one.partition});
    if (!stranded->empty() && !run_.cluster.force_recovery(rest))
      run_.cluster.violated("I69: a partition without replicas does not start again");
  }

  // Most runs lose all voters that are up to date, and so the catalog's majority.
  std::set<size_t> draw_losses(const std::vector<size_t>& voters, size_t lagging) {
    const bool loses_voters = dice_.percent(70);
    std::set<size_t> lost;
    for (size_t number = 1; number <= brokers_; ++number) {
      const bool is_current_voter = std::ranges::count(voters, number) > 0 && number != lagging;
      if ((loses_voters && is_current_voter) || dice_.percent(30)) lost.insert(number);
    }
    if (lost.size() == brokers_) lost.erase(1 + dice_.below(brokers_));
    return lost;
  }

  // It may be refused, and may not have ended when the disks are lost.
  void move_a_replica() {
    const std::string topic = dice_.pick<std::string>({"early", "late"});
    const auto number = static_cast<uint32_t>(dice_.below(topic == "late" ? brokers_ : 2));
    const std::vector<size_t> holders = run_.holders(topic, number);
    const auto from = static_cast<int32_t>(holders[dice_.below(holders.size())]);
    const auto to = static_cast<int32_t>(1 + dice_.below(brokers_));
    (void)run_.cluster.admin()
        .move_replica(topic, static_cast<int32_t>(number), from, to, false)
        .ok();
    run_.wait_ms(dice_.between(0, 2000));
  }

  // A replica that the cluster has removed counts as deleted, although its broker has not heard so.
  Records acknowledged_without(const std::set<size_t>& lost) {
    std::map<Place, std::set<int64_t>> stored;
    for (size_t number = 1; number <= brokers_; ++number) {
      if (lost.contains(number)) continue;
      store::FakeDisk image = run_.broker(number).disk();
      image.end_process(0);
      const auto visit = [&](const store::InspectedEntry& one) {
        const EntryHeader& header = one.entry.header;
        if (header.kind != EntryKind::kData ||
            run_.catalog().is_doomed(one.replica.topic, one.replica.uid))
          return;
        const Place where{one.replica.topic_name, static_cast<int32_t>(one.replica.partition)};
        for (uint64_t i = 0; i < header.record_count; ++i)
          stored[where].insert(static_cast<int64_t>(header.base_offset.value + i));
      };
      EXPECT_TRUE(store::inspect(image, run_.broker(number).store_id(), visit).ok());
    }
    Records records;
    for (const Sent& sent : run_.cluster.history().sent) {
      for (const char* topic : {"early", "late"}) {
        const Place where{topic, sent.where.partition};
        if (sent.outcome == Sent::Outcome::kAcked && stored[where].contains(sent.offset) &&
            sent.where.topic == run_.cluster.history().incarnations.now(topic))
          records[where][sent.offset] = sent.value;
      }
    }
    return records;
  }

  std::set<std::string> topics_with_unused_replicas() {
    std::set<std::string> topics;
    const auto plan = run_.cluster.admin().plan_recovery(client::ArchiveUse::kRequired);
    if (!plan.ok()) return topics;
    for (const client::StatePlan::Effect& one : plan->effects) {
      if (one.effect == "unused") topics.insert(one.name);
    }
    return topics;
  }

  void expect_served(const Place& where, Values wanted) {
    reader_.consume({where});
    const int64_t last = wanted.rbegin()->first;
    if (run_.cluster.wait_for(30'000, [&] { return reader_.position(where) > last; })) {
      for (const Seen& seen : reader_.run_of(where).seen) {
        const auto found = wanted.find(seen.offset);
        if (seen.record && found != wanted.end() && found->second == seen.value)
          wanted.erase(found);
      }
    }
    if (wanted.empty()) return;
    run_.cluster.violated("I68: a surviving disk had offset " +
                          std::to_string(wanted.begin()->first) + " of " + where.topic + "/" +
                          std::to_string(where.partition) + ", which is neither served nor named");
  }

  Dice dice_;
  size_t brokers_;
  size_t founders_;
  Unattended run_;
  SimClient& reader_ = run_.cluster.add_client({});
};

class SurvivingDisks : public testing::TestWithParam<uint64_t> {};

TEST_P(SurvivingDisks, KeepTheirRecords) {
  RecordProperty("records", static_cast<int>(DiskLossRun(GetParam()).play()));
}

TEST(SurvivingDisksCheck, HasRecordsToCompare) { EXPECT_GT(DiskLossRun(3).play(), 0U); }

// STRANDLOG_DISK_LOSS_SEEDS=N runs more of them.
uint64_t disk_loss_seeds() {
  const char* asked = std::getenv("STRANDLOG_DISK_LOSS_SEEDS");
  return asked != nullptr ? std::strtoull(asked, nullptr, 10) : 42;
}

INSTANTIATE_TEST_SUITE_P(Seeds, SurvivingDisks, testing::Range<uint64_t>(0, disk_loss_seeds()));

}  // namespace
}  // namespace strandlog::sim
