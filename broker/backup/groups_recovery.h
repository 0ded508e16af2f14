// The controller's steps for partitions of __groups after a forced recovery. Each can be repeated.
#pragma once

#include "broker/backup/recovery_sources.h"

namespace strandlog::broker {

/// Gives the partition the newer offsets, and commits those of its open transactions whose commit
/// marker a partition has. `point` may be null. The result says whether offsets have changed.
Async<bool> recover_groups(BackupContext& context, wire::TopicPartition where, SharedPoint point);

/// Ends the pending offsets that no coordinator will end, in all partitions of __groups.
Async<> settle_pending_offsets(BackupContext& context);

/// The marker for pending offsets, given the state that has their producer. Nothing if that
/// coordinator will send one itself. Only the serial identifies a transaction, because older
/// clients keep one epoch for many.
std::optional<wire::WriteMarkersRequest> marker_for_orphan(wire::WriteMarkersRequest pending,
                                                           const wire::TransactionState* state);

}  // namespace strandlog::broker
