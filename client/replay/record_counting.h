// Finds the offset that lies a number of records away from another, by reading them.
#pragma once

#include "client/replay/range_reader.h"

namespace strandlog::client {

// Markers, aborted records, compaction and the jump of a restore leave offsets without a record.

/// For each range, the offset after its first `count` records, or its end. Each offset of a corrupt
/// or deleted stretch counts as a record.
Result<Offsets> skip_records(const ReadContext& context, const std::vector<ReplayRange>& ranges,
                             int64_t count);

/// For each range, the offset of the first of its last `count` records, or its start. It reads
/// backwards in growing steps, and no further than a step with unreadable records.
Result<Offsets> find_last_records(const ReadContext& context,
                                  const std::vector<ReplayRange>& ranges, int64_t count);

}  // namespace strandlog::client
