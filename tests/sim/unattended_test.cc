// Seeded runs without an operator. Each fault leaves a provably complete copy and room for another
// one, so full redundancy must return after each, and no acknowledged record may be lost.
#include "tests/sim/unattended.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>

namespace strandlog::sim {
namespace {

class UnattendedRun {
 public:
  explicit UnattendedRun(uint64_t seed) : dice_(seed), run_(draw_options(seed)) {}

  void play() {
    constexpr int kFaults = 5;
    run_.create("default", 2, 0);
    // A broker can be replaced only if its partitions have a majority and a place without it.
    const bool needs_spare = first_kind_ == kCrashLoop;
    for (uint32_t replicas = needs_spare ? 3 : 1;
         replicas <= std::min<size_t>(started_ - (needs_spare ? 1 : 0), 5); ++replicas)
      run_.create("r" + std::to_string(replicas), replicas <= 2 ? 1 : 2, replicas);
    for (int faults = 0; faults < kFaults && run_.cluster.violations().empty();) {
      settle();
      const uint64_t kind = faults == 0 && first_kind_ ? *first_kind_ : dice_.below(kKinds);
      faults += inject(kind, 1 + dice_.below(started_)) ? 1 : 0;
    }
    settle();
    run_.expect_no_loss();
  }

 private:
  static constexpr size_t kSpares = 2;
  static constexpr uint64_t kCrashLoop = 7, kMaintenance = 8, kZoneOutage = 9, kUnmounted = 10;
  static constexpr uint64_t kKinds = 11;

  // Half of the seeds begin with one of the faults that fit only few clusters.
  Unattended::Options draw_options(uint64_t seed) {
    started_ = dice_.pick<size_t>({1, 3, 3, 4, 5, 6, 7});
    if (seed % 16 >= 8) {
      first_kind_ = kCrashLoop + seed % 4;
      started_ = first_kind_ == kUnmounted ? 3 : 4 + dice_.below(4);
    }
    Unattended::Options options{.seed = seed, .brokers = started_, .spares = kSpares};
    has_racks_ = dice_.percent(60) || first_kind_ == kZoneOutage;
    for (size_t i = 0; has_racks_ && i < started_ + kSpares; ++i) options.racks += draw_rack();
    return options;
  }
  std::string draw_rack() { return dice_.pick<std::string>({"a", "b", "c"}); }

  // A partition with two replicas that loses a disk during a move stays manual.
  void settle() {
    run_.expect_redundancy();
    run_.expect_soon(
        [&] {
          const auto balance = run_.cluster.admin().describe_balance();
          return balance.ok() && balance->state == "balanced";
        },
        "the balancer does not come to rest");
    run_.wait_ms(3000);
    run_.expect_redundancy();
  }

  /// The smallest and the largest replication factor of what the broker holds.
  std::pair<size_t, size_t> factors_on(size_t number) {
    std::pair<size_t, size_t> range{SIZE_MAX, 0};
    for (const auto& [id, topic] : run_.catalog().topics()) {
      for (const broker::CatalogPartition& partition : topic.partitions) {
        if (partition.on(BrokerId{number}) == nullptr) continue;
        range = {std::min(range.first, partition.replicas.size()),
                 std::max(range.second, partition.replicas.size())};
      }
    }
    return range;
  }

  /// False if the drawn fault does not fit this broker.
  bool inject(uint64_t kind, size_t number) {
    const auto [fewest, most] = factors_on(number);
    const bool has_copies = started_ >= 3 && fewest >= 2;
    const bool is_replaceable = started_ >= 4 && fewest >= 3 && most < started_;
    run_.cluster.note("fault " + std::to_string(kind) + " on broker " + std::to_string(number));
    if (kind == 0 && has_copies) return replace_machine(number);
    if (kind == 1 && has_copies) return roll_back(number);
    if (kind == 2 && is_replaceable) return die(number);
    if (kind == 3 && is_replaceable) return crawl(number);
    if (kind == 4) return slow_all_disks();
    if (kind == 5 && started_ < run_.cluster.broker_count()) return grow();
    if (kind == kCrashLoop && is_replaceable && most > 0) return crash_repeatedly(number);
    if (kind == kMaintenance && started_ >= 3) return maintain(number);
    if (kind == kZoneOutage && has_racks_) return lose_zone(run_.broker(number).config().rack);
    if (kind == kUnmounted && started_ == 3) return start_unmounted(number, number % 3 + 1);
    return kind == 6 && relocate(number);
  }

