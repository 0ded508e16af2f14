// Reconciler: which replicas should move, as the catalog leader sees the cluster.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "base/replica_admission.h"
#include "broker/catalog/catalog.h"
#include "broker/view/repairs.h"

namespace strandlog::broker {

enum class Presence {
  kAlive,
  kAway,  ///< silent; its disk is taken to be there
  kGone,  ///< away for replace.after in sum, or for replace.drained.after if drained
};
/// What the catalog does not know.
struct View {
  std::function<Presence(BrokerId)> presence;
  /// Out of service, as its own broker says.
  std::function<bool(const wire::CatalogReplica&)> is_faulty;
  /// In service, but without some entries, as its own broker says.
  std::function<bool(const wire::CatalogReplica&)> is_damaged = [](const auto&) { return false; };
  /// Another replica of the partition may have some of that.
  std::function<bool(const wire::CatalogReplica&, const CatalogPartition&)> is_mendable =
      [](const auto&, const auto&) { return true; };
  /// Its disk takes records.
  std::function<bool(BrokerId)> has_room = [](BrokerId) { return true; };
  /// Its disk is full, or near its budget.
  std::function<bool(BrokerId)> is_crowded = [](BrokerId) { return false; };
  /// A newcomer there was given up lately, for want of room.
  std::function<bool(BrokerId)> gave_up = [](BrokerId) { return false; };
  /// A copy of the partition fits on the broker, in the place of that replica.
  std::function<bool(const wire::TopicPartition&, Uid, BrokerId)> fits =
      [](const auto&, Uid, BrokerId) { return true; };
  /// Is called for a copy that is needed and not planned, because it does not fit.
  std::function<void(const wire::TopicPartition&, Uid, BrokerId)> on_no_room = [](const auto&, Uid,
                                                                                  BrokerId) {};
  /// Its leader does not list it as out of sync. False without a leader.
  std::function<bool(const wire::CatalogReplica&, const CatalogPartition&)> is_in_sync =
      [](const auto&, const auto&) { return true; };
  /// Its disk has stalled lately.
  std::function<bool(BrokerId)> is_slow = [](BrokerId) { return false; };
  /// It is failing, or has been stalling for seconds, so a new replica would hang there.
  std::function<bool(BrokerId)> is_stalled = [](BrokerId) { return false; };
  /// Its disk has been stalling for replace.after, and most others have not.
  std::function<bool(BrokerId)> is_failing = [](BrokerId) { return false; };
  /// Its recent outages add up to replace.after.
  std::function<bool(BrokerId)> is_unstable = [](BrokerId) { return false; };
  /// An operator has moved it, less than balance.hold ago.
  std::function<bool(const CatalogPartition&)> is_held = [](const auto&) { return false; };
  BrokerId controller = {};
  bool may_repair = false;     ///< see repairs.h
  bool may_rearrange = false;  ///< likewise
  /// Is called for a move that is an automatic repair. It may still have to wait for its turn.
  std::function<void(const wire::TopicPartition&, Repair)> on_repair = [](const auto&,
                                                                          const auto&) {};
  /// Is called for a partition that has no majority to rebuild from.
  std::function<void(const wire::TopicPartition&)> on_no_majority = [](const auto&) {};
  /// Is called for a topic's partition that has a replica in a critical rack; see RackExposure.
  std::function<void(const wire::TopicPartition&)> on_exposed = [](const auto&) {};
  /// Its log is so short that the steps of a move take longer than the copy.
  std::function<bool(const wire::TopicPartition&)> is_small = [](const auto&) { return false; };

  /// Its broker is alive, and it is in service.
  bool is_healthy(const Catalog& catalog, const wire::CatalogReplica& replica,
                  const CatalogPartition& partition) const;
  /// Of healthy replicas, which can agree on other members.
  bool has_majority(const Catalog& catalog, const CatalogPartition& partition) const;
  /// Its broker is alive, and it is in service, in sync and without corrupt entries.
  bool is_sound(const Catalog& catalog, const wire::CatalogReplica& replica,
                const CatalogPartition& partition) const;
  bool can_take(const Catalog& catalog, BrokerId broker, ReplicaPurpose purpose) const;
};

/// The replicas in the rack of `broker`, except `without`. 0 for a broker without a rack.
ptrdiff_t replicas_in_rack(const Catalog& catalog, const CatalogPartition& partition,
                           BrokerId broker, Uid without);

/// Where plan_next_moves() continues, and how many partitions it examines in one call.
struct PlanCursor {
  size_t step = 4096;
  wire::TopicPartition next = {};
};

/// Moves to propose now, most endangered partitions first, under uids from catalog.next_uid() on:
/// for a replica whose store is gone a new one on what its broker has in its place; for one that is
/// out of service, or cannot read all it has, a new one beside it, which it goes for; for one whose
/// broker is gone, or is wanted to leave, a new one on the live broker with room that has the
/// fewest, none of this partition, and is neither drained nor to leave; one more for a partition
/// that went on with fewer than it should have; and for the catalog's group a voter more while it
/// has fewer than the cluster's size asks for (1, 3 from three brokers on, 5 from five), and one
/// less when it leaves and every other broker has one. A reassignment, or a lower replication
/// factor, takes one step at a time, except from one replica to three.
/// A new replica prefers a rack that has none, and goes to
/// another broker if it does not fit on its own. None for a
/// partition without a live majority: nobody could take it in. To each broker come at most `most`
/// moves at a time, not counting those that cannot end now. 16 small ones count as one.
/// With `may_repair`, it also evacuates one failing disk, and follows plan_voter_change().
/// It examines the catalog's group and the next partitions of topics, advances `cursor`, and starts
/// again after the last partition.
std::vector<wire::catalog::MoveReplica> plan_next_moves(const Catalog& catalog, const View& view,
                                                        size_t most, PlanCursor& cursor);

/// Whether its log begins anew after a while, as those of the cluster do: who takes records at all
/// has room for it.
bool is_short(const Catalog& catalog, const wire::TopicPartition& where);

/// Of a new replica in the place of `from`, which is 0 if it comes beside the others.
ReplicaPurpose purpose_of_replica(const Catalog& catalog, const wire::TopicPartition& where,
                                  Uid from);

/// Of the newcomers on each broker that has no room for them, the latest: it is to be given up, or
/// what others have there would go for it. The rest may fit then. Not those that take the place of
/// one whose disk was lost, or bring a copy that there never was; and one that is to mend another
/// on the same broker only where the disk takes no records.
std::vector<wire::catalog::CancelMove> plan_retreats(const Catalog& catalog, const View& view);

/// The moves of intact replicas that keep a lost or faulty replica of the same partition from being
/// rebuilt. A partition has one move at a time, and the rebuild is more urgent.
std::vector<wire::catalog::CancelMove> plan_cancels_for_rebuilds(const Catalog& catalog,
                                                                 const View& view);

}  // namespace strandlog::broker
