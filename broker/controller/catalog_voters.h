// Which brokers should vote in the catalog: an odd number, alive, and spread over racks. Pure.
#pragma once

#include <optional>

#include "broker/controller/reconciler.h"

namespace strandlog::broker {

constexpr size_t catalog_voters_wanted(size_t brokers) {
  if (brokers >= 5) return 5;
  return brokers >= 3 ? 3 : 1;
}

struct VoterChange {
  wire::CatalogReplica goes;
  BrokerId to;  ///< 0: nobody takes its place
  Repair repair;
};

/// The next step, for a catalog without a move in which no voter can be replaced. It never leaves
/// fewer than three sound voters, because with one or two the next loss of a disk would be fatal.
std::optional<VoterChange> plan_voter_change(const Catalog& catalog, const View& view);

}  // namespace strandlog::broker
