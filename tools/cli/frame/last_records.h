// Finds where the last records of a partition begin, for `tail` and the position -N.
#pragma once

#include <set>

#include "tools/cli/frame/ask.h"

namespace strandlog::tools {

/// For each partition, the offset from which the consumer delivers `count` records before the end.
/// Markers, aborted records and compaction leave offsets without a record, so it reads backwards in
/// growing ranges. It goes back no further after a consumer event, or 5 seconds without progress.
/// It changes the consumer's assignment.
Result<Offsets> find_last_records(client::Consumer& consumer,
                                  const std::map<client::TopicPartition, client::Ends>& ends,
                                  int64_t count);

/// The partitions whose offset lies in the gap of a restore or a forced recovery. It reads once at
/// each, and changes the consumer's assignment.
Result<std::set<client::TopicPartition>> find_offsets_in_gaps(client::Consumer& consumer,
                                                              const Offsets& offsets);

/// The partitions in which the consumer delivers no record from `start` to `end`. It reads those
/// ranges, and changes the consumer's assignment.
Result<std::set<client::TopicPartition>> find_empty_ranges(
    client::Consumer& consumer, const std::map<client::TopicPartition, client::Ends>& ranges);

}  // namespace strandlog::tools
