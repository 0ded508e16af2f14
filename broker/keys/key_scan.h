// Turns stored entries into the keys of their batches, and those into pages. Any thread can run it.
#pragma once

#include "broker/keys/key_page.h"
#include "broker/keys/key_tail.h"
#include "store/compacted_prefix.h"
#include "wire/keys/messages.h"
#include "wire/transaction/messages.h"

namespace strandlog::broker {

/// The offsets [begin, end) of a log.
struct KeyedRange {
  Offset begin, end;
  std::vector<KeyedBatch> batches = {};  ///< the first and the last may exceed the range
  std::vector<wire::KeyLoss> losses = {};
  size_t memory_bytes = 0;

  /// Adds the entries that cover the range. It ends the range early if their keys take much memory.
  /// A batch that cannot be unpacked counts as corrupt.
  void scan(const std::vector<Bytes>& entries, const GroupId& group, size_t max_unpacked_bytes);
  /// A compacted entry has no append times. Compaction takes only records whose IDs have expired,
  /// and the list of parts has an upper bound for those that it has only moved.
  void take_times(const store::CompactedPrefix& prefix);
  void remove_aborted(const std::vector<wire::TransactionRange>& aborted);
};

/// The contents of a new run.
struct SortedKeys {
  PageWriter pages;
  Offset misplaced_end;
  uint64_t records = 0;

  static SortedKeys of(const KeyedRange& range, const wire::KeyPlacement& placement,
                       uint32_t partition);
};

}  // namespace strandlog::broker