  // The clients and the seeds keep the address of broker 1.
  void draw_place(size_t number) {
    if (number != 1) run_.broker(number).move_to("moved" + std::to_string(++moves_));
    if (has_racks_) run_.broker(number).next_config().rack = draw_rack();
  }
  bool replace_machine(size_t number) {
    run_.broker(number).wipe();
    if (dice_.percent(60)) draw_place(number);
    run_.wait_ms(dice_.between(0, 4000));
    run_.start(number);
    return true;
  }
  bool roll_back(size_t number) {
    SimBroker::Directory copy = run_.broker(number).backup();
    run_.restart(number);
    run_.wait_ms(5000);
    run_.roll_back(number, std::move(copy));
    return true;
  }
  bool die(size_t number) {
    run_.broker(number).kill();
    run_.wait_ms(2000);
    run_.expect_redundancy();
    run_.start(number);
    return true;
  }
  bool crawl(size_t number) {
    run_.slow_disk(number, dice_.pick<int64_t>({1500, 5000}));
    run_.expect_redundancy();
    run_.slow_disk(number, 0);
    run_.wait_ms(30'000);
    return true;
  }
  bool slow_all_disks() {
    const int64_t ms = dice_.between(1100, 1800);
    for (size_t number = 1; number <= started_; ++number) run_.broker(number).slow_disk(ms);
    run_.wait_ms(10'000);
    const size_t before = run_.acknowledged("default");
    run_.wait_ms(15'000);
    run_.expect(run_.acknowledged("default") > before, "slow disks have stopped the cluster");
    for (size_t number = 1; number <= started_; ++number) run_.broker(number).slow_disk(0);
    run_.wait_ms(25'000);
    return true;
  }
  bool grow() {
    run_.start(++started_);
    return true;
  }
  bool relocate(size_t number) {
    run_.broker(number).kill();
    draw_place(number);
    run_.start(number);
    return true;
  }

  uint64_t replicas_on(size_t number) { return run_.catalog().replica_count(BrokerId{number}); }

  // No single outage reaches replace.after.
  bool crash_repeatedly(size_t number) {
    for (int crashes = 0; crashes < 20 && replicas_on(number) > 0; ++crashes) {
      run_.broker(number).kill();
      run_.wait_ms(dice_.between(5000, 8000));
      run_.start(number);
      run_.wait_ms(dice_.between(1000, 3000));
    }
    run_.expect(replicas_on(number) == 0, "a broker that keeps crashing keeps its replicas");
    run_.wait_ms(11 * Unattended::kReplaceAfterMs);  // until its outages are forgotten
    return true;
  }
  bool maintain(size_t number) {
    const auto want = [&](wire::Wanted wanted) {
      run_.expect_soon(
          [&] {
            return run_.cluster.admin().want_broker(static_cast<int32_t>(number), wanted).ok();
          },
          "a drain or its end is refused");
    };
    want(wire::Wanted::kDraining);
    run_.wait_ms(3000);
    const uint64_t before = replicas_on(number);
    run_.broker(number).kill();
    run_.expect_always([&] { return replicas_on(number) == before; },
                       "maintenance has cost a replica");
    run_.start(number);
    want(wire::Wanted::kActive);
    return true;
  }
  bool lose_zone(const std::string& rack) {
    std::vector<size_t> zone;
    for (size_t number = 1; number <= started_; ++number) {
      if (run_.broker(number).config().rack == rack) zone.push_back(number);
    }
    for (const size_t number : zone) run_.broker(number).kill();
    run_.wait_ms(dice_.between(5000, Unattended::kStaysManualMs));
    for (const size_t number : zone) run_.start(number);
    settle();
    run_.expect_soon([&] { return !run_.health_says("rack"); }, "a rack keeps a majority");
    return true;
  }
  // In half of the cases, the first empty directory has taken its broker's ID.
  bool start_unmounted(size_t first, size_t second) {
    std::map<size_t, SimBroker::Directory> volumes;
    const auto unmount = [&](size_t number) {
      run_.broker(number).kill();
      volumes.emplace(number, run_.broker(number).backup());
      run_.replace_disk(number);
    };
    unmount(first);
    if (dice_.percent(50)) {
      run_.cluster.wait_for(30'000, [&] {
        return run_.catalog().brokers().at(BrokerId{first}).address.store ==
               run_.broker(first).store_id();
      });
    }
    unmount(second);
    run_.wait_ms(dice_.between(2000, Unattended::kStaysManualMs));
    for (auto& [number, volume] : volumes) {
      run_.broker(number).restore(std::move(volume));
      run_.start(number);
    }
    return true;
  }

  Dice dice_;
  std::optional<uint64_t> first_kind_;
  size_t started_ = 0;
  size_t moves_ = 0;
  bool has_racks_ = false;
  Unattended run_;
};

class UnattendedRuns : public testing::TestWithParam<uint64_t> {};

TEST_P(UnattendedRuns, RestoreRedundancyAndLoseNothing) { UnattendedRun(GetParam()).play(); }

// STRANDLOG_UNATTENDED_SEEDS=N runs more of them.
uint64_t unattended_seeds() {
  const char* asked = std::getenv("STRANDLOG_UNATTENDED_SEEDS");
  return asked != nullptr ? std::strtoull(asked, nullptr, 10) : 16;
}

INSTANTIATE_TEST_SUITE_P(Seeds, UnattendedRuns, testing::Range<uint64_t>(0, unattended_seeds()));

}  // namespace
}  // namespace strandlog::sim
