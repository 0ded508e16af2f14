#include "broker/kafka/served_batches.h"

#include <utility>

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

int32_t epoch_to_send(const BatchHeader& header, const LeaderEpochs& epochs, Offset local_start,
                      Term local_start_term) {
  const bool has_term = header.leader_epoch >= 0;
  const Term term{has_term ? static_cast<uint64_t>(header.leader_epoch) : UINT64_MAX};
  if (header.base_offset < local_start) return epochs.of(std::min(term, local_start_term));
  return has_term ? epochs.of(term) : LeaderEpochs::kNone;
}

// Copying a small batch costs less than sending it in two pieces.
size_t bytes_to_copy(const Bytes& batch) {
  constexpr size_t kSmallBatchBytes = 1024;
  return batch.size() <= kSmallBatchBytes ? batch.size() : kBatchLeaderEpochEnd;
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
  constexpr Marker kGap{.producer = Marker::kGapProducer, .commits = true};
  // A link compares markers by their timestamps, unless one has none.
  std::vector<uint8_t> marker = kGap.encode(-1);
  set_base_offset(marker, last);
  set_leader_epoch(marker, header->leader_epoch);
  records.pieces.push_back(Bytes::take(std::move(marker)));
}

// The stored bytes are shared, so the epochs go into copies of the batches' beginnings.
void stamp_leader_epochs(kafka::Records& records, const LeaderEpochs& epochs, Offset local_start,
                         Term local_start_term) {
  if (records.pieces.empty()) return;
  size_t size = 0;
  for (const Bytes& batch : records.pieces) size += bytes_to_copy(batch);
  std::vector<uint8_t> buffer;
  buffer.reserve(size);
  for (const Bytes& batch : records.pieces) {
    const size_t at = buffer.size();
    buffer.insert(buffer.end(), batch.data(), batch.data() + bytes_to_copy(batch));
    if (const auto header = decode_batch_header(batch); header.ok())
      set_leader_epoch(MutableByteView(buffer).subspan(at),
                       epoch_to_send(*header, epochs, local_start, local_start_term));
  }

  const Bytes copies = Bytes::take(std::move(buffer));
  size_t begin = 0, end = 0;
  for (const Bytes& batch : std::exchange(records.pieces, {})) {
    const size_t copied = bytes_to_copy(batch);
    end += copied;
    if (copied == batch.size()) continue;
    records.pieces.push_back(copies.slice(begin, end - begin));
    records.pieces.push_back(batch.slice(copied, batch.size() - copied));
    begin = end;
  }
  if (begin < end) records.pieces.push_back(copies.slice(begin, end - begin));
}

}  // namespace strandlog::broker
