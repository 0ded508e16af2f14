// Updates the cluster's time in a Turn.
#pragma once

#include <algorithm>

#include "broker/catalog/catalog.h"
#include "broker/common/config.h"
#include "broker/common/turn.h"

namespace strandlog::broker {

/// Runs at the start of each turn, and again when a peer's clock may confirm the time.
inline void update_cluster_time(Turn& turn, const Catalog& catalog, const BrokerConfig& config) {
  // Until the catalog lists this broker, the broker cannot know whether it is alone.
  const auto& brokers = catalog.brokers();
  const size_t others = brokers.contains(config.id) ? brokers.size() - 1 : SIZE_MAX;
  turn.clock.update(turn.now, turn.own_wall_ms, others);
  turn.wall_ms = turn.clock.wall_ms();
  // One broker's file must not shorten the wait, not even just after its start.
  const int64_t wait_ms = std::max(config.lifetimes.clock_wait_ms,
                                   config.are_lifetimes_known ? 0 : ExpiryClock::kDefaultWaitMs);
  turn.expiry_clock.update({turn.now, turn.wall_ms, turn.clock.is_confirmed(), wait_ms, others});
}

}  // namespace strandlog::broker
