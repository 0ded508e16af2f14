// The entries that continue a log with a source's batches, at the same offsets. Pure.
#pragma once

#include "base/entry.h"
#include "broker/link/fetched_batch.h"

namespace strandlog::broker {

struct CopiedEntry {
  EntryKind kind = EntryKind::kData;
  uint32_t offsets = 0;
  std::vector<uint8_t> body;
  int64_t timestamp_ms = 0;  ///< the highest of its records; negative if they have none
  std::optional<int64_t> appended_ms = 0;  ///< at the source; 0: that of the entry before it
  std::optional<int64_t> producer = {};    ///< of its transaction here
};

struct CopiedEntries {
  explicit CopiedEntries(Offset log_end) : end(log_end) {}

  /// They must end after `end`, and ascend. Without `keeps_transactions`, they are committed at
  /// once.
  Result<void> add(const std::vector<FetchedBatch>& batches, bool keeps_transactions = false);
  /// `timestamp_ms` is that of the hidden batch at the gap's end, for OffsetContent.
  void add_gap(Offset to, int64_t timestamp_ms = -1);
  void add_loss(Offset to);

  std::vector<CopiedEntry> entries;
  Offset end;
  bool has_holes = false;  ///< the source has removed records among them
};

}  // namespace strandlog::broker
