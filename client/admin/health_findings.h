// HealthFindings: what a cluster says about itself, as the facts that judge_health() takes.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/health.h"
#include "strandlog/admin.h"

namespace strandlog::client {

bool is_under_replicated(const PartitionDescription& partition);

/// Of the living brokers, and of some silent ones, by number.
using Statuses = std::map<int32_t, Result<BrokerStatus>>;

struct PartitionCounts : HealthFacts::Partitions {
  void add(const TopicDescription& topic, const Statuses& statuses = {});
};

/// Partitions that would have no majority if a broker stopped now.
struct InDanger {
  std::optional<int32_t> broker;  ///< none: nobody asked
  std::vector<std::string> partitions;
  bool counts_min_in_sync = false;  ///< some are listed only because of min.insync.replicas

  /// A replica on a full disk cannot acknowledge records, so it does not count.
  void add(const TopicDescription& topic, int32_t without, const Statuses& statuses = {});
};

struct HealthFindings {
  ClusterDescription cluster;
  PartitionCounts partitions;
  PartitionCounts catalog;  ///< its own group, as far as brokers say
  InDanger in_danger;
  std::string unlisted;  ///< why the topics could not be looked at; empty: they were
  Statuses statuses;
};

/// With a broker to stop, the scope is kReplication.
HealthFacts facts_of(const HealthFindings& findings, HealthScope scope = HealthScope::kAll);

}  // namespace strandlog::client
