// The local replicas made to match the catalog.
#include "broker/cluster/replica_lifecycle.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/mutant.h"
#include "base/quantity_text.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kDestroyedLookMs = 1000;  // at what is to be destroyed later
constexpr size_t kMaxReports = 4096;
constexpr uint64_t kScarce = 16;  // times what appends may not touch: so little free space is
}  // namespace

void ReplicaLifecycle::reconcile() {
  for (const auto& [uid, state] : store_.replicas()) watched_.insert(watched_.end(), uid);
  if (const auto* own = catalog_.partition(kCatalogPartition)) {
    reconcile_partition(kCatalogPartition, *own);
  }
  for (const auto& [id, topic] : catalog_.topics()) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      reconcile_partition({id, number}, topic.partitions[number]);
    }
  }
  for (const auto& [id, topic] : catalog_.deleted_topics()) note_deletion(topic);
  step_waiting();
  destroy_deleted();
  follow_cluster();
}

void ReplicaLifecycle::reconcile(const CatalogChanges& changes) {
  if (catalog_.removed().contains(self_.address.store) || is_mutant(Mutant::kAbsentMeansDeleted)) {
    return reconcile();
  }
  for (const wire::TopicPartition& where : changes.partitions) {
    const CatalogPartition* partition = catalog_.partition(where);
    if (partition != nullptr) reconcile_partition(where, *partition);
  }
  for (const TopicId& id : changes.topics) {
    const CatalogTopic* topic = catalog_.stored_topic(id);
    if (topic == nullptr) continue;
    note_deletion(*topic);
    for (const CatalogPartition& partition : topic->partitions)
      replicas_.note_catalog_change(partition.group);
  }
  for (const GroupId& group : changes.ended_groups) leaders_.forget(group);
  for (const auto& [topic, replica] : changes.tombstones) watched_.insert(replica.uid);
  step_waiting();
  destroy_deleted();
  follow_cluster();
}

void ReplicaLifecycle::note_deletion(const CatalogTopic& topic) {
  if (topic.deletion == Index{}) {
    deleted_at_.erase(topic.id);
  } else if (Deletion& known = deleted_at_[topic.id]; known.entry != topic.deletion) {
    known = {turn_.now, topic.deletion, topic.deleted_ms};
  }
}

void ReplicaLifecycle::follow_cluster() {
  for (const auto& [id, broker] : catalog_.brokers()) {
    if (id != self_.address.broker) peers_.meet(broker.address);
  }
}

// A hole in the journal can take every trace of a replica. Until the catalog has this process's
// registration, it may also name replicas that were deleted since.
void ReplicaLifecycle::report_missing() {
  const auto own = catalog_.brokers().find(config_.id);
  if (own == catalog_.brokers().end() || own->second.boot_epoch != self_.boot_epoch) return;
  std::erase_if(missing_, [this](const auto& entry) {
    const CatalogPartition* partition = catalog_.partition(entry.second);
    const bool is_named = partition != nullptr && partition->find(entry.first) != nullptr &&
                          partition->made.contains(entry.first);
    replicas_.set_missing(entry.first, is_named);
    return !is_named;
  });
}

// Only a loss marker, or the return of a store, lets the catalog forget one of its replicas.
void ReplicaLifecycle::watch_forgotten() {
  constexpr int64_t kCheckMs = 1000;
  next_forgotten_check_ = turn_.now.plus_ms(kCheckMs);
  if (std::exchange(searched_at_, catalog_.shared_version()) != catalog_.shared_version()) {
    for (const auto& [uid, state] : store_.replicas()) {
      if (is_forgotten(state)) forgotten_.insert(uid);
    }
  }
  std::erase_if(forgotten_, [this](Uid uid) {
    return !store_.replicas().contains(uid) || !is_forgotten(store_.replicas().at(uid));
  });
  if (forgotten_.empty()) return;
  const store::ReplicaSpec& first = store_.replicas().at(*forgotten_.begin()).spec;
  conditions_.raise(condition_kind("replicas-unknown"),
                    "keeps " + counted(forgotten_.size(), "replica") +
                        " that the catalog does not know, such as " + first.topic_name + "/" +
                        std::to_string(first.partition) + ": see `strandlog restore discard`");
  watched_.insert(forgotten_.begin(), forgotten_.end());
  destroy_deleted();
}

