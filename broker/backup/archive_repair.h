// ArchiveRepair: rewrites from the archive what is corrupt on every replica.
#pragma once

#include "broker/backup/backup_context.h"
#include "broker/log/partition_log.h"

namespace strandlog::broker {

/// It repairs the leader, one range at a time. Mending then repairs the followers. Readers skip the
/// range only once it has told the PartitionLog that it cannot help.
class ArchiveRepair {
 public:
  ArchiveRepair(BackupContext& context, PartitionLog& log) : context_(context), log_(log) {}

  void tick();
  /// Call it before the scheduler runs.
  void run();

 private:
  /// False if the archive cannot help.
  Async<bool> repair(Replica& replica);
  /// The chains that the log can have at the last corrupt entry pass this test.
  Async<std::function<bool(uint64_t)>> chain_test(const Replica& replica);
  /// Empty unless the objects that lead to `head` have the corrupt entries.
  Async<std::vector<uint8_t>> download(const Replica& replica, const store::ArchivedLog& archived,
                                       store::LogLink head);
  std::string folder_of(const Replica& replica) const;

  BackupContext& context_;
  PartitionLog& log_;
  wire::DamagedEntries damage_;
  Term term_;
  std::optional<Async<bool>> repairing_;
  Time retry_at_;
};

}  // namespace strandlog::broker
