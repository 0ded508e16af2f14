// QueuedRecord: what a queue needs to know of a record to decide when it may be delivered.
#pragma once

#include <cstdint>
#include <span>

#include "wire/queue/messages.h"

namespace strandlog::broker {

struct QueuedRecord {
  /// In place of a time: its header has none, or this broker cannot decode its batch. Another
  /// leader may have parked a record of the second kind, so it is released wherever it is met.
  static constexpr int64_t kUnreadableTime = -1, kUndecodable = -2;
  static constexpr uint8_t kUnreadablePriority = wire::kPriorities;

  Offset offset;
  uint64_t key = 0;  ///< a hash; 0: it has none
  int64_t not_before_ms = 0;
  int64_t appended_ms = 0;
  uint32_t bytes = 0;
  uint32_t batch = 0;     ///< in its RecordChunk
  uint32_t position = 0;  ///< in the batch's uncompressed records
  uint32_t key_position = 0, key_bytes = 0;  ///< there too
  uint8_t priority = wire::kDefaultPriority;
  bool is_tombstone = false;  ///< it has a key and no value
};

/// Every job that the log has in [begin, end), in order.
struct RecordRun {
  Offset begin, end;
  std::span<const QueuedRecord> records;
};

}  // namespace strandlog::broker
