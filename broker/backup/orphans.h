// Orphans: transactions that are open in a partition, and that no coordinator will end.
#pragma once

#include "broker/backup/backup_context.h"

namespace strandlog::broker {

/// Serves an operator's abort on the partitions' leader. A partition gets kConflict if a
/// coordinator has its transaction, because that one could still commit the rest.
Async<wire::AnswerBody> abort_if_orphaned(BackupContext& context,
                                          wire::WriteMarkersRequest request);

}  // namespace strandlog::broker
