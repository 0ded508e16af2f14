// One look at all partitions; nothing is remembered between two.
#include "broker/controller/reconciler.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "broker/catalog/internal_replicas.h"
#include "broker/controller/catalog_voters.h"
#include "broker/controller/rack_exposure.h"

namespace strandlog::broker {
namespace {

struct Wish {
  size_t spare = 0;  ///< copies beyond a majority that are left
  wire::catalog::MoveReplica move;
  bool is_reassignment = false;
  BrokerId evacuates = {};
};

/// Its disk is lost, or it was given up, and destroyed, before a leader that had not heard of it
/// took it in.
bool is_gone(const Catalog& catalog, const wire::CatalogReplica& replica,
             const CatalogPartition& partition) {
  return catalog.is_lost(replica) || !partition.made.contains(replica.uid);
}

class Planner {
 public:
  Planner(const Catalog& catalog, const View& view) : catalog_(catalog), view_(view) {}

  /// One that moves already.
  void count(const wire::TopicPartition& where, const CatalogPartition& partition) {
    const wire::CatalogReplica& to = partition.move->to;
    if (!partition.move->cancelled && alive(to.broker) && can_change(partition)) {
      for (const auto& learner : partition.move->learners())
        under_way_[learner.broker] += weight_of(where);
      const wire::CatalogReplica* from = partition.find(partition.move->from);
      if (from && view_.is_failing(from->broker)) evacuated_ = from->broker;
    }
  }

  /// There is a majority to agree on other members.
  bool can_change(const CatalogPartition& partition) const {
    return view_.has_majority(catalog_, partition);
  }

  void look_at(const wire::TopicPartition& where, const CatalogPartition& partition) {
    if (!partition.created) return;
    if (!can_change(partition)) return view_.on_no_majority(where);
    const wire::CatalogReplica* exposed =
        where == kCatalogPartition ? nullptr : racks_.replica_in_critical_rack(partition);
    if (exposed != nullptr) view_.on_exposed(where);
    if (partition.move) return;
    size_t spare = healthy(partition) - majority(partition);
    // The first that somebody can take: one that nobody can take holds up no other.
    bool is_whole = true;
    for (const auto* goes : {first_lost(partition), first_faulty(partition),
                             first_damaged(partition), first_leaving(partition)}) {
      if (!goes) continue;
      is_whole = false;
      if (replace(spare, where, partition, *goes)) return;
    }
    if (partition.is_reassigning()) return reassign(spare, where, partition);
    if (has_too_many(where, partition)) return shrink(spare, where, partition);
    if (view_.may_repair && evacuate(spare, where, partition)) return;
    if (where == kCatalogPartition && change_voters(spare, partition)) return;
    if (!is_whole) return;
    if (where == kCatalogPartition) {
      grow(spare, partition);
    } else if (partition.is_growing && partition.copies >= 3) {
      wish_pair(spare, where, partition, free_for(where, partition, Uid{}));
    } else if (partition.replicas.size() < partition.copies) {
      wish_elsewhere(spare, where, partition, Uid{});
    } else if (exposed != nullptr) {
      spread_again(spare, where, partition, *exposed);
    }
  }

  bool delays_rebuild(const wire::TopicPartition& where, const CatalogPartition& partition) const {
    if (!partition.is_relocating() || partition.move->cancelled || !can_change(partition))
      return false;
    const wire::CatalogReplica* source = partition.find(partition.move->from);
    if (source ? !is_intact(*source, partition) : !partition.is_reassigning()) return false;
    // Only a rebuild that look_at() would start in place. Otherwise the move would come back.
    return std::ranges::any_of(partition.replicas, [&](const auto& replica) {
      return alive(replica.broker) && !leaves(replica.broker) && view_.has_room(replica.broker) &&
             !view_.gave_up(replica.broker) && !view_.is_failing(replica.broker) &&
             !is_healthy(replica, partition) && view_.fits(where, replica.uid, replica.broker);
    });
  }

