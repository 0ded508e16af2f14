// CompactedPrefix: where a log keeps the records below its start that survived compaction.
#pragma once

#include <memory>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"

namespace strandlog::store {

/// The records lie in entries of kind kCompacted, which come after the log start and take no
/// offsets. A trim entry lists them. The parts cover every offset from `start` up to the log
/// start. Byte format: store/format.md, "Entry bodies".
struct CompactedPrefix {
  static constexpr size_t kMaxParts = 100'000;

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

  Offset start;
  std::vector<Part> parts;  ///< at least one; indexes and ends rise
  std::vector<Replaced> replaced = {};
  bool operator==(const CompactedPrefix&) const = default;

  /// The number of the part that covers `offset`; parts.size() if it lies above them.
  size_t find(Offset offset) const;
  Offset begin_of(size_t part) const { return part == 0 ? start : parts[part - 1].end; }
  uint64_t bytes() const;

  std::vector<uint8_t> encode() const;
  static Result<CompactedPrefix> decode(ByteView bytes);
};

/// Null: the log has no prefix.
using SharedPrefix = std::shared_ptr<const CompactedPrefix>;

/// Null and no bytes stand for each other.
std::vector<uint8_t> encode_prefix(const SharedPrefix& prefix);
Result<SharedPrefix> decode_prefix(ByteView bytes);

}  // namespace strandlog::store
