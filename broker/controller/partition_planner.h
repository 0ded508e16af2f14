// PartitionPlanner: chooses brokers and IDs for new partitions.
#pragma once

#include <map>
#include <vector>

#include "base/env.h"
#include "broker/catalog/catalog.h"
#include "broker/common/conditions.h"
#include "broker/common/config.h"
#include "broker/controller/load_survey.h"
#include "broker/view/partition_locator.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// IDs come from the applied catalog. Two plans from the same catalog have the same IDs, and only
/// the first that is committed takes effect.
class PartitionPlanner {
 public:
  PartitionPlanner(const BrokerConfig& config, Random& random, const Catalog& catalog,
                   const PeerHealth& health, const PartitionLocator& locator,
                   const LoadSurvey& survey, Conditions& conditions)
      : config_(config),
        random_(random),
        catalog_(catalog),
        health_(health),
        locator_(locator),
        survey_(survey),
        conditions_(conditions) {}

  /// The brokers that accept replicas, each with the number of replicas that it has.
  std::map<BrokerId, uint64_t> live_brokers() const;
  /// `live` without the brokers that keep failing or have slow or full disks, if `needed` remain.
  std::map<BrokerId, uint64_t> fittest(std::map<BrokerId, uint64_t> live, size_t needed) const;
  /// How many of the `copies` that a user has asked for can exist at once. A drained or stalled
  /// broker gets its replica later. For an unreachable one, the user has to wait.
  uint32_t asked_at_first(uint32_t copies) const;
  /// Of the brokers that have one.
  std::map<BrokerId, std::string> racks() const;
  /// One partition on these brokers, with uids from `uid` on.
  wire::catalog::CreateTopic::Partition numbered(const std::vector<BrokerId>& chosen, Uid uid,
                                                 uint64_t creation);
  /// `count` partitions that begin with `at_first` replicas each and should have `copies`.
  Result<std::vector<wire::catalog::CreateTopic::Partition>> plan_partitions(uint32_t count,
                                                                             uint32_t copies,
                                                                             uint32_t at_first);
  /// Partitions on exactly these brokers, which check_new_assignments() has accepted.
  Result<std::vector<wire::catalog::CreateTopic::Partition>> plan_assigned(
      const wire::ReplicaAssignments& assignments);

 private:
  /// A partition without a leader counts for its preferred one.
  std::map<BrokerId, uint64_t> leader_counts() const;
  Result<void> check_partition_limit(size_t count) const;
  std::vector<wire::catalog::CreateTopic::Partition> number_all(
      const wire::ReplicaAssignments& places, uint32_t copies);

  const BrokerConfig& config_;
  Random& random_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  const PartitionLocator& locator_;
  const LoadSurvey& survey_;
  Conditions& conditions_;
};

}  // namespace strandlog::broker
