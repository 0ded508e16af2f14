// GrowthWatch: keeps the order of keys when a queue's topic gets more partitions.
#pragma once

#include <map>

#include "broker/queue/delivery_window.h"
#include "broker/queue/queue_context.h"

namespace strandlog::broker {

/// A key's later jobs may then be in another partition than its earlier ones. So each partition
/// holds the jobs from after the growth, until every leader has confirmed that it has none left
/// from before.
class GrowthWatch {
 public:
  GrowthWatch(QueueContext& context, const store::ReplicaSpec& spec, const std::string& queue,
              DeliveryWindow& window)
      : context_(context), spec_(spec), queue_(queue), window_(window) {}

  void advance(const Replica& replica);

 private:
  void ask(uint32_t partitions);
  Async<> confirm(wire::QueueOffsetsRequest request);

  QueueContext& context_;
  const store::ReplicaSpec& spec_;
  const std::string& queue_;
  DeliveryWindow& window_;
  std::map<uint32_t, uint32_t> confirmed_;  ///< each partition's ordered_partitions()
  Time ask_again_;
  std::optional<Async<>> confirming_;
};

}  // namespace strandlog::broker
