// Finds the topics that were created here beforehand and never written, so that a link can use
// them.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// For a plan. Adds those that match the glob patterns to the round's `adopted` and `empty`, and a
/// failure for each matching topic that cannot become a copy.
Async<> find_empty_topics(SyncRound& round, std::string patterns);

}  // namespace strandlog::broker
