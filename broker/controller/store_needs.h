// What the partitions would lose without one broker's store. Pure.
#pragma once

#include <optional>

#include "broker/controller/reconciler.h"

namespace strandlog::broker {

/// Whether every partition with a replica on this store, which nobody speaks for, has a majority
/// that is well without it.
bool can_spare(const Catalog& catalog, const View& view, const StoreId& store);

bool votes_anywhere(const Catalog& catalog, const StoreId& store);
/// Whether a partition without a majority has a replica on this store.
bool is_needed_for_a_majority(const Catalog& catalog, const View& view, const StoreId& store);

/// For a stale store: how many partitions have no such majority, and must stay offline if it is
/// quarantined. Nothing if it has to stay: the catalog needs it, or it may be a new voter.
std::optional<size_t> partitions_left_offline(const Catalog& catalog, const View& view,
                                              const StoreId& store);

}  // namespace strandlog::broker
