// The replicas that the internal logs and restored topics lack after a cluster has grown.
#pragma once

#include <algorithm>
#include <vector>

#include "broker/catalog/backup_rows.h"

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

/// For the first topic whose CatalogTopic::wanted_replicas now fit.
inline std::vector<wire::Reassignment> plan_wanted_growth(const Catalog& catalog) {
  std::vector<wire::Reassignment> items;
  const uint32_t brokers = active_broker_count(catalog);
  for (const auto& [id, topic] : catalog.topics()) {
    if (topic.wanted_replicas == 0 || topic.wanted_replicas > brokers || is_being_restored(topic))
      continue;
    for (uint32_t number = 0; number < topic.partitions.size(); ++number)
      items.push_back(
          {{id, number}, wire::Reassignment::Action::kSetCopies, topic.wanted_replicas});
    break;
  }
  return items;
}

/// Raises the replication factor of __groups. It leaves out what an operator has assigned or has
/// just changed, for example to shrink the cluster.
inline std::vector<wire::Reassignment> plan_groups_growth(const Catalog& catalog, int64_t wall_ms) {
  std::vector<wire::Reassignment> items;
  const CatalogTopic* topic = catalog.topic_named(wire::kGroupsTopic);
  if (topic == nullptr || catalog.feature_level() < kLevelBalancing ||
      !can_replicate_internal_logs(catalog))
    return items;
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
