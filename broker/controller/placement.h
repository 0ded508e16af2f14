// Placement: which brokers get the replicas of a new topic; a pure function.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace strandlog::broker {

/// For each partition, `replication` distinct brokers out of `load` (broker → replicas it has
/// now), in as many different `racks` as possible and
/// otherwise the least loaded first; the first one of each partition is its preferred leader
/// and these rotate, beginning with the brokers that have the fewest `leaders`.
/// kInvalidArgument with both numbers when there are too few brokers.
Result<std::vector<std::vector<BrokerId>>> place(std::map<BrokerId, uint64_t> load,
                                                 uint32_t partitions, uint32_t replication,
                                                 const std::map<BrokerId, std::string>& racks = {},
                                                 std::map<BrokerId, uint64_t> leaders = {});

/// With how many replicas a partition begins that is to have `copies` where so many brokers take
/// one: with one on each of them, if that is a majority of `copies`; what is acknowledged is then
/// on as many disks as ever. The reconciler adds the others. Else `copies`, which place() refuses.
uint32_t replicas_at_first(uint32_t copies, size_t brokers);

}  // namespace strandlog::broker
