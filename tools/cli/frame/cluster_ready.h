// When a cluster that has just started can serve every request.
#pragma once

#include <string>

#include "base/broker_phase.h"
#include "strandlog/admin.h"

namespace strandlog::tools {

/// What `cluster` still waits for; empty once no reachable broker is starting.
inline std::string why_cluster_waits(client::Admin& admin,
                                     const client::ClusterDescription& cluster) {
  if (cluster.catalog_leader == 0) return "waiting for a controller";
  for (const auto& broker : cluster.brokers) {
    if (!broker.alive) continue;
    // The caller may have neither a route to the advertised address, nor the right to ask.
    const auto status = admin.broker_status(broker.address);
    if (status.ok() && phase_of_state(status->state) == BrokerPhase::kStarting)
      return "waiting for broker " + std::to_string(broker.broker) + " to apply the catalog";
  }
  return {};
}

}  // namespace strandlog::tools
