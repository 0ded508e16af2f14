// LoadSurvey: turns the catalog and the brokers' reports into a ClusterLoad, a step at a time.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "broker/balance/cluster_load.h"
#include "broker/catalog/catalog.h"
#include "broker/common/config.h"
#include "broker/common/turn.h"
#include "broker/controller/absence.h"
#include "broker/view/partition_locator.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// Lives for one term of the controller. A running move counts as finished.
class LoadSurvey {
 public:
  /// What a pass has found, apart from the load.
  struct Findings {
    std::string unsettled_broker;  ///< why some broker keeps replicas from moving; empty: none does
    uint64_t held = 0;
    uint64_t rebuilding = 0;  ///< partitions that are replacing a lost or unreachable replica
    uint64_t without_size = 0;
  };

  LoadSurvey(const BrokerConfig& config, const Turn& turn, const Catalog& catalog,
             const PartitionLocator& locator, const PeerHealth& health)
      : config_(config), turn_(turn), catalog_(catalog), locator_(locator), health_(health) {}

  /// Notes which brokers are reachable. Call it several times a second.
  /// True if one has come, gone or restarted.
  bool watch_brokers();
  void on_sizes(const wire::ReportSizesRequest& report);
  /// The balancer has asked for this transfer. It counts as done until the partition has a leader
  /// of a later term, or for 10 s, because the news of the election may arrive after the next
  /// survey.
  void on_transfer(const BalanceStep& step);

  /// Empties `load` and adds the brokers.
  void begin(ClusterLoad& load);
  /// Adds up to `budget` partitions. True after the last one.
  bool advance(ClusterLoad& load, size_t budget);
  const Findings& findings() const { return findings_; }

  /// Reachable for `balance.delay` since its last start, and not drained.
  bool is_settled(BrokerId broker) const;
  /// Its disk is slow, or was stalling for `replace.after` not long ago. Such a disk may only look
  /// fast because it has been evacuated. The pause is six times `replace.after`, doubles with each
  /// repetition up to 96 times, and ends when the broker restarts or the controller changes.
  /// An unstable broker rests too.
  bool is_resting(BrokerId broker) const;
  Absence absence_of(BrokerId broker) const;
  /// Nobody has asked for anything else, and every replica is in service.
  bool is_free_to_change(const CatalogPartition& partition) const;
  /// The same, except that the leadership of a pinned partition may return to its first broker.
  bool may_transfer(const CatalogPartition& partition) const;
  uint64_t size_of(const wire::TopicPartition& where) const;
  bool has_size(const wire::TopicPartition& where) const {
    return reported_size(where) != kUnknownSize;
  }
  bool is_held(const CatalogPartition& partition) const;

 private:
  struct Reachability {
    bool is_reachable = false;
    uint64_t start = 0;  ///< CatalogBroker::start
    Time since;
    Time rests_until = {};
    int64_t rests = 0;  ///< the length of the last pause, in multiples of `replace.after`
  };
  struct Transfer {
    BrokerId to;
    Term term;
    Time until;
  };
  static constexpr uint64_t kUnknownSize = UINT64_MAX;

  void watch_catching_up();
  void add_partition(ClusterLoad& load, const wire::TopicPartition& where,
                     const CatalogPartition& partition);
  void add_other_bytes(ClusterLoad& load) const;
  uint64_t reported_size(const wire::TopicPartition& where) const;

  const BrokerConfig& config_;
  const Turn& turn_;
  const Catalog& catalog_;
  const PartitionLocator& locator_;
  const PeerHealth& health_;
  std::map<BrokerId, Reachability> brokers_;
  std::map<BrokerId, Absence> absences_;
  Time next_catch_up_check_;
  std::map<TopicId, std::vector<uint64_t>> sizes_;
  std::map<wire::TopicPartition, Transfer> transfers_;
  wire::TopicPartition next_;
  std::vector<uint32_t> scratch_;
  Findings findings_;
};

}  // namespace strandlog::broker
