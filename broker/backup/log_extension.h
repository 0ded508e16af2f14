// LogExtension: appends a partition's archived entries to a replica that has no leader.
#pragma once

#include "broker/backup/backup_context.h"

namespace strandlog::broker {

/// The entries stay as they are, with their indexes and terms. They were committed, so any replica
/// may take them, whether a forced recovery follows or the lost disks return. It can be repeated.
class LogExtension {
 public:
  LogExtension(BackupContext& context, Replica& replica, std::string folder,
               store::PartitionPoint point)
      : context_(context),
        replica_(replica),
        log_(*replica.stored),
        folder_(std::move(folder)),
        point_(std::move(point)) {}

  /// Succeeds when all is durable.
  Async<> run();

 private:
  Async<> reach_point();
  Async<> replace_log(const std::vector<store::LogObject>& objects);
  Async<> append_later_uploads();
  /// False if the object is from another history.
  Async<bool> append(store::LogObject object, bool may_replace);
  Async<uint64_t> chain_at(Index index);
  bool has_entry(Index index, Term term) const;

  BackupContext& context_;
  Replica& replica_;
  const store::ReplicaState& log_;
  const std::string folder_;
  const store::PartitionPoint point_;
};

}  // namespace strandlog::broker
