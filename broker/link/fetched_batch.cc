#include "broker/link/fetched_batch.h"

#include <algorithm>
#include <set>

#include "base/endian.h"
#include "base/entry.h"
#include "base/mutant.h"

namespace strandlog::broker {
namespace {

constexpr size_t kFetchedLengthAt = 8, kFetchedLengthEnd = 12, kFetchedMagicAt = 16;
constexpr size_t kMaxUnpackedSourceBytes = size_t{2} * kMaxBatchBytes;

/// The key of a control record is a version and a type, after the record's length, attributes,
/// timestamp, offset and the key's length.
bool is_abort_marker(ByteView batch) {
  constexpr int kFieldsBeforeKey = 5;
  size_t at = kBatchHeaderBytes;
  for (int fields = 0; fields < kFieldsBeforeKey && at < batch.size(); ++at)
    fields += batch[at] < 0x80 ? 1 : 0;
  return at + 2 * sizeof(uint16_t) <= batch.size() &&
         load_be<uint16_t>(&batch[at + sizeof(uint16_t)]) == 0;
}

/// Follows the aborted transactions through the batches of one response.
class AbortFilter {
 public:
  explicit AbortFilter(const std::vector<kafka::FetchResponse::Aborted>& aborted) {
    for (const auto& one : aborted) coming_.emplace(one.first_offset, one.producer_id);
  }

  FetchedBatch::Content content_of(const FetchedBatch& batch) {
    using enum FetchedBatch::Content;
    const BatchHeader& header = batch.header;
    while (!coming_.empty() && coming_.begin()->first < static_cast<int64_t>(batch.end().value))
      open_.insert(coming_.extract(coming_.begin()).value().second);
    if (header.record_count == 0) return kEmpty;
    if ((header.attributes & BatchHeader::kControl) != 0) {
      if (is_abort_marker(batch.bytes)) open_.erase(header.producer_id);
      return kHidden;
    }
    const bool is_aborted = (header.attributes & BatchHeader::kTransactional) != 0 &&
                            open_.contains(header.producer_id);
    return is_aborted && !is_mutant(Mutant::kLinkCopiesAborted) ? kHidden : kRecords;
  }

