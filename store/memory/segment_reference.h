// The payload of a journal item that stands for entries in segments (ADR 45).
// Every byte: store/format.md, "Item payloads".
#pragma once

#include <vector>

#include "store/memory/replica_log.h"

namespace strandlog::store {

/// The summary of an entry is its header and the part of its body that the log's state depends on:
/// the header of a batch, or a whole configuration or trim.
uint64_t summary_bytes(const EntryHeader& header);
/// Appends the summary of `entry`, which begins with `header`.
void append_summary(const EntryHeader& header, ByteView entry, std::vector<uint8_t>& summaries);

struct SegmentReference {
  /// The newest segments of the log. The last one ends with the last summarized entry.
  std::vector<SegmentRange> segments;
  ByteView summaries;
};
std::vector<uint8_t> encode_segment_reference(const SegmentReference& reference);
/// The summaries of the result point into `payload`. kCorruption if it is malformed.
Result<SegmentReference> decode_segment_reference(ByteView payload);

/// Extends `log` by the summarized entries. Afterwards the whole log is in segments, and none of it
/// is in memory. kCorruption if the reference does not continue the log, which is unusable then.
Result<void> apply_segment_reference(const SegmentReference& reference, ReplicaLog& log);

}  // namespace strandlog::store
