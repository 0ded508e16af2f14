#include "broker/queue/unloaded_jobs.h"

#include <algorithm>

namespace strandlog::broker {

void UnloadedJobs::add(Range range) {
  if (range.begin >= range.end) return;
  const auto join = [&](const Range& other) {
    if (other.retry_at_ms != range.retry_at_ms || other.is_urgent != range.is_urgent ||
        other.has_turns != range.has_turns ||
        (other.end != range.begin && other.begin != range.end))
      return;
    range.due = std::max(range.due, other.due);
    range.end = std::max(range.end, other.end);
    range.begin = std::min(range.begin, take(other.begin).begin);
  };
  if (const auto next = ranges_.find(range.end); next != ranges_.end()) join(next->second);
  if (const auto next = ranges_.lower_bound(range.begin); next != ranges_.begin())
    join(std::prev(next)->second);
  ranges_.emplace(range.begin, range);
  if (!range.has_turns) without_turns_.insert(range.begin);
  if (range.is_urgent) {
    urgent_.insert(range.begin);
  } else if (range.due <= now_) {
    make_due(range);
  } else {
    waiting_.emplace(range.due, range.begin);
    delayed_ += range.end.value - range.begin.value;
  }
}

void UnloadedJobs::make_due(const Range& range) {
  due_.insert(range.begin);
  if (range.has_turns) due_with_turns_.insert(range.begin);
}

UnloadedJobs::Range UnloadedJobs::take(Offset begin) {
  const Range range = ranges_.extract(begin).mapped();
  urgent_.erase(begin);
  due_.erase(begin);
  without_turns_.erase(begin);
  due_with_turns_.erase(begin);
  if (waiting_.erase({range.due, begin}) > 0) delayed_ -= range.end.value - begin.value;
  return range;
}

void UnloadedJobs::set_time(Time now) {
  now_ = now;
  while (next_deadline() <= now) {
    const Offset begin = waiting_.extract(waiting_.begin()).value().second;
    delayed_ -= ranges_.at(begin).end.value - begin.value;
    make_due(ranges_.at(begin));
  }
}

bool UnloadedJobs::overlaps(Offset begin, Offset end) const {
  const auto next = ranges_.lower_bound(end);
  return next != ranges_.begin() && std::prev(next)->second.end > begin;
}

}  // namespace strandlog::broker
