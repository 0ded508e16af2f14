// Remnants: the intact entries of a truncated log that lie beyond a gap.
#pragma once

#include <optional>
#include <vector>

#include "base/env.h"
#include "store/format/entry_finder.h"
#include "store/memory/replica_table.h"

namespace strandlog::store {

constexpr const char* kRemnantsFile = "REMNANTS";

/// It gives each entry to the truncated log that lacks it.
EntryFinder remnant_finder(ReplicaTable& table);

/// Searches the segment files beyond the end of each truncated log: those after a corrupt entry or
/// a missing file. Blocks.
void find_remnants_in_segments(Disk& disk, ReplicaTable& table);

/// Keeps the entry if the log lacks it and it fits between its neighbors. Of two entries with one
/// index, the later term counts.
bool add_remnant(ReplicaLog& log, const EntryView& entry);
/// As the functions of Store.
std::vector<DamagedEntries> missing_entries_of(const ReplicaLog& log, size_t most);
std::optional<LogStart> start_among_remnants_of(const ReplicaLog& log);

/// Appends the remnants that the file does not have yet, so that they outlast the journal. Blocks.
Result<void> save_remnants(Disk& disk, const ReplicaTable& table);

}  // namespace strandlog::store
