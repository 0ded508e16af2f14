#include "broker/kafka/served_holes.h"

#include <algorithm>
#include <utility>

#include "base/record_batch.h"
#include "base/transaction_marker.h"
#include "broker/log/holes.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kMaxBatchOffsets = INT32_MAX;

Offset end_of_batch(const BatchHeader& header) {
  return header.base_offset.plus(static_cast<uint64_t>(header.last_offset_delta) + 1);
}

Bytes batch_for(const wire::Hole& hole) {
  const uint64_t offsets = std::min(hole.end.value - hole.begin.value, kMaxBatchOffsets);
  std::vector<uint8_t> batch = empty_batch(hole.begin, static_cast<int32_t>(offsets));
  return Bytes::take(hole.is_lost ? std::move(batch)
                                  : with_max_timestamp(batch, hole.timestamp_ms, false));
}

void restore_final_marker(std::vector<Bytes>& batches, const ReadRange& read) {
  if (!batches.empty() && end_of_batch(decode_batch_header(batches.back()).value()) == read.end) {
    batches.back() = Bytes::take(without_last_offset(batches.back()));
  }
  constexpr Marker kCommit{.producer = Marker::kGapProducer, .commits = true};
  // A link compares markers by their timestamps, unless one has none.
  std::vector<uint8_t> marker = kCommit.encode(-1);
  set_base_offset(marker, read.end.previous());
  batches.push_back(Bytes::take(std::move(marker)));
}

// A link must see the piece of a jump that covers its offset. If more of the hole follows, that
// batch stops one offset short. A fetch at that offset thus tells that the client has seen it, and
// gets to the end in one step, instead of one for each 2^31 offsets.
wire::Hole final_hole(const wire::Hole* reported, Offset covered, const ReadRange& read) {
  if (reported != nullptr && !is_jump(*reported)) return *reported;
  if (reported != nullptr && reported->end.previous() != read.from) {
    const Offset end = reported->end < read.end ? reported->end.previous() : reported->end;
    return {reported->begin, end, reported->is_lost};
  }
  // After a jump, it is as long as one, so that no link takes it for lost records.
  const Offset begin = reported != nullptr ? reported->begin : covered;
  return {Offset{read.end.value - std::min(read.end.value - begin.value, kMaxBatchOffsets)},
          read.end, false, read.end_timestamp_ms};
}

}  // namespace

void serve_holes(kafka::Records& records, const ReadRange& read) {
  std::vector<Bytes>& batches = records.pieces;
  if (read.end <= read.from) return;
  // The next empty batch could follow this one, and must not be left out.
  if (read.takes_empty_batches && read.reported.size() > 1 &&
      is_compared(read.reported[0], read.from)) {
    batches = {batch_for(read.reported[0])};
    return;
  }
  if (read.ends_with_dropped_marker) restore_final_marker(batches, read);
  if (!read.takes_empty_batches) return;

  auto hole = read.reported.begin();
  for (size_t i = 0; i < batches.size() && hole != read.reported.end(); ++i) {
    const Offset base = decode_batch_header(batches[i])->base_offset;
    if (hole->begin >= base) continue;
    batches.insert(batches.begin() + static_cast<ptrdiff_t>(i++), batch_for(*hole));
    while (hole != read.reported.end() && hole->begin < base) ++hole;
  }
  const Offset covered =
      batches.empty() ? read.from : end_of_batch(decode_batch_header(batches.back()).value());
  if (covered >= read.end) return;
  batches.push_back(
      batch_for(final_hole(hole != read.reported.end() ? &*hole : nullptr, covered, read)));
}

}  // namespace strandlog::broker
