#include "broker/controller/store_needs.h"

#include <algorithm>
#include <functional>

namespace strandlog::broker {
namespace {

/// It may vote already, and the catalog not know it.
bool may_be_new_voter(const StoreId& store, const CatalogPartition& partition) {
  return partition.move && std::ranges::any_of(partition.move->learners(), [&](const auto& one) {
           return one.store == store && partition.made.contains(one.uid);
         });
}

bool has_voter_on(const StoreId& store, const CatalogPartition& partition) {
  return std::ranges::count(partition.replicas, store, &wire::CatalogReplica::store) > 0;
}

bool is_well_without(const Catalog& catalog, const View& view, const StoreId& store,
                     const CatalogPartition& partition) {
  if (may_be_new_voter(store, partition)) return false;
  const auto intact = std::ranges::count_if(partition.replicas, [&](const auto& replica) {
    return view.is_healthy(catalog, replica, partition) && !view.is_damaged(replica);
  });
  return !has_voter_on(store, partition) || 2 * intact > std::ssize(partition.replicas);
}

using Look = std::function<void(const wire::TopicPartition&, const CatalogPartition&)>;
void look_at_all(const Catalog& catalog, const Look& look) {
  if (const auto* own = catalog.partition(kCatalogPartition)) look(kCatalogPartition, *own);
  for (const auto& [id, topic] : catalog.topics()) {
    for (uint32_t number = 0; number < topic.partitions.size(); ++number) {
      look({id, number}, topic.partitions[number]);
    }
  }
}

}  // namespace

bool can_spare(const Catalog& catalog, const View& view, const StoreId& store) {
  bool all = true;
  look_at_all(catalog, [&](const auto&, const auto& partition) {
    all &= is_well_without(catalog, view, store, partition);
  });
  return all;
}

bool votes_anywhere(const Catalog& catalog, const StoreId& store) {
  bool votes = false;
  look_at_all(catalog,
              [&](const auto&, const auto& partition) { votes |= has_voter_on(store, partition); });
  return votes;
}

bool is_needed_for_a_majority(const Catalog& catalog, const View& view, const StoreId& store) {
  bool is_needed = false;
  look_at_all(catalog, [&](const auto&, const auto& partition) {
    is_needed |= has_voter_on(store, partition) && !view.has_majority(catalog, partition);
  });
  return is_needed;
}

std::optional<size_t> partitions_left_offline(const Catalog& catalog, const View& view,
                                              const StoreId& store) {
  size_t offline = 0;
  bool must_stay = false;
  look_at_all(catalog, [&](const auto& where, const auto& partition) {
    if (is_well_without(catalog, view, store, partition)) return;
    ++offline;
    must_stay |= where == kCatalogPartition || may_be_new_voter(store, partition);
  });
  return must_stay ? std::nullopt : std::optional(offline);
}

}  // namespace strandlog::broker
