#include "broker/link/copied_entries.h"

#include "base/mutant.h"
#include "store/transactions.h"

namespace strandlog::broker {
namespace {

/// Each piece of a long gap fits a batch, and is long enough for GapIndex.
uint32_t next_gap_piece(Offset from, Offset to) {
  const uint64_t left = to.value - from.value;
  return static_cast<uint32_t>(
      left <= INT32_MAX ? left : std::min(2 * kLossMarkerOffsets, left - kLossMarkerOffsets - 1));
}

/// A log start can lie inside a batch, and Strandlog's compaction repacks batches. Empty if no
/// record is left.
Result<std::vector<uint8_t>> rest_of_batch(const FetchedBatch& batch, Offset from) {
  BatchBuilder builder;
  TRY(batch.visit([&](const RecordView& record) {
    if (record.offset < from) return;
    builder.skip(static_cast<int32_t>(record.offset.value - from.value));
    CHECK(builder.add(record).ok());
    from = record.offset.plus(1);
  }));
  if (builder.empty()) return std::vector<uint8_t>();
  builder.skip(static_cast<int32_t>(batch.end().value - from.value));
  const uint16_t time_type = batch.header.attributes & BatchHeader::kLogAppendTime;
  ASSIGN(auto rest, builder.build(batch.header.codec().value(), {.attributes = time_type}));
  if (rest.size() > kMaxBatchBytes) return Error{Code::kTooLarge, "a batch is larger than 65 MiB"};
  return rest;
}

}  // namespace

Result<void> CopiedEntries::add(const std::vector<FetchedBatch>& batches, bool keeps_transactions) {
  Offset seen = end;
  int64_t hidden_ms = -1;
  for (const FetchedBatch& batch : batches) {
    const BatchHeader& header = batch.header;
    const bool is_hidden = batch.content == FetchedBatch::Content::kHidden;
    if (batch.begin() > seen) hidden_ms = -1;
    has_holes |=
        batch.begin() > seen || (!is_hidden && header.record_count <= header.last_offset_delta);
    seen = batch.end();
    std::vector<uint8_t> body;
    std::optional<int64_t> producer;
    if (keeps_transactions && (header.attributes & BatchHeader::kTransactional) != 0 &&
        Marker::is_copied(header.producer_id | Marker::kCopiedProducer))
      producer = header.producer_id | Marker::kCopiedProducer;
    if (batch.content == FetchedBatch::Content::kRecords && batch.begin() < end) {
      ASSIGN(body, rest_of_batch(batch, end));
      if (!body.empty()) body = without_producer(body, producer);
    } else if (batch.content == FetchedBatch::Content::kRecords) {
      body = without_producer(batch.bytes, producer);
    }
    if (!body.empty()) {
      add_gap(batch.begin(), hidden_ms);
      entries.push_back({EntryKind::kData, static_cast<uint32_t>(seen.value - end.value),
                         std::move(body), header.max_timestamp_ms, batch.appended_ms, producer});
      end = seen;
    }
    // The empty batch of a source that is a copy itself has the time of what it hides.
    const bool stands_in =
        batch.content == FetchedBatch::Content::kEmpty && header.max_timestamp_ms > 0;
    hidden_ms = is_hidden || stands_in ? header.max_timestamp_ms : -1;
  }
  add_gap(seen, hidden_ms);
  return {};
}

void CopiedEntries::add_gap(Offset to, int64_t timestamp_ms) {
  constexpr Marker kGap{.producer = Marker::kGapProducer, .commits = true};
  if (is_mutant(Mutant::kLinkDropsGaps)) end = std::max(end, to);
  while (end < to) {
    const uint32_t offsets = next_gap_piece(end, to);
    end = end.plus(offsets);
    entries.push_back({EntryKind::kMarker, offsets,
                       kGap.encode(end == to ? timestamp_ms : -1, static_cast<int32_t>(offsets))});
  }
}

void CopiedEntries::add_loss(Offset to) {
  for (; end < to; end = end.plus(entries.back().offsets))
    entries.push_back({EntryKind::kLossMarker, next_gap_piece(end, to), {}});
}

}  // namespace strandlog::broker
