// One replica's log in memory.
#include "store/memory/replica_log.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "store/memory/base_image.h"
#include "store/terms.h"

namespace strandlog::store {
namespace {

constexpr size_t kKeptTrims = 8;  // the newest says what matters

Error broken(const ReplicaState& state, const EntryHeader& header, const std::string& what) {
  return {Code::kCorruption, "replica " + std::to_string(state.spec.uid.value) + ": entry " +
                                 std::to_string(header.index.value) + " of term " +
                                 std::to_string(header.term.value) + " " + what};
}

}  // namespace

void ReplicaLog::restore(ImageReplica image, bool has_tail) {
  if (auto why = contradiction_of(image, has_tail)) image.state.fault = "checkpoint: " + *why;
  state_ = std::move(image.state);
  segments_ = std::move(image.segments);
  filed_to_ = state_.last;
  entries_.clear();
  own_memory_ = {};
  unfiled_bytes_ = 0;
  beyond.reset();
  forget_cut();
}

size_t ReplicaLog::restore_tail(ByteView run, RoundBuffer& buffer) {
  LogPoint at = end_of_segments(state_.start, segments_);
  const Index filed = at.index;
  Bytes memory = buffer.keep_tail({run.begin(), run.end()});
  VectorQueue<EntryRef> entries;
  size_t used = 0;
  while (used < memory.size() && at.index < state_.last) {
    const ByteView rest = memory.view().subspan(used);
    const auto h = decode_entry_header(rest, state_.spec.group);
    if (!h.ok() || h->body_bytes > rest.size() - kEntryHeaderBytes || !check_next(at, *h).ok() ||
        term_at(h->index) != h->term)
      break;
    const auto bytes = static_cast<uint32_t>(kEntryHeaderBytes + h->body_bytes);
    const bool is_damaged = crc32c(rest.subspan(kEntryHeaderBytes, h->body_bytes)) != h->body_crc;
    entries.push_back(
        {rest.data(), EntryRef::kOwnMemory, h->base_offset, bytes, h->record_count, 0, is_damaged});
    at = {h->index, h->term, h->next_offset(), h->chain, h->append_time_ms};
    used += bytes;
  }
  if (at.index < state_.last) {
    cut_to(at);
    state_.bytes -= std::min<uint64_t>(state_.bytes, run.size() - used);
  } else if (at.chain != state_.chain || at.next_offset != state_.next_offset) {
    state_.fault = state_.fault.value_or("checkpoint: its tail is that of another log");
    return 0;
  }
  entries_ = std::move(entries);
  own_memory_ = std::move(memory);
  release_own_memory();
  filed_to_ = filed;
  unfiled_bytes_ = used;
  return used;
}

LogPoint ReplicaLog::end() const {
  Term term = state_.terms.empty() ? state_.start.term : state_.terms.back().term;
  return {state_.last, term, state_.next_offset, state_.chain, state_.last_append_time_ms};
}

EntryHeader ReplicaLog::next_header(const NewEntry& entry) const {
  EntryHeader h;
  h.kind = entry.kind;
  const auto producer =
      entry.kind == EntryKind::kData ? transactional_producer_of(entry.body) : std::nullopt;
  if (producer && !state_.producers.transactions().open().contains(*producer))
    h.flags = EntryHeader::kOpensTransaction;
  h.body_bytes = static_cast<uint32_t>(entry.body.size());
  h.record_count = entry.record_count;
  h.index = state_.last.plus(1);
  h.term = entry.term;
  h.base_offset = state_.next_offset;
  h.append_time_ms = std::max(entry.append_time_ms, state_.last_append_time_ms);
  return h;
}

Result<void> ReplicaLog::check_next(const LogPoint& at, const EntryHeader& h) const {
  if (h.index != at.index.plus(1)) {
    return broken(state_, h, "follows entry " + std::to_string(at.index.value));
  }
  if (h.term < at.term) {
    return broken(state_, h, "follows term " + std::to_string(at.term.value));
  }
  if (h.base_offset != at.next_offset) {
    return broken(state_, h,
                  "has offset " + std::to_string(h.base_offset.value) + ", expected " +
                      std::to_string(at.next_offset.value));
  }
  if (h.chain != chain_after(at.chain, h)) return broken(state_, h, "does not continue the chain");
  return {};
}

Result<void> ReplicaLog::check_run(ByteView run, std::vector<EntryHeader>& headers) const {
  headers.clear();
  LogPoint at = end();
  while (!run.empty()) {
    ASSIGN(EntryHeader h, decode_entry_header(run, state_.spec.group));
    if (run.size() - kEntryHeaderBytes < h.body_bytes) {
      return broken(state_, h,
                    "is cut short: " + std::to_string(h.body_bytes) +
                        " bytes of body, the run has " +
                        std::to_string(run.size() - kEntryHeaderBytes));
    }
    TRY(check_next(at, h));
    at = {h.index, h.term, h.next_offset(), h.chain, h.append_time_ms};
    headers.push_back(h);
    run = run.subspan(kEntryHeaderBytes + h.body_bytes);
  }
  return {};
}

void ReplicaLog::add(const EntryHeader& h, const uint8_t* data, uint64_t chunk) {
  uint32_t bytes = static_cast<uint32_t>(kEntryHeaderBytes + h.body_bytes);
  entries_.push_back({data, chunk, h.base_offset, bytes, h.record_count});
  unfiled_bytes_ += bytes;
  advance(h, ByteView(data + kEntryHeaderBytes, h.body_bytes));
}

void ReplicaLog::add_filed(const EntryHeader& header, ByteView body) {
  CHECK(entries_.empty());
  advance(header, body);
  filed_to_ = header.index;
}

void ReplicaLog::forget_memory() {
  entries_.clear();
  own_memory_ = {};
  unfiled_bytes_ = 0;
  filed_to_ = state_.last;
}

void ReplicaLog::advance(const EntryHeader& h, ByteView body) {
  if (state_.terms.empty() || state_.terms.back().term != h.term) {
    state_.terms.push_back({h.index, h.term});
  }
  state_.last = h.index;
  state_.next_offset = h.next_offset();
  state_.chain = h.chain;
  state_.last_append_time_ms = h.append_time_ms;
  state_.bytes += kEntryHeaderBytes + h.body_bytes;
  if (h.kind == EntryKind::kData || h.kind == EntryKind::kMarker) state_.producers.add(h, body);
  if (h.kind == EntryKind::kConfiguration) set_configuration(h.index, Bytes::copy(body));
  if (h.kind == EntryKind::kTrim) want_trim(h.index, body);
  state_.queue_entries.add(h);
  if (state_.had != LogEnd{}) forget_cut();
}

// What it had answered for is there again. If a leader overwrites the end of it now, that was never
// committed.
void ReplicaLog::forget_cut() {
  remnants.erase(remnants.begin(), remnants.upper_bound(state_.last));
  if (state_.is_short()) return;
  state_.had = {};
  remnants.clear();
}

void ReplicaLog::want_trim(Index index, ByteView body) {
  auto trim = decode_trim_entry(index, body);
  if (!trim.ok() || trim->start.index >= index) return;  // no leader writes such a one
  // A log that was replaced by its leader's start gets the prefix later, with this entry.
  if (trim->start.index == state_.start.index && trim->prefix) {
    state_.prefix = trim->prefix;
    state_.prefix_listed_at = index;
  }
  if (!trim->start.is_after(state_.start)) return;
  state_.trims.push_back(std::move(*trim));
  if (state_.trims.size() > kKeptTrims) state_.trims.erase(state_.trims.begin());
}

void ReplicaLog::set_configuration(Index index, Bytes value) {
  // One that is installed with a log start may be known already.
  while (!state_.configurations.empty() && state_.configurations.back().index >= index) {
    state_.configurations.pop_back();
  }
  state_.configurations.push_back({index, std::move(value)});
  if (state_.configurations.size() > kKeptConfigurations) forget_configuration();
}

// The oldest that nobody can ask for. Whoever is offered the log's start needs the one that is in
// force there, and trims that wait will be starts.
void ReplicaLog::forget_configuration() {
  std::vector<KeptConfiguration>& kept = state_.configurations;
  for (auto next = std::next(kept.begin()); next != kept.end(); ++next) {
    auto is_between = [&](const LogStart& start) {
      return start.index != Index{0} && start.index >= std::prev(next)->index &&
             start.index < next->index;
    };
    auto is_wanted = [&](const WantedTrim& trim) { return is_between(trim.start); };
    if (is_between(state_.start)) continue;
    if (std::any_of(state_.trims.begin(), state_.trims.end(), is_wanted)) continue;
    state_.forgotten = std::max(state_.forgotten, std::prev(next)->index);
    kept.erase(std::prev(next));
    return;
  }
}

void ReplicaLog::cut_to(const LogPoint& point) {
  while (!entries_.empty() && state_.last > point.index) {
    state_.bytes -= std::min<uint64_t>(state_.bytes, entries_.back().bytes);
    if (state_.last > filed_to_) unfiled_bytes_ -= entries_.back().bytes;
    entries_.pop_back();
    state_.last = state_.last.previous();
  }
  release_own_memory();
  state_.last = point.index;
  filed_to_ = std::min(filed_to_, point.index);
  state_.next_offset = point.next_offset;
  state_.chain = point.chain;
  state_.last_append_time_ms = point.append_time_ms;
  state_.durable = std::min(state_.durable, point.index);
  while (!state_.terms.empty() && state_.terms.back().first > point.index) state_.terms.pop_back();
  std::vector<KeptConfiguration>& kept = state_.configurations;
  while (kept.size() > 1 && kept.back().index > point.index) kept.pop_back();
  state_.forgotten = std::min(state_.forgotten, point.index);
  while (!state_.trims.empty() && state_.trims.back().index > point.index) state_.trims.pop_back();
  state_.producers.cut(point.index);
  state_.queue_entries.cut(point.index);
  if (state_.prefix_listed_at > point.index) state_.prefix = {};
}

void ReplicaLog::trim(const LogStart& start) {
  if (!start.is_after(state_.start)) return;
  const auto is_done = [&](const WantedTrim& wanted) { return !wanted.start.is_after(start); };
  if (start.index == state_.start.index) {
    state_.start = start;
    std::erase_if(state_.trims, is_done);
    return;
  }
  while (!entries_.empty() && memory_begin() <= start.index) {
    if (memory_begin() > filed_to_) unfiled_bytes_ -= entries_.front().bytes;
    entries_.pop_front();
  }
  release_own_memory();
  filed_to_ = std::max(filed_to_, start.index);
  while (!segments_.empty() && segments_.front().end.index <= start.index) {
    segments_.erase(segments_.begin());
  }
  std::vector<TermStart>& terms = state_.terms;
  const Terms kept = terms_between(terms, start.index.plus(1), Index{UINT64_MAX});
  terms.erase(terms.begin(), terms.end() - std::ssize(kept));
  state_.start = start;
  state_.producers.trim(start.index);
  state_.queue_entries.trim(start.index);
  state_.prefix = {};
  for (const WantedTrim& trim : state_.trims) {
    if (trim.start.index != start.index) continue;
    state_.prefix = trim.prefix;
    state_.prefix_listed_at = trim.index;
  }
  // The one in force there, and what follows.
  std::vector<KeptConfiguration>& known = state_.configurations;
  while (known.size() > 1 && known[1].index <= start.index) known.erase(known.begin());
  std::erase_if(state_.trims, is_done);
  state_.bytes = unfiled_bytes_;
  for (const SegmentRange& range : segments_) state_.bytes += range.bytes;
  if (state_.last > start.index) {
    if (!terms.empty()) terms.front().first = std::max(terms.front().first, start.index.plus(1));
    return;
  }
  terms.clear();
  state_.last = start.index;
  state_.next_offset = start.offset;
  state_.chain = start.chain;
}

void ReplicaLog::replace_first_segment(const SegmentRange& copy) {
  SegmentRange& first = segments_.front();
  CHECK(copy.end == first.end && copy.first <= state_.start.index.plus(1));
  // Entries in memory know their positions in the old file.
  while (!entries_.empty() && memory_begin() <= copy.end.index) entries_.pop_front();
  release_own_memory();
  state_.bytes -= std::min(state_.bytes, first.bytes - copy.bytes);
  first = copy;
}

void ReplicaLog::clear() {
  entries_.clear();
  own_memory_ = {};
  state_.configurations.clear();
  segments_.clear();
  filed_to_ = {};
  unfiled_bytes_ = 0;
  beyond.reset();
  remnants.clear();
  ReplicaState kept;
  kept.spec = std::move(state_.spec);
  kept.life = state_.life;
  kept.term = state_.term;
  kept.vote = state_.vote;
  state_ = std::move(kept);
}

std::optional<Term> ReplicaLog::term_at(Index index) const {
  if (index > state_.last || index < state_.start.index) return std::nullopt;
  if (index == state_.start.index) return state_.start.term;
  return term_of(state_.terms, index);
}

Index ReplicaLog::find_offset(Offset offset) const {
  // Most readers are near the end, and the rest of the entries are not in the CPU's cache.
  constexpr ptrdiff_t kRecent = 4;
  const bool is_recent =
      std::ssize(entries_) > kRecent && (entries_.end() - kRecent)->base <= offset;
  auto holds_or_after =
      std::partition_point(is_recent ? entries_.end() - kRecent : entries_.begin(), entries_.end(),
                           [&](const EntryRef& e) { return e.base.plus(e.records) <= offset; });
  return memory_begin().plus(static_cast<uint64_t>(holds_or_after - entries_.begin()));
}

Index ReplicaLog::find_time(AppendedAt time) const {
  auto is_earlier = [&](const EntryRef& entry) {
    const ByteView header(entry.data, kEntryHeaderBytes);
    return decode_entry_header(header, state_.spec.group).value().append_time_ms < time.ms;
  };
  auto found = std::partition_point(entries_.begin(), entries_.end(), is_earlier);
  return memory_begin().plus(static_cast<uint64_t>(found - entries_.begin()));
}

// On a quiet broker, entries can stay in the journal for longer than their retention.
std::vector<LogPiece> ReplicaLog::unfiled_pieces() const {
  std::vector<LogPiece> pieces;
  if (unfiled_bytes_ == 0) return pieces;
  uint64_t rest = unfiled_bytes_, bytes = 0;
  int64_t first_ms = 0;  // entries before the first record have no time
  for (Index at = filed_to().plus(1); segment_age_ms && at <= state_.last; at = at.plus(1)) {
    const int64_t time_ms = point_at(at).value().append_time_ms;
    if (first_ms == 0) first_ms = time_ms;
    if (state_.last_append_time_ms - first_ms < *segment_age_ms) break;
    if (time_ms - first_ms >= *segment_age_ms) {
      pieces.push_back({point_at(at.previous()).value(), bytes});
      rest -= std::exchange(bytes, 0);
      first_ms = time_ms;
    }
    bytes += entry(at).bytes;
  }
  pieces.push_back({end(), rest});
  return pieces;
}

std::optional<LogPoint> ReplicaLog::point_at(Index index) const {
  if (index == state_.last) return end();
  if (index == state_.start.index) {
    return LogPoint{index, state_.start.term, state_.start.offset, state_.start.chain, 0};
  }
  if (!in_memory(index)) {
    auto ends_there = [&](const SegmentRange& range) { return range.end.index == index; };
    auto range = std::find_if(segments_.rbegin(), segments_.rend(), ends_there);
    return range == segments_.rend() ? std::nullopt : std::optional(range->end);
  }
  ByteView stored(entry(index).data, kEntryHeaderBytes);
  EntryHeader h = decode_entry_header(stored, state_.spec.group).value();
  return LogPoint{index, h.term, h.next_offset(), h.chain, h.append_time_ms};
}

std::vector<Index> ReplicaLog::damaged() const {
  std::vector<Index> all;
  for (size_t i = 0; i < entries_.size(); ++i) {
    if (entries_[i].is_damaged) all.push_back(memory_begin().plus(i));
  }
  return all;
}

void ReplicaLog::mark_filed(uint64_t end_position) {
  filed_to_ = filed_to_.plus(1);
  EntryRef& filed = entries_[filed_to_.value - memory_begin().value];
  filed.filed_end = end_position;
  unfiled_bytes_ -= filed.bytes;
}

std::optional<Index> ReplicaLog::last_in_chunk(uint64_t chunk) const {
  if (entries_.empty() || entries_.front().chunk > chunk) return std::nullopt;
  auto after = std::partition_point(entries_.begin(), entries_.end(),
                                    [&](const EntryRef& e) { return e.chunk <= chunk; });
  if (std::prev(after)->chunk != chunk) return std::nullopt;
  return memory_begin().plus(static_cast<uint64_t>(after - entries_.begin()) - 1);
}

void ReplicaLog::forget_chunk(uint64_t chunk) {
  if (!last_in_chunk(chunk)) return;
  while (!entries_.empty() && entries_.front().chunk <= chunk) entries_.pop_front();
  release_own_memory();
}

std::vector<uint8_t> ReplicaLog::copy_of(Index first, Index last) const {
  size_t bytes = 0;
  for (Index at = first; at <= last; at = at.plus(1)) bytes += entry(at).bytes;
  std::vector<uint8_t> run;
  run.reserve(bytes);
  for (Index at = first; at <= last; at = at.plus(1))
    run.insert(run.end(), entry(at).data, entry(at).data + entry(at).bytes);
  return run;
}

void ReplicaLog::keep_tail(Index written, uint64_t chunk, RoundBuffer& buffer) {
  const std::optional<Index> last = last_in_chunk(chunk);
  if (!last || (chunk == EntryRef::kOwnMemory && written < memory_begin())) return;
  while (memory_begin() <= std::min(written, *last)) entries_.pop_front();
  if (memory_begin() > *last) return release_own_memory();
  own_memory_ = buffer.keep_tail(copy_of(memory_begin(), *last));
  const uint8_t* at = own_memory_.data();
  for (size_t i = 0; i <= last->value - memory_begin().value; ++i) {
    entries_[i].data = std::exchange(at, at + entries_[i].bytes);
    entries_[i].chunk = EntryRef::kOwnMemory;
  }
}

Bytes ReplicaLog::slice(const EntryRef& first, uint64_t bytes, const RoundBuffer& buffer) const {
  if (first.chunk != EntryRef::kOwnMemory) return buffer.slice(first.chunk, first.data, bytes);
  return {own_memory_.owner(), ByteView(first.data, bytes)};
}

void ReplicaLog::release_own_memory() {
  if (entries_.empty() || entries_.front().chunk != EntryRef::kOwnMemory) own_memory_ = {};
}

}  // namespace strandlog::store
