#include "broker/queue/record_chunk.h"

#include <algorithm>

#include "base/mutant.h"
#include "base/record_batch.h"
#include "broker/queue/not_before.h"
#include "broker/replication/entry_runs.h"
#include "wire/queue/messages.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxChunkBytes = 4u << 20;
constexpr size_t kMaxHeadersRead = 10'000;
// So many end the chunk, and the next one continues in the same batch.
constexpr uint64_t kMaxUndecodableRecords = kMaxChunkBytes / sizeof(RecordChunk::Record) + 1;
// A slice would keep the store's whole buffer in memory.
constexpr size_t kCopiedPieceBytes = 32u << 10;

bool is_aborted_batch(const BatchHeader& batch,
                      const std::vector<wire::TransactionRange>& aborted) {
  if ((batch.attributes & BatchHeader::kTransactional) == 0 ||
      is_mutant(Mutant::kQueueDeliversAborted))
    return false;
  return std::ranges::any_of(aborted, [&](const wire::TransactionRange& range) {
    return range.producer == batch.producer_id && range.first <= batch.base_offset &&
           batch.base_offset < range.marker;
  });
}

/// False if the record is meant for another queue.
bool apply_headers(const RecordChunk::Input& input, const std::vector<HeaderView>& headers,
                   QueuedRecord& record) {
  bool is_readable = true, is_letter = false;
  for (const HeaderView& header : headers) {
    const std::string_view value = text_of(header.value.value_or(ByteView()));
    is_letter |= header.key.starts_with(wire::kDeadLetterHeaders);
    if (header.key == wire::kNotBeforeHeader) {
      const std::optional<int64_t> ms = parse_not_before(value);
      is_readable &= ms.has_value();
      record.not_before_ms = std::max(record.not_before_ms, ms.value_or(0));
    } else if (header.key == wire::kPriorityHeader) {
      record.priority = wire::parse_priority(value).value_or(QueuedRecord::kUnreadablePriority);
    } else if (header.key == wire::kOnlyQueueHeader && value.starts_with(input.topic + "/") &&
               value.substr(input.topic.size() + 1) != input.queue) {
      return false;
    }
  }
  if (!is_readable && !is_letter) record.not_before_ms = QueuedRecord::kUnreadableTime;
  if (is_letter && record.priority == QueuedRecord::kUnreadablePriority)
    record.priority = wire::kDefaultPriority;
  return true;
}

}  // namespace

bool RecordChunk::Input::has_compressed_batch() const {
  bool has_one = false;
  for_each_entry(entries, group, [&](const EntryView& entry) {
    const auto batch = decode_batch_header(entry.body);
    has_one = batch.ok() && (batch->attributes & BatchHeader::kCodecMask) != 0;
    return !has_one;
  });
  return has_one;
}

RecordChunk::RecordChunk(const Input& input) : begin_(input.from), end_(input.from) {
  for (const Bytes& read : input.entries) {
    const Bytes piece = read.size() < kCopiedPieceBytes ? Bytes::copy(read.view()) : read;
    for_each_entry({piece}, input.group, [&](const EntryView& entry) {
      if (memory_bytes() >= kMaxChunkBytes) return false;
      const EntryHeader& header = entry.header;
      const EntryContent content = classify(header, entry.body);
      if (input.keeps_first_batch && begin_ == end_ && content == EntryContent::kRecords &&
          header.record_count < kMaxUndecodableRecords)
        begin_ = end_ = std::min(begin_, header.base_offset);
      if (content == EntryContent::kRecords || content == EntryContent::kCompactedRecords) {
        add_batch(input, header, Bytes(piece.owner(), entry.body));
      } else if (content != EntryContent::kNothing) {
        end_ = std::max(end_, header.next_offset());
      }
      has_loss_ |= content == EntryContent::kLostOffsets ||
                   (content == EntryContent::kTransactionMarker &&
                    Marker::decode(entry.body).value_or(Marker{}).has_lost_outcome);
      return true;
    });
  }
}

