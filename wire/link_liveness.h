// LinkLiveness: distinguishes a dead connection from a slow one.
#pragma once

#include <algorithm>
#include <cstdint>

#include "wire/tcp_counters.h"

namespace strandlog::wire {

/// The connecting side sends a ZMTP PING every two seconds, so a live connection receives bytes.
/// ZeroMQ's own heartbeat timeout counts only whole frames and would cut a slow link. This class
/// counts bytes, and allows for the data that a PING had to queue behind.
class LinkLiveness {
 public:
  /// Call once a second. It counts calls, not time, so a paused process does not drop its links.
  bool is_alive(const TcpCounters& now) {
    const bool is_draining = now.bytes_not_sent > 0 && now.bytes_acked > last_.bytes_acked;
    if (now.bytes_read > last_.bytes_read) acked_at_last_read_ = last_.bytes_acked;
    idle_seconds_ = now.bytes_read > last_.bytes_read || is_draining ? 0 : idle_seconds_ + 1;
    last_ = now;
    const uint64_t in_transit = std::min(now.bytes_acked - acked_at_last_read_, kMaxInTransit);
    return idle_seconds_ < kTimeoutSeconds + in_transit / kSlowestBytesPerSecond;
  }

 private:
  static constexpr uint64_t kTimeoutSeconds = 6;
  // A proxy may acknowledge this much at once and forward it this slowly.
  static constexpr uint64_t kMaxInTransit = 2u << 20;
  static constexpr uint64_t kSlowestBytesPerSecond = 64u << 10;

  TcpCounters last_;
  uint64_t acked_at_last_read_ = 0;
  uint64_t idle_seconds_ = 0;
};

}  // namespace strandlog::wire
