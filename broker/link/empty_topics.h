// Finds the topics that were created here beforehand and never written, so that a link can use
// them.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// For a plan. Adds those that match the glob patterns to the round's `adopted` and `empty`, and a
/// failure for each matching topic that cannot become a copy.
Async<> find_empty_topics(SyncRound& round, const std::vector<std::string>& patterns);
/// Makes the plan's `empty` topics read-only, and only then lets the link copy those that are still
/// empty. kConflict if one was written meanwhile. That one stays this cluster's.
Async<> adopt_empty_topics(const SyncRound& round, LinkRow link);

}  // namespace strandlog::broker
