// I68: after any set of disks is lost, a forced recovery brings back what the other disks have.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "tests/sim/unattended.h"

namespace strandlog::sim {
namespace {

class DiskLossRun {
 public:
  explicit DiskLossRun(uint64_t seed)
      : dice_(seed),
        brokers_(2 + seed % 6),
        run_({.seed = seed, .brokers = brokers_, .configure = configure}) {}

  void play() {
    run_.create("early", 2, 0);
    run_.expect_redundancy();
    const std::vector<size_t> voters = run_.holders("");
    const size_t lagging =
        voters.size() >= 3 && dice_.percent(70) ? voters[dice_.below(voters.size())] : 0;
    if (lagging != 0) run_.broker(lagging).kill();
    run_.wait_ms(3000);
    run_.create("late", static_cast<uint32_t>(brokers_), 1);
    run_.set_traffic(false);
    run_.wait_ms(3000);

    const std::set<size_t> lost = draw_losses(voters, lagging);
    const Ends surviving = ends_without(lost, lagging);
    for (const size_t number : lost) run_.broker(number).wipe();
    for (size_t number = 1; number <= brokers_; ++number) {
      if (lost.contains(number) || dice_.percent(30)) run_.broker(number).kill();
      if (!run_.broker(number).is_up()) run_.start(number);
    }
    run_.wait_ms(5000);
    recover();
    for (const auto& [where, end] : surviving) expect_served(where, end);
  }

 private:
  using Ends = std::map<std::pair<std::string, uint32_t>, Offset>;

  static void configure(broker::BrokerConfig& config) {
    config.replace_after_ms = 600'000;
    config.balance.is_enabled = false;
  }

  // I69: the command makes one request and dies, and controllers crash at any step.
  void recover() {
    run_.allow_forced_recovery();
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
      run_.cluster.violated("I69: the recovery has left a partition that it could recover");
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

  Ends ends_without(const std::set<size_t>& lost, size_t lagging) {
    Ends ends;
    for (size_t number = 1; number <= brokers_; ++number) {
      if (lost.contains(number) || number == lagging) continue;
      for (const auto& [uid, log] : run_.broker(number).store().replicas()) {
        if (log.life != store::Life::kLive || broker::is_internal_topic(log.spec.topic_name))
          continue;
        Offset& end = ends[{log.spec.topic_name, log.spec.partition}];
        end = std::max(end, log.next_offset);
      }
    }
    return ends;
  }

  void expect_served(const Ends::key_type& where, Offset end) {
    const bool is_served = run_.cluster.wait_for(30'000, [&] {
      const size_t leader = run_.leader(where.first, where.second);
      if (leader == 0) return false;
      return std::ranges::any_of(run_.broker(leader).store().replicas(), [&](const auto& one) {
        const store::ReplicaState& log = one.second;
        return log.spec.topic_name == where.first && log.spec.partition == where.second &&
               log.start.offset == Offset{} && log.next_offset >= end;
      });
    });
    if (!is_served)
      run_.cluster.violated("I68: no leader has the surviving records of " + where.first + "/" +
                            std::to_string(where.second));
  }

  Dice dice_;
  size_t brokers_;
  Unattended run_;
};

class SurvivingDisks : public testing::TestWithParam<uint64_t> {};

TEST_P(SurvivingDisks, KeepTheirRecords) { DiskLossRun(GetParam()).play(); }

INSTANTIATE_TEST_SUITE_P(Seeds, SurvivingDisks, testing::Range<uint64_t>(0, 24));

}  // namespace
}  // namespace strandlog::sim
