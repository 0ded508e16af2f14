#include "broker/controller/rack_exposure.h"

#include <algorithm>

namespace strandlog::broker {

RackExposure::RackExposure(const Catalog& catalog, const View& view) : catalog_(catalog) {
  for (const auto& [id, broker] : catalog.brokers()) {
    if (!broker.software.rack.empty() && view.can_take(catalog, id, ReplicaPurpose::kImprovement))
      ++targets_[broker.software.rack];
  }
}

const wire::CatalogReplica* RackExposure::replica_in_critical_rack(
    const CatalogPartition& partition) const {
  const ptrdiff_t tolerance = tolerance_of(partition);
  ptrdiff_t safe_places = 0;
  for (const auto& [rack, count] : targets_) safe_places += std::min(count, tolerance);
  if (safe_places < std::ssize(partition.replicas)) return nullptr;
  // The newest one is the likeliest to be the result of a repair.
  const wire::CatalogReplica* found = nullptr;
  for (const wire::CatalogReplica& replica : partition.replicas) {
    if (replicas_in_rack(catalog_, partition, replica.broker, Uid{}) > tolerance &&
        (found == nullptr || replica.uid > found->uid))
      found = &replica;
  }
  return found;
}

}  // namespace strandlog::broker
