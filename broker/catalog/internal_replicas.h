// How the replication factor of the internal logs follows the size of the cluster.
#pragma once

#include <algorithm>
#include <vector>

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

/// Two replicas survive the loss of no broker, so the logs go from one straight to three.
constexpr uint32_t kInternalReplicas = 3;

inline uint32_t active_broker_count(const Catalog& catalog) {
  return static_cast<uint32_t>(std::ranges::count_if(catalog.brokers(), [](const auto& broker) {
    return broker.second.wanted == wire::Wanted::kActive;
  }));
}

inline bool can_replicate_internal_logs(const Catalog& catalog) {
  return active_broker_count(catalog) >= kInternalReplicas;
}

inline uint32_t staying_broker_count(const Catalog& catalog) {
  return static_cast<uint32_t>(std::ranges::count_if(catalog.brokers(), [](const auto& broker) {
    return broker.second.wanted != wire::Wanted::kLeaving;
  }));
}

/// Lowers the replication factor of __groups to the number of brokers that a removal leaves.
inline std::vector<wire::Reassignment> plan_groups_shrink(const Catalog& catalog) {
  std::vector<wire::Reassignment> items;
  const CatalogTopic* topic = catalog.topic_named(wire::kGroupsTopic);
  const uint32_t brokers = staying_broker_count(catalog);
  if (topic == nullptr || brokers == 0) return items;
  for (uint32_t number = 0; number < topic->partitions.size(); ++number) {
    if (topic->partitions[number].copies > brokers)
      items.push_back({{topic->id, number}, wire::Reassignment::Action::kSetCopies, brokers});
  }
  return items;
}

/// Raises the replication factor of __groups. It leaves out what an operator has assigned or has
/// just changed, for example to shrink the cluster.
inline std::vector<wire::Reassignment> plan_groups_growth(const Catalog& catalog, int64_t wall_ms) {
  std::vector<wire::Reassignment> items;
  const CatalogTopic* topic = catalog.topic_named(wire::kGroupsTopic);
  if (topic == nullptr || !can_replicate_internal_logs(catalog)) return items;
  for (uint32_t number = 0; number < topic->partitions.size(); ++number) {
    const CatalogPartition& partition = topic->partitions[number];
    if (partition.copies < kInternalReplicas && partition.assigned.empty() &&
        partition.held_until_ms <= wall_ms)
      items.push_back(
          {{topic->id, number}, wire::Reassignment::Action::kSetCopies, kInternalReplicas});
  }
  return items;
}

/// Those that plan_groups_growth() names, and the catalog. They do not count as under-replicated.
inline size_t internal_logs_to_grow(const Catalog& catalog, int64_t wall_ms) {
  const CatalogPartition* own = catalog.partition(kCatalogPartition);
  const bool catalog_grows = own != nullptr && own->replicas.size() < kInternalReplicas &&
                             can_replicate_internal_logs(catalog);
  return plan_groups_growth(catalog, wall_ms).size() + (catalog_grows ? 1 : 0);
}

}  // namespace strandlog::broker
