// RunReader: checks every entry and batch before a record of it is shown.
#include "client/consumer/run_reader.h"

#include <utility>

#include "base/entry.h"
#include "base/transaction_marker.h"
#include "client/consumer/whole_batch.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

int64_t signed_offset(Offset offset) { return static_cast<int64_t>(offset.value); }

std::pair<int64_t, int64_t> offsets_of(const BatchHeader& batch) {
  return {
      signed_offset(batch.base_offset),
      signed_offset(batch.base_offset.plus(static_cast<uint64_t>(batch.last_offset_delta) + 1))};
}

/// The offsets [begin, end) that an entry covers. A compacted entry has them in its batch.
std::pair<int64_t, int64_t> offsets_of(const EntryHeader& header, ByteView body,
                                       bool is_compacted) {
  if (!is_compacted)
    return {signed_offset(header.base_offset), signed_offset(header.next_offset())};
  const auto batch = decode_batch_header(body);
  if (header.kind != EntryKind::kCompacted || !batch.ok() || batch->last_offset_delta < 0 ||
      batch->base_offset > header.base_offset)
    return {0, 0};
  return offsets_of(*batch);
}

std::string text(std::optional<ByteView> bytes) { return std::string(text_of(*bytes)); }

}  // namespace

int64_t offset_after(const std::vector<Bytes>& frames, const GroupId& group, int64_t from,
                     bool is_compacted) {
  int64_t next = from;
  for (const Bytes& frame : frames) {
    ByteView rest = frame;
    while (!rest.empty()) {
      auto header = decode_entry_header(rest, group);
      if (!header.ok() || header->body_bytes > rest.size() - kEntryHeaderBytes) return next;
      next = std::max(next, offsets_of(*header, rest.subspan(kEntryHeaderBytes, header->body_bytes),
                                       is_compacted)
                                .second);
      rest = rest.subspan(kEntryHeaderBytes + header->body_bytes);
    }
  }
  return next;
}

void RunReader::gap(int64_t begin, int64_t end, Error error, int64_t& position, Polled& out) const {
  out.events.push_back({ConsumerEvent::Kind::kGap, run_.where, begin, end, std::move(error)});
  position = end;
}

void RunReader::emit(const RecordView& record, Polled& out) const {
  ConsumedRecord& shown = out.records.emplace_back();
  shown.where = run_.where;
  shown.offset = signed_offset(record.offset);
  shown.timestamp_ms = record.timestamp_ms;
  shown.append_time_ms = append_time_ms_;
  if (record.key) shown.key = text(record.key);
  if (record.value) shown.value = text(record.value);
  for (const HeaderView& header : record.headers) {
    Header& copy = shown.headers.emplace_back();
    copy.key = std::string(header.key);
    if (header.value) copy.value = text(header.value);
  }
}

// Small batches are better packed anew. The usual path reports whatever is wrong with a batch.
bool RunReader::emit_whole(const EntryHeader& header, ByteView body, Polled& out) const {
  constexpr size_t kMinWholeBytes = 16u << 10, kMaxWholeBytes = 1u << 20;
  if (header.kind != EntryKind::kData || body.size() < kMinWholeBytes) return false;
  const auto batch = validate_batch(body, kMaxWholeBytes);
  if (!batch.ok() || stored_body_crc(body) != header.body_crc ||
      (batch->attributes & BatchHeader::kLogAppendTime) != 0 ||
      offsets_of(*batch) != offsets_of(header, body, false))
    return false;
  out.records.push_back({run_.where,
                         signed_offset(header.base_offset),
                         batch->max_timestamp_ms,
                         {},
                         text(body),
                         {},
                         kWholeBatch});
  return true;
}

bool RunReader::is_aborted(const EntryHeader& header, ByteView body) const {
  if (aborted_.empty() || header.kind != EntryKind::kData) return false;
  const auto batch = decode_batch_header(body);
  if (!batch.ok() || (batch->attributes & BatchHeader::kTransactional) == 0) return false;
  const auto found = aborted_.lower_bound({batch->producer_id, header.base_offset});
  return found != aborted_.end() && found->first.first == batch->producer_id &&
         found->second <= header.base_offset;
}

void RunReader::pass_marker(const EntryHeader& header, ByteView body, int64_t& position,
                            Polled& out) const {
  position = signed_offset(header.next_offset());
  const auto marker = Marker::decode(body);
  if (!marker || !marker->has_lost_outcome) return;
  // A reader of uncommitted records misses only the record that the abort may have replaced.
  const auto hidden = aborted_.find({marker->producer, header.base_offset});
  gap(signed_offset(hidden == aborted_.end() ? header.base_offset : hidden->second), position,
      public_error(strandlog::Code::kLost,
                   "a forced recovery aborted the transaction of producer " +
                       std::to_string(marker->producer) +
                       ", because it may have lost its outcome or some records"),
      position, out);
}

