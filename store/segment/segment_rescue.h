// Finds the entries that the journal has lost in segment files that it does not list.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "store/format/segment_format.h"
#include "store/memory/replica_log.h"

namespace strandlog::store {

/// Extends a truncated log by the intact entries that continue its chain in the files of its
/// directory, at most to its former end. Flushes those files. Returns whether it grew. Blocks.
bool rescue_from_segments(Disk& disk, ReplicaLog& log);

/// The paths of the replica's files that may have entries after `last`, in their order. Blocks.
std::vector<std::string> segment_files_after(Disk& disk, Uid uid, Index last);

/// The intact header of the replica's oldest segment file that has one. Blocks.
std::optional<SegmentHeader> first_segment_header(Disk& disk, Uid uid);

}  // namespace strandlog::store
