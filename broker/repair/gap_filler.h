// Rejoins the intact entries after a gap with their log, in a forced recovery (ADR 73).
#pragma once

#include <set>
#include <vector>

#include "store/store.h"

namespace strandlog::broker {

/// The entries that continue `log` toward and through `remnant`, a run of intact entries after its
/// end. A loss marker takes the offsets of the gap. Records keep their offsets. A transaction
/// whose marker may be lost is aborted, and entries that depend on lost ones are left out. The
/// result has about `max_bytes` at most, and is empty if the remnant cannot follow the log.
/// `whole_transactions` has the producers whose open transaction is known to have lost no marker,
/// and is updated for the result.
std::vector<uint8_t> fill_gap(const store::ReplicaState& log, ByteView remnant, size_t max_bytes,
                              bool has_queues, std::set<int64_t>& whole_transactions);

}  // namespace strandlog::broker
