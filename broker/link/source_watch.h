// Compares a source with what a link has promoted.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// For how long after a promotion the controller looks for late writes.
constexpr int64_t kWatchLateWritesMs = 7 * int64_t{86'400'000};

/// A line for each topic that has grown at the source since its promotion. The round needs its
/// `view`. After a reversal, the source grows as a copy, which does not count.
Async<std::vector<std::string>> find_late_writes(SyncRound& round);

/// For a promoted link: the source's topics that this cluster lacks, and the groups that have
/// committed there since. Without a `view`, it tells only of topics that were deleted here.
Async<std::vector<std::string>> find_unmigrated(SyncRound& round, bool ignores_groups);

}  // namespace strandlog::broker
