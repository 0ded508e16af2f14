// Rejoins the intact entries after a gap with the log of a partition's only replica (ADR 72).
#pragma once

#include <vector>

#include "store/store.h"

namespace strandlog::broker {

/// The entries that continue `log` toward and through `remnant`, a run of intact entries after its
/// end. A loss marker takes the offsets of the gap. Records keep their offsets, but transactions
/// and entries that depend on earlier ones are left out. The result has about `max_bytes` at most,
/// and is empty if the remnant cannot follow the log. Pure.
std::vector<uint8_t> fill_gap(const store::ReplicaState& log, ByteView remnant, size_t max_bytes);

}  // namespace strandlog::broker
