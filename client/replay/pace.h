// Pace: when the next record of a replay is due.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/env.h"

namespace strandlog::client {

class Pace {
 public:
  /// See ReplaySpec. Zero means no limit.
  Pace(double speed, double rate) : speed_(speed), rate_(rate) {}

  bool is_limited() const { return speed_ > 0 || rate_ > 0; }
  /// Call it once for each record.
  Time due(Time now, int64_t timestamp_ms) {
    constexpr double kMaxBurstUs = 50'000;  // it makes up no more than this after a stall
    constexpr double kLatestUs = 1e18;
    const auto now_us = static_cast<double>(now.us), timestamp = static_cast<double>(timestamp_ms);
    if (!first_) first_ = {next_us_ = now_us, timestamp};
    double due_us =
        speed_ > 0 ? first_->us + (timestamp - first_->timestamp_ms) * 1000 / speed_ : 0;
    if (rate_ > 0) {
      due_us = std::max({due_us, next_us_, now_us - kMaxBurstUs});
      next_us_ = due_us + 1e6 / rate_;
    }
    return Time{static_cast<int64_t>(std::clamp(due_us, 0.0, kLatestUs))};
  }

 private:
  struct First {
    double us, timestamp_ms;
  };
  double speed_, rate_;
  std::optional<First> first_;
  double next_us_ = 0;
};

}  // namespace strandlog::client