bool ReplicaLifecycle::is_forgotten(const store::ReplicaState& state) const {
  const store::ReplicaSpec& spec = state.spec;
  return state.life == store::Life::kLive && !spec.topic.is_nil() &&
         catalog_.has_forgotten({spec.topic, spec.partition}, spec.uid);
}

// While another store had this broker's ID, the catalog kept no tombstone for this one.
bool ReplicaLifecycle::was_replaced(const store::ReplicaState& state) const {
  if (!catalog_.has_all_commands() || !is_forgotten(state)) return false;
  const CatalogPartition* partition = catalog_.partition({state.spec.topic, state.spec.partition});
  if (partition == nullptr || partition->group != state.spec.group) return false;
  const auto is_running = [&](const wire::CatalogReplica& one) {
    return !catalog_.is_lost(one) && (one.broker == config_.id || replicas_.alive(one.broker));
  };
  const wire::LeaderNotice* notice = leaders_.find(partition->group);
  const wire::CatalogReplica* leader =
      notice != nullptr ? partition->find(notice->leader) : nullptr;
  return leader != nullptr && is_running(*leader) &&
         2 * std::ranges::count_if(partition->replicas, is_running) >
             std::ssize(partition->replicas);
}

void ReplicaLifecycle::tick() {
  step_waiting();
  if (!missing_.empty()) report_missing();
  if (turn_.now >= next_destruction_) destroy_deleted();
  if (turn_.now >= next_forgotten_check_) watch_forgotten();
  if (store_.durable() == forgotten_to_) return;
  forgotten_to_ = store_.durable();
  std::erase_if(made_in_, [this](const auto& entry) { return entry.second <= forgotten_to_; });
}

std::vector<wire::ReplicaReport> ReplicaLifecycle::open_reports() const {
  std::vector<wire::ReplicaReport> out;
  auto durable = [&](Uid uid) {
    auto round = made_in_.find(uid);
    return round == made_in_.end() || round->second <= store_.durable();
  };
  const StoreId& own = self_.address.store;
  for (const Uid uid : unreported_) {
    if (out.size() >= kMaxReports) return out;
    const auto local = store_.replicas().find(uid);
    if (local == store_.replicas().end()) continue;
    const store::ReplicaState& state = local->second;
    if (state.life == store::Life::kDead || !durable(uid)) continue;
    const CatalogPartition* partition =
        catalog_.partition({state.spec.topic, state.spec.partition});
    bool named = partition && partition->creation == state.spec.creation && partition->find(uid);
    if (named && !partition->made.contains(uid)) {
      out.push_back({uid, own, state.spec.creation, false});
    }
  }
  for (const auto& [topic, tombstone] : catalog_.tombstones()) {
    for (const auto& replica : tombstone.waiting) {
      if (out.size() >= kMaxReports) return out;
      if (replica.store != own || !durable(replica.uid)) continue;
      auto local = store_.replicas().find(replica.uid);
      bool is_there = local != store_.replicas().end() && local->second.life != store::Life::kDead;
      if (!is_there) out.push_back({replica.uid, own, 0, true});
    }
  }
  return out;
}

void ReplicaLifecycle::reconcile_partition(const wire::TopicPartition& where,
                                           const CatalogPartition& partition) {
  auto look_at = [&](const wire::CatalogReplica& replica) {
    bool is_ours = replica.store == self_.address.store;
    if (is_mutant(Mutant::kLostIsMadeAgain)) is_ours = replica.broker == config_.id;
    if (!is_ours) return;
    const auto local = store_.replicas().find(replica.uid);
    if (local == store_.replicas().end() ||
        (local->second.life == store::Life::kMade && partition.created))
      waiting_[replica.uid] = where;
    note_state(replica.uid, partition);
  };
  for (const auto& replica : partition.replicas) look_at(replica);
  if (partition.move) std::ranges::for_each(partition.move->learners(), look_at);
  replicas_.note_catalog_change(partition.group);
}

