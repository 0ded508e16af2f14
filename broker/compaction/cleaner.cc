#include "broker/compaction/cleaner.h"

#include <algorithm>

#include "base/endian.h"
#include "base/mutant.h"
#include "broker/replication/entry_runs.h"

namespace strandlog::broker {
namespace {
constexpr uint64_t kCleanerReadBytes = 1u << 20;

PartBuilder builder_for(const CleanerInput& input) {
  return {std::max(input.prefix ? input.prefix->start : input.start.offset, input.deleted_below),
          input.config.part_bytes, period_of(input.retention_ms)};
}
}  // namespace

Cleaner::Cleaner(CleanerInput input)
    : input_(std::move(input)),
      offset_(input_.start.offset),
      new_start_(input_.start),
      builder_(builder_for(input_)) {
  if (input_.prefix) {
    for (const auto& part : input_.prefix->parts) prefix_records_ += part.records;
  }
  if (offset_ >= input_.end) phase_ = Phase::kFindEnd;
}

store::ReadRequest Cleaner::wanted() const {
  store::ReadRequest request{{}, offset_, input_.last, kCleanerReadBytes};
  if (phase_ == Phase::kFindEnd) {
    request.from = input_.last;
    request.takes_rot = true;  // its header is enough
  } else if (phase_ == Phase::kMarkPrefix || phase_ == Phase::kCopyPrefix) {
    request.from = input_.prefix->parts[part_].index;
    request.last = input_.prefix->parts.back().index;
  }
  request.is_for_one = true;
  return request;
}

void Cleaner::take(const store::ReadResult& result) {
  for (const auto& one : std::exchange(input_.aborted, {}))
    aborted_[{one.producer, one.marker_offset}] = one.first_offset;
  if (!keys_ && phase_ < Phase::kCopyPrefix)
    keys_.emplace(input_.config.memory_bytes / 4 * 3, input_.end.value - input_.start.offset.value);
  const auto before = std::pair(offset_, part_);
  Result<void> taken;
  for_each_entry(result.pieces, input_.group, [&](const EntryView& entry) {
    taken = take_entry(entry);
    return taken.ok();
  });
  const bool is_stuck =
      before == std::pair(offset_, part_) &&
      (phase_ == Phase::kFindEnd ? !end_ms_ : phase_ != Phase::kMarkLog || offset_ < input_.end);
  if (taken.ok() && is_stuck)
    taken = Error{Code::kCorruption, "the log lacks an entry that it should have"};
  if (taken.ok()) taken = advance();
  if (!taken.ok()) error_ = taken.error();
}

void Cleaner::skip_lost(Index first, Offset next) {
  const bool reads_prefix = phase_ == Phase::kMarkPrefix || phase_ == Phase::kCopyPrefix;
  if (reads_prefix && first <= input_.prefix->parts[part_].index) {
    next_part();
  } else if (!reads_prefix && phase_ != Phase::kFindEnd && next > offset_) {
    offset_ = next;
  } else {
    error_ = Error{Code::kLost, "no replica can read entry " + std::to_string(first.value)};
    return;
  }
  if (const auto advanced = advance(); !advanced.ok()) error_ = advanced.error();
}

Result<void> Cleaner::take_entry(const EntryView& entry) {
  const EntryHeader& header = entry.header;
  if (phase_ == Phase::kFindEnd) {
    new_start_ = {header.index, header.term, header.next_offset(), header.chain};
    end_ms_ = header.append_time_ms;
    return {};
  }
  if (phase_ == Phase::kMarkLog || phase_ == Phase::kCopyLog) return take_log_entry(entry);
  const auto& parts = input_.prefix->parts;
  return part_ < parts.size() && header.index == parts[part_].index ? take_part(entry)
                                                                    : Result<void>();
}

bool Cleaner::must_stop_before(const EntryHeader& header) {
  if (end_ms_) return false;  // the first scan has fixed the end
  const int64_t lag_ms = input_.policy.min_lag_ms;
  if (lag_ms > 0 && input_.now_ms - header.append_time_ms < lag_ms) return true;
  // A quarter of the memory holds one bit per record. A pass always takes some of the log.
  const uint64_t max_records = input_.config.memory_bytes / 4 * 8;
  is_partial_ =
      (log_records_ >= max_records / 2 && prefix_records_ + log_records_ >= max_records) ||
      position_of(header.next_offset()) > KeyMap::kMaxPosition;
  return is_partial_;
}

Result<void> Cleaner::take_log_entry(const EntryView& entry) {
  const EntryHeader& header = entry.header;
  if (header.record_count == 0 || header.index > input_.last) return {};
  if (must_stop_before(header)) {
    input_.last = header.index.previous();
    input_.end = header.base_offset;
    return {};
  }
  offset_ = header.next_offset();
  if (is_expired(header.append_time_ms)) {
    if (phase_ == Phase::kCopyLog) builder_.drop_below(offset_);
    return {};
  }
  if (header.kind != EntryKind::kData) return {};
  if (!end_ms_) log_records_ += header.record_count;
  if (is_aborted(entry)) return {};
  ASSIGN(const auto records, records_of(entry));
  if (phase_ == Phase::kMarkLog) {
    for (const RecordView& record : records) {
      const auto earlier =
          record.key ? keys_->put(hash_of(*record.key), position_of(record.offset)) : std::nullopt;
      if (earlier)
        supersede(is_mutant(Mutant::kCompactionKeepsFirst) ? position_of(record.offset) : *earlier);
    }
    return {};
  }
  if (records.empty()) return {};
  const int64_t period_ms = period_of(input_.policy.delete_retention_ms);
  const PartBuilder::Origin origin{decode_batch_header(entry.body)->codec().value(),
                                   header.append_time_ms,
                                   (input_.now_ms / period_ms + 1) * period_ms};
  for (const RecordView& record : records) TRY(copy(record, position_of(record.offset), origin));
  return {};
}

Result<void> Cleaner::take_part(const EntryView& entry) {
  const store::CompactedPrefix::Part& part = input_.prefix->parts[part_];
  uint64_t position = part_position_;
  next_part();
  if (is_expired(part.appended_ms)) {
    if (phase_ == Phase::kCopyPrefix) builder_.drop_below(part.end);
    return {};
  }
  ASSIGN(const auto records, records_of(entry));
  if (records.empty()) return {};
  const bool drops_tombstones =
      input_.now_ms - part.tombstones_ms >= input_.policy.delete_retention_ms;
  const PartBuilder::Origin origin{decode_batch_header(entry.body)->codec().value(),
                                   part.appended_ms, part.tombstones_ms};
  for (const RecordView& record : records) {
    if (phase_ == Phase::kCopyPrefix) {
      TRY(copy(record, position, origin));
    } else if (record.key &&
               ((!record.value && drops_tombstones) || keys_->contains(hash_of(*record.key)))) {
      supersede(position);
    }
    ++position;
  }
  return {};
}

Result<std::vector<RecordView>> Cleaner::records_of(const EntryView& entry) {
  const uint64_t limit = entry.header.kind == EntryKind::kCompacted
                             ? kMaxEntryBytes + input_.max_unpacked_bytes
                             : std::max<uint64_t>(input_.max_unpacked_bytes, entry.body.size());
  auto records = read_records(entry.body, limit, scratch_);
  if (records.ok() || records.error().code != Code::kCorruptBatch) return records;
  if (phase_ >= Phase::kCopyPrefix) ++undecodable_batches_;
  return std::vector<RecordView>();
}

bool Cleaner::is_aborted(const EntryView& entry) const {
  const auto producer = store::transactional_producer_of(entry.body);
  if (!producer || is_mutant(Mutant::kCompactionKeepsAborted)) return false;
  const auto found = aborted_.lower_bound({*producer, entry.header.base_offset});
  return found != aborted_.end() && found->first.first == *producer &&
         found->second <= entry.header.base_offset;
}

bool Cleaner::is_expired(int64_t appended_ms) const {
  return input_.retention_ms >= 0 && input_.now_ms - appended_ms > input_.retention_ms;
}

Result<void> Cleaner::copy(const RecordView& record, uint64_t position,
                           const PartBuilder::Origin& origin) {
  if (record.offset >= builder_.start() && !is_superseded(position))
    return builder_.add(record, origin);
  ++removed_records_;
  return {};
}

void Cleaner::next_part() { part_position_ += input_.prefix->parts[part_++].records; }

void Cleaner::enter(Phase phase) {
  phase_ = phase;
  offset_ = input_.start.offset;
  part_ = 0;
  part_position_ = 0;
}

Result<void> Cleaner::advance() {
  for (;;) {
    const bool reads_log = phase_ == Phase::kMarkLog || phase_ == Phase::kCopyLog;
    const bool reads_prefix = phase_ == Phase::kMarkPrefix || phase_ == Phase::kCopyPrefix;
    if (phase_ == Phase::kDone || (phase_ == Phase::kFindEnd && !end_ms_) ||
        (reads_log && offset_ < input_.end) ||
        (reads_prefix && input_.prefix && part_ < input_.prefix->parts.size()))
      return {};
    TRY(next_phase());
  }
}

Result<void> Cleaner::next_phase() {
  switch (phase_) {
    case Phase::kMarkLog:
      if (input_.last <= input_.start.index) {
        enter(Phase::kDone);
      } else {
        enter(end_ms_ ? Phase::kMarkPrefix : Phase::kFindEnd);
      }
      break;
    case Phase::kFindEnd:
      enter(Phase::kMarkPrefix);
      break;
    case Phase::kMarkPrefix:
      if (keys_ && keys_->next_range()) {
        enter(Phase::kMarkLog);
      } else {
        keys_.reset();
        enter(Phase::kCopyPrefix);
      }
      break;
    case Phase::kCopyPrefix:
      enter(Phase::kCopyLog);
      break;
    case Phase::kCopyLog:
    case Phase::kDone:
      enter(Phase::kDone);
      return builder_.finish(new_start_.offset, end_ms_.value_or(0));
  }
  return {};
}

void Cleaner::copy_again() {
  if (new_start_ == input_.start) return;
  builder_ = builder_for(input_);
  removed_records_ = undecodable_batches_ = 0;
  enter(Phase::kCopyPrefix);
  if (const auto advanced = advance(); !advanced.ok()) error_ = advanced.error();
}

KeyHash Cleaner::hash_of(ByteView key) {
  const auto digest = sha256_(key);
  return {load_le<uint64_t>(digest.data()), load_le<uint32_t>(digest.data() + 8) >> 8};
}

void Cleaner::supersede(uint64_t position) {
  superseded_[position / kChunkPositions].set(position % kChunkPositions);
}

bool Cleaner::is_superseded(uint64_t position) const {
  const auto chunk = superseded_.find(position / kChunkPositions);
  return chunk != superseded_.end() && chunk->second[position % kChunkPositions];
}

}  // namespace strandlog::broker
