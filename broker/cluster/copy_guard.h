// CopyGuard: keeps the replicas of a copied data directory from voting too early.
#pragma once

#include <set>

#include "broker/catalog/catalog.h"
#include "broker/replication/replicas.h"

namespace strandlog::broker {

/// A copy may lack votes and entries that its original acknowledged. Only a broker that met the
/// original since can tell, and any other voter of a Raft group may be that broker. So a replica
/// neither votes nor acknowledges until each of those has compared its memory with this store.
class CopyGuard {
 public:
  CopyGuard(BrokerId self, Replicas& replicas, const Catalog& catalog)
      : self_(self), replicas_(replicas), catalog_(catalog) {}

  /// Holds back every replica that is open now.
  void hold_all();
  /// `broker` has a session with this one, and its memory has not shown the store to be stale.
  void on_confirmed(BrokerId broker);
  /// Releases the replicas whose voters have all confirmed.
  void tick();

  size_t held() const { return held_.size(); }
  /// The brokers that held replicas wait for, as of the last tick().
  const std::set<BrokerId>& awaited() const { return awaited_; }

 private:
  std::set<BrokerId> voters_of(const Replica& replica) const;

  const BrokerId self_;
  Replicas& replicas_;
  const Catalog& catalog_;
  std::set<Uid> held_;
  std::set<BrokerId> confirmed_;
  std::set<BrokerId> awaited_;
};

}  // namespace strandlog::broker
