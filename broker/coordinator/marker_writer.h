// MarkerWriter: sends one transaction's markers until every participant has them.
#pragma once

#include <set>

#include "broker/common/internal_client.h"
#include "broker/view/partition_locator.h"

namespace strandlog::broker {

class MarkerWriter {
 public:
  /// `prepared` is in the coordinator's log. `on_progress` is called when step() has more to do.
  MarkerWriter(const wire::TransactionState& prepared, std::function<void()> on_progress);

  uint64_t serial() const { return marker_.serial; }
  /// Sends what is missing to the current leaders, unless requests are in flight or failed a moment
  /// ago. True once nothing is missing.
  bool step(Time now, const Catalog& catalog, const PartitionLocator& locator,
            InternalClient& client);

 private:
  /// Shared with the callbacks, which may outlive this object.
  struct Missing {
    std::set<wire::TopicPartition> partitions;
    std::set<std::string> groups;
    size_t in_flight = 0;
    std::function<void()> on_progress;
  };

  void send(BrokerId broker, wire::WriteMarkersRequest request, InternalClient& client);

  wire::WriteMarkersRequest marker_;
  uint64_t catalog_index_;
  std::shared_ptr<Missing> missing_;
  Time retry_at_;
};

}  // namespace strandlog::broker