  std::vector<wire::catalog::MoveReplica> take(size_t most) {
    std::stable_sort(wishes_.begin(), wishes_.end(),
                     [](const Wish& a, const Wish& b) { return a.spare < b.spare; });
    std::vector<wire::catalog::MoveReplica> moves;
    Uid uid = catalog_.next_uid();
    for (Wish& wish : wishes_) {
      if (wish.evacuates != BrokerId{}) {
        if (evacuated_ == BrokerId{}) evacuated_ = wish.evacuates;
        if (wish.evacuates != evacuated_) continue;
      }
      if (wish.move.to.broker != BrokerId{}) {
        size_t& coming = under_way_[wish.move.to.broker];
        // A throttled reassignment can take days, so it leaves places for rebuilds.
        const size_t limit = kSmallMovesPerPlace * (wish.is_reassignment ? most - most / 4 : most);
        auto& second = wish.move.second;
        if (coming >= limit || (second && under_way_[second->broker] >= limit)) continue;
        coming += weight_of(wish.move.where);
        wish.move.to.uid = std::exchange(uid, uid.plus(1));
        if (second) {
          under_way_[second->broker] += weight_of(wish.move.where);
          second->uid = std::exchange(uid, uid.plus(1));
        }
      }
      moves.push_back(std::move(wish.move));
    }
    return moves;
  }

 private:
  static constexpr size_t kSmallMovesPerPlace = 16;

  size_t weight_of(const wire::TopicPartition& where) const {
    return view_.is_small(where) ? 1 : kSmallMovesPerPlace;
  }
  bool alive(BrokerId broker) const { return view_.presence(broker) == Presence::kAlive; }
  /// Its broker is not coming back, or is to have nothing.
  bool has_to_leave(const wire::CatalogReplica& replica) const {
    return view_.presence(replica.broker) == Presence::kGone || leaves(replica.broker);
  }
  bool leaves(BrokerId broker) const { return catalog_.wanted(broker) == wire::Wanted::kLeaving; }

  /// False when nobody can take its place.
  bool replace(size_t spare, const wire::TopicPartition& where, const CatalogPartition& partition,
               const wire::CatalogReplica& goes) {
    if (where == kCatalogPartition && is_too_many(goes, partition)) {
      return remove(spare, where, partition, goes);
    }
    // A leader may make a cancelled learner a voter while its broker already gets another replica.
    const bool shares_broker =
        std::ranges::count(partition.replicas, goes.broker, &wire::CatalogReplica::broker) > 1;
    if (has_to_leave(goes) || shares_broker || view_.is_failing(goes.broker))
      return wish_elsewhere(spare, where, partition, goes.uid);
    bool has_room = view_.has_room(goes.broker) && !view_.gave_up(goes.broker);
    if (is_there(goes, partition) && !has_room) return false;  // both copies would be on its disk
    if (alive(goes.broker) && !view_.fits(where, goes.uid, goes.broker)) {
      if (wish_elsewhere(spare, where, partition, goes.uid)) return true;
      view_.on_no_room(where, goes.uid, goes.broker);
      return false;
    }
    return wish(spare, where, partition, goes.uid, goes.broker);
  }

  /// The new replica comes first. The others must be able to commit that without the failing disk.
  bool evacuate(size_t spare, const wire::TopicPartition& where,
                const CatalogPartition& partition) {
    const auto& all = partition.replicas;
    const auto goes = std::ranges::find_if(all, [this](const wire::CatalogReplica& replica) {
      return view_.is_failing(replica.broker) &&
             (evacuated_ == BrokerId{} || replica.broker == evacuated_);
    });
    if (goes == all.end()) return false;
    const auto others = static_cast<size_t>(std::ranges::count_if(all, [&](const auto& replica) {
      return !view_.is_failing(replica.broker) && view_.is_sound(catalog_, replica, partition);
    }));
    if (others < majority(partition) ||
        !wish_elsewhere(spare, where, partition, goes->uid, view_.is_slow))
      return false;
    wishes_.back().evacuates = goes->broker;
    view_.on_repair(where,
                    {repairs::kEvacuation, name_of(goes->broker),
                     "its disk has been stalling for replace.after, and most others have not"});
    return true;
  }

  bool change_voters(size_t spare, const CatalogPartition& own) {
    std::optional<VoterChange> change = plan_voter_change(catalog_, view_);
    if (!change) return false;
    const bool is_planned = change->to == BrokerId{}
                                ? remove(spare, kCatalogPartition, own, change->goes)
                                : wish(spare, kCatalogPartition, own, change->goes.uid, change->to);
    if (is_planned) view_.on_repair(kCatalogPartition, std::move(change->repair));
    return is_planned;
  }

