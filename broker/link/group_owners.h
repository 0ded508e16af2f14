// Decides in each round which side owns a group or queue, and stores those that have moved here.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// Finds the round's `groups` whose names belong to something else here. They keep a new link from
/// being created.
Async<> note_collisions(SyncRound& round);
/// The source's queues that exist here when a link begins. Its plan has accepted them.
std::set<std::string> existing_queues(const SyncRound& round);
/// Of the queue's partitions in the link's topics.
Task<std::vector<wire::QueueOffsetsAnswer::Item>> ask_origins(SyncRound& round, std::string queue);
/// Sets the `owner` of one of the round's `groups`. `is_current`: its newest position is copied.
void settle_group(SyncRound& round, const std::string& name, const GroupUse& use, bool is_current);
/// The catalog then refuses local changes of the queues that the source owns.
Async<> store_followed_queues(SyncRound& round);
/// Also adds a finding for each group that the source does not own.
Async<> store_group_owners(SyncRound& round);

}  // namespace strandlog::broker
