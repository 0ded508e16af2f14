// Replicas that a store has, and that the catalog does not know. See docs/design/recovery.md.
#pragma once

#include <vector>

#include "broker/backup/backup_context.h"

namespace strandlog::broker {

/// BackupStepRequest::Step::kListReplicas.
std::vector<wire::StoredReplica> list_own_replicas(const BackupContext& context, Uid from);

/// Asks the reachable brokers. If `is_last_state`, no command follows this catalog's last one.
Async<std::vector<wire::StoredReplica>> find_unknown_replicas(BackupContext& context,
                                                              const Catalog& catalog,
                                                              bool is_last_state);

/// BackupRequest::Action::kDiscardReplicas.
Async<wire::AnswerBody> discard_unknown_replicas(BackupContext& context,
                                                 wire::BackupRequest request);

}  // namespace strandlog::broker
