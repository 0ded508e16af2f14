// Sparse lookup; see segment_index.h.
#include "store/segment/segment_index.h"

#include <algorithm>

#include "base/check.h"

namespace strandlog::store {

void SegmentIndex::add(const SegmentPoint& entry) {
  bool is_far = points_.empty() || entry.position - points_.back().position >= kDistance;
  if (is_far || is_behind_gap_) points_.push_back(entry);
  if (points_.size() == 1) points_[0].append_time_ms = 0;
  is_behind_gap_ = false;
}

const SegmentPoint& SegmentIndex::find(const ReadFrom& from) const {
  CHECK(!points_.empty());
  auto is_before = [&](const SegmentPoint& point) {
    if (auto* index = std::get_if<Index>(&from)) return point.index <= *index;
    if (auto* offset = std::get_if<Offset>(&from)) return point.offset <= *offset;
    return point.append_time_ms < std::get<AppendedAt>(from).ms;
  };
  auto after = std::partition_point(points_.begin(), points_.end(), is_before);
  return after == points_.begin() ? *after : *std::prev(after);
}

void SegmentIndex::add_gap(const DamagedEntries& gap) {
  if (gap.first < gap.end) gaps_.push_back(gap);
  is_behind_gap_ = has_damage_ = true;
}

const DamagedEntries* SegmentIndex::gap_at(Index first) const {
  auto found = std::lower_bound(gaps_.begin(), gaps_.end(), first,
                                [](const DamagedEntries& gap, Index i) { return gap.first < i; });
  return found != gaps_.end() && found->first == first ? &*found : nullptr;
}

}  // namespace strandlog::store
