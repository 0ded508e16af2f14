// Backoff: how long to wait before the next attempt.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>

#include "base/env.h"

namespace strandlog::client {

/// Later than anything.
constexpr Time kNoDeadline{std::numeric_limits<int64_t>::max()};

/// 50, 100, 200, 400, 500, 500 … ms, or from `first_ms` on. At least that much passes between two
/// attempts.
class Backoff {
 public:
  Backoff() = default;
  explicit Backoff(int64_t first_ms) : first_ms_(first_ms) {}
  int64_t next_ms() {
    current_ms_ = current_ms_ == 0 ? first_ms_ : std::min(current_ms_ * 2, kLongestMs);
    return current_ms_;
  }
  void reset() { current_ms_ = 0; }

 private:
  static constexpr int64_t kLongestMs = 500;
  int64_t first_ms_ = 50;
  int64_t current_ms_ = 0;
};

/// When a partition's leader is asked again: after 10, 20, 40 … 500 ms. A planned change of leaders
/// takes a few flushes.
class LeaderBackoff {
 public:
  /// `at_once`: another leader was named, or there is something else to try. It counts the first
  /// time; brokers that name each other get a pause.
  int64_t next_ms(bool at_once) {
    bool waits = !at_once || tried_;
    tried_ |= at_once;
    return waits ? backoff_.next_ms() : 0;
  }
  /// It did what it was asked for.
  void reset() { *this = {}; }

 private:
  Backoff backoff_{10};
  bool tried_ = false;
};

}  // namespace strandlog::client
