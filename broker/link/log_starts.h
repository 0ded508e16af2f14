// Deletes the records of a copy that its source has deleted.
#pragma once

#include "broker/link/source_moment.h"

namespace strandlog::broker {

/// A queue that does not follow the source keeps its unfinished jobs.
Async<> follow_source_starts(SyncRound& round, const SourceOffsets& starts);
}  // namespace strandlog::broker
