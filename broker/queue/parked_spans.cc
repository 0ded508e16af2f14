#include "broker/queue/parked_spans.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {

// Each job that becomes due costs a read of its span, so spans are short while there are few.
constexpr uint64_t kShortSpanOffsets = 1024;

ParkedSpan span_of(const QueuedRecord& record, bool is_keyless) {
  return {record.offset,        record.offset.plus(1), 1,
          record.not_before_ms, record.not_before_ms,  is_keyless};
}

ParkedSpan joined_spans(const ParkedSpan& first, const ParkedSpan& second) {
  return {first.begin,
          second.end,
          first.count + second.count,
          std::min(first.first_ms, second.first_ms),
          std::max(first.last_ms, second.last_ms),
          first.is_keyless,
          first.precedes_keyed || second.precedes_keyed};
}

}  // namespace

int64_t ParkedSpans::horizon_ms() const {
  return std::max(released_ms_, wall_ms_ > 0 ? wall_ms_ + 2 * kLeadMs : 0);
}

void ParkedSpans::set_time(int64_t wall_ms) {
  // A due span must release a job when it is read, so the clock's step back makes it wait again.
  if (wall_ms < wall_ms_) {
    for (const Offset begin : due_) waiting_.emplace(spans_.at(begin).first_ms, begin);
    due_.clear();
  }
  wall_ms_ = wall_ms;
  while (wall_ms > 0 && !waiting_.empty() && waiting_.begin()->first - kLeadMs <= wall_ms)
    due_.insert(waiting_.extract(waiting_.begin()).value().second);
}

std::optional<int64_t> ParkedSpans::next_time_ms() const {
  return waiting_.empty() ? std::nullopt : std::optional(waiting_.begin()->first - kLeadMs);
}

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

std::optional<Offset> ParkedSpans::next_due(Offset from) const {
  const auto found = due_.lower_bound(from);
  return found == due_.end() ? std::nullopt : std::optional(*found);
}

void ParkedSpans::put(const ParkedSpan& span) {
  changed_.insert(span.begin);
  const auto [at, is_new] = spans_.try_emplace(span.begin, span);
  const int64_t old_ms = std::exchange(at->second, span).first_ms;
  if (!is_new && old_ms == span.first_ms) return;
  waiting_.erase({old_ms, span.begin});
  due_.erase(span.begin);
  if (wall_ms_ > 0 && span.first_ms - kLeadMs <= wall_ms_) {
    due_.insert(span.begin);
  } else {
    waiting_.emplace(span.first_ms, span.begin);
  }
}

ParkedSpan ParkedSpans::take(Offset begin) {
  const ParkedSpan span = spans_.extract(begin).mapped();
  waiting_.erase({span.first_ms, begin});
  due_.erase(begin);
  changed_.insert(begin);
  return span;
}

void ParkedSpans::mark_span_before(Offset offset) {
  const auto next = spans_.lower_bound(offset);
  if (next == spans_.begin()) return;
  ParkedSpan& span = std::prev(next)->second;
  if (!std::exchange(span.precedes_keyed, true)) changed_.insert(span.begin);
}

bool ParkedSpans::may_join(const ParkedSpan& first, const ParkedSpan& second) const {
  return first.is_keyless == second.is_keyless && (first.is_keyless || !first.precedes_keyed) &&
         std::min(first.first_ms, second.first_ms) > released_ms_;
}

void ParkedSpans::insert(const ParkedSpan& span) {
  if (const auto next = spans_.lower_bound(span.begin); next != spans_.begin()) {
    const ParkedSpan& before = std::prev(next)->second;
    if (span.end.value - before.begin.value <= kShortSpanOffsets && may_join(before, span))
      return put(joined_spans(before, span));
  }
  put(span);
  if (spans_.size() > kMaxSpans) join_shortest_pair(span.begin);
}

// The newest span would always be in the shortest pair, and each further job would repeat the
// search.
void ParkedSpans::join_shortest_pair(Offset newest) {
  const ParkedSpan *before = nullptr, *first = nullptr, *second = nullptr;
  for (const auto& [begin, span] : spans_) {
    if (before && begin != newest && may_join(*before, span) &&
        (!first || span.end.value - before->begin.value < second->end.value - first->begin.value)) {
      first = before;
      second = &span;
    }
    before = &span;
  }
  if (first) put(joined_spans(*first, take(second->begin)));
}

void ParkedSpans::park(const QueuedRecord& record, bool is_keyless) {
  insert(span_of(record, is_keyless));
}

bool ParkedSpans::park_apart(std::span<const QueuedRecord> records) {
  std::optional<ParkedSpan> span;
  for (const QueuedRecord& record : records) {
    if (!is_late(record)) continue;
    span = span ? joined_spans(*span, span_of(record, false)) : span_of(record, false);
  }
  if (!span) return false;
  const auto next = spans_.lower_bound(span->end);
  if (next != spans_.begin() && std::prev(next)->second.end > span->begin) return false;
  for (const QueuedRecord& record : records) {
    if (!is_late(record)) released_ms_ = std::max(released_ms_, record.not_before_ms);
  }
  span->precedes_keyed = true;
  mark_span_before(span->begin);
  put(*span);
  return true;
}

void ParkedSpans::pass(const QueuedRecord& record) {
  if (spans_.empty()) {
    released_ms_ = 0;
  } else if (is_late(record)) {
    mark_span_before(record.offset);
  } else {
    released_ms_ = std::max(released_ms_, record.not_before_ms);
  }
}

std::vector<QueuedRecord> ParkedSpans::release(const RecordRun& run, size_t limit) {
  ParkedSpan rest = take(run.begin);
  std::vector<QueuedRecord> released;
  std::optional<ParkedSpan> kept;
  rest.begin = std::min(run.end, rest.end);
  for (const QueuedRecord& record : run.records) {
    if (record.offset >= rest.end) break;
    const bool is_own =
        record.not_before_ms >= rest.first_ms && !(rest.is_keyless && record.key != 0);
    if (!is_own && record.not_before_ms != QueuedRecord::kUndecodable) continue;
    if (is_late(record)) {
      const ParkedSpan own = span_of(record, rest.is_keyless);
      kept = kept ? joined_spans(*kept, own) : own;
    } else if (released.size() < limit) {
      released.push_back(record);
      released_ms_ = std::max(released_ms_, record.not_before_ms);
    } else {
      rest.begin = record.offset;
      break;
    }
    if (rest.count > 1) --rest.count;
  }
  // The rest comes first, so that no other span is joined across it.
  const bool has_rest = rest.begin < rest.end;
  if (has_rest) put(rest);
  if (rest.precedes_keyed && rest.is_keyless) mark_span_before(run.begin);
  if (kept) {
    kept->precedes_keyed = rest.precedes_keyed && (rest.is_keyless || !has_rest);
    insert(*kept);
  } else if (rest.precedes_keyed && !has_rest) {
    mark_span_before(run.begin);
  }
  return released;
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
