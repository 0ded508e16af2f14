#include "broker/controller/growth.h"

#include <algorithm>
#include <map>

#include "broker/catalog/backup_rows.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMostGrowing = 256;

/// The reconciler chooses the targets later, so each copy is charged to every possible one.
class GrowthLedger {
 public:
  GrowthLedger(const Catalog& catalog, const View& view, const GrowthSpace& space) {
    for (const auto& [id, broker] : catalog.brokers()) {
      if (view.can_take(catalog, id, ReplicaPurpose::kImprovement)) room_[id] = space.room_on(id);
    }
  }

  size_t growing() const { return growing_; }
  uint32_t targets_for(const CatalogPartition& partition, uint64_t bytes) const {
    return static_cast<uint32_t>(std::ranges::count_if(room_, [&](const auto& entry) {
      return !partition.on(entry.first) && entry.second >= bytes;
    }));
  }
  void charge(const CatalogPartition& partition, uint64_t bytes) {
    ++growing_;
    for (auto& [broker, room] : room_) {
      if (!partition.on(broker) && room >= bytes) room -= bytes;
    }
  }

 private:
  std::map<BrokerId, uint64_t> room_;
  size_t growing_ = 0;
};

bool may_grow(const Catalog& catalog, const View& view, const CatalogPartition& partition) {
  const auto is_sound = [&](const auto& one) { return view.is_sound(catalog, one, partition); };
  return partition.created && !partition.move && partition.assigned.empty() &&
         partition.replicas.size() == partition.copies &&
         std::ranges::all_of(partition.replicas, is_sound);
}

/// Two replicas stop with either broker, so they are less available than one.
uint32_t reachable_factor(uint32_t wanted, uint32_t possible) {
  if (possible >= wanted) return wanted;
  return possible % 2 == 1 ? possible : possible - 1;
}

void charge_running_copies(const Catalog& catalog, const GrowthSpace& space, GrowthLedger& ledger) {
  for (const auto& [id, topic] : catalog.topics()) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      const CatalogPartition& partition = topic.partitions[number];
      if (partition.replicas.size() >= partition.copies) continue;
      const uint64_t bytes = space.size_of({id, number}).value_or(0);
      if (partition.move || ledger.targets_for(partition, bytes) > 0)
        ledger.charge(partition, bytes);
    }
  }
}

}  // namespace

wire::catalog::GrowPartitions plan_growth(const Catalog& catalog, const View& view,
                                          const GrowthSpace& space) {
  wire::catalog::GrowPartitions command;
  const auto wants_more = [](const auto& entry) { return entry.second.wanted_replicas != 0; };
  if (!view.may_rearrange || catalog.brokers().size() < 2 ||
      std::ranges::none_of(catalog.topics(), wants_more))
    return command;
  GrowthLedger ledger(catalog, view, space);
  charge_running_copies(catalog, space, ledger);
  for (const auto& [id, topic] : catalog.topics()) {
    if (topic.wanted_replicas == 0 || is_being_restored(topic)) continue;
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      if (ledger.growing() >= kMostGrowing) return command;
      const CatalogPartition& partition = topic.partitions[number];
      const std::optional<uint64_t> bytes = space.size_of({id, number});
      if (!bytes) continue;
      const uint32_t copies = reachable_factor(
          topic.wanted_replicas, partition.copies + ledger.targets_for(partition, *bytes));
      if (copies <= partition.copies || !may_grow(catalog, view, partition)) continue;
      command.items.push_back({{id, number}, copies});
      ledger.charge(partition, *bytes);
    }
  }
  return command;
}

}  // namespace strandlog::broker
