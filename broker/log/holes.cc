#include "broker/log/holes.h"

#include <algorithm>

#include "base/record_batch.h"
#include "base/transaction_marker.h"

namespace strandlog::broker {

std::optional<wire::Hole> hole_of(const EntryHeader& header, ByteView body) {
  const wire::Hole whole{header.base_offset, header.next_offset()};
  switch (classify(header, body)) {
    case EntryContent::kCompactedRecords:
      if (const auto batch = decode_batch_header(body); batch.ok() && batch->record_count == 0) {
        const auto offsets = static_cast<uint64_t>(batch->last_offset_delta) + 1;
        return wire::Hole{batch->base_offset, batch->base_offset.plus(offsets)};
      }
      break;
    case EntryContent::kTransactionMarker:
      if (const auto marker = Marker::decode(body);
          marker && marker->producer == Marker::kGapProducer)
        return wire::Hole{whole.begin, whole.end, false,
                          std::max<int64_t>(decode_batch_header(body)->max_timestamp_ms, 0)};
      break;
    case EntryContent::kSkippedOffsets:
      return whole;
    case EntryContent::kLostOffsets:
    case EntryContent::kUnknown:
      return wire::Hole{whole.begin, whole.end, true};
    case EntryContent::kRecords:
    case EntryContent::kGroupOffsets:
    case EntryContent::kNothing:
      break;
  }
  return std::nullopt;
}

}  // namespace strandlog::broker
