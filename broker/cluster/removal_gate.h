// RemovalGate: lets a replica leave its Raft group only when those that remain can be trusted.
#pragma once

#include <map>

#include "broker/catalog/catalog.h"
#include "broker/common/conditions.h"
#include "broker/replication/replicas.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// If fewer than three replicas remain, each must first be read from its disk, and be repaired
/// where another one has what it lacks. The leader decides, and a new leader starts again.
class RemovalGate {
 public:
  RemovalGate(const Catalog& catalog, PeerHealth& health, Conditions& conditions)
      : catalog_(catalog), health_(health), conditions_(conditions) {}

  /// For a partition with a move. It asks for the reads, so call it until it returns true.
  bool may_remove(const Replica& leader, const CatalogPartition& partition);
  /// Forgets the moves that may_remove() has not been asked about since the last call.
  void forget_others();

 private:
  struct Goal {
    Uid leaving;
    Index last;
    bool is_final = false;
    bool is_current = true;
  };

  bool is_verified(const Replica& leader, const CatalogPartition& partition,
                   const wire::CatalogReplica& replica, Index last);

  const Catalog& catalog_;
  PeerHealth& health_;
  Conditions& conditions_;
  std::map<GroupId, Goal> goals_;
};

}  // namespace strandlog::broker