 private:
  std::set<std::pair<int64_t, int64_t>> coming_;  ///< first offsets, with their producers
  std::set<int64_t> open_;
};

Result<BatchHeader> check_fetched(ByteView batch, Offset previous_end) {
  if (batch.size() > kFetchedMagicAt && batch[kFetchedMagicAt] < BatchHeader::kMagic)
    return Error{Code::kUnsupported, "the records have message format " +
                                         std::to_string(batch[kFetchedMagicAt]) +
                                         ", from before Kafka 0.11"};
  if (batch.size() > kMaxBatchBytes) return Error{Code::kTooLarge, "a batch is larger than 65 MiB"};
  ASSIGN(const BatchHeader header, decode_batch_header(batch));
  TRY(check_batch_crc(header, batch));
  TRY(header.codec());
  if (header.base_offset >= kMaxSourceOffset)
    return Error{Code::kUnsupported, "an offset is above 2^48"};
  if (header.base_offset < previous_end || header.last_offset_delta < 0 ||
      header.record_count < 0 || header.record_count - 1 > header.last_offset_delta)
    return Error{Code::kCorruptBatch,
                 "a batch's offsets are out of order, or fewer than its records"};
  return header;
}

}  // namespace

bool looks_like_jump(Offset from, Offset to) {
  return to > from && (to.value % kLossMarkerOffsets == 0 || to > from.plus(kLossMarkerOffsets));
}

Result<void> FetchedBatch::visit(const std::function<void(const RecordView&)>& on_record) const {
  if (content != Content::kRecords) return {};
  std::vector<uint8_t> scratch;
  return visit_records(bytes, kMaxUnpackedSourceBytes, scratch, [&](const RecordView& record) {
    on_record(record);
    return true;
  });
}

Result<std::vector<FetchedBatch>> fetched_batches(const kafka::FetchResponse::Partition& fetched,
                                                  Offset from) {
  std::vector<FetchedBatch> batches;
  AbortFilter filter(fetched.aborted);
  Offset end;
  auto next_time = fetched.append_times.begin();
  std::optional<int64_t> appended_ms;
  for (const Bytes& piece : fetched.records.pieces) {
    for (size_t at = 0; piece.size() - at >= kFetchedLengthEnd;) {
      const size_t size =
          kFetchedLengthEnd + load_be<uint32_t>(piece.data() + at + kFetchedLengthAt);
      if (size > piece.size() - at) return batches;  // Kafka cuts a response at its limit
      Bytes bytes = piece.slice(std::exchange(at, at + size), size);
      const auto header = check_fetched(bytes, end);
      if (!header.ok() && batches.empty()) return header.error();
      if (!header.ok()) return batches;
      FetchedBatch batch{*header, std::move(bytes)};
      batch.content = filter.content_of(batch);
      end = batch.end();
      while (next_time != fetched.append_times.end() && std::cmp_less(next_time->from, end.value))
        appended_ms = (next_time++)->time_ms;
      batch.appended_ms = appended_ms;
      if (end > from) batches.push_back(std::move(batch));
    }
  }
  return batches;
}

bool has_whole_batch(const kafka::Records& records) {
  const ByteView first = records.pieces.empty() ? ByteView() : records.pieces.front().view();
  return first.size() >= kFetchedLengthEnd &&
         first.size() - kFetchedLengthEnd >= load_be<uint32_t>(&first[kFetchedLengthAt]);
}

uint64_t record_digest(const RecordView& record) {
  constexpr uint64_t kOddFactor = 0x9e3779b97f4a7c15;
  uint64_t digest = 0;
  for (const auto& field : {record.key, record.value, std::optional(record.encoded_headers)})
    digest = digest * kOddFactor + (field ? std::hash<std::string_view>()(text_of(*field)) : 0);
  return digest;
}

Result<OffsetContent> OffsetContent::at(Offset offset, const FetchedBatch& batch) {
  OffsetContent found;
  if (batch.begin() > offset) return found;
  if (batch.content != FetchedBatch::Content::kRecords &&
      batch.end() > batch.begin().plus(kLossMarkerOffsets)) {
    found.kind = Kind::kSkipped;
    // A source can serve the last offset of a jump apart from the rest.
    found.may_be_hole =
        !looks_like_jump(offset, batch.end()) && !looks_like_jump(offset, batch.end().plus(1));
  } else if (batch.content == FetchedBatch::Content::kHidden &&
             batch.header.max_timestamp_ms >= 0) {
    found.kind = Kind::kHidden;
    if (batch.end() == offset.plus(1)) found.digest = batch.header.max_timestamp_ms;
  } else if (batch.content == FetchedBatch::Content::kEmpty && batch.header.max_timestamp_ms > 0 &&
             batch.end() == offset.plus(1)) {
    found.digest = batch.header.max_timestamp_ms;
  }
  TRY(batch.visit([&](const RecordView& record) {
    if (record.offset == offset)
      found = {Kind::kRecord, record_digest(record), record.timestamp_ms};
  }));
  return found;
}

OffsetContent::Match OffsetContent::match(const OffsetContent& at_source, bool is_compacted) const {
  if (kind == Kind::kHidden && at_source.kind == Kind::kUnknown && digest &&
      digest == at_source.digest)
    return Match::kEqual;
  if (kind < Kind::kHidden || at_source.kind == Kind::kUnknown ||
      (at_source.may_be_hole && is_compacted))
    return Match::kUnknown;
  if (kind != at_source.kind) return Match::kDifferent;
  if (!digest || !at_source.digest) return Match::kUnknown;
  const bool has_time = is_compacted || timestamp_ms == at_source.timestamp_ms;
  return digest == at_source.digest && has_time ? Match::kEqual : Match::kDifferent;
}

}  // namespace strandlog::broker
