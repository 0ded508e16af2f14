#include "broker/link/log_comparison.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

/// All of a header that a reader's records depend on.
auto visible_fields(const BatchHeader& header) {
  return std::tuple(header.base_offset, header.attributes & ~BatchHeader::kTransactional,
                    header.last_offset_delta, header.record_count, header.base_timestamp_ms,
                    header.max_timestamp_ms);
}

}  // namespace

LogComparison::LogComparison(Offset from, Offset end, bool is_compacted, size_t max_keys)
    : from_(from),
      end_(end),
      is_compacted_(is_compacted),
      max_keys_(max_keys),
      logs_{Log{from}, Log{from}},
      settled_end_(from) {}

std::optional<LogComparison::Side> LogComparison::needs() const {
  for (const Side side : {kSource, kCopy}) {
    const Log& log = logs_[side];
    if (log.is_drained() && (log.read_to < end_ || (has_unmatched() && !log.has_ended)))
      return side;
  }
  return std::nullopt;
}

void LogComparison::add(Side side, const std::vector<FetchedBatch>& batches, Offset stable_end) {
  Log& log = logs_[side];
  for (const FetchedBatch& batch : batches) {
    log.read_to = batch.end();
    if (batch.content == FetchedBatch::Content::kRecords) log.batches.push_back(batch);
  }
  log.has_ended = log.read_to >= stable_end;
}

void LogComparison::skip_tail(Side side, Offset stable_end) {
  logs_[side].read_to = stable_end;
  logs_[side].has_ended = true;
}

Result<size_t> LogComparison::step() {
  while (!is_done() && !needs()) {
    if (pass_identical_batches()) continue;
    for (Log& log : logs_) {
      if (log.records.empty() && !log.batches.empty()) return unpack(log);
    }
    compare_next();
  }
  return size_t{0};
}

bool LogComparison::pass_identical_batches() {
  const auto is_at_batch = [](const Log& log) {
    return log.records.empty() && !log.batches.empty();
  };
  if (has_unmatched() || !std::ranges::all_of(logs_, is_at_batch)) return false;
  const FetchedBatch& theirs = logs_[kSource].batches.front();
  const FetchedBatch& ours = logs_[kCopy].batches.front();
  if (ours.begin() < from_ || ours.end() > end_ ||
      visible_fields(ours.header) != visible_fields(theirs.header) ||
      ours.bytes.text().substr(kBatchHeaderBytes) != theirs.bytes.text().substr(kBatchHeaderBytes))
    return false;
  records_ += static_cast<uint64_t>(ours.header.record_count);
  unsettled_records_ += static_cast<uint64_t>(ours.header.record_count);
  settle(ours.end());
  for (Log& log : logs_) log.batches.pop_front();
  return true;
}

Result<size_t> LogComparison::unpack(Log& log) const {
  size_t bytes = 0;
  TRY(log.batches.front().visit([&](const RecordView& record) {
    bytes += sizeof(Record) + record.value.value_or(ByteView()).size();
    const uint64_t key = record.key ? std::hash<std::string_view>()(text_of(*record.key)) | 1U : 0;
    if (record.offset >= from_)
      log.records.push_back(
          {record.offset, record_digest(record), key, !record.value, record.timestamp_ms});
  }));
  log.batches.pop_front();
  return bytes;
}

void LogComparison::compare_next() {
  constexpr Record kNone{Offset{UINT64_MAX}};
  const Record theirs = logs_[kSource].records.empty() ? kNone : logs_[kSource].records.front();
  const Record ours = logs_[kCopy].records.empty() ? kNone : logs_[kCopy].records.front();
  const Side side = theirs.offset <= ours.offset ? kSource : kCopy;
  const Record& next = side == kSource ? theirs : ours;
  if (next.offset == kNone.offset || (next.offset >= end_ && !has_unmatched())) return end_pass();
  logs_[side].records.pop_front();
  ++unsettled_records_;
  if (next.offset < end_ && theirs.offset != ours.offset) return take_unmatched(side, next);
  for (Log& log : logs_) log.unmatched.erase(next.key);
  if (next.offset >= end_) return;
  logs_[kCopy].records.pop_front();
  const bool is_shifted = theirs.timestamp_ms != ours.timestamp_ms;
  if (theirs.digest != ours.digest || (is_shifted && !is_compacted_)) {
    difference_ = "the records at offset " + std::to_string(next.offset.value) + " differ";
    return;
  }
  ++records_;
  shifted_timestamps_ += is_shifted ? 1 : 0;
  settle(next.offset.plus(1));
}

// Kafka's compaction drops the records without a key, and ours keeps them.
void LogComparison::take_unmatched(Side side, const Record& record) {
  if (!is_compacted_ || (record.key == 0 && side == kSource))
    return report_unmatched(side, record.offset);
  auto& unmatched = logs_[side].unmatched;
  unmatched.erase(record.key);
  if (record.key == 0 || record.is_tombstone || record.key < first_key_ || record.key > last_key_)
    return;
  unmatched.add({record.key, record.offset});
  if (logs_[kSource].unmatched.size() + logs_[kCopy].unmatched.size() <= max_keys_) return;
  uint64_t highest = 0;
  for (const Log& log : logs_)
    highest = std::max(highest, log.unmatched.empty() ? 0 : log.unmatched.highest().key);
  for (Log& log : logs_) log.unmatched.erase(highest);
  last_key_ = highest - 1;
}

void LogComparison::report_unmatched(Side side, Offset offset) {
  difference_ = std::string(side == kSource ? "only the source" : "only the copy") +
                " has a record at offset " + std::to_string(offset.value);
}

void LogComparison::settle(Offset end) {
  if (has_unmatched() || last_key_ != UINT64_MAX || end <= settled_end_) return;
  settled_end_ = end;
  settled_records_ = records_;
  unsettled_records_ = 0;
}

void LogComparison::end_pass() {
  for (const Side side : {kSource, kCopy}) {
    if (!logs_[side].unmatched.empty())
      return report_unmatched(side, logs_[side].unmatched.highest().offset);
  }
  is_done_ = last_key_ == UINT64_MAX;
  if (is_done_) return settle(end_);
  first_key_ = std::exchange(last_key_, UINT64_MAX) + 1;
  logs_ = {Log{from_}, Log{from_}};
  records_ = shifted_timestamps_ = 0;
}

}  // namespace strandlog::broker
