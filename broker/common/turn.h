// Turn: the time during one iteration of the event loop.
#pragma once

#include "base/env.h"
#include "broker/common/cluster_clock.h"
#include "broker/common/expiry_clock.h"

namespace strandlog::broker {

/// The event loop reads the clocks once per iteration. Everything else reads them here.
struct Turn {
  explicit Turn(int64_t max_clock_skew_ms)
      : clock(max_clock_skew_ms), expiry_clock(max_clock_skew_ms) {}

  /// The earlier of the wall clock and the expiry clock. Whatever deletes by age compares with it.
  int64_t expiry_ms() const { return wall_ms - expiry_clock.behind_ms(); }
  /// The later of the two. Whatever expires is stamped with it.
  int64_t append_ms() const { return wall_ms + expiry_clock.ahead_ms(); }

  Time now;
  int64_t wall_ms = 0;      ///< the cluster's time, according to `clock`
  int64_t own_wall_ms = 0;  ///< this machine's wall clock; only an input to `clock`
  ClusterClock clock;
  ExpiryClock expiry_clock;
};

}  // namespace strandlog::broker
