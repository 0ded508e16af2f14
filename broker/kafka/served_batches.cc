#include "broker/kafka/served_batches.h"

#include <utility>

#include "base/record_batch.h"

namespace strandlog::broker {
namespace {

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
