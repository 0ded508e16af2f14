// Inspector: what the HTTP port reads from the event loop for probes and metrics.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/broker_phase.h"
#include "base/metrics.h"
#include "broker/catalog/catalog.h"
#include "broker/common/broker_state.h"
#include "broker/view/partition_locator.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

class Admin;

/// This broker's view of all partitions.
struct PartitionSurvey {
  wire::TopicPartition next;
  uint64_t offline = 0;           ///< partitions without a reachable leader
  uint64_t under_replicated = 0;  ///< of those led here
  uint64_t lagging = 0;           ///< local voters that have not caught up with their leaders
  uint64_t leaderless = 0;        ///< local voters whose partitions have no leader
  uint64_t rebuilding = 0;        ///< local replicas that were lost, and are not restored yet
  uint64_t log_bytes = 0;         ///< of all local replicas
  /// Of moves and rebuilds in the partitions led here.
  uint64_t move_bytes = 0;
  uint64_t move_bytes_left = 0;
  std::map<std::string, uint64_t> topic_bytes;  ///< of the partitions led here
  std::map<std::string, uint64_t> topic_remote_bytes;
  std::vector<wire::TopicPartition> coordinated;  ///< the partitions of __groups that are led here
};

struct BrokerFacts {
  BrokerId broker;
  std::string rack;
  BrokerStage stage;
  bool is_controller = false;
  bool is_balancing_paused = false;
  uint64_t brokers = 0;
  uint64_t reachable_brokers = 0;
  uint64_t topics = 0;
  uint64_t partitions = 0;
  std::vector<BrokerId> retired = {};
};

class Inspector {
 public:
  static constexpr size_t kPartitionsPerStep = 2048;

  Inspector(const BrokerConfig& config, const Self& self, const BrokerState& broker_state,
            Replicas& replicas, const Catalog& catalog, const PartitionLocator& locator,
            const PeerHealth& health, const Metrics& metrics, const Admin& admin)
      : config_(config),
        self_(self),
        broker_state_(broker_state),
        replicas_(replicas),
        catalog_(catalog),
        locator_(locator),
        health_(health),
        metrics_(metrics),
        admin_(admin) {}

  BrokerFacts facts() const;
  const BrokerConfig& config() const { return config_; }
  const Catalog& catalog() const { return catalog_; }
  const Replicas& replicas() const { return replicas_; }
  const Metrics& metrics() const { return metrics_; }
  /// Null if the partition does not exist.
  const CatalogTopic* topic_of(const wire::TopicPartition& where) const {
    return catalog_.partition(where) ? catalog_.topic(where.topic) : nullptr;
  }
  /// 0 if it has no reachable leader.
  BrokerId leader_of(const wire::TopicPartition& where) const {
    return locator_.broker_leading(where).value_or(BrokerId{});
  }
  /// Adds the next kPartitionsPerStep partitions. True after the last one.
  bool advance(PartitionSurvey& survey) const;

 private:
  void add(PartitionSurvey& survey, const CatalogTopic* topic,
           const CatalogPartition& partition) const;
  void add_led(PartitionSurvey& survey, const CatalogPartition& partition,
               const Replica& leader) const;

  const BrokerConfig& config_;
  const Self& self_;
  const BrokerState& broker_state_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PartitionLocator& locator_;
  const PeerHealth& health_;
  const Metrics& metrics_;
  const Admin& admin_;
};

}  // namespace strandlog::broker
