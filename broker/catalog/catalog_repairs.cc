// Catalog: the transitions of automatic repairs and invitations.
#include <algorithm>

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

void Catalog::apply_one(const wire::catalog::PauseRepairs& command) {
  repairs_.is_paused = command.is_paused;
}

// An operator's own choice of replicas may have come first. It has ended the wish.
void Catalog::apply_one(const wire::catalog::GrowPartitions& command) {
  std::set<TopicId> grown;
  for (const auto& [where, copies] : command.items) {
    CatalogPartition* partition = where == kCatalogPartition ? nullptr : find(where);
    if (partition == nullptr || !partition->assigned.empty() || copies <= partition->copies ||
        copies > topics_.at(where.topic).wanted_replicas)
      continue;
    set_copies(*partition, copies);
    changes_.partitions.insert(where);
    grown.insert(where.topic);
  }
  for (const TopicId& id : grown) {
    CatalogTopic& topic = topics_.at(id);
    const auto lacks_replicas = [&](const CatalogPartition& partition) {
      return partition.copies < topic.wanted_replicas && partition.assigned.empty();
    };
    if (std::ranges::any_of(topic.partitions, lacks_replicas)) continue;
    topic.wanted_replicas = 0;
    changes_.topics.insert(id);
  }
}

void Catalog::apply_one(const wire::catalog::BarReplica& command) {
  CatalogPartition* partition = find(command.where);
  if (partition == nullptr || partition->creation != command.creation ||
      partition->replicas.size() != 2 || partition->move)
    return;
  const wire::CatalogReplica* survivor = partition->find(command.survivor);
  const wire::CatalogReplica* lost = partition->find(command.lost);
  if (survivor == nullptr || lost == nullptr || is_lost(*survivor) || !is_lost(*lost)) return;
  partition->barred = command.lost;
  changes_.partitions.insert(command.where);
}

// The lost store is back before the survivor has acted. Its next loss needs a new decision.
void Catalog::unbar_returned_replicas() {
  for (auto& [id, topic] : topics_) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      CatalogPartition& partition = topic.partitions[number];
      const wire::CatalogReplica* barred =
          partition.barred == Uid{} ? nullptr : partition.find(partition.barred);
      if (barred == nullptr || is_lost(*barred)) continue;
      partition.barred = {};
      changes_.partitions.insert({id, number});
    }
  }
}

void Catalog::note_removal(BrokerId broker, const StoreId& store) {
  if (feature_level_ < kLevelRepairs) return;
  const bool is_excluded = repairs_.broker_count != 0 && broker.value > repairs_.broker_count;
  repairs_.removals[broker] = {broker, store, is_excluded};
}

void Catalog::apply_one(const wire::catalog::InviteBroker& command) {
  const auto found = repairs_.removals.find(command.broker);
  if (found != repairs_.removals.end() && found->second.store == command.store)
    found->second.is_invited = true;
}

// An orchestrator repeats its count at every upgrade, also between a removal and the scale-down.
// So only a count that includes the ID again, after one that excluded it, is an invitation.
void Catalog::apply_one(const wire::catalog::SetBrokerCount& command) {
  repairs_.broker_count = command.count;
  for (auto& [broker, removal] : repairs_.removals) {
    if (broker.value > command.count) {
      removal.is_excluded = true;
      removal.is_invited = false;
    } else if (removal.is_excluded) {
      removal.is_invited = true;
    }
  }
}

const wire::catalog::Removal* Catalog::invitation_of(BrokerId broker) const {
  const auto found = repairs_.removals.find(broker);
  return found != repairs_.removals.end() && found->second.is_invited ? &found->second : nullptr;
}

}  // namespace strandlog::broker
