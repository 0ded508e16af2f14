// Which partitions can get the replicas that their topics wanted. Pure.
#pragma once

#include <functional>
#include <optional>

#include "broker/controller/reconciler.h"

namespace strandlog::broker {

struct GrowthSpace {
  /// Nothing until the partition's leader has reported it.
  std::function<std::optional<uint64_t>(const wire::TopicPartition&)> size_of;
  /// The bytes that new replicas can still take on a broker.
  std::function<uint64_t(BrokerId)> room_on;
};

/// Raises a factor only if all of the new replicas fit, together with those that are still to be
/// copied. It stops at an even factor only if that is the wanted one. At most 256 partitions grow
/// at a time. plan_next_moves() then adds the replicas.
wire::catalog::GrowPartitions plan_growth(const Catalog& catalog, const View& view,
                                          const GrowthSpace& space);

}  // namespace strandlog::broker
