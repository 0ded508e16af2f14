// Health: from what a cluster says about itself to a verdict with reasons.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/health.h"
#include "strandlog/admin.h"
#include "tools/cli/frame/exit.h"
#include "tools/cli/frame/output.h"

namespace strandlog::tools {

bool is_under_replicated(const client::PartitionDescription& partition);

struct PartitionCounts : HealthFacts::Partitions {
  void add(const client::TopicDescription& topic);
};

/// Of the living brokers, and of some silent ones, by number.
using Statuses = std::map<int32_t, client::Result<client::BrokerStatus>>;

/// Partitions that would have no majority if a broker stopped now.
struct InDanger {
  std::optional<int32_t> broker;  ///< none: nobody asked
  std::vector<std::string> partitions;
  bool counts_min_in_sync = false;  ///< some are listed only because of min.insync.replicas

  /// A replica on a full disk cannot acknowledge records, so it does not count.
  void add(const client::TopicDescription& topic, int32_t without, const Statuses& statuses = {});
};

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

/// The verdict of judge_health(), as an exit code and a JSON document.
Health judge(const HealthFindings& findings);

/// Unavailable, because brokers answer but not about the cluster.
Health unavailable(const std::string& reason);

}  // namespace strandlog::tools
