#include "broker/http/record_reader.h"

#include <algorithm>

#include "store/transactions.h"

namespace strandlog::http {

Result<void> RecordReader::fetch(uint32_t max_bytes, uint32_t wait_ms) {
  std::vector<Bytes> runs;
  wire::FetchRequest request{0, 1, max_bytes, {{{topic_, partition_.partition}, next_, max_bytes}}};
  request.reads_compacted = request.reads_thinned = request.reads_large = true;
  request.reads_committed = is_stable_;
  request.max_wait_ms = wait_ms;
  const auto fetched =
      cluster_.ask_leader<wire::FetchAnswer>(request.items[0].where, request, true, &runs);
  if (!fetched.ok() && fetched.error().code == Code::kTooLarge) {
    return Error{Code::kTooLarge, "this batch is too large to forward: use the HTTP port of " +
                                      broker::name_of(partition_.leader)};
  }
  if (!fetched.ok()) return fetched.error();
  const auto& item = fetched->items.at(0);
  if (item.error && item.log_start <= next_) return Error{item.error->code, item.error->text};
  if (item.error && item.error->code == Code::kExpired) log_start_ = item.log_start;
  if (item.error) skip_to(item.log_start, "error", item.error->text);
  if (is_stable_ && !item.error && item.stable_end <= next_ && next_ < item.high_watermark) {
    is_stable_ = false;
    return fetch(max_bytes);
  }
  if (!item.error && item.frames == 0 && next_ < item.high_watermark) {
    constexpr uint32_t kDownloadWaitMs = 2000;
    if (wait_ms == 0) return fetch(max_bytes, kDownloadWaitMs);
    return Error{Code::kTimeout,
                 "these records are still being downloaded from the archive: retry"};
  }
  aborted_ = item.aborted;
  for (const Bytes& run : runs) {
    for (ByteView rest = run.view(); !rest.empty() && visitor_.wants(next_);) {
      ASSIGN(const EntryView entry, decode_entry(rest, partition_.group));
      rest = rest.subspan(entry.whole.size());
      visit_entry(entry);
    }
  }
  return {};
}

void RecordReader::skip_to(Offset end, const char* kind, const std::string& text) {
  visitor_.on_note({{"offset", next_.value}, {kind, text}});
  next_ = end;
}

const char* RecordReader::transaction_of(const EntryView& entry) const {
  const auto producer = store::transactional_producer_of(entry.body);
  if (!producer) return nullptr;
  if (!is_stable_) return "pending";
  const Offset at = entry.header.base_offset;
  const bool is_aborted = std::ranges::any_of(aborted_, [&](const wire::TransactionRange& range) {
    return range.producer == *producer && range.first <= at && at < range.marker;
  });
  return is_aborted ? "aborted" : nullptr;
}

void RecordReader::visit_entry(const EntryView& entry) {
  const EntryContent content = classify(entry.header, entry.body);
  if (content == EntryContent::kCompactedRecords) {
    if (const auto batch = decode_batch_header(entry.body); batch.ok())
      visit_batch(entry.body,
                  batch->base_offset.plus(static_cast<uint64_t>(batch->last_offset_delta) + 1));
    return;
  }
  const Offset end = entry.header.next_offset();
  if (end <= next_) return;
  if (content == EntryContent::kRecords) return visit_batch(entry.body, end, transaction_of(entry));
  if (content == EntryContent::kSkippedOffsets) {
    next_ = end;
    return;
  }
  if (content != EntryContent::kTransactionMarker)
    return skip_to(end, "error",
                   entry.header.record_count <= kLossMarkerOffsets
                       ? "these records were lost before a link or a backup could copy them"
                       : "these records were lost in a forced recovery");
  const auto marker = Marker::decode(entry.body);
  if (marker && marker->producer == Marker::kGapProducer) return skip_to(end, "marker", "gap");
  if (marker && marker->has_lost_outcome)
    return skip_to(end, "error",
                   "a forced recovery aborted a transaction that had lost its outcome");
  skip_to(end, "marker", marker && marker->commits ? "commit" : "abort");
}

void RecordReader::visit_batch(ByteView batch, Offset end, const char* transaction) {
  bool is_whole = true;
  const auto visited =
      visit_records(batch, kMaxUnpackedBytes, scratch_, [&](const RecordView& record) {
        if (record.offset < next_) return true;
        next_ = record.offset;
        is_whole = visitor_.wants(next_);
        if (!is_whole) return false;
        visitor_.on_record(record, transaction);
        next_ = next_.plus(1);
        return true;
      });
  if (!visited.ok()) return skip_to(end, "error", visited.error().text);
  if (is_whole) next_ = std::max(next_, end);
}

}  // namespace strandlog::http
