// GroupChanges: brings the groups led here to the members that the catalog wants.
#pragma once

#include <vector>

#include "broker/catalog/catalog.h"
#include "broker/cluster/removal_gate.h"
#include "broker/replication/replica_sweep.h"
#include "broker/replication/replicas.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// A newcomer listens once its store has reported it, takes its place by a joint change as soon as
/// it keeps up, and what the group committed goes to the catalog, whose answer ends the move. Every
/// step follows from the catalog and the group alone, so it does not matter who leads when. Used
/// by the shard's thread.
class GroupChanges {
 public:
  GroupChanges(Replicas& replicas, const Catalog& catalog, PeerHealth& health,
               Conditions& conditions)
      : replicas_(replicas),
        catalog_(catalog),
        health_(health),
        removals_(catalog, health, conditions) {}

  /// Takes the next step of every move in a group that is led here. Returns what the catalog does
  /// not know yet; repeat it until it does.
  std::vector<wire::GroupMembers> step();
  /// Looks at every group once a second, or in steps if there are many: those that lost a majority
  /// for good are told who is left. Where one is led here, learners whose move was given up leave,
  /// and what the catalog does not know of its voters is returned, as by step().
  std::vector<wire::GroupMembers> tidy(Time now);
  /// The next tidy() does not wait for its second.
  void hurry() { tidying_.hurry(); }

 private:
  /// False if the replica needs nothing until it or the catalog changes.
  bool tidy(const Replica& replica, std::vector<wire::GroupMembers>& news);
  bool knows_more(const Replica& replica) const;
  void advance(Replica& replica, const CatalogPartition& partition);
  void change(Replica& replica, std::vector<raft::Member> voters,
              std::vector<raft::Member> learners);

  Replicas& replicas_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  RemovalGate removals_;
  ReplicaSweep tidying_{replicas_};
};

}  // namespace strandlog::broker
