// RemoteScrub: downloads and checks the remote logs of the partitions that this broker leads.
#pragma once

#include "broker/backup/backup_context.h"
#include "broker/log/partition_log.h"
#include "broker/replication/replica_sweep.h"

namespace strandlog::broker {

/// It spreads each log over scrub.interval, and checks at most one object per second. A new leader
/// begins at a random object. It continues where a reader has failed, so that the fault stays in
/// `health` after the reader has given up.
class RemoteScrub {
 public:
  RemoteScrub(BackupContext& context, PartitionLog& partitions)
      : context_(context), partitions_(partitions) {}

  void tick();
  /// Call it before the scheduler runs.
  void run();

 private:
  struct Log {
    Term term;
    uint64_t at = 0;  ///< as RemoteNode::Position::bytes
    Time due;
    std::set<uint64_t> corrupt = {};  ///< such positions
    Time recheck_at = {};
  };
  Async<> check(const Replica& replica, Log& log);
  int64_t share_ms(const Replica& replica, uint64_t bytes) const;

  BackupContext& context_;
  PartitionLog& partitions_;
  std::map<Uid, Log> logs_;
  ReplicaSweep sweep_{context_.replicas};
  Uid current_;
  std::optional<Async<>> checking_;
  Time next_check_;
};

}  // namespace strandlog::broker
