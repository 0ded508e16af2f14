// ProducerCore: a batch that is longer than its topic takes goes on as two halves.
#include <algorithm>
#include <limits>

#include "client/producer/producer_core.h"

namespace strandlog::client {

// Both halves have the numbers that their records had. Only the last part of a gathered batch
// settles it: completions come in order.
strandlog::Result<void> ProducerCore::split(Queue& queue, Batch& first) {
  std::vector<uint8_t> scratch;
  ASSIGN(const BatchHeader header, decode_batch_header(first.packed));
  ASSIGN(const auto records,
         read_records(first.packed, std::numeric_limits<int32_t>::max(), scratch));
  const uint32_t half = first.records / 2;
  BatchBuilder builders[2];
  for (size_t i = 0; i < records.size(); ++i) TRY(builders[i < half ? 0 : 1].add(records[i]));
  ProducerStamp stamp{header.producer_id, header.producer_epoch, header.base_sequence,
                      static_cast<uint16_t>(header.attributes & BatchHeader::kTransactional)};
  ASSIGN(Bytes front, packed(builders[0], stamp));
  if (stamp.base_sequence >= 0) stamp.base_sequence = sequence_after(stamp.base_sequence, half);
  Batch second;
  ASSIGN(second.packed, packed(builders[1], stamp));
  second.ids = first.ids / 2;
  second.id = first.id + second.ids;
  second.records = first.records - half;
  second.memory_bytes = std::exchange(first.memory_bytes, 0);
  second.settles = std::exchange(first.settles, false);
  second.expires = first.expires;
  second.hashed_for = first.hashed_for;
  second.needs_index = first.needs_index;
  second.maybe_written = first.maybe_written;
  if (!first.callbacks.empty()) {
    first.callbacks.resize(first.records);  // there are as many as up to the last that has one
    auto middle = first.callbacks.begin() + half;
    second.callbacks.assign(std::make_move_iterator(middle),
                            std::make_move_iterator(first.callbacks.end()));
    first.callbacks.erase(middle, first.callbacks.end());
  }
  first.packed = std::move(front);
  first.ids -= second.ids;
  first.records = half;
  const auto place = std::find_if(queue.batches.begin(), queue.batches.end(),
                                  [&](const Batch& batch) { return batch.id == first.id; });
  queue.batches.insert(std::next(place), std::move(second));
  return {};
}

}  // namespace strandlog::client
