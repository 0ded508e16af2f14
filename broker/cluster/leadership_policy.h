// LeadershipPolicy: when this broker gives up leaderships, and to which replica.
#pragma once

#include <set>

#include "broker/catalog/catalog.h"
#include "broker/common/broker_state.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/peer_health.h"

namespace strandlog::broker {

/// Raft decides who may lead. This class moves leadership away from a broker that is stopping,
/// drained or full, and from a replica that cannot read its log or lacks its index of keys.
class LeadershipPolicy {
 public:
  LeadershipPolicy(const Self& self, const Turn& turn, const BrokerState& broker_state,
                   Replicas& replicas, const Catalog& catalog, const PeerHealth& health)
      : self_(self),
        turn_(turn),
        broker_state_(broker_state),
        replicas_(replicas),
        catalog_(catalog),
        health_(health) {}

  /// Transfers every leadership that another healthy replica can take.
  void hand_over();
  /// Like hand_over(), but at most every 3 s: a transfer blocks appends while it runs.
  void drain();
  /// The local disk has just become full. Transfers wait until other full brokers have reported.
  void on_disk_full();
  /// Transfers the leaderships of partitions in which a majority has disk space.
  void give_way_to_space();
  /// Transfers the leaderships of replicas that have been indexing since the last look, 3 s ago, to
  /// followers that are not.
  void give_way_to_indexes(const std::vector<Uid>& indexing);
  /// For a stalled disk: a leader steps down if a majority of its voters have much faster ones.
  void resign_for_faster_disks(const Replica& replica);
  /// The local replica has corrupt entries that another replica may have.
  void on_unreadable(Uid uid) { in_the_way_.insert(uid); }
  /// Transfers the leaderships of the replicas that on_unreadable() named.
  void give_way();

 private:
  bool is_active(BrokerId broker) const { return catalog_.wanted(broker) == wire::Wanted::kActive; }
  bool is_well(const raft::Member& member) const;
  void give_way(Replica& replica);
  /// Like Replicas::hand_over(), but it prefers a follower whose index of keys is complete.
  bool transfer(Replica& replica, const std::function<bool(const raft::Member&)>& may_lead);

  const Self& self_;
  const Turn& turn_;
  const BrokerState& broker_state_;
  Replicas& replicas_;
  const Catalog& catalog_;
  const PeerHealth& health_;
  Time drains_again_at_, checks_indexes_at_;
  std::set<Uid> indexing_leaders_;
  std::set<Uid> in_the_way_;
};

}  // namespace strandlog::broker
