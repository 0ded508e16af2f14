// QueueUpdate: one queue's part of a log entry. Byte format: store/format.md, "Delivery state".
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/version.h"
#include "broker/queue/paged_jobs.h"
#include "broker/queue/parked_keys.h"
#include "broker/queue/parked_spans.h"
#include "broker/queue/schedule.h"

namespace strandlog::broker {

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

/// What the paged jobs that are not unread know of their records.
struct PagedFacts {
  bool keys = false, priorities = false;
  bool is_mixed = false;  ///< some know other facts, or some were lost
  bool operator==(const PagedFacts&) const = default;
};

/// The three PagedJobs of a state, in the order in which they are stored.
enum PagedPart : uint8_t { kPagedWaiting, kPagedDead, kPagedWithdrawn, kPagedParts };

struct QueueUpdate {
  struct DeadChange {
    wire::JobRange range;
    bool is_dead = true;
    bool operator==(const DeadChange&) const = default;
  };
  /// From feature level 24. Only a whole update has pages, and only another one has changes.
  struct Paging {
    PagedFacts facts = {};
    std::array<std::vector<StoredPage>, kPagedParts> pages = {};
    std::array<std::vector<DeliveryRange>, kPagedParts> changes = {};
    bool operator==(const Paging&) const = default;
  };
  /// From feature level 15. The spans, keys and dead jobs are changes, and the rest replaces what
  /// was there.
  struct Extension {
    int64_t released_ms = 0;
    uint64_t forgotten = 0;
    uint32_t partitions = 0;
    std::vector<Growth> growths = {};
    std::vector<ParkedSpan> spans = {};
    std::vector<ParkedKey> keys = {};
    std::vector<DeadChange> dead = {};  ///< empty with Paging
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
  std::optional<Paging> paging = {};         ///< only with an extension
  bool operator==(const QueueUpdate&) const = default;
};

std::vector<uint8_t> encode_queue_updates(const std::vector<QueueUpdate>& updates);
/// kCorruption.
Result<std::vector<QueueUpdate>> decode_queue_updates(ByteView body);

}  // namespace strandlog::broker
