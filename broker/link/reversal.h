// Checks whether the source continues this cluster's topics, so that a link can adopt them.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// On the controller: sets the round's `adopted`, and adds a problem for each partition that cannot
/// continue.
Async<> find_adoptable(SyncRound& round);

}  // namespace strandlog::broker
