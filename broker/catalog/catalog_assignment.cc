// The catalog's transitions for reassignment and balancing.
#include <algorithm>

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

const wire::CatalogReplica* CatalogPartition::on(BrokerId broker) const {
  const auto found = std::ranges::find(replicas, broker, &wire::CatalogReplica::broker);
  return found == replicas.end() ? nullptr : &*found;
}

bool CatalogPartition::is_reassigning() const {
  if (assigned.empty()) return false;
  return assigned.size() != replicas.size() ||
         std::ranges::any_of(assigned, [this](BrokerId broker) { return on(broker) == nullptr; });
}

void CatalogPartition::clear_assignment() {
  assigned.clear();
  if (is_pinned()) held_until_ms = 0;
}

void CatalogPartition::adopt_assigned_factor() {
  if (!assigned.empty() && !is_reassigning()) copies = static_cast<uint32_t>(assigned.size());
}

const std::string& Catalog::rack(BrokerId broker) const {
  static const std::string kNone;
  const auto found = brokers_.find(broker);
  return found == brokers_.end() ? kNone : found->second.software.rack;
}

void Catalog::apply_one(const wire::catalog::PauseBalancing& command) {
  is_balancing_paused_ = command.is_paused;
}

void Catalog::apply_one(const wire::catalog::Reassign& command) {
  for (const wire::Reassignment& item : command.items) {
    CatalogPartition* partition = item.where == kCatalogPartition ? nullptr : find(item.where);
    if (!partition) continue;
    reassign(item, *partition);
    const bool sets_factor = item.action == wire::Reassignment::Action::kSetCopies ||
                             item.action == wire::Reassignment::Action::kAssign;
    if (sets_factor && std::exchange(topics_.at(item.where.topic).wanted_replicas, 0) != 0)
      changes_.topics.insert(item.where.topic);
    partition->held_until_ms = std::max(partition->held_until_ms, command.held_until_ms);
    changes_.partitions.insert(item.where);
  }
}

void Catalog::set_copies(CatalogPartition& partition, uint32_t copies) const {
  partition.is_growing = feature_level_ >= kLevelSalvage && partition.replicas.size() == 1 &&
                         copies >= 3 && (partition.copies == 1 || partition.is_growing);
  partition.copies = copies;
}

void Catalog::reassign(const wire::Reassignment& item, CatalogPartition& partition) {
  using Action = wire::Reassignment::Action;
  const auto is_known = [this](BrokerId broker) { return brokers_.contains(broker); };
  if (item.action == Action::kSetCopies && item.copies > 0) {
    set_copies(partition, item.copies);
    partition.clear_assignment();
    return;
  }
  if (item.action == Action::kAssign && !item.brokers.empty() &&
      std::ranges::all_of(item.brokers, is_known)) {
    partition.assigned = item.brokers;
    partition.adopt_assigned_factor();
  } else if (item.action == Action::kCancel && partition.is_reassigning()) {
    partition.clear_assignment();
  } else if (item.action != Action::kCancel) {
    return;
  }
  // A learner on a broker that is no longer wanted would only delay the next step.
  const auto is_unwanted = [&](const wire::CatalogReplica& learner) {
    return std::ranges::count(partition.assigned, learner.broker) == 0;
  };
  if (partition.is_relocating() && std::ranges::any_of(partition.move->learners(), is_unwanted))
    cancel(item.where, partition);
}

void Catalog::drop_assignments_to(BrokerId broker) {
  for (auto& [id, topic] : topics_) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      const std::vector<BrokerId>& assigned = topic.partitions[number].assigned;
      if (std::ranges::count(assigned, broker) == 0) continue;
      topic.partitions[number].clear_assignment();
      changes_.partitions.insert({id, number});
    }
  }
}

}  // namespace strandlog::broker