void RecordChunk::add_batch(const Input& input, const EntryHeader& entry, Bytes stored) {
  const auto header = decode_batch_header(stored);
  if (!header.ok()) return;
  Offset batch_end =
      header->base_offset.plus(static_cast<uint32_t>(header->last_offset_delta) + 1U);
  if (batch_end <= end_) return;
  end_ = batch_end;
  if (header->record_count == 0 || is_aborted_batch(*header, input.aborted)) return;

  const bool is_compressed = (header->attributes & BatchHeader::kCodecMask) != 0;
  Bytes records = stored.slice(kBatchHeaderBytes, stored.size() - kBatchHeaderBytes);
  const auto number = static_cast<uint32_t>(batches_.size());
  std::vector<uint8_t> unpacked;
  std::vector<HeaderView> headers;
  uint32_t position = 0;
  const auto index_record = [&](const RecordView& view) {
    const uint8_t* first = is_compressed ? unpacked.data() : records.data();
    const auto next =
        static_cast<uint32_t>(view.encoded_headers.data() + view.encoded_headers.size() - first);
    Record record{view.offset, 0, 0, entry.append_time_ms, next - position, number, position};
    position = next;
    if (view.key) {
      record.key = wire::queue_hash(text_of(*view.key)) | 1U;
      record.key_bytes = static_cast<uint32_t>(view.key->size());
      if (!view.key->empty()) record.key_position = static_cast<uint32_t>(view.key->data() - first);
      record.is_tombstone = !view.value;
    }
    headers.clear();
    decode_headers(view, kMaxHeadersRead, headers);
    if (view.offset >= begin_ && apply_headers(input, headers, record)) records_.push_back(record);
    return true;
  };
  const size_t limit = std::max(input.max_unpacked_bytes, stored.size());
  if (!visit_records(stored, limit, unpacked, index_record).ok()) {
    // A client may be able to read it. Otherwise its records run out of deliveries.
    records = {};
    const Offset first = std::max(begin_, header->base_offset);
    batch_end = std::min(batch_end, first.plus(kMaxUndecodableRecords));
    for (Offset at = first; at < batch_end; at = at.plus(1))
      records_.push_back(
          {at, 0, QueuedRecord::kUndecodable, entry.append_time_ms, entry.body_bytes, number});
    end_ = batch_end;
  } else if (is_compressed) {
    batch_bytes_ += unpacked.size();
    records = Bytes::take(std::move(unpacked));
  }
  batch_bytes_ += stored.size();
  batches_.push_back({std::move(stored), std::move(records)});
}

std::span<const RecordChunk::Record> RecordChunk::records_from(Offset offset) const {
  return {std::ranges::lower_bound(records_, offset, {}, &Record::offset), records_.end()};
}

const RecordChunk::Record* RecordChunk::find(Offset offset) const {
  const auto rest = records_from(offset);
  return !rest.empty() && rest.front().offset == offset ? rest.data() : nullptr;
}

Bytes RecordChunk::pack(std::span<const Record* const> records) const {
  const Batch& batch = batches_[records.front()->batch];
  if (batch.records.empty()) return batch.stored;
  std::vector<ByteView> runs;
  size_t bytes = kBatchHeaderBytes;
  for (const Record* record : records) {
    const ByteView one = batch.records.view().subspan(record->position, record->bytes);
    bytes += one.size();
    if (!runs.empty() && runs.back().data() + runs.back().size() == one.data()) {
      runs.back() = {runs.back().data(), runs.back().size() + one.size()};
    } else {
      runs.push_back(one);
    }
  }
  if (bytes >= batch.stored.size()) return batch.stored;
  return Bytes::take(batch_with_records(batch.stored, runs, static_cast<uint32_t>(records.size())));
}

}  // namespace strandlog::broker
