// CompactedPrefix: where a log keeps the records below its start that survived compaction.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"

namespace strandlog::store {

/// The records lie in entries of kind kCompacted, which come after the log start and take no
/// offsets. A trim entry lists them. The parts cover every offset from `start` up to the log
/// start. Byte format: store/format.md, "Entry bodies".
struct CompactedPrefix {
  static constexpr size_t kMaxParts = 400'000;
  /// Part::tombstones_ms while older values of their keys may still be readable.
  static constexpr int64_t kPendingTombstones = INT64_MAX;

  /// One entry. It covers the offsets from the end of the previous part.
  struct Part {
    Index index;
    Offset end;
    uint32_t bytes = 0;
    uint32_t records = 0;
    int64_t appended_ms = 0;       ///< of its newest record
    int64_t max_timestamp_ms = 0;  ///< the highest that one of its records has
    int64_t tombstones_ms = 0;     ///< delete.retention.ms counts from here; 0: it has none
    bool operator==(const Part&) const = default;
  };
  /// The entries of an earlier prefix that are still in the log.
  struct Replaced {
    Index last;
    uint64_t bytes = 0;
    bool operator==(const Replaced&) const = default;
  };

  /// A pass that has taken some of its steps.
  struct Pass {
    Index last;     ///< it rewrites the entries up to here
    Offset target;  ///< it removes the records that are superseded below this offset
    bool operator==(const Pass&) const = default;
  };

  Offset start;
  std::vector<Part> parts;  ///< at least one; their ends rise
  std::vector<Replaced> replaced = {};
  /// The records from here on were only moved, and may have several values for a key.
  std::optional<Offset> dirty_from = {};
  std::optional<Pass> pass = {};
  /// The highest target of any pass, if it lies above the parts.
  std::optional<Offset> marked_end = {};
  bool operator==(const CompactedPrefix&) const = default;

  /// The number of the part that covers `offset`; parts.size() if it lies above them.
  size_t find(Offset offset) const;
  Offset begin_of(size_t part) const { return part == 0 ? start : parts[part - 1].end; }
  uint64_t bytes() const { return bytes_below(parts.back().end); }
  /// Of the parts that end at `offset` or earlier.
  uint64_t bytes_below(Offset offset) const;
  /// Below it, each key has one record.
  Offset clean_end() const { return std::max(start, dirty_from.value_or(parts.back().end)); }
  /// No record was removed because of a record at or above this offset.
  Offset compacted_end() const { return marked_end.value_or(parts.back().end); }
  /// The last of the parts that follow part `first` in the log as well as by offset, within
  /// `max_bytes`. One read can bring them.
  const Part& last_in_order(size_t first, uint64_t max_bytes) const;
  /// It has the encoding of format 7. Any other list has that of format 8.
  bool fits_format_7() const;

  std::vector<uint8_t> encode() const;
  static Result<CompactedPrefix> decode(ByteView bytes);
};

/// Null: the log has no prefix.
using SharedPrefix = std::shared_ptr<const CompactedPrefix>;

/// Null and no bytes stand for each other.
std::vector<uint8_t> encode_prefix(const SharedPrefix& prefix);
Result<SharedPrefix> decode_prefix(ByteView bytes);

}  // namespace strandlog::store
