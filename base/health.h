// Health: the verdict on a cluster, from what its brokers report. Pure, and free of client types,
// so that the command, the library and a broker reach the same verdict.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/conditions/kinds.h"
#include "base/result.h"

namespace strandlog {

struct HealthFacts {
  struct Status {
    std::string state;
    std::map<std::string, uint64_t> counters;
    std::vector<Condition> conditions = {};
  };
  struct Broker {
    int32_t id = 0;
    std::string address;
    bool is_alive = false;                 ///< the other brokers can reach it
    std::optional<Result<Status>> status;  ///< nothing: the broker was not asked
  };
  struct Partitions {
    uint64_t total = 0;
    uint64_t leaderless = 0;
    uint64_t under_replicated = 0;  ///< a replica is missing or not in sync
    uint64_t internal = 0;          ///< those of `total` that store the consumer groups
    /// How many more brokers can fail before one of them refuses records; nothing without any.
    std::optional<uint64_t> survivable_failures = {};
    std::string weakest = {};  ///< the first with that count, such as "orders/0"

    void note_replicas(const std::string& topic, uint32_t partition, size_t in_sync, size_t listed,
                       size_t min_in_sync = 0);
  };

  std::vector<Broker> brokers;
  bool has_controller = false;
  Partitions partitions;  ///< of all topics
  Partitions catalog;
  std::string unlisted;  ///< why the topics could not be listed; empty if they were
  /// The partitions that would have no majority if `broker_to_stop` stopped now.
  std::vector<std::string> without_majority;
  int32_t broker_to_stop = 0;
};

/// The topic's own min.insync.replicas, or else the highest default of a broker that may lead it.
size_t min_in_sync_of(const std::string& topic, const std::map<std::string, std::string>& settings,
                      const std::vector<HealthFacts::Broker>& brokers);

/// `listed` are the
/// partition's replicas, without the target of a move, and `wanted` is its replication factor.
constexpr bool is_under_replicated(size_t in_sync, size_t listed, size_t wanted) {
  return in_sync < listed || listed < wanted;
}

/// The conditions that a broker's counters show, and then the others that it reports.
std::vector<Condition> conditions_in(const HealthFacts::Status& status);

enum class HealthState { kHealthy, kDegraded, kUnavailable };

struct HealthVerdict {
  HealthState state = HealthState::kHealthy;
  std::vector<std::string> reasons;
  uint64_t brokers_alive = 0;
  std::vector<int32_t> disk_full;  ///< brokers that reject writes, or soon will
  /// Any so many more brokers can fail, and every partition and the catalog keep a majority.
  uint64_t survivable_failures = 0;
  std::string weakest_partition;  ///< it survives no more than those; empty: it is not known
};

/// Unavailable: a partition or the catalog has no leader, or the topics cannot be listed. Degraded:
/// a broker is unreachable or reports a problem, a replica is missing, or `broker_to_stop` is
/// needed.
HealthVerdict judge_health(const HealthFacts& facts);

}  // namespace strandlog
