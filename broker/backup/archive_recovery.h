// ArchiveRecovery: tells what the archive has of a partition without a majority, and brings it
// back.
#pragma once

#include "broker/backup/log_extension.h"

namespace strandlog::broker {

/// It needs no controller, because the catalog may have lost its majority too.
class ArchiveRecovery {
 public:
  explicit ArchiveRecovery(BackupContext& context) : context_(context) {}

  /// The caller repeats its request while the recovery is running.
  Async<wire::AnswerBody> serve(wire::BackupRequest request);
  /// Call it before the scheduler runs.
  void run();

 private:
  struct Archived {
    std::string folder;
    store::PartitionPoint point;
    Offset end;
  };
  struct Running {
    Offset end;
    Time asked_at;
    std::unique_ptr<LogExtension> extension;
    Async<> task;
  };

  Async<wire::BackupAnswer::Recovery> advance(wire::TopicPartition where, bool dry_run);
  Async<Archived> find(wire::TopicPartition where, store::PartitionPoint empty);
  Async<std::shared_ptr<const store::RestorePoint>> newest_in(store::Archive archive);
  /// False once it has a leader, or its forced recovery has begun.
  bool is_stranded(const wire::TopicPartition& where) const;
  bool has_place() const;

  BackupContext& context_;
  std::map<std::string, std::shared_ptr<const store::RestorePoint>> newest_;  ///< by archive ID
  Time newest_until_;
  std::map<Uid, Running> running_;
};

}  // namespace strandlog::broker
