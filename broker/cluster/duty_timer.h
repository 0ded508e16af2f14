// DutyTimer: when the periodic work on the catalog runs next.
#pragma once

#include "base/env.h"

namespace strandlog::broker {

/// Reports and fetches are repeated on this timer. A class that has new work wakes the timer.
class DutyTimer {
 public:
  static constexpr int64_t kIntervalMs = 100;

  /// True if the work is due. The next run is then one interval later.
  bool take(Time now) {
    if (now < due_) return false;
    due_ = now.plus_ms(kIntervalMs);
    return true;
  }
  void wake() { due_ = {}; }

 private:
  Time due_;
};

}  // namespace strandlog::broker
