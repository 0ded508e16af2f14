// Throttles: the pauses that brokers have asked for because of a quota.
#pragma once

#include <algorithm>
#include <map>
#include <string>

#include "base/env.h"
#include "client/rpc/backoff.h"

namespace strandlog::client {

class Throttles {
 public:
  /// After a pause, a producer sends one request at a time for this long. The broker would refuse
  /// a whole window of them.
  static constexpr int64_t kCautionMs = 5000;

  void note(Time now, const std::string& address, uint32_t throttle_ms) {
    if (throttle_ms > 0) until_[address] = now.plus_ms(throttle_ms);
  }
  bool is_paused(Time now, const std::string& address) const { return now < end_of(address, 0); }
  bool needs_caution(Time now, const std::string& address) const {
    return now < end_of(address, kCautionMs);
  }
  Time next_deadline(Time now) const {
    Time next = kNoDeadline;
    for (const auto& [address, until] : until_) {
      if (until > now) next = std::min(next, until);
    }
    return next;
  }

 private:
  Time end_of(const std::string& address, int64_t more_ms) const {
    const auto found = until_.find(address);
    return found == until_.end() ? Time{INT64_MIN} : found->second.plus_ms(more_ms);
  }

  std::map<std::string, Time> until_;
};

}  // namespace strandlog::client
