// Absence: how long a broker has been unreachable, summed over its recent outages. Pure.
#pragma once

#include <algorithm>

#include "base/env.h"

namespace strandlog::broker {

/// Time while the broker is unreachable counts in full, and a tenth of the time while it runs is
/// subtracted. So a broker that keeps crashing reaches any limit, and occasional restarts do not.
/// After an outage, the time until its replicas are in sync counts as well.
class Absence {
 public:
  explicit Absence(Time now) : updated_(now), since_(now) {}

  /// Call it several times a second. The absence of a drained broker is planned, and is not summed.
  void update(Time now, bool is_reachable, bool is_planned, int64_t limit_ms) {
    constexpr int64_t kUptimePerAbsence = 10;
    const int64_t passed_us = now.us - updated_.us;
    updated_ = now;
    if (is_reachable_ && !is_catching_up_) {
      sum_us_ = std::max<int64_t>(sum_us_ - passed_us / kUptimePerAbsence, 0);
    } else if (!is_planned) {
      sum_us_ = std::min(sum_us_ + passed_us, limit_ms * 1000);
    }
    if (sum_us_ == 0 && is_reachable_ && !is_catching_up_) outages_ = 0;
    has_reached_limit_ =
        (sum_us_ >= limit_ms * 1000 && outages_ > 1) || (has_reached_limit_ && sum_us_ > 0);
    if (is_reachable == is_reachable_) return;
    // One long outage is no sign of another.
    if (is_reachable && outage_ms() >= limit_ms) *this = Absence(now);
    is_reachable_ = is_reachable;
    is_catching_up_ = is_reachable && sum_us_ > 0;
    outages_ += is_reachable ? 0 : 1;
    since_ = now;
  }
  bool is_catching_up() const { return is_catching_up_; }
  /// A long copy after one outage is no sign of another either.
  void note_caught_up(int64_t limit_ms) {
    is_catching_up_ = false;
    if (outages_ <= 1 && sum_ms() >= limit_ms) sum_us_ = 0;
  }

  /// Of the current outage; 0 while the broker is reachable.
  int64_t outage_ms() const { return is_reachable_ ? 0 : (updated_.us - since_.us) / 1000; }
  int64_t uptime_ms() const { return is_reachable_ ? (updated_.us - since_.us) / 1000 : 0; }
  int64_t sum_ms() const { return sum_us_ / 1000; }
  /// Its outages have reached the limit together, and it has not made up for them yet.
  bool is_unstable() const { return has_reached_limit_; }

 private:
  Time updated_;
  Time since_;
  int64_t sum_us_ = 0;
  int64_t outages_ = 0;  ///< since the sum was 0
  bool is_reachable_ = true;
  bool is_catching_up_ = false;
  bool has_reached_limit_ = false;
};

}  // namespace strandlog::broker
