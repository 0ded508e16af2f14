// RackExposure: finds the partitions that one rack could take down without need. Pure.
#pragma once

#include <map>
#include <string>

#include "broker/controller/reconciler.h"

namespace strandlog::broker {

class RackExposure {
 public:
  RackExposure(const Catalog& catalog, const View& view);

  /// How many of its replicas a partition can lose.
  static ptrdiff_t tolerance_of(const CatalogPartition& partition) {
    return (std::ssize(partition.replicas) - 1) / 2;
  }
  /// A replica in a rack whose loss would leave the partition without a majority, although the live
  /// brokers allow a placement without such a rack. Null if there is none.
  const wire::CatalogReplica* replica_in_critical_rack(const CatalogPartition& partition) const;

 private:
  const Catalog& catalog_;
  std::map<std::string, ptrdiff_t> targets_;  ///< the brokers that can take replicas, by rack
};

}  // namespace strandlog::broker
