// DeliveryRange: adjacent jobs with the same state. Byte format: store/format.md, "Rows of jobs".
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "wire/queue/messages.h"

namespace strandlog::broker {

struct DeliveryRange {
  enum class Status : uint8_t {
    kDone = 0,
    kRetry = 1,
    kRejected = 2,
    kExhausted = 3,
    kLocked = 4,
    kUnreadableTime = 5,     ///< only in an extended update
    kUnreadablePriority = 6  ///< only in a paged update
  };
  static constexpr uint8_t kMaxDelayBits = 62;

  Offset begin, end;
  Status status = Status::kDone;
  uint16_t deliveries = 0;
  int64_t retry_at_ms = 0;  ///< in cluster time
  uint64_t member = 0;      ///< with kLocked
  // Only an extended update has these.
  uint16_t excused = 0;        ///< deliveries that were no failure of the job
  uint8_t abandons = 0;        ///< deliveries in a row that ended without an acknowledgement
  bool has_own_delay = false;  ///< with kRetry: a worker chose the time
  /// The delay was below 2^bits ms. 0: unknown. It limits the wait if the clock that gave
  /// `retry_at_ms` was ahead. Outside pages, only a worker's own delay has it.
  uint8_t delay_bits = 0;
  // Only a paged update has these.
  bool is_cancelled = false;  ///< it is locked or dying, and ends instead of waiting again
  bool is_made_due = false;   ///< its not-before time no longer counts
  // Only a page has these.
  bool is_unread = false;  ///< only its record can tell its key and its priority
  bool is_behind = false;  ///< the pages have an earlier job of its key
  bool may_have_started = false;
  uint8_t priority = wire::kDefaultPriority;
  uint64_t key = 0;  ///< in an ordered queue; outside pages, only with kLocked
  bool operator==(const DeliveryRange&) const = default;

  uint64_t jobs() const { return end.value - begin.value; }
  /// The records wait for the dead-letter topic.
  bool is_dying() const { return status > Status::kRetry && status != Status::kLocked; }
  bool is_continued_by(const DeliveryRange& next) const {
    return end == next.begin && key == 0 && next == part(next.begin, next.end);
  }
  /// Other offsets with the same state.
  DeliveryRange part(Offset from, Offset to) const {
    DeliveryRange other = *this;
    other.begin = from;
    other.end = to;
    return other;
  }
};

/// A row that differs from the one before it only in its offset takes about one byte.
std::vector<uint8_t> encode_rows(std::span<const DeliveryRange> rows);
std::optional<std::vector<DeliveryRange>> decode_rows(ByteView bytes);

/// Appends a change, or extends the last one.
inline void note_change(std::vector<DeliveryRange>& changes, const DeliveryRange& range) {
  if (!changes.empty() && changes.back().is_continued_by(range)) {
    changes.back().end = range.end;
  } else {
    changes.push_back(range);
  }
}

}  // namespace strandlog::broker
