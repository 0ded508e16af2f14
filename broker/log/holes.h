// The entries of a log that take offsets, but hold nothing that a producer wrote. Pure.
#pragma once

#include <optional>

#include "base/entry.h"
#include "wire/client_messages.h"

namespace strandlog::broker {

/// Nothing for records, a transaction's marker, group offsets, and an entry without offsets.
std::optional<wire::Hole> hole_of(const EntryHeader& header, ByteView body);

inline bool is_jump(const wire::Hole& hole) {
  return hole.end > hole.begin.plus(kLossMarkerOffsets);
}

/// A link that reads this log must learn of it.
inline bool is_reported(const wire::Hole& hole) { return hole.is_lost || is_jump(hole); }

/// Joins two adjacent ranges of lost records, because only one empty batch can show them.
inline bool extend_loss(wire::Hole& first, const wire::Hole& next) {
  const bool joins =
      first.is_lost && next.is_lost && first.end == next.begin && !is_jump({first.begin, next.end});
  if (joins) first.end = next.end;
  return joins;
}

/// A link whose own log ends at `from` fetches that offset, to compare the hole's timestamp.
inline bool is_compared(const wire::Hole& hole, Offset from) {
  return hole.timestamp_ms > 0 && hole.end == from.plus(1) && !is_jump(hole);
}

}  // namespace strandlog::broker