  /// Undoes a repair that had no better rack. While the balancer runs, it does that itself.
  void spread_again(size_t spare, const wire::TopicPartition& where,
                    const CatalogPartition& partition, const wire::CatalogReplica& goes) {
    const auto is_sound = [&](const auto& one) { return view_.is_sound(catalog_, one, partition); };
    if (!view_.may_repair || view_.may_rearrange || !partition.is_relocated ||
        !partition.assigned.empty() || view_.is_held(partition) ||
        !std::ranges::all_of(partition.replicas, is_sound))
      return;
    const auto is_no_better = [&](BrokerId broker) {
      return catalog_.rack(broker).empty() ||
             !view_.can_take(catalog_, broker, ReplicaPurpose::kImprovement) ||
             in_rack(partition, broker, goes.uid) >= RackExposure::tolerance_of(partition);
    };
    if (!wish_elsewhere(spare, where, partition, goes.uid, is_no_better)) return;
    wishes_.back().is_reassignment = true;
    view_.on_repair(
        where, {repairs::kRacks, name_of(catalog_, where),
                "an earlier move has left its majority in rack " + catalog_.rack(goes.broker)});
  }

  /// Nobody takes its place. False unless the others have a majority among themselves.
  bool remove(size_t spare, const wire::TopicPartition& where, const CatalogPartition& partition,
              const wire::CatalogReplica& goes) {
    const size_t stay = partition.replicas.size() - 1;
    if (healthy(partition) - (is_healthy(goes, partition) ? 1 : 0) < stay / 2 + 1) return false;
    wishes_.push_back({spare, {where, partition.creation, goes.uid, {}}});
    return true;
  }

  bool is_intact(const wire::CatalogReplica& replica, const CatalogPartition& partition) const {
    return is_healthy(replica, partition) && !view_.is_damaged(replica);
  }

  /// An intact replica is removed only while all that stay are intact, too.
  void remove_if_safe(size_t spare, const wire::TopicPartition& where,
                      const CatalogPartition& partition, const wire::CatalogReplica& goes) {
    const auto intact = [&](const auto& replica) { return is_intact(replica, partition); };
    if (!intact(goes) || std::ranges::all_of(partition.replicas, intact))
      remove(spare, where, partition, goes);
  }

  /// Takes one step towards the assigned brokers. New replicas come before old ones are removed.
  void reassign(size_t spare, const wire::TopicPartition& where,
                const CatalogPartition& partition) {
    const wire::CatalogReplica* surplus = nullptr;
    for (const auto& replica : partition.replicas) {
      if (std::ranges::count(partition.assigned, replica.broker) > 0) continue;
      if (!surplus || !is_intact(replica, partition)) surplus = &replica;
    }
    if (surplus == nullptr && partition.copies == 1 && partition.assigned.size() >= 3 &&
        may_add_pair(partition)) {
      std::vector<BrokerId> targets = partition.assigned;
      std::erase_if(targets, [&](BrokerId broker) {
        return partition.on(broker) != nullptr ||
               !view_.can_take(catalog_, broker, ReplicaPurpose::kReplacement);
      });
      if (wish_pair(spare, where, partition, targets)) wishes_.back().is_reassignment = true;
      return;
    }
    bool is_complete = true;
    for (const BrokerId broker : partition.assigned) {
      if (partition.on(broker)) continue;
      is_complete = false;
      const bool takes_it = view_.can_take(catalog_, broker, ReplicaPurpose::kReplacement);
      const Uid from = surplus ? surplus->uid : Uid{};
      if (!view_.fits(where, from, broker)) {
        view_.on_no_room(where, from, broker);
      } else if (takes_it && wish(spare, where, partition, from, broker)) {
        wishes_.back().is_reassignment = true;
        return;
      }
    }
    if (is_complete && surplus) remove_if_safe(spare, where, partition, *surplus);
  }

  bool has_too_many(const wire::TopicPartition& where, const CatalogPartition& partition) const {
    return where != kCatalogPartition && partition.copies > 0 &&
           partition.replicas.size() > partition.copies;
  }

  /// Removes the replica that is worth the least.
  void shrink(size_t spare, const wire::TopicPartition& where, const CatalogPartition& partition) {
    if (load_.empty()) count_replicas();
    const auto goes = std::ranges::max_element(partition.replicas, {}, [&](const auto& replica) {
      return std::tuple(!is_intact(replica, partition), leaves(replica.broker),
                        view_.is_failing(replica.broker),
                        catalog_.wanted(replica.broker) != wire::Wanted::kActive,
                        in_rack(partition, replica.broker, replica.uid), load_[replica.broker]);
    });
    --load_[goes->broker];
    remove_if_safe(spare, where, partition, *goes);
  }

