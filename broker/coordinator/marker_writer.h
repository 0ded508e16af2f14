// MarkerWriter: sends one transaction's markers until every participant has them.
#pragma once

#include <set>

#include "broker/view/router.h"

namespace strandlog::broker {

class MarkerWriter {
 public:
  /// `prepared` is in the coordinator's log. `on_progress` is called when step() has more to do.
  MarkerWriter(const Router& router, const wire::TransactionState& prepared,
               std::function<void()> on_progress);
  MarkerWriter(const MarkerWriter&) = delete;
  MarkerWriter& operator=(const MarkerWriter&) = delete;

  uint64_t serial() const { return marker_.serial; }
  /// Sends what is missing to the current leaders, unless requests are in flight or failed a moment
  /// ago. True once nothing is missing.
  bool step();

 private:
  Async<> send();

  const Router& router_;
  wire::WriteMarkersRequest marker_;
  uint64_t catalog_index_;
  // Those that may lack the marker:
  std::set<wire::TopicPartition> partitions_;
  std::set<std::string> groups_;
  std::function<void()> on_progress_;
  Time retry_at_;
  std::optional<Async<>> sending_;
};

}  // namespace strandlog::broker
