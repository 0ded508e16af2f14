#include "broker/queue/parked_spans.h"

#include <algorithm>

namespace strandlog::broker {

std::optional<int64_t> ParkedSpans::due_ms_of(const QueuedRecord& record) const {
  const auto next = spans_.upper_bound(record.offset);
  if (next == spans_.begin() || record.offset >= std::prev(next)->second.end) return std::nullopt;
  const ParkedSpan& span = std::prev(next)->second;
  if (record.not_before_ms == QueuedRecord::kUndecodable) return span.last_ms;
  const bool is_own =
      record.not_before_ms >= span.first_ms && !(span.is_keyless && record.key != 0);
  return is_own ? std::optional(record.not_before_ms) : std::nullopt;
}

std::optional<Offset> ParkedSpans::next_offset(Offset from) const {
  const auto next = spans_.upper_bound(from);
  if (next != spans_.begin() && from < std::prev(next)->second.end) return from;
  return next == spans_.end() ? std::nullopt : std::optional(next->first);
}

void ParkedSpans::put(const ParkedSpan& span) {
  changed_.insert(span.begin);
  spans_[span.begin] = span;
}

ParkedSpan ParkedSpans::take(Offset begin) {
  changed_.insert(begin);
  return spans_.extract(begin).mapped();
}

uint64_t ParkedSpans::drop_below(Offset start) {
  uint64_t dropped = 0;
  while (!spans_.empty() && spans_.begin()->first < start) {
    ParkedSpan span = take(spans_.begin()->first);
    if (span.end <= start) {
      dropped += span.count;
      continue;
    }
    const double share = static_cast<double>(start.value - span.begin.value) /
                         static_cast<double>(span.end.value - span.begin.value);
    const auto gone =
        std::max<uint64_t>(static_cast<uint64_t>(share * static_cast<double>(span.count)), 1);
    dropped += gone;
    span.count = std::max(span.count, gone + 1) - gone;
    span.begin = start;
    put(span);
  }
  return dropped;
}

void ParkedSpans::apply(int64_t released_ms, const std::vector<ParkedSpan>& changes) {
  released_ms_ = released_ms;
  for (const ParkedSpan& span : changes) {
    if (span.count > 0) {
      put(span);
    } else if (spans_.contains(span.begin)) {
      take(span.begin);
    }
  }
}

std::vector<ParkedSpan> ParkedSpans::changes() const {
  std::vector<ParkedSpan> all;
  all.reserve(changed_.size());
  for (const Offset begin : changed_) {
    const auto found = spans_.find(begin);
    all.push_back(found == spans_.end() ? ParkedSpan{begin, begin} : found->second);
  }
  return all;
}

}  // namespace strandlog::broker
