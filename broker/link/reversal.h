// Checks whether the source continues this cluster's topics, so that a link can adopt them.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// On the controller: sets the round's `adopted`, and adds a problem for each partition that cannot
/// continue. Of the topics that the link has promoted by name, it takes only those that match the
/// glob patterns.
Async<> find_adoptable(SyncRound& round, const std::vector<std::string>& patterns);
/// Adds to `collisions` if a group here could stay ahead of its results. The round has read the
/// source's groups.
Async<> check_unmatched_groups(SyncRound& round);
/// What belongs to the source of a link that copies again: its adopted topics, and its promoted
/// groups that were deleted here.
Async<transition::Return> plan_returned_owners(SyncRound& round);

}  // namespace strandlog::broker
