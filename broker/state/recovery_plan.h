// The plan of a forced recovery: what is exact, and what may repeat or be missing. Pure.
#pragma once

#include "broker/state/state_move.h"

namespace strandlog::broker {

/// One log, as its replicas and the archive describe it.
struct LogFacts {
  bool is_lost = false;                             ///< it has no majority
  std::optional<wire::ReplicaSurvey> replica = {};  ///< the leader, or else the fullest survivor
  BrokerId broker = {};                             ///< of that replica
  // Of a lost log, the uploads after the restore point:
  Offset uploaded_end = {};
  Index uploaded_last = {};
  uint64_t uploaded_bytes = 0;  ///< an upper bound
};

struct RecoveryFacts {
  const StateImage* image = nullptr;  ///< null: the recovery has no restore point
  bool has_old = false;               ///< some logs had no leader at that point
  bool takes_catalog = false;         ///< the catalog is lost, and the image is newer
  std::map<wire::TopicPartition, LogFacts> logs = {};  ///< of all partitions, the internal ones too
  GroupOffsets offsets = {};                           ///< as they will be afterwards
  std::set<std::string> unstable_groups = {};  ///< a transaction may still commit offsets for them
  std::vector<wire::StoredReplica> unknown_replicas = {};
};

/// Without the restore point's name.
wire::BackupAnswer::Plan plan_recovery(const Catalog& catalog, const BrokerConfig& config,
                                       int64_t now_ms, const RecoveryFacts& facts);

}  // namespace strandlog::broker
