#include "broker/log/gap_index.h"

#include <algorithm>

namespace strandlog::broker {

std::optional<Offset> GapIndex::next_probe(Offset floor, Offset from, Offset end, Time now) const {
  const auto rounded_down = [](Offset offset) {
    return Offset{offset.value - offset.value % kLossMarkerOffsets};
  };
  // A gap that covers `from` may end before the next multiple.
  for (Offset at = std::max({floor, rounded_down(from), Offset{kLossMarkerOffsets}}); at < end;
       at = rounded_down(at).plus(kLossMarkerOffsets)) {
    if (const auto gap = gaps_.upper_bound(at); gap != gaps_.end() && gap->second.begin <= at) {
      at = gap->first.previous();
    } else if (const auto probed = probed_.find(at);
               probed == probed_.end() || probed->second <= now) {
      return at;
    }
  }
  return std::nullopt;
}

void GapIndex::add(const EntryView& entry) {
  const EntryContent content = classify(entry.header, entry.body);
  const bool is_long_marker =
      content == EntryContent::kTransactionMarker && entry.header.record_count > kLossMarkerOffsets;
  if (!is_long_marker && content != EntryContent::kLostOffsets &&
      content != EntryContent::kSkippedOffsets)
    return;
  Gap gap{entry.header.base_offset, content == EntryContent::kLostOffsets};
  if (offsets_outside(gap.begin, entry.header.next_offset()) == 0) return;
  // A restore's jump can have thousands of seals.
  if (const auto before = gaps_.find(gap.begin);
      before != gaps_.end() && !before->second.is_lost && !gap.is_lost)
    gap = gaps_.extract(before).mapped();
  gaps_[entry.header.next_offset()] = gap;
}

void GapIndex::drop_below(Offset start) {
  gaps_.erase(gaps_.begin(), gaps_.upper_bound(start));
  probed_.erase(probed_.begin(), probed_.lower_bound(start));
}

uint64_t GapIndex::offsets_outside(Offset from, Offset to) const {
  if (from >= to) return 0;
  uint64_t offsets = to.value - from.value;
  for (auto gap = gaps_.upper_bound(from); gap != gaps_.end() && gap->second.begin < to; ++gap)
    offsets -= std::min(to, gap->first).value - std::max(from, gap->second.begin).value;
  return offsets;
}

}  // namespace strandlog::broker
