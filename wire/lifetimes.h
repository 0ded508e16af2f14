// The broker settings that decide when something is deleted.
#pragma once

#include <cstdint>

namespace strandlog::wire {

/// A higher value keeps more, and -1 keeps everything. broker/common/lifetimes.h has the names.
struct Lifetimes {
  static constexpr int64_t kDayMs = 86'400'000;

  int64_t retention_ms = 7 * kDayMs;  ///< of topics that set none
  int64_t retention_bytes = -1;
  int64_t offsets_ms = 7 * kDayMs;  ///< of groups without members
  int64_t transactional_id_ms = 7 * kDayMs;
  int64_t deleted_topic_ms = 0;  ///< the setting's default is 10 minutes
  int64_t restore_point_ms = 14 * kDayMs;
  int64_t unread_ms = kDayMs;  ///< see UnreadHold
  int64_t clock_wait_ms = 3'600'000;  ///< see ExpiryClock
  bool operator==(const Lifetimes&) const = default;
};

/// What one broker's settings say.
struct LifetimeReport {
  Lifetimes values = {};
  /// Bit N: the Nth value was given, and is not merely the default.
  uint32_t stated = UINT32_MAX;
  bool operator==(const LifetimeReport&) const = default;
};

}  // namespace strandlog::wire
