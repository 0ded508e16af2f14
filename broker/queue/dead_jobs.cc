#include "broker/queue/dead_jobs.h"

#include <algorithm>

namespace strandlog::broker {

void DeadJobs::add(wire::JobRange range) {
  if (range.begin >= range.end) return;
  if (!changes_.empty() && changes_.back().is_dead && changes_.back().range.end == range.begin) {
    changes_.back().range.end = range.end;
  } else {
    changes_.push_back({range});
  }
  const auto first = std::ranges::lower_bound(ranges_, range.begin, {}, &wire::JobRange::end);
  auto last = first;
  for (; last != ranges_.end() && last->begin <= range.end; ++last) {
    range = {std::min(range.begin, last->begin), std::max(range.end, last->end)};
    count_ -= length_of(*last);
  }
  count_ += length_of(range);
  ranges_.insert(ranges_.erase(first, last), range);
}

std::vector<wire::JobRange> DeadJobs::remove(wire::JobRange range) {
  std::vector<wire::JobRange> removed = within(range);
  if (removed.empty()) return removed;
  changes_.push_back({{removed.front().begin, removed.back().end}, false});
  for (const wire::JobRange& one : removed) count_ -= length_of(one);
  const auto first = std::ranges::upper_bound(ranges_, range.begin, {}, &wire::JobRange::end);
  const auto last = first + std::ssize(removed);
  const wire::JobRange before{first->begin, range.begin}, after{range.end, std::prev(last)->end};
  auto at = ranges_.erase(first, last);
  if (after.begin < after.end) at = ranges_.insert(at, after);
  if (before.begin < before.end) ranges_.insert(at, before);
  return removed;
}

void DeadJobs::apply(const Change& change) {
  if (change.is_dead) return add(change.range);
  remove(change.range);
}

std::vector<wire::JobRange> DeadJobs::within(wire::JobRange range, size_t limit) const {
  std::vector<wire::JobRange> found;
  if (range.begin >= range.end) return found;
  for (auto at = std::ranges::upper_bound(ranges_, range.begin, {}, &wire::JobRange::end);
       at != ranges_.end() && at->begin < range.end && found.size() < limit; ++at)
    found.push_back({std::max(at->begin, range.begin), std::min(at->end, range.end)});
  return found;
}

}  // namespace strandlog::broker
