// The checks for reassignments and for changes of the replication factor.
#pragma once

#include <vector>

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

constexpr size_t kMaxReassignments = 10'000;  ///< in one request

/// kNotFound for an unknown partition, kConflict for cancelling what does not run, kTooLarge for
/// too many items, and kInvalidArgument for brokers that cannot hold the replicas.
Result<void> check_reassignments(const Catalog& catalog,
                                 const std::vector<wire::Reassignment>& items);

/// For the `count` new partitions of a topic. kInvalidArgument unless each has the same number of
/// different brokers that accept replicas. `copies` is that number; 0: any.
Result<void> check_new_assignments(const Catalog& catalog,
                                   const wire::ReplicaAssignments& assignments, size_t count,
                                   size_t copies);

}  // namespace strandlog::broker
