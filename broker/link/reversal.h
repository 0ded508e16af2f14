// Checks whether the source continues this cluster's topics, so that a link can adopt them.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// On a leader: kConflict if its log has a record that the source lacks. False if the last record
/// is gone on one side, so that the logs cannot be compared.
Async<bool> compare_log_ends(LinkContext& context, SourceClient& client, SharedView view,
                             wire::TopicPartition where);

/// On the controller: sets the round's `adopted`, and adds a problem for each partition that cannot
/// continue.
Async<> find_adoptable(SyncRound& round);

}  // namespace strandlog::broker
