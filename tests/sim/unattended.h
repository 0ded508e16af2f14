// Unattended: a cluster under steady traffic whose operator supplies hardware, and nothing else.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"

namespace strandlog::sim {

/// It checks I55: a repair that is provably safe happens within a bound, and no other one does.
/// Ten times a second, it also checks the rules that every repair must keep. The destructor fails
/// the test for each violation.
class Unattended {
 public:
  static constexpr int64_t kReplaceAfterMs = 10'000;
  static constexpr int64_t kRepairedWithinMs = 120'000;
  /// A repair that has not begun by then never does.
  static constexpr int64_t kStaysManualMs = 4 * kReplaceAfterMs;

  struct Options {
    uint64_t seed = 7;
    size_t brokers = 3;
    size_t spares = 0;       ///< further machines, which start on request
    std::string racks = {};  ///< a letter for each machine
    std::function<void(broker::BrokerConfig&)> configure = {};
  };
  explicit Unattended(const Options& options);
  ~Unattended();
  Unattended(const Unattended&) = delete;
  Unattended& operator=(const Unattended&) = delete;

  SimCluster cluster;

  // ---- what happens
  /// With traffic from now on. 0 replicas: the default.
  void create(const std::string& topic, uint32_t partitions, uint32_t replicas);
  void set_traffic(bool is_on) { has_traffic_ = is_on; }
  void wait_ms(int64_t ms) { cluster.run_ms(ms); }
  SimBroker& broker(size_t number) { return cluster.broker(number); }
  void start(size_t number);
  void restart(size_t number);
  void replace_disk(size_t number);
  /// The broker starts on an earlier copy of its disk.
  void roll_back(size_t number, SimBroker::Directory copy);
  /// Each operation takes `ms` longer; 0 ends that.
  void slow_disk(size_t number, int64_t ms);
  void cut(size_t one, size_t other);
  /// The operator's decision, as `restore force --yes` makes it.
  void force_recovery();
  /// The test makes that decision by itself.
  void allow_forced_recovery() { was_forced_ = true; }

  // ---- who and where
  /// The newest one of a running broker.
  const broker::Catalog& catalog();
  /// An empty topic name stands for the catalog.
  broker::CatalogPartition partition(const std::string& topic, uint32_t number = 0);
  /// Sorted.
  std::vector<size_t> holders(const std::string& topic, uint32_t number = 0);
  size_t leader(const std::string& topic, uint32_t number = 0);
  /// Of records for the topic.
  size_t acknowledged(const std::string& topic);
  /// The repair-started events of this kind that running brokers have.
  size_t repairs(const std::string& kind);
  bool health_says(const std::string& words, size_t if_stop = 0);

  // ---- I55
  void expect(bool condition, const std::string& otherwise);
  void expect_soon(const std::function<bool()>& condition, const std::string& otherwise);
  /// The condition holds now, and for kStaysManualMs.
  void expect_always(const std::function<bool()>& condition, const std::string& otherwise);
  /// Soon every partition has the replicas that it wanted, in sync and on fast disks, as far as
  /// there are brokers. The catalog has an odd number of such voters, spread over the racks.
  void expect_redundancy();
  /// The partition stays without a leader, and `health` names the command.
  void expect_manual(const std::string& topic,
                     const std::string& advice = "`strandlog restore force`");
  /// Ends all faults, and checks that every acknowledged record is there, without a gap.
  void expect_no_loss();

 private:
  void every_ms(int64_t ms, void (Unattended::*work)());
  void send_records();
  void check_rules();
  bool is_fit(BrokerId broker);
  /// Empty if there is full redundancy.
  std::string lack_of_redundancy();
  std::string lack_in_catalog(size_t fit_brokers);

  SimClient& client_;
  bool has_traffic_ = true;
  bool was_forced_ = false;
  std::set<size_t> slow_;
  size_t most_voters_ = 0;
  broker::Catalog no_catalog_;
};

}  // namespace strandlog::sim
