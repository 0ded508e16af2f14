// What a restore point takes from the catalog and from the previous one, and what the catalog keeps
// of it. Pure.
#pragma once

#include <set>

#include "broker/catalog/catalog.h"
#include "broker/common/config.h"
#include "store/archive/restore_point.h"

namespace strandlog::broker {

/// Without what the leaders and the coordinators add.
store::RestorePoint point_of(const Catalog& catalog, const BrokerConfig& config);

/// For a partition without a leader. `previous` may be null, and is resolved to `root`.
void carry_partition(const store::PartitionPoint* previous, int64_t previous_ms,
                     const std::string& root, store::PartitionPoint& partition);
/// The same for the groups of those partitions of __groups, of which there are `count`.
Result<void> carry_offsets(const store::RestorePoint& previous, int64_t previous_ms,
                           const std::set<uint32_t>& coordinators, uint32_t count,
                           store::RestorePoint& point);

/// Moves the offsets of an encoded commit that are in a restore's jump to the jump's end, if the
/// partition has reached it. The next restore records only its own jump, so such a group would be
/// out of range once the earlier seal is deleted, although it has missed no record.
Result<std::string> with_offsets_past_jumps(
    std::string_view encoded, const Catalog& catalog,
    const std::map<wire::TopicPartition, store::PartitionPoint*>& partitions);

/// The claim of the oldest pack that it needs, and at most its own.
uint64_t first_pack_of(const store::RestorePoint& point, uint64_t claim);
/// ArchiveRow::sources.
std::string describe_sources(const store::RestorePoint& point, const store::Archive& own);

}  // namespace strandlog::broker
