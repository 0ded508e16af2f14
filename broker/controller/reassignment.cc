#include "broker/controller/reassignment.h"

#include <algorithm>
#include <set>
#include <string>

#include "base/quantity_text.h"

namespace strandlog::broker {
namespace {

Result<void> check_assignment(const Catalog& catalog, const CatalogPartition& partition,
                              const std::vector<BrokerId>& brokers) {
  if (brokers.empty()) return Error{Code::kInvalidArgument, "a partition needs at least 1 replica"};
  std::set<BrokerId> seen;
  for (const BrokerId broker : brokers) {
    if (!catalog.brokers().contains(broker))
      return Error{Code::kInvalidArgument, "the cluster has no " + name_of(broker)};
    if (!seen.insert(broker).second)
      return Error{Code::kInvalidArgument, name_of(broker) + " is listed twice"};
    const wire::Wanted wanted = catalog.wanted(broker);
    if (wanted == wire::Wanted::kLeaving ||
        (wanted == wire::Wanted::kDraining && !partition.on(broker))) {
      return Error{Code::kInvalidArgument,
                   name_of(broker) + " is drained or leaving: it cannot accept a replica"};
    }
  }
  return {};
}

}  // namespace

Result<void> check_reassignments(const Catalog& catalog,
                                 const std::vector<wire::Reassignment>& items) {
  using Action = wire::Reassignment::Action;
  if (items.size() > kMaxReassignments)
    return Error{Code::kTooLarge, "a request can reassign at most 10000 partitions"};
  const auto staying =
      static_cast<uint64_t>(std::ranges::count_if(catalog.brokers(), [](const auto& broker) {
        return broker.second.wanted != wire::Wanted::kLeaving;
      }));
  for (const wire::Reassignment& item : items) {
    if (item.where == kCatalogPartition)
      return Error{Code::kInvalidArgument, "the controller chooses the catalog's replicas itself"};
    const CatalogPartition* partition = catalog.partition(item.where);
    if (!partition) return Error{Code::kNotFound, "the partition does not exist"};
    if (item.action == Action::kAssign) TRY(check_assignment(catalog, *partition, item.brokers));
    if (item.action == Action::kCancel && !partition->is_reassigning() &&
        !partition->is_relocating())
      return Error{Code::kConflict, name_of(catalog, item.where) + " is not being reassigned"};
    if (item.action == Action::kSetCopies && (item.copies == 0 || item.copies > staying)) {
      return Error{Code::kInvalidArgument,
                   "the replication factor must be 1 to " + std::to_string(staying) +
                       ", because the cluster has " + counted(staying, "broker")};
    }
  }
  return {};
}

Result<void> check_new_assignments(const Catalog& catalog,
                                   const wire::ReplicaAssignments& assignments, size_t count,
                                   size_t copies) {
  if (assignments.size() != count)
    return Error{Code::kInvalidArgument, "the request adds " + counted(count, "partition") +
                                             ", but assigns " + std::to_string(assignments.size())};
  for (const std::vector<BrokerId>& brokers : assignments) {
    TRY(check_assignment(catalog, CatalogPartition(), brokers));
    if (brokers.size() != (copies != 0 ? copies : assignments.front().size()))
      return Error{Code::kInvalidArgument, "all partitions must have the same number of replicas"};
  }
  return {};
}

}  // namespace strandlog::broker
