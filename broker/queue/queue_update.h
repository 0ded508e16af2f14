// QueueUpdate: one queue's part of a log entry. Byte format: store/format.md, "Delivery state".
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/version.h"
#include "broker/queue/dead_jobs.h"
#include "broker/queue/parked_keys.h"
#include "broker/queue/parked_spans.h"
#include "broker/queue/schedule.h"

namespace strandlog::broker {

struct DeliveryRange {
  enum class Status : uint8_t {
    kDone = 0,
    kRetry = 1,
    kRejected = 2,
    kExhausted = 3,
    kLocked = 4,
    kUnreadableTime = 5  ///< only in an extended update
  };
  Offset begin, end;
  Status status = Status::kDone;
  uint16_t deliveries = 0;
  int64_t retry_at_ms = 0;  ///< in cluster time
  uint64_t member = 0;      ///< with kLocked
  // Only an extended update has these.
  uint16_t excused = 0;        ///< deliveries that were no failure of the job
  uint8_t abandons = 0;        ///< deliveries in a row that ended without an acknowledgement
  bool has_own_delay = false;  ///< with kRetry, from feature level 22: a worker chose the time
  /// From level 23: that delay was below 2^bits ms. 0: unknown. It limits the wait if the
  /// clock that gave `retry_at_ms` was ahead.
  uint8_t own_delay_bits = 0;
  bool operator==(const DeliveryRange&) const = default;

  /// The records wait for the dead-letter topic.
  bool is_dying() const {
    return status == Status::kRejected || status == Status::kExhausted ||
           status == Status::kUnreadableTime;
  }
  bool is_continued_by(const DeliveryRange& next) const {
    return next == DeliveryRange{end,    next.end, status,   deliveries,    retry_at_ms,
                                 member, excused,  abandons, has_own_delay, own_delay_bits};
  }
};

/// An ordered queue's topic grew to so many partitions when this one ended at `offset`.
struct Growth {
  uint32_t partitions = 0;
  Offset offset;
  bool operator==(const Growth&) const = default;
};

/// Retention by age spares the dead jobs from `from` on, which died recently, until that time.
struct DeadHold {
  Offset from;
  int64_t until_ms = 0;
  bool operator==(const DeadHold&) const = default;
};

/// From feature level 21: a link has brought the state from another cluster.
struct QueueOrigin {
  uint64_t link = 0;           ///< its ID; 0: none has
  bool is_taken_over = false;  ///< a worker or an operator has changed it here
  bool operator==(const QueueOrigin&) const = default;

  bool is_unchanged_copy() const { return link != 0 && !is_taken_over; }
};

struct QueueUpdate {
  /// From feature level 15. The spans, keys and dead jobs are changes, and the rest replaces what
  /// was there.
  struct Extension {
    int64_t released_ms = 0;
    uint64_t forgotten = 0;
    uint32_t partitions = 0;
    std::vector<Growth> growths = {};
    std::vector<ParkedSpan> spans = {};
    std::vector<ParkedKey> keys = {};
    std::vector<DeadJobs::Change> dead = {};
    std::vector<DeadHold> dead_holds = {};
    bool operator==(const Extension&) const = default;
  };

  std::string queue;
  Index id;               ///< QueueSubscription::id
  bool is_whole = false;  ///< it replaces the queue's state
  Offset start;
  uint64_t dead = 0;
  std::vector<DeliveryRange> ranges = {};  ///< a later one overrides an earlier one
  std::optional<Extension> extension = {};
  QueueOrigin origin = {};  ///< only in a whole update
  /// From feature level 22, and only with an extension. An ID of 0 is not stored.
  ScheduleHead schedule = {};
  std::vector<OffsetSet::Word> behind = {};  ///< changes
  bool operator==(const QueueUpdate&) const = default;
};

std::vector<uint8_t> encode_queue_updates(const std::vector<QueueUpdate>& updates);
/// kCorruption.
Result<std::vector<QueueUpdate>> decode_queue_updates(ByteView body);

}  // namespace strandlog::broker
