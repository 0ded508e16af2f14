// How a replay moves a stored batch from its consumer to its producer without unpacking it.
#pragma once

#include "base/record_batch.h"
#include "strandlog/consumer.h"

namespace strandlog::client {

// Such a batch travels as one ConsumedRecord, with its first offset, and with its bytes as the
// value. It has a record at each of its offsets. Only a replay's own consumer gives these.

/// As the append time, which comes from a broker's clock.
constexpr int64_t kWholeBatch = INT64_MIN;

inline bool is_whole_batch(const ConsumedRecord& record) {
  return record.append_time_ms == kWholeBatch;
}

/// How many records it stands for.
inline int64_t records_in(const ConsumedRecord& record) {
  if (!is_whole_batch(record) || !record.value) return 1;
  return decode_batch_header(view_of(*record.value)).value().record_count;
}

}  // namespace strandlog::client
