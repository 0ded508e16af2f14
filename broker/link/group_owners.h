// Decides in each round which side owns a group or queue, and stores those that have moved here.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// Sets the `owner` of one of the round's `groups`, and adds a finding unless that is the source.
void settle_group(SyncRound& round, const std::string& name, const GroupUse& use);
Async<> store_group_owners(SyncRound& round);

}  // namespace strandlog::broker
