// SegmentIndex: where to begin reading in a segment file.
#pragma once

#include <vector>

#include "store/store.h"

namespace strandlog::store {

/// Where one entry begins in its file.
struct SegmentPoint {
  Index index;
  Offset offset;  ///< base offset of the entry
  uint64_t position = 0;
  int64_t append_time_ms = 0;  ///< 0 of a segment's first entry, which no time comes before
  bool operator==(const SegmentPoint&) const = default;
};

/// Sparse: the first entry, about one per 64 KiB, and those behind what is damaged.
class SegmentIndex {
 public:
  static constexpr uint64_t kDistance = 64u << 10;

  /// Tells of every entry, ascending; keeps some.
  void add(const SegmentPoint& entry);
  /// The last point at or before the entry that is meant; the first point when that lies before the
  /// segment. Not for an empty index.
  const SegmentPoint& find(const ReadFrom& from) const;
  const std::vector<SegmentPoint>& points() const { return points_; }

  /// These cannot be found: who reads comes to their first, and can go on at the next that is told.
  /// None where it is padding that is damaged: reading begins anew behind it.
  void add_gap(const DamagedEntries& gap);
  /// The one that begins with this entry, if any.
  const DamagedEntries* gap_at(Index first) const;
  bool has_damage() const { return has_damage_; }

 private:
  std::vector<SegmentPoint> points_;
  std::vector<DamagedEntries> gaps_;  ///< ascending
  bool is_behind_gap_ = false;
  bool has_damage_ = false;
};

}  // namespace strandlog::store
