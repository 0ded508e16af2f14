// Health: from what a cluster says about itself to a verdict with reasons.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "strandlog/admin.h"
#include "tools/cli/frame/exit.h"
#include "tools/cli/frame/output.h"

namespace strandlog::tools {

struct PartitionCounts {
  uint64_t total = 0;
  uint64_t leaderless = 0;
  uint64_t under_replicated = 0;  ///< a replica is lost, faulty or offline

  void add(const client::TopicDescription& topic);
};

/// Partitions that would have no majority if a broker stopped now.
struct InDanger {
  std::optional<int32_t> broker;  ///< none: nobody asked
  std::vector<std::string> partitions;

  void add(const client::TopicDescription& topic, int32_t without);
};

/// Of the living brokers, and of some silent ones, by number.
using Statuses = std::map<int32_t, client::Result<client::BrokerStatus>>;

struct HealthFindings {
  client::ClusterDescription cluster;
  PartitionCounts partitions;
  PartitionCounts catalog;  ///< its own group, as far as brokers say
  InDanger in_danger;
  std::string unlisted;  ///< why the topics could not be looked at; empty: they were
  Statuses statuses;
};

struct Health {
  Exit exit = Exit::kDone;  ///< kDone, kDegraded or kUnavailable
  std::vector<std::string> reasons;
  Json document;

  std::string state() const;
};

/// Unavailable: a partition or the catalog has no leader, or nobody can tell. Degraded: a broker is
/// silent or does not answer, refuses writes because its disk is full, a replica is missing, or a
/// broker that somebody wants to stop cannot be spared.
Health judge(const HealthFindings& findings);

/// Unavailable, because brokers answer but not about the cluster.
Health unavailable(const std::string& reason);

}  // namespace strandlog::tools
