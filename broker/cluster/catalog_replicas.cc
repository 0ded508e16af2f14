// The local replicas made to match the catalog; see catalog_keeper.h.
#include "base/mutant.h"
#include "broker/cluster/catalog_keeper.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kDestroyedLookMs = 1000;  // at what is to be destroyed later
constexpr uint64_t kScarce = 16;  // times what appends may not touch: so little free space is
}  // namespace

void CatalogKeeper::reconcile() {
  if (const auto* own = context_.catalog.partition(kCatalogPartition)) {
    reconcile_partition(kCatalogPartition, kCatalogName, *own);
  }
  for (const auto& [id, topic] : context_.catalog.topics()) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      reconcile_partition({id, number}, topic.name, topic.partitions[number]);
    }
  }
  destroy_deleted();
  if (context_.catalog.feature_level() >= kLevelForgetsDeletedReplicas) {
    context_.store.forget_dead_replicas();
  }
  if (peers_) {
    for (const auto& [id, broker] : context_.catalog.brokers()) {
      if (id != context_.self.address.broker) peers_->meet(broker.address);
    }
  }
}

void CatalogKeeper::reconcile_partition(const wire::TopicPartition& where, const std::string& name,
                                        const CatalogPartition& partition) {
  auto look_at = [&](const wire::CatalogReplica& replica) {
    bool is_ours = replica.store == context_.self.address.store;
    if (is_mutant(Mutant::kLostIsMadeAgain)) is_ours = replica.broker == context_.config.id;
    if (!is_ours) return;
    reconcile_replica(
        {replica.uid, partition.group, where.topic, name, where.partition, partition.creation},
        partition);
  };
  for (const auto& replica : partition.replicas) look_at(replica);
  if (partition.move) look_at(partition.move->to);
}

// Of a created partition a replica that was there and is not any more is lost, never made again.
void CatalogKeeper::reconcile_replica(const store::ReplicaSpec& spec,
                                      const CatalogPartition& partition) {
  const auto& local = context_.store.replicas();
  auto found = local.find(spec.uid);
  bool comes = partition.move && partition.move->to.uid == spec.uid;
  bool was_made = partition.made.contains(spec.uid);
  bool may_speak = comes ? was_made : partition.created;
  if (found == local.end()) {
    // A catalog that is replayed from an earlier index names replicas that have died since.
    bool is_new =
        !was_made && (comes || !partition.created) && !context_.store.may_have_died(spec.uid);
    if (is_new || is_mutant(Mutant::kLostIsMadeAgain)) make_replica(spec, partition);
    return;
  }
  if (found->second.life == store::Life::kMade && may_speak && !found->second.fault) {
    context_.store.set_life(spec.uid, store::Life::kLive);
    context_.replicas.activate(spec.uid);
  }
}

void CatalogKeeper::make_replica(const store::ReplicaSpec& spec,
                                 const CatalogPartition& partition) {
  wire::Configuration configuration;
  configuration.voters = partition.replicas;
  if (partition.move) configuration.learners = {partition.move->to};
  context_.store.make(spec, wire::encode(configuration));
  made_in_[spec.uid] = context_.store.gathering();
  context_.replicas.open(spec.uid, false);
  next_duty_ = context_.now;
}

// Data goes only by a committed word, never because the catalog does not mention it: a tombstone,
// or that this store was removed, which waits for no tombstones of a broker that is silent.
void CatalogKeeper::destroy_deleted() {
  bool removed = context_.catalog.removed().contains(context_.self.address.store);
  bool is_kept = !removed && has_room_for_deleted();
  std::vector<Uid> doomed, spared;
  for (const auto& [uid, state] : context_.store.replicas()) {
    if (state.life == store::Life::kDead) continue;
    bool deleted = removed || context_.catalog.is_doomed(state.spec.topic, uid);
    // The catalog's own group is in no topic.
    if (is_mutant(Mutant::kAbsentMeansDeleted) && state.spec.group != group()) {
      deleted |= !context_.catalog.topic(state.spec.topic);
    }
    if (!deleted && !is_superseded(state)) continue;
    (is_kept && is_spared(state) ? spared : doomed).push_back(uid);
  }
  next_destruction_ = spared.empty() ? Time{INT64_MAX} : context_.now.plus_ms(kDestroyedLookMs);
  std::erase_if(deleted_at_, [this](const auto& topic) { return is_over(topic.second); });
  for (Uid uid : spared) retire(uid);
  for (Uid uid : doomed) {
    retire(uid);
    context_.store.set_life(uid, store::Life::kDead);
    made_in_[uid] = context_.store.gathering();
    next_duty_ = context_.now;
  }
}

void CatalogKeeper::retire(Uid uid) {
  const store::ReplicaSpec& spec = context_.store.replicas().at(uid).spec;
  bool lives_on = context_.catalog.partition({spec.topic, spec.partition}) != nullptr;
  if (!lives_on) context_.leaders.forget(spec.group);
  context_.replicas.close(uid);
}

// A topic may have been deleted by mistake: its records lie here for a while, unless they are in
// the way. A start begins this anew.
bool CatalogKeeper::is_spared(const store::ReplicaState& state) {
  bool is_empty = state.next_offset == state.start.offset;
  bool is_moved = context_.catalog.topic(state.spec.topic) != nullptr;
  bool leaves = context_.catalog.wanted(context_.self.address.broker) == wire::Wanted::kLeaving;
  if (is_empty || is_moved || leaves) return false;
  return !is_over(deleted_at_.try_emplace(state.spec.topic, context_.now).first->second);
}

bool CatalogKeeper::has_room_for_deleted() const {
  const auto figures = context_.store.figures();
  uint64_t used = 0;
  for (const auto& [uid, state] : context_.store.replicas()) {
    if (state.life != store::Life::kDead) used += state.bytes;
  }
  uint64_t budget = context_.config.disk_budget;
  return figures.free_bytes >= kScarce * context_.config.store.reserve_bytes &&
         (budget == 0 || used <= budget);
}

bool CatalogKeeper::is_over(Time deleted) const {
  return context_.now >= deleted.plus_ms(context_.config.delete_grace_ms);
}

// Its creation or its move was given up before it ever voted or acknowledged; another replica took
// its place. A tombstone, which may have come and gone since, waits only for that one. But who
// minted uids beyond it has had its topic, so that what is absent is gone, not still to come.
bool CatalogKeeper::is_superseded(const store::ReplicaState& state) const {
  const store::ReplicaSpec& spec = state.spec;
  // Damage may have left no more of a replica than its number: that it is there says nothing.
  if (state.life != store::Life::kMade || spec.group.is_nil()) return false;
  const auto* partition = context_.catalog.partition({spec.topic, spec.partition});
  if (partition && partition->creation != spec.creation) {
    return partition->creation > spec.creation;
  }
  bool named = partition && partition->find(spec.uid);
  return !named && spec.uid < context_.catalog.next_uid();
}

}  // namespace strandlog::broker
