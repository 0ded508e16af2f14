#include "broker/compaction/key_scan.h"

#include <algorithm>

#include "base/endian.h"
#include "base/mutant.h"
#include "broker/replication/entry_runs.h"

namespace strandlog::broker {

KeyScan::KeyScan(PassInput input)
    : input_(std::move(input)),
      positions_{0},
      floor_(input_.prefix ? first_retained(input_.rule, *input_.prefix)
                           : input_.rule.deleted_below),
      offset_(input_.start.offset) {
  if (input_.prefix) {
    const store::CompactedPrefix& prefix = *input_.prefix;
    const auto& parts = prefix.parts;
    for (const auto& part : parts) positions_.push_back(positions_.back() + part.records);
    first_kept_ = prefix.find(floor_);
    while (first_kept_ < parts.size() &&
           is_expired(parts[first_kept_].appended_ms, parts[first_kept_].end))
      floor_ = aged_to_ = parts[first_kept_++].end;
    // Parts that this pass has rewritten matter only if there is an older record to supersede.
    size_t first_open = first_kept_;
    while (first_open < parts.size() && is_rewritten(first_open)) ++first_open;
    part_ = first_dirty_ = std::max(first_open, prefix.find(prefix.clean_end()));
  }
  advance();
}

store::ReadRequest KeyScan::wanted() const {
  store::ReadRequest request{{}, offset_, input_.last, kReadBytes};
  if (phase_ != Phase::kLog) {
    request.from = input_.prefix->parts[part_].index;
    request.last = input_.prefix->last_in_order(part_, kReadBytes).index;
  }
  request.is_for_one = true;
  return request;
}

void KeyScan::take(const store::ReadResult& result) {
  if (!keys_) {
    const uint64_t in_log = input_.end.value - std::min(input_.end, input_.start.offset).value;
    keys_.emplace(input_.config.memory_bytes / 16 * 9,
                  positions_.back() - positions_[first_dirty_] + in_log);
  }
  const auto before = std::tuple(offset_, part_, input_.end);
  Result<void> taken;
  for_each_entry(result.pieces, input_.group, [&](const EntryView& entry) {
    taken = take_entry(entry);
    return taken.ok();
  });
  if (taken.ok() && before == std::tuple(offset_, part_, input_.end)) taken = missing_entry();
  note(taken);
  if (taken.ok()) advance();
}

void KeyScan::skip_lost(Index first, Offset next) {
  if (phase_ != Phase::kLog && first <= input_.prefix->parts[part_].index) {
    ++part_;
  } else if (phase_ == Phase::kLog && next > offset_) {
    offset_ = next;
  } else {
    return note(lost_entry(first));
  }
  advance();
}

bool KeyScan::stop_before(Index first) {
  if (phase_ != Phase::kLog || !is_first_range_ || input_.continues || first <= input_.min_last)
    return false;
  input_.end = offset_;
  input_.last = first.previous();
  advance();
  return true;
}

Result<void> KeyScan::take_entry(const EntryView& entry) {
  const EntryHeader& header = entry.header;
  const store::CompactedPrefix::Part* part = nullptr;
  if (phase_ == Phase::kLog) {
    if (header.record_count == 0 || header.base_offset >= input_.end) return {};
    if (must_stop_before(header.append_time_ms, position_of(header.next_offset()))) {
      input_.end = header.base_offset;
      if (!input_.continues) input_.last = std::max(header.index.previous(), input_.min_last);
      return {};
    }
    offset_ = header.next_offset();
    if (offset_ > floor_ && is_expired(header.append_time_ms, offset_)) floor_ = aged_to_ = offset_;
    if (offset_ <= floor_ || header.kind != EntryKind::kData) return {};
    count_dirty(position_of(header.base_offset), header.record_count, entry.body.size());
  } else {
    if (!(phase_ == Phase::kDirtyParts ? find_dirty_part() : find_clean_part())) return {};
    part = &input_.prefix->parts[part_];
    if (header.index != part->index) return {};
    if (phase_ == Phase::kDirtyParts) count_dirty(positions_[part_], part->records, part->bytes);
    ++part_;
  }
  // Nearly every lookup misses the processor's cache, so several of them wait at the same time.
  constexpr size_t kLookupsAtOnce = 64;
  TRY(for_each_record(entry, part, [this](const RecordView& record, uint64_t position) {
    if (!record.key || (input_.continues && is_mutant(Mutant::kNextLeaderSkipsKeys))) return true;
    keys_->prefetch(hashed_.emplace_back(hash_of(*record.key), position).first);
    if (hashed_.size() == kLookupsAtOnce) look_up_hashed();
    return true;
  }));
  look_up_hashed();
  return {};
}

void KeyScan::look_up_hashed() {
  for (const auto& [hash, position] : hashed_) {
    if (phase_ == Phase::kCleanParts) {
      if (keys_->contains(hash)) supersede(position);
    } else if (const auto earlier = keys_->put(hash, position)) {
      supersede(is_mutant(Mutant::kCompactionKeepsFirst) ? position : *earlier);
    }
  }
  hashed_.clear();
}

bool KeyScan::must_stop_before(int64_t appended_ms, uint64_t end_position) {
  if (!is_first_range_) return false;  // the first scan has fixed the end
  const int64_t lag_ms = input_.rule.policy.min_lag_ms;
  if (lag_ms > 0 && input_.now_ms - appended_ms < lag_ms) return true;
  // A quarter of the memory holds one bit per record. A pass always takes some dirty records.
  const uint64_t max_records = input_.config.memory_bytes / 4 * 8;
  is_partial_ = (dirty_records_ >= max_records / 2 &&
                 positions_[first_dirty_] + dirty_records_ >= max_records) ||
                end_position > KeyMap::kMaxPosition;
  return is_partial_;
}

void KeyScan::count_dirty(uint64_t position, uint64_t records, uint64_t bytes) {
  if (!is_first_range_) return;
  dirty_records_ += records;
  // The bitmap has a bit for each offset near a record, and a copied log can have many gaps.
  if (!spans_.empty()) dirty_records_ += std::min(position - spans_.back().end, kChunkPositions);
  if (spans_.empty() || spans_.back().bytes >= kReadBytes / 4) spans_.push_back({position});
  spans_.back().end = position + records;
  spans_.back().bytes += bytes;
}

bool KeyScan::find_dirty_part() {
  if (part_ + 1 >= positions_.size() || input_.prefix->begin_of(part_) >= input_.end) return false;
  if (!must_stop_before(input_.prefix->parts[part_].appended_ms, 0)) return true;
  input_.end = input_.prefix->begin_of(part_);
  if (!input_.continues) input_.last = input_.min_last;
  return false;
}

bool KeyScan::find_clean_part() {
  while (part_ < first_dirty_ && is_rewritten(part_)) ++part_;
  return part_ < first_dirty_;
}

void KeyScan::advance() {
  for (;;) {
    switch (phase_) {
      case Phase::kDirtyParts:
        if (find_dirty_part()) return;
        phase_ = Phase::kLog;
        offset_ = input_.start.offset;
        break;
      case Phase::kLog:
        if (offset_ < input_.end) return;
        is_first_range_ = false;
        phase_ = keys_ && keys_->has_next_range() ? Phase::kCleanParts : Phase::kDone;
        part_ = first_kept_;
        break;
      case Phase::kCleanParts:
        if (find_clean_part()) return;
        keys_->next_range();
        phase_ = Phase::kDirtyParts;
        part_ = first_dirty_;
        break;
      case Phase::kDone:
        return estimate_live_bytes();
    }
  }
}

// The clean parts count as live, because their keys may not have been looked up yet.
void KeyScan::estimate_live_bytes() {
  for (size_t i = first_kept_; i < first_dirty_; ++i) {
    if (!is_rewritten(i)) live_bytes_ += input_.prefix->parts[i].bytes;
  }
  constexpr uint64_t kSamples = 1021;
  for (const Span& span : std::exchange(spans_, {})) {
    const uint64_t samples = std::min(span.end - span.first, kSamples);
    uint64_t live = 0;
    for (uint64_t i = 0; i < samples; ++i)
      live += is_marked(span.first + (span.end - span.first) * i / samples) ? 0 : 1;
    if (live > 0) live_bytes_ += span.bytes * live / samples;
  }
}

Result<bool> KeyScan::visit(const EntryView& entry, const store::CompactedPrefix::Part* part,
                            const std::function<bool(const RecordView&, bool)>& visit) {
  const bool is_clean =
      keys_ && part != nullptr && part->end <= input_.prefix->begin_of(first_dirty_);
  return for_each_record(entry, part, [&](const RecordView& record, uint64_t position) {
    return visit(record, is_marked(position) ||
                             (is_clean && record.key && keys_->contains(hash_of(*record.key))));
  });
}

Result<bool> KeyScan::for_each_record(
    const EntryView& entry, const store::CompactedPrefix::Part* part,
    const std::function<bool(const RecordView&, uint64_t)>& visit) {
  for (const auto& one : std::exchange(input_.aborted, {}))
    aborted_[{one.producer, one.marker_offset}] = one.first_offset;
  if (part == nullptr && is_aborted(entry)) return true;
  const uint64_t limit = part != nullptr
                             ? kMaxEntryBytes + input_.max_unpacked_bytes
                             : std::max<uint64_t>(input_.max_unpacked_bytes, entry.body.size());
  uint64_t position = part != nullptr ? positions_[input_.prefix->find(part->end) - 1] : 0;
  const auto visited = visit_records(entry.body, limit, scratch_, [&](const RecordView& record) {
    return visit(record, part != nullptr ? position++ : position_of(record.offset));
  });
  if (visited.ok() || visited.error().code == Code::kCorruptBatch) return visited.ok();
  return visited.error();
}

bool KeyScan::is_aborted(const EntryView& entry) const {
  const auto producer = store::transactional_producer_of(entry.body);
  if (!producer || is_mutant(Mutant::kCompactionKeepsAborted)) return false;
  const auto found = aborted_.lower_bound({*producer, entry.header.base_offset});
  return found != aborted_.end() && found->first.first == *producer &&
         found->second <= entry.header.base_offset;
}

bool KeyScan::is_expired(int64_t appended_ms, Offset end) const {
  return end <= input_.rule.ages_below && input_.rule.retention_ms >= 0 &&
         input_.now_ms - appended_ms > input_.rule.retention_ms;
}

KeyHash KeyScan::hash_of(ByteView key) {
  const auto digest = sha256_(key);
  return {load_le<uint64_t>(digest.data()), load_le<uint32_t>(digest.data() + 8) >> 8};
}

void KeyScan::supersede(uint64_t position) {
  superseded_[position / kChunkPositions].set(position % kChunkPositions);
}

bool KeyScan::is_marked(uint64_t position) const {
  const auto chunk = superseded_.find(position / kChunkPositions);
  return chunk != superseded_.end() && chunk->second[position % kChunkPositions];
}

}  // namespace strandlog::broker
