// One partition's next step in a forced recovery. See docs/design/recovery.md.
#pragma once

#include <string>

#include "broker/backup/backup_context.h"

namespace strandlog::broker {

struct PartitionProgress {
  enum class State : uint8_t {
    kDone,     ///< it can elect a leader, or nothing is left to recover
    kWaiting,  ///< for the reason in `text`
    kReading,  ///< it is taking the archive's records, or will
    kForced,   ///< its lost replicas are given up, and the others are electing a leader
  };
  State state = State::kDone;
  std::string text = {};
};

/// It has no leader, or too few working replicas to keep one.
bool may_need_recovery(const BackupContext& context, const CatalogPartition& partition);

/// It has no leader, and gets one without an operator once its brokers run.
bool awaits_leader(const BackupContext& context, const CatalogPartition& partition);

/// Each step can be repeated. The controller checks each change as it checks an operator's.
Async<PartitionProgress> advance_partition(BackupContext& context, wire::TopicPartition where,
                                           wire::ArchiveUse archive, bool may_start_empty);

}  // namespace strandlog::broker
