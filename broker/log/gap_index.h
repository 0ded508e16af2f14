// GapIndex: the offsets of one log that restores and forced recoveries have skipped. Pure.
#pragma once

#include <map>
#include <optional>

#include "base/entry.h"
#include "base/env.h"

namespace strandlog::broker {

/// No stored index lists the gaps. But each is longer than kLossMarkerOffsets, and so covers a
/// multiple of that number. Reading the entries at those offsets therefore finds every gap. They
/// are committed, so what the index has learned stays true.
///
/// A restore also marks each batch that was corrupt before its upload as lost. Those short ranges
/// are not searched, and may count as the records that they were. Nor are a link's short gaps.
class GapIndex {
 public:
  struct Gap {
    Offset begin;
    bool is_lost = false;  ///< otherwise no record is missing
  };
  using ByEnd = std::map<Offset, Gap>;

  /// An offset to read before the gaps in [from, end) are known. It is not below `floor`.
  std::optional<Offset> next_probe(Offset floor, Offset from, Offset end, Time now) const;
  /// With `retry_at`, it could not be read, and counts as a record until then.
  void set_probed(Offset offset, Time retry_at = Time{INT64_MAX}) { probed_[offset] = retry_at; }
  /// Ignores an entry that is no gap.
  void add(const EntryView& entry);
  void drop_below(Offset start);

  const ByEnd& all() const { return gaps_; }
  /// The offsets in [from, to) that lie in no gap.
  uint64_t offsets_outside(Offset from, Offset to) const;

 private:
  ByEnd gaps_;
  std::map<Offset, Time> probed_;
};

}  // namespace strandlog::broker
