// Holes in a broker's journal, and the check that it has forgotten no promise (I65).
#pragma once

#include <map>
#include <string>

#include "store/journal/replica_summaries.h"
#include "tests/sim/broker.h"

namespace strandlog::sim {

RoundNumber newest_commit(SimBroker& broker);
/// Zeroes the group commits after `after`, up to `last`, of a broker that is down.
void erase_commits(SimBroker& broker, RoundNumber after, RoundNumber last);
/// Some of the newest ones, or the journal's end from one that END has recorded. False if the
/// journal is too short.
bool erase_recent_commits(SimBroker& broker, Dice& dice);

struct Promises {
  StoreId store;
  std::map<Uid, store::ReplicaSummary> replicas;
};
/// What is durable on its disk.
Promises promises_of(SimBroker& broker);
/// For a broker that has just started. Empty if it keeps them all, or has given up its store.
std::string broken_promise(const Promises& promises, SimBroker& broker);

/// Corrupts a byte of a segment, and the copy that the journal may still have of it.
void corrupt_all_copies(store::FakeDisk& disk, const std::string& segment, uint64_t position);

}  // namespace strandlog::sim
