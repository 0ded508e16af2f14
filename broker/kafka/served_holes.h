// How the Kafka port shows the offsets that have no records. No I/O.
#pragma once

#include <vector>

#include "wire/client_messages.h"
#include "wire/kafka/types.h"

namespace strandlog::broker {

/// Older clients fail on an empty batch, or read the log again after it.
constexpr int16_t kFirstFetchWithEmptyBatches = 11;

/// What a fetch has read of one partition, beside the batches.
struct ReadRange {
  Offset from;  ///< the fetch offset
  Offset end;
  std::vector<wire::Hole> reported = {};  ///< in order; see is_reported() and is_compared()
  bool ends_with_dropped_marker = false;
  bool takes_empty_batches = true;
  int64_t end_timestamp_ms = 0;  ///< of the hole that ends the range
};

/// Adds to the stored batches only what Kafka's own log could hold for the same history.
///
/// - A hole between batches is absent offsets. A reported one begins with one empty batch, which
///   has no timestamp if records were lost.
/// - A hole at the end of the range gets one empty batch, so that the client moves on.
/// - A final transaction marker that compaction has dropped is served, because librdkafka's
///   position moves only past records and markers.
///
/// Each piece is one batch that has records, and the last one has a record from the fetch offset
/// on.
void serve_holes(kafka::Records& records, const ReadRange& read);

}  // namespace strandlog::broker