  ptrdiff_t in_rack(const CatalogPartition& partition, BrokerId broker, Uid without) const {
    return replicas_in_rack(catalog_, partition, broker, without);
  }

  /// Of several, one that is of no use already.
  const wire::CatalogReplica* first_leaving(const CatalogPartition& partition) const {
    const wire::CatalogReplica* leaves = nullptr;
    for (const auto& replica : partition.replicas) {
      if (!has_to_leave(replica)) continue;
      if (!leaves || (is_healthy(*leaves, partition) && !is_healthy(replica, partition))) {
        leaves = &replica;
      }
    }
    return leaves;
  }

  bool is_there(const wire::CatalogReplica& replica, const CatalogPartition& partition) const {
    return !is_gone(catalog_, replica, partition);
  }
  bool is_healthy(const wire::CatalogReplica& replica, const CatalogPartition& partition) const {
    return view_.is_healthy(catalog_, replica, partition);
  }

  /// Of several that are not there, one whose broker can take another.
  const wire::CatalogReplica* first_lost(const CatalogPartition& partition) const {
    const wire::CatalogReplica* lost = nullptr;
    for (const auto& replica : partition.replicas) {
      if (!is_there(replica, partition) && (!lost || !alive(lost->broker))) lost = &replica;
    }
    return lost;
  }

  const wire::CatalogReplica* first_faulty(const CatalogPartition& partition) const {
    const auto& all = partition.replicas;
    auto faulty = std::find_if(all.begin(), all.end(), [this](const auto& replica) {
      return alive(replica.broker) && view_.is_faulty(replica);
    });
    return faulty == all.end() ? nullptr : &*faulty;
  }

  /// It votes and serves: only its copy is not whole. Not one whose successor would lack the same.
  const wire::CatalogReplica* first_damaged(const CatalogPartition& partition) const {
    const auto& all = partition.replicas;
    auto damaged = std::find_if(all.begin(), all.end(), [&](const auto& replica) {
      return alive(replica.broker) && view_.is_damaged(replica) &&
             view_.is_mendable(replica, partition);
    });
    return damaged == all.end() || all.size() == 1 ? nullptr : &*damaged;
  }

  size_t healthy(const CatalogPartition& partition) const {
    const auto& all = partition.replicas;
    return static_cast<size_t>(std::count_if(all.begin(), all.end(), [&](const auto& replica) {
      return is_healthy(replica, partition);
    }));
  }

  static size_t majority(const CatalogPartition& partition) {
    return partition.replicas.size() / 2 + 1;
  }

  /// False when that broker cannot take it.
  bool wish(size_t spare, const wire::TopicPartition& where, const CatalogPartition& partition,
            Uid from, BrokerId to) {
    auto broker = catalog_.brokers().find(to);
    if (broker == catalog_.brokers().end() || !alive(to)) return false;
    wishes_.push_back(
        {spare, {where, partition.creation, from, {Uid{}, to, broker->second.address.store}}});
    return true;
  }

  /// Live brokers that take replicas, have room, and none of it.
  std::vector<BrokerId> free_for(const wire::TopicPartition& where,
                                 const CatalogPartition& partition, Uid from) const {
    const ReplicaPurpose purpose = purpose_of_replica(catalog_, where, from);
    std::vector<BrokerId> free;
    for (const auto& [id, broker] : catalog_.brokers()) {
      if (partition.on(id) == nullptr && view_.can_take(catalog_, id, purpose)) free.push_back(id);
    }
    return free;
  }

  bool wish_elsewhere(size_t spare, const wire::TopicPartition& where,
                      const CatalogPartition& partition, Uid from,
                      const std::function<bool(BrokerId)>& is_excluded = {}) {
    std::vector<BrokerId> free = free_for(where, partition, from);
    if (is_excluded) std::erase_if(free, is_excluded);
    if (free.empty()) return false;
    const BrokerId first = free.front();
    std::erase_if(free, [&](BrokerId broker) { return !view_.fits(where, from, broker); });
    if (free.empty()) {
      view_.on_no_room(where, from, first);
      return false;
    }
    if (load_.empty()) count_replicas();
    const BrokerId to = best_of(free, partition, from);
    if (where != kCatalogPartition) ++load_[to];
    return wish(spare, where, partition, from, to);
  }

