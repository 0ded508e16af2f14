// Reads the summaries of entries back from their segments, for a recovery without the journal's
// copy.
#pragma once

#include <optional>
#include <vector>

#include "base/env.h"
#include "store/memory/replica_log.h"

namespace strandlog::store {

/// The summaries (segment_reference.h) of all entries in `segments` after the end of `log`. None
/// unless those entries are intact and continue the log. Blocks.
std::optional<std::vector<uint8_t>> summarize_segments(Disk& disk, const ReplicaLog& log,
                                                       const std::vector<SegmentRange>& segments);

}  // namespace strandlog::store
