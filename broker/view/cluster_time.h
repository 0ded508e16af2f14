// Updates the cluster's time in a Turn.
#pragma once

#include "broker/catalog/catalog.h"
#include "broker/common/turn.h"

namespace strandlog::broker {

/// Runs at the start of each turn, and again when a peer's clock may confirm the time.
inline void update_cluster_time(Turn& turn, const Catalog& catalog, BrokerId self) {
  // Until the catalog lists this broker, the broker cannot know whether it is alone.
  const auto& brokers = catalog.brokers();
  const size_t others = brokers.contains(self) ? brokers.size() - 1 : SIZE_MAX;
  turn.clock.update(turn.now, turn.own_wall_ms, others);
  turn.wall_ms = turn.clock.wall_ms();
}

}  // namespace strandlog::broker
