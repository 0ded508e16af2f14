// BrokerState: whether this broker may take part in its cluster.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/env.h"
#include "wire/client_messages.h"

namespace strandlog::broker {

/// Each field names the class that writes it.
struct BrokerState {
  wire::FoundingState founding = wire::FoundingState::kBlank;  ///< Founding
  ClusterId cluster;                                           ///< Founding
  /// PeerGate: why the data directory is stale. If not empty, the broker takes part in nothing.
  std::string outcast;
  /// PeerGate: another process has this broker's ID. Until then, it neither claims it nor serves.
  Time waits_until;
  /// PeerGate: its seeds may yet contradict its cluster, so it neither registers nor serves.
  bool awaits_seeds = false;
  /// LogApplier: why this broker has stopped applying a log; empty while it has not.
  std::string unsupported_entry;
  /// FloorGate: the cluster is not known to have the floor level, so only the catalog runs.
  bool is_below_floor = false;
  /// Shard: the catalog has this process's registration, and so all users and ACLs from before.
  bool is_registered = false;
  /// CatalogFollower: it replays a recovered catalog, whose earlier configs must delete nothing.
  Time replays_catalog_until;
  /// Shard: the replicas in this broker's quarantined directories that the catalog still names.
  std::map<GroupId, wire::QuarantinedLog> quarantined;
  /// Shard: a cluster whose data this broker has quarantined; nil if there is none.
  ClusterId quarantined_cluster;
  /// Shard: a clean stop has begun.
  bool is_stopping = false;
  /// Shard and PeerGate: the process must end at once.
  std::optional<Error> failure;
};

inline std::string quarantine_advice(const BrokerState& state) {
  return "it has quarantined its data of cluster " + state.quarantined_cluster.text() +
         ", and waits to join that cluster again; see docs/runbooks/data-directories.md";
}

}  // namespace strandlog::broker