// Makes the next entry's records the current ones, or skips it.
void RunReader::next_entry(int64_t& position, Polled& out) {
  records_.clear();
  next_record_ = 0;
  ByteView rest = run_.frames[frame_].view().subspan(at_);
  auto header = decode_entry_header(rest, run_.group);
  if (!header.ok() || header->body_bytes > rest.size() - kEntryHeaderBytes) {
    frame_ = run_.frames.size();  // lengths are lost from here on: the next fetch begins here
    return;
  }
  ByteView whole = rest.first(kEntryHeaderBytes + header->body_bytes);
  at_ += whole.size();
  if (at_ >= run_.frames[frame_].size()) {
    ++frame_;
    at_ = 0;
  }
  const ByteView body = whole.subspan(kEntryHeaderBytes);
  const auto [begin, end] = offsets_of(*header, body, run_.is_compacted);
  if (end <= position) return;
  if (begin > position) {
    gap(position, begin,
        public_error(strandlog::Code::kCorruption, "the broker sent offset " +
                                                       std::to_string(begin) + " instead of " +
                                                       std::to_string(position)),
        position, out);
  }
  const EntryContent content = classify(*header, body);
  if (content == EntryContent::kSkippedOffsets) {
    if (position > begin) {
      gap(begin, end,
          public_error(strandlog::Code::kLost, "a restore from a backup has skipped these offsets"),
          position, out);
      out.events.back().gap_begin = begin;
    }
    position = end;
    return;
  }
  if (content == EntryContent::kLostOffsets) {
    gap(position, end,
        public_error(
            strandlog::Code::kLost,
            std::string(header->record_count <= kLossMarkerOffsets
                            ? "records were lost to corruption, or before a link or a backup could "
                              "copy them,"
                            : "a forced recovery gave up any records that no replica had left,") +
                " from offset " + std::to_string(begin)),
        position, out);
    out.events.back().gap_begin = begin;
    return;
  }
  if (content == EntryContent::kTransactionMarker) return pass_marker(*header, body, position, out);
  if (content == EntryContent::kGroupOffsets || is_aborted(*header, body)) {
    position = end;
    return;
  }
  if (header->kind != EntryKind::kData && !run_.is_compacted) {
    gap(position, end,
        public_error(strandlog::Code::kUnsupported,
                     "an entry of kind " + std::to_string(static_cast<int>(header->kind)) +
                         " holds these offsets; this build cannot read it"),
        position, out);
    return;
  }
  if (gives_batches_ && position == begin && emit_whole(*header, body, out)) {
    position = end;
    return;
  }
  // The largest batches exceed the limit without compression, and are in memory already.
  auto records = read_records(body, std::max<uint64_t>(max_unpacked_bytes_, body.size()), scratch_);
  // The batch's own CRC is valid now, so the entry's follows without a second pass.
  if (!records.ok() || stored_body_crc(body) != header->body_crc) {
    const auto entry = decode_entry(whole, run_.group);
    if (!entry.ok()) return gap(position, end, public_error(entry.error()), position, out);
  }
  if (!records.ok()) return gap(position, end, public_error(records.error()), position, out);
  const std::pair batch_offsets = offsets_of(decode_batch_header(body).value());
  if (batch_offsets != std::pair(begin, end)) {
    return gap(position, end,
               public_error(strandlog::Code::kCorruptBatch,
                            "a batch has " + std::to_string(records->size()) +
                                " records, but its entry header counts " +
                                std::to_string(header->record_count)),
               position, out);
  }
  records_ = std::move(*records);
  append_time_ms_ =
      header->kind == EntryKind::kData ? std::optional(header->append_time_ms) : std::nullopt;
  batch_end_ = end;
  if (records_.empty()) position = end;
}

void RunReader::read(size_t max_records, int64_t& position, Polled& out) {
  const size_t before = out.records.size() + out.events.size();
  if (auto missing = std::exchange(run_.missing, std::nullopt)) {
    if (missing->next > position) {
      gap(position, missing->next, std::move(missing->why), position, out);
    }
  }
  while (out.records.size() + out.events.size() - before < max_records && !finished()) {
    if (next_record_ >= records_.size()) {
      next_entry(position, out);
      continue;
    }
    const RecordView& record = records_[next_record_++];
    if (signed_offset(record.offset) >= position) emit(record, out);
    const bool is_last = next_record_ == records_.size();
    position = std::max(position, is_last ? batch_end_ : signed_offset(record.offset) + 1);
  }
}

}  // namespace strandlog::client
