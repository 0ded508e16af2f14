// ProducerIds: IDs that no other producer of the cluster has or had.
#pragma once

#include "broker/catalog/backup_rows.h"
#include "broker/replication/peers.h"

namespace strandlog::broker {

/// The upper half of an ID is the number that the catalog gave this start of the broker.
class ProducerIds {
 public:
  ProducerIds(const Self& self, const Catalog& catalog) : self_(self), catalog_(catalog) {}

  Result<int64_t> allocate() {
    constexpr int kBits = 32;
    const auto known = catalog_.brokers().find(self_.address.broker);
    const bool is_registered = known != catalog_.brokers().end() &&
                               known->second.address.store == self_.address.store &&
                               known->second.boot_epoch == self_.boot_epoch;
    if (!is_registered || allocated_ >> kBits != 0) {
      return Error{Code::kStale,
                   "cannot allocate a producer ID: this broker is not registered yet, or has "
                   "used up its IDs; try another broker"};
    }
    const auto& errors = catalog_.configs().tables().errors;
    if (const auto bad = errors.find(plan_producer_range(0).entity); bad != errors.end())
      return bad->second;
    return static_cast<int64_t>((known->second.start + producer_range_of(catalog_)) << kBits |
                                allocated_++);
  }

 private:
  const Self& self_;
  const Catalog& catalog_;
  uint64_t allocated_ = 0;
};

}  // namespace strandlog::broker
