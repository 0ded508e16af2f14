// ReplicaLifecycle: creates, activates and deletes local replicas as the catalog says.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/catalog/catalog.h"
#include "broker/catalog/leaders.h"
#include "broker/cluster/catalog_follower.h"
#include "broker/cluster/duty_timer.h"
#include "broker/common/conditions.h"
#include "broker/common/config.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "store/store.h"

namespace strandlog::broker {

/// It deletes a replica only because of committed catalog state, never because the catalog does not
/// mention the replica.
class ReplicaLifecycle {
 public:
  ReplicaLifecycle(const BrokerConfig& config, const Self& self, const Turn& turn,
                   store::Store& store, Replicas& replicas, Peers& peers, const Catalog& catalog,
                   Leaders& leaders, const CatalogFollower& follower, DutyTimer& duty,
                   Conditions& conditions)
      : config_(config),
        self_(self),
        turn_(turn),
        store_(store),
        replicas_(replicas),
        peers_(peers),
        catalog_(catalog),
        leaders_(leaders),
        follower_(follower),
        duty_(duty),
        conditions_(conditions) {}

  /// Makes the local replicas and the links to peers match the catalog.
  void reconcile();
  /// The same after a run of commands, at a cost that depends only on `changes`.
  void reconcile(const CatalogChanges& changes);
  /// Creates and activates a limited number of replicas, and deletes those whose `delete.grace` has
  /// ended.
  void tick();
  /// tick() has work to do at once.
  bool has_waiting() const { return !waiting_.empty(); }
  /// Durable creations and deletions that the catalog does not know yet, up to a limit.
  std::vector<wire::ReplicaReport> open_reports() const;
  /// The topic has been deleted for `delete.grace`.
  bool is_grace_over(const TopicId& topic) const {
    const auto deleted = deleted_at_.find(topic);
    return deleted != deleted_at_.end() && is_over(deleted->second);
  }

 private:
  static constexpr size_t kReplicasPerStep = 256;
  struct Deletion {
    Time seen;
    Index entry = {};  ///< CatalogTopic::deletion
    int64_t deleted_ms = 0;  ///< CatalogTopic::deleted_ms
  };

  void note_deletion(const CatalogTopic& topic);
  void reconcile_partition(const wire::TopicPartition& where, const CatalogPartition& partition);
  void reconcile_replica(const store::ReplicaSpec& spec, const CatalogPartition& partition);
  void make_replica(const store::ReplicaSpec& spec, const CatalogPartition& partition);
  void follow_cluster();
  void step_waiting();
  void report_missing();
  void watch_forgotten();
  void note_state(Uid uid, const CatalogPartition& partition);
  /// Examines watched_.
  void destroy_deleted();
  /// Stops the replica and keeps its data.
  void retire(Uid uid);
  bool is_spared(const store::ReplicaState& state);
  bool has_room_for_deleted() const;
  /// The grace period has ended for a topic that was deleted at that time.
  bool is_over(const Deletion& deleted) const;
  bool is_superseded(const store::ReplicaState& state) const;
  bool is_forgotten(const store::ReplicaState& state) const;
  bool was_replaced(const store::ReplicaState& state) const;

  const BrokerConfig& config_;
  const Self& self_;
  const Turn& turn_;
  store::Store& store_;
  Replicas& replicas_;
  Peers& peers_;
  const Catalog& catalog_;
  Leaders& leaders_;
  const CatalogFollower& follower_;
  DutyTimer& duty_;
  Conditions& conditions_;
  std::map<TopicId, Deletion> deleted_at_;  ///< when this process learned of the deletion
  Time next_destruction_{INT64_MAX};
  /// To be created or activated. In the order of their uids, because the store creates no replica
  /// below one that has died.
  std::map<Uid, wire::TopicPartition> waiting_;
  /// The catalog has confirmed these, and the store does not have them.
  std::map<Uid, wire::TopicPartition> missing_;
  /// The store has these, and the catalog does not know them.
  std::set<Uid> forgotten_;
  Index searched_at_;  ///< the catalog's shared_version() at the last search for them
  Time next_forgotten_check_;
  Time stepped_at_;
  size_t steps_left_ = kReplicasPerStep;  ///< in that iteration
  std::set<Uid> unreported_;  ///< the catalog names them, and does not know that they exist
  std::set<Uid> watched_;     ///< not yet confirmed, or deleted and not yet destroyed
  std::map<Uid, RoundNumber> made_in_;  ///< the group commit that creates or deletes the replica
  RoundNumber forgotten_to_;            ///< made_in_ has no group commit up to this one
};

}  // namespace strandlog::broker
