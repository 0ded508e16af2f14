// TokenBucket: an allowance that grows at a steady rate and may go into debt.
#pragma once

#include <algorithm>
#include <cmath>

#include "base/env.h"

namespace strandlog::broker {

/// A new bucket is full. The rate is an argument, so that a changed setting applies at once.
class TokenBucket {
 public:
  struct Rate {
    double per_second;
    double burst;
  };

  /// Negative in debt.
  double level(Time now, Rate rate) const {
    return rate.burst -
           std::max(0.0,
                    missing_ - rate.per_second * static_cast<double>(now.us - updated_.us) / 1e6);
  }
  /// A negative amount is a refund.
  void take(Time now, Rate rate, double amount) {
    missing_ = std::max(0.0, rate.burst - level(now, rate) + amount);
    updated_ = now;
  }
  /// Until the debt is paid.
  int64_t wait_ms(Time now, Rate rate) const {
    return static_cast<int64_t>(
        std::ceil(std::max(0.0, -level(now, rate)) * 1000 / rate.per_second));
  }

 private:
  double missing_ = 0;
  Time updated_;
};

}  // namespace strandlog::broker
