// TimeWindow: the record timestamps that a replay or a search selects.
#pragma once

#include <cstdint>

namespace strandlog {

/// The upper bound is exclusive, so adjacent windows share no record and miss none.
struct TimeWindow {
  int64_t from_ms = INT64_MIN;
  int64_t before_ms = INT64_MAX;

  bool has_start() const { return from_ms != INT64_MIN; }
  bool has_end() const { return before_ms != INT64_MAX; }
  bool is_swapped() const { return from_ms > before_ms; }
  bool is_early(int64_t timestamp_ms) const { return timestamp_ms < from_ms; }
  bool is_late(int64_t timestamp_ms) const { return has_end() && timestamp_ms >= before_ms; }
  bool contains(int64_t timestamp_ms) const {
    return !is_early(timestamp_ms) && !is_late(timestamp_ms);
  }
};

}  // namespace strandlog
