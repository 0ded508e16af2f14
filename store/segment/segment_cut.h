// Cutting a log back, in memory and in its list of segments. No segment byte changes.
#pragma once

#include "base/env.h"
#include "store/memory/replica_log.h"

namespace strandlog::store {

/// Drops every entry after `keep`, which is the log start or an entry of the log. No segment of the
/// replica is being filled. When `keep` is no longer in memory its segment is read, which blocks;
/// kCorruption when its header is not found there, and the log is as it was.
Result<void> cut_log(Disk& disk, ReplicaLog& log, Index keep);

}  // namespace strandlog::store