  bool may_add_pair(const CatalogPartition& partition) const {
    return partition.replicas.size() == 1 && catalog_.feature_level() >= kLevelSalvage;
  }

  /// Takes a partition from one voter to three. False unless it fits on two of the `free` brokers.
  bool wish_pair(size_t spare, const wire::TopicPartition& where, const CatalogPartition& partition,
                 std::vector<BrokerId> free) {
    const auto lacks_room = [&](BrokerId broker) { return !view_.fits(where, Uid{}, broker); };
    const auto full = std::ranges::find_if(free, lacks_room);
    const BrokerId first_full = full == free.end() ? BrokerId{} : *full;
    std::erase_if(free, lacks_room);
    if (free.size() < 2) {
      if (first_full != BrokerId{}) view_.on_no_room(where, Uid{}, first_full);
      return false;
    }
    if (load_.empty()) count_replicas();
    CatalogPartition grown = partition;
    for (int added = 0; added < 2; ++added) {
      const BrokerId to = best_of(free, grown, Uid{});
      std::erase(free, to);
      if (where != kCatalogPartition) ++load_[to];
      // Its ID only has to differ from 0, which stands for no replica.
      grown.replicas.push_back({catalog_.next_uid(), to, catalog_.brokers().at(to).address.store});
    }
    wishes_.push_back(
        {spare, {where, partition.creation, Uid{}, grown.replicas[1], 0, grown.replicas[2]}});
    return true;
  }

  BrokerId best_of(const std::vector<BrokerId>& free, const CatalogPartition& partition, Uid from) {
    return std::ranges::min(free, {}, [&](BrokerId broker) {
      return std::tuple(view_.is_unstable(broker), in_rack(partition, broker, from),
                        view_.is_slow(broker), load_[broker]);
    });
  }

  void count_replicas() {
    for (const auto& [id, broker] : catalog_.brokers()) load_[id] = catalog_.replica_count(id);
    for (const wire::TopicPartition& where : catalog_.moving()) {
      if (where == kCatalogPartition) continue;
      for (const auto& learner : catalog_.partition(where)->move->learners())
        ++load_[learner.broker];
    }
  }

  /// The catalog's group votes on every broker: it gets smaller with the cluster.
  bool is_too_many(const wire::CatalogReplica& voter, const CatalogPartition& own) const {
    return leaves(voter.broker) && own.replicas.size() > staying_broker_count(catalog_);
  }

  void grow(size_t spare, const CatalogPartition& own) {
    if (own.replicas.size() >= catalog_voters_wanted(staying_broker_count(catalog_))) return;
    std::vector<BrokerId> free = free_for(kCatalogPartition, own, Uid{});
    // An even number of voters endures no more losses than one less: not for long.
    size_t needed = own.replicas.size() % 2 == 1 ? 2 : 1;
    if (free.size() < needed) return;
    if (may_add_pair(own)) {
      wish_pair(spare, kCatalogPartition, own, free);
      return;
    }
    wish(spare, kCatalogPartition, own, Uid{}, std::ranges::min(free, {}, [&](BrokerId broker) {
           return std::pair(view_.is_slow(broker), in_rack(own, broker, Uid{}));
         }));
  }

