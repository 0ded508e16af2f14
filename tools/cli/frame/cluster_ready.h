// When a cluster that has just started can serve every request.
#pragma once

#include <algorithm>
#include <string>

#include "base/broker_phase.h"
#include "strandlog/admin.h"

namespace strandlog::tools {

/// What `cluster` still waits for; empty once every reachable broker is ready, and has applied the
/// highest feature level that the cluster can reach now.
inline std::string why_features_wait(client::Admin& admin,
                                     const client::ClusterDescription& cluster) {
  if (cluster.catalog_leader == 0) return "waiting for a controller";
  uint32_t level = UINT32_MAX;
  for (const auto& broker : cluster.brokers)
    level = std::min(level, broker.alive ? broker.allowed_feature_level : cluster.feature_level);
  if (cluster.feature_level < level) return "waiting for feature level " + std::to_string(level);
  for (const auto& broker : cluster.brokers) {
    if (!broker.alive) continue;
    // The caller may have neither a route to the advertised address, nor the right to ask.
    const auto status = admin.broker_status(broker.address);
    if (!status.ok()) continue;
    const auto applied = status->counters.find("feature_level");
    if (phase_of_state(status->state) == BrokerPhase::kStarting ||
        (applied != status->counters.end() && applied->second < level))
      return "waiting for broker " + std::to_string(broker.broker) + " to apply the catalog";
  }
  return {};
}

}  // namespace strandlog::tools
