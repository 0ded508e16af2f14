#include "broker/kafka/served_batches.h"

#include "base/entry.h"
#include "base/record_batch.h"
#include "store/transactions.h"

namespace strandlog::broker {
namespace {

// Only a batch with holes is unpacked, and only when a consumer arrives at the end with it.
bool lacks_last_record(const BatchHeader& header, ByteView batch, Offset last) {
  if (header.record_count > header.last_offset_delta ||
      (header.attributes & BatchHeader::kControl) != 0)
    return false;
  if (header.record_count == 0) return true;
  bool has_it = false;
  std::vector<uint8_t> scratch;
  const auto visited = visit_records(batch, kMaxEntryBytes, scratch, [&](const RecordView& record) {
    has_it = record.offset == last;
    return true;
  });
  return visited.ok() && !has_it;
}

}  // namespace

void mark_empty_end(kafka::Records& records, Offset end) {
  if (records.pieces.empty()) return;
  const Bytes batch = records.pieces.back();
  const auto header = decode_batch_header(batch);
  if (!header.ok()) return;
  const Offset last = header->base_offset.plus(static_cast<uint64_t>(header->last_offset_delta));
  if (last.plus(1) < end || !lacks_last_record(*header, batch, last)) return;

  records.pieces.pop_back();
  if (last > header->base_offset) records.pieces.push_back(Bytes::take(without_last_offset(batch)));
  constexpr store::Marker kGap{.producer = store::Marker::kGapProducer, .commits = true};
  std::vector<uint8_t> marker = kGap.encode(header->max_timestamp_ms);
  set_base_offset(marker, last);
  records.pieces.push_back(Bytes::take(std::move(marker)));
}

}  // namespace strandlog::broker
