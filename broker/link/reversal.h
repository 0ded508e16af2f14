// Checks whether the source continues this cluster's topics, so that a link can adopt them.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// On the controller: sets the round's `adopted`, and adds a problem for each partition that cannot
/// continue. Of the topics that the link has promoted by name, it takes only those that match the
/// glob patterns.
Async<> find_adoptable(SyncRound& round, std::string patterns);
/// What belongs to the source again. For a new link, all groups that earlier links have promoted.
/// For one that copies, its adopted topics, and its promoted groups that were deleted here.
Async<std::vector<wire::ChangeConfigs>> plan_returned_owners(SyncRound& round);

}  // namespace strandlog::broker
