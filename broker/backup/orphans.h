// Orphans: transactions that are open in a partition, and that no coordinator will end.
#pragma once

#include <map>
#include <string>

#include "broker/backup/backup_context.h"

namespace strandlog::broker {

/// Serves an operator's abort on the partitions' leader. A partition gets kConflict if a
/// coordinator has its transaction, because that one could still commit the rest.
Async<wire::AnswerBody> abort_if_orphaned(BackupContext& context,
                                          wire::WriteMarkersRequest request);

/// Aborts the orphans that the leaders list, and counts them in `aborted` by topic. True if there
/// were none, and no transaction of a retired producer is left for its coordinator to end.
Async<bool> abort_orphans(BackupContext& context, std::map<std::string, size_t>& aborted);

}  // namespace strandlog::broker
