// What a restore point takes over from the previous one, and what the catalog keeps of it. Pure.
#pragma once

#include <set>

#include "store/archive/restore_point.h"

namespace strandlog::broker {

/// For a partition without a leader. `previous` may be null, and is resolved to `root`.
void carry_partition(const store::PartitionPoint* previous, int64_t previous_ms,
                     const std::string& root, store::PartitionPoint& partition);
/// The same for the groups of those partitions of __groups, of which there are `count`.
Result<void> carry_offsets(const store::RestorePoint& previous, int64_t previous_ms,
                           const std::set<uint32_t>& coordinators, uint32_t count,
                           store::RestorePoint& point);

/// The claim of the oldest pack that it needs, and at most its own.
uint64_t first_pack_of(const store::RestorePoint& point, uint64_t claim);
/// ArchiveRow::sources.
std::string describe_sources(const store::RestorePoint& point, const store::Archive& own);

}  // namespace strandlog::broker
