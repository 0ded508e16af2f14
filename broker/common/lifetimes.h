// The table of lifetimes, and how those of several brokers combine. Pure.
#pragma once

#include <array>
#include <optional>
#include <string_view>
#include <vector>

#include "wire/lifetimes.h"

namespace strandlog::broker {

struct LifetimeSetting {
  std::string_view name;  ///< in broker_settings()
  uint32_t bit = 0;       ///< of LifetimeReport::stated
  int64_t wire::Lifetimes::*field = nullptr;

  bool is_stated_in(const wire::LifetimeReport& report) const { return (report.stated & bit) != 0; }
};

inline constexpr auto kLifetimeSettings = std::to_array<LifetimeSetting>({
    {"retention.ms", 1, &wire::Lifetimes::retention_ms},
    {"retention.bytes", 2, &wire::Lifetimes::retention_bytes},
    {"offsets.retention", 4, &wire::Lifetimes::offsets_ms},
    {"transactional.id.expiration.ms", 8, &wire::Lifetimes::transactional_id_ms},
    {"delete.grace", 16, &wire::Lifetimes::deleted_topic_ms},
    {"backup.retention", 32, &wire::Lifetimes::restore_point_ms},
    {"link.unread.retention", 64, &wire::Lifetimes::unread_ms},
    {"clock.jump.wait", 128, &wire::Lifetimes::clock_wait_ms},
});

/// The limit that keeps more. A negative one keeps everything.
constexpr int64_t longer_limit(int64_t a, int64_t b) {
  if (a < 0 || b < 0) return -1;
  return a > b ? a : b;
}

/// For each value, the one that keeps more.
wire::Lifetimes longest(wire::Lifetimes a, const wire::Lifetimes& b);

/// The cluster's lifetimes, given a report from each of its brokers. The first ones are the longest
/// that any broker uses. Afterwards a value changes only when every broker states the same one.
wire::Lifetimes agree_on_lifetimes(const std::optional<wire::Lifetimes>& before,
                                   const std::vector<wire::LifetimeReport>& reports);

}  // namespace strandlog::broker