void ReplicaLifecycle::note_state(Uid uid, const CatalogPartition& partition) {
  if (partition.made.contains(uid)) {
    unreported_.erase(uid);
  } else if (store_.replicas().contains(uid)) {
    unreported_.insert(uid);
  }
  if (Replica* local = replicas_.find(uid)) {
    local->deleted_below = partition.deleted_below;
    local->offset_floor = partition.offset_floor;
  }
}

void ReplicaLifecycle::step_waiting() {
  if (std::exchange(stepped_at_, turn_.now) != turn_.now) steps_left_ = kReplicasPerStep;
  for (; steps_left_ > 0 && !waiting_.empty(); --steps_left_) {
    const auto next = waiting_.extract(waiting_.begin());
    const wire::TopicPartition& where = next.mapped();
    const CatalogPartition* partition = catalog_.stored_partition(where);
    if (partition == nullptr || partition->find(next.key()) == nullptr) continue;
    const CatalogTopic* topic = catalog_.stored_topic(where.topic);
    reconcile_replica(
        {next.key(), partition->group, where.topic, topic != nullptr ? topic->name : kCatalogName,
         where.partition, partition->creation},
        *partition);
    note_state(next.key(), *partition);
    replicas_.note_catalog_change(partition->group);
  }
}

// Of a created partition a replica that was there and is not any more is lost, never made again.
void ReplicaLifecycle::reconcile_replica(const store::ReplicaSpec& spec,
                                         const CatalogPartition& partition) {
  const auto& local = store_.replicas();
  auto found = local.find(spec.uid);
  bool comes = partition.move && partition.move->learner(spec.uid) != nullptr;
  bool was_made = partition.made.contains(spec.uid);
  bool may_speak = comes ? was_made : partition.created;
  if (found == local.end()) {
    // A catalog that is replayed from an earlier index names replicas that have died since.
    bool is_new = !was_made && (comes || !partition.created) && !store_.may_have_died(spec.uid);
    if (is_new || is_mutant(Mutant::kLostIsMadeAgain)) make_replica(spec, partition);
    if (!is_new && !local.contains(spec.uid)) missing_[spec.uid] = {spec.topic, spec.partition};
    return;
  }
  if (found->second.life == store::Life::kMade && may_speak && !found->second.fault) {
    store_.set_life(spec.uid, store::Life::kLive);
    replicas_.activate(spec.uid);
    if (partition.replicas.front().uid == spec.uid) replicas_.campaign_first(spec.uid);
  }
}

void ReplicaLifecycle::make_replica(const store::ReplicaSpec& spec,
                                    const CatalogPartition& partition) {
  wire::Configuration configuration;
  configuration.voters = partition.replicas;
  if (partition.move) configuration.learners = partition.move->learners();
  store_.make(spec, wire::encode(configuration));
  made_in_[spec.uid] = store_.gathering();
  watched_.insert(spec.uid);
  replicas_.open(spec.uid, false);
  duty_.wake();
}

