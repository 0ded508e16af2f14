// ArchiveRepair: rewrites from the archive what is corrupt on every replica.
#pragma once

#include "broker/backup/backup_context.h"

namespace strandlog::broker {

/// It repairs the leader, one range at a time. Mending then repairs the followers. Readers skip the
/// range only once it is in Replica::not_in_archive.
class ArchiveRepair {
 public:
  explicit ArchiveRepair(BackupContext& context) : context_(context) {}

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
  wire::DamagedEntries damage_;
  Term term_;
  std::optional<Async<bool>> repairing_;
  Time retry_at_;
};

}  // namespace strandlog::broker