  const Catalog& catalog_;
  const View& view_;
  const RackExposure racks_{catalog_, view_};
  std::map<BrokerId, size_t> load_;       ///< topics' replicas of each; counted when needed
  std::map<BrokerId, size_t> under_way_;  ///< to each, that can end
  std::vector<Wish> wishes_;
  BrokerId evacuated_;  ///< only one broker is at a time
};

}  // namespace

bool View::is_healthy(const Catalog& catalog, const wire::CatalogReplica& replica,
                      const CatalogPartition& partition) const {
  return !is_gone(catalog, replica, partition) && presence(replica.broker) == Presence::kAlive &&
         !is_faulty(replica);
}

bool View::has_majority(const Catalog& catalog, const CatalogPartition& partition) const {
  const auto healthy = std::ranges::count_if(
      partition.replicas, [&](const auto& one) { return is_healthy(catalog, one, partition); });
  return 2 * healthy > std::ssize(partition.replicas);
}

bool View::is_sound(const Catalog& catalog, const wire::CatalogReplica& replica,
                    const CatalogPartition& partition) const {
  return is_healthy(catalog, replica, partition) && !is_damaged(replica) &&
         is_in_sync(replica, partition);
}

bool View::can_take(const Catalog& catalog, BrokerId broker, ReplicaPurpose purpose) const {
  return can_take_replica({.is_reachable = presence(broker) == Presence::kAlive,
                           .is_active = catalog.wanted(broker) == wire::Wanted::kActive,
                           .is_stalled = is_stalled(broker),
                           .is_full = !has_room(broker),
                           .has_refused = gave_up(broker),
                           .is_crowded = is_crowded(broker),
                           .is_slow = is_slow(broker),
                           .is_unstable = is_unstable(broker)},
                          purpose);
}

ReplicaPurpose purpose_of_replica(const Catalog& catalog, const wire::TopicPartition& where,
                                  Uid from) {
  if (is_short(catalog, where)) return ReplicaPurpose::kInternalLog;
  return from == Uid{} ? ReplicaPurpose::kMissingCopy : ReplicaPurpose::kReplacement;
}

ptrdiff_t replicas_in_rack(const Catalog& catalog, const CatalogPartition& partition,
                           BrokerId broker, Uid without) {
  const std::string& rack = catalog.rack(broker);
  return std::ranges::count_if(partition.replicas, [&](const auto& replica) {
    return !rack.empty() && replica.uid != without && catalog.rack(replica.broker) == rack;
  });
}

std::vector<wire::catalog::MoveReplica> plan_next_moves(const Catalog& catalog, const View& view,
                                                        size_t most, PlanCursor& cursor) {
  Planner planner(catalog, view);
  for (const auto& where : catalog.moving()) planner.count(where, *catalog.partition(where));
  if (const auto* own = catalog.partition(kCatalogPartition)) {
    planner.look_at(kCatalogPartition, *own);
  }
  const wire::TopicPartition from = std::exchange(cursor.next, {});
  size_t left = cursor.step;
  for (auto at = catalog.topics().lower_bound(from.topic); at != catalog.topics().end(); ++at) {
    const auto& [id, topic] = *at;
    for (uint32_t number = id == from.topic ? from.partition : 0; number < topic.partitions.size();
         ++number) {
      if (left-- == 0) {
        cursor.next = {id, number};
        return planner.take(most);
      }
      planner.look_at({id, number}, topic.partitions[number]);
    }
  }
  return planner.take(most);
}

bool is_short(const Catalog& catalog, const wire::TopicPartition& where) {
  const CatalogTopic* topic = catalog.topic(where.topic);
  return where == kCatalogPartition || (topic && topic->name == wire::kGroupsTopic);
}

std::vector<wire::catalog::CancelMove> plan_retreats(const Catalog& catalog, const View& view) {
  std::map<BrokerId, wire::catalog::CancelMove> latest;
  std::set<BrokerId> waits;  // for one that is going already
  for (const auto& where : catalog.moving()) {
    const CatalogPartition& partition = *catalog.partition(where);
    const wire::CatalogReplica* goes = partition.find(partition.move->from);
    for (const wire::CatalogReplica& to : partition.move->learners()) {
      bool is_beside = goes && goes->broker == to.broker;
      bool takes_a_lost_place = is_beside && is_gone(catalog, *goes, partition);
      bool needs_little = is_beside || !goes || is_short(catalog, where);
      bool fits = needs_little ? view.has_room(to.broker) : !view.is_crowded(to.broker);
      if (takes_a_lost_place || fits) continue;
      if (partition.move->cancelled) {
        if (view.has_majority(catalog, partition)) waits.insert(to.broker);
        continue;
      }
      wire::catalog::CancelMove& last = latest[to.broker];
      if (last.to < to.uid) last = {where, partition.creation, to.uid};
    }
  }
  std::vector<wire::catalog::CancelMove> retreats;
  for (const auto& [broker, move] : latest) {
    if (!waits.contains(broker)) retreats.push_back(move);
  }
  return retreats;
}

std::vector<wire::catalog::CancelMove> plan_cancels_for_rebuilds(const Catalog& catalog,
                                                                 const View& view) {
  std::vector<wire::catalog::CancelMove> cancels;
  const Planner planner(catalog, view);
  for (const auto& where : catalog.moving()) {
    const CatalogPartition& partition = *catalog.partition(where);
    if (planner.delays_rebuild(where, partition))
      cancels.push_back({where, partition.creation, partition.move->to.uid});
  }
  return cancels;
}

}  // namespace strandlog::broker