// Data goes only by a committed word, never because the catalog does not mention it: a tombstone,
// or that this store was removed, which waits for no tombstones of a broker that is silent.
void ReplicaLifecycle::destroy_deleted() {
  bool removed = catalog_.removed().contains(self_.address.store);
  std::optional<bool> is_kept;
  std::vector<Uid> doomed, spared;
  std::erase_if(watched_, [&](Uid uid) {
    const auto local = store_.replicas().find(uid);
    if (local == store_.replicas().end() || local->second.life == store::Life::kDead) return true;
    const store::ReplicaState& state = local->second;
    bool deleted = removed || catalog_.is_doomed(state.spec.topic, uid) ||
                   (forgotten_.contains(uid) && was_replaced(state));
    // The catalog's own group is in no topic.
    if (is_mutant(Mutant::kAbsentMeansDeleted) && state.spec.group != follower_.group()) {
      deleted |= !catalog_.topic(state.spec.topic);
    }
    if (!deleted && !is_superseded(state)) return state.life != store::Life::kMade;
    if (!is_kept) is_kept = !removed && has_room_for_deleted();
    (*is_kept && is_spared(state) ? spared : doomed).push_back(uid);
    return false;
  });
  next_destruction_ = spared.empty() ? Time{INT64_MAX} : turn_.now.plus_ms(kDestroyedLookMs);
  std::erase_if(deleted_at_, [this](const auto& topic) {
    return is_over(topic.second) && !catalog_.is_deleted(topic.first);
  });
  for (Uid uid : spared) retire(uid);
  for (Uid uid : doomed) {
    retire(uid);
    store_.set_life(uid, store::Life::kDead);
    unreported_.erase(uid);
    made_in_[uid] = store_.gathering();
    duty_.wake();
  }
}

void ReplicaLifecycle::retire(Uid uid) {
  const store::ReplicaSpec& spec = store_.replicas().at(uid).spec;
  bool lives_on = catalog_.stored_partition({spec.topic, spec.partition}) != nullptr;
  if (!lives_on) leaders_.forget(spec.group);
  replicas_.close(uid);
}

// A topic may have been deleted by mistake: its records lie here for a while, unless they are in
// the way. A restart repeats this step.
bool ReplicaLifecycle::is_spared(const store::ReplicaState& state) {
  bool is_empty = state.next_offset == state.start.first_readable() && !state.prefix;
  bool is_moved = catalog_.stored_topic(state.spec.topic) != nullptr;
  bool leaves = catalog_.wanted(self_.address.broker) == wire::Wanted::kLeaving;
  if (is_empty || is_moved || leaves) return false;
  return !is_over(deleted_at_.try_emplace(state.spec.topic, Deletion{turn_.now}).first->second);
}

bool ReplicaLifecycle::has_room_for_deleted() const {
  const auto figures = store_.figures();
  if (figures.free_bytes < kScarce * config_.store.reserve_bytes) return false;
  if (config_.disk_budget == 0) return true;
  uint64_t used = 0;
  for (const auto& [uid, state] : store_.replicas()) {
    if (state.life != store::Life::kDead) used += state.bytes;
  }
  return used <= config_.disk_budget;
}

bool ReplicaLifecycle::is_over(const Deletion& deleted) const {
  const int64_t grace_ms = config_.lifetimes.deleted_topic_ms;
  const bool has_expired = deleted.deleted_ms != 0 && turn_.clock.is_confirmed() &&
                           turn_.expiry_ms() - deleted.deleted_ms >= grace_ms;
  return config_.are_lifetimes_known &&
         (has_expired || turn_.now >= deleted.seen.plus_ms(grace_ms));
}

// Its creation or its move was given up before it ever voted or acknowledged; another replica took
// its place. A tombstone, which may have come and gone since, waits only for that one. But who
// minted uids beyond it has had its topic, so that what is absent is gone, not still to come.
bool ReplicaLifecycle::is_superseded(const store::ReplicaState& state) const {
  const store::ReplicaSpec& spec = state.spec;
  // Damage may have left no more of a replica than its number: that it is there says nothing.
  if (state.life != store::Life::kMade || spec.group.is_nil()) return false;
  const auto* partition = catalog_.stored_partition({spec.topic, spec.partition});
  if (partition && partition->creation != spec.creation) {
    return partition->creation > spec.creation;
  }
  bool named = partition && partition->find(spec.uid);
  return !named && spec.uid < catalog_.next_uid();
}

}  // namespace strandlog::broker
