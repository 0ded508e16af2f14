// ArchiveSweep: the controller's search for missing and expired objects.
#pragma once

#include "broker/backup/archive_audit.h"
#include "broker/backup/archive_expiry.h"

namespace strandlog::broker {

/// It remembers what earlier runs have done, so that its requests do not grow with the history.
class ArchiveSweep {
 public:
  explicit ArchiveSweep(BackupContext& context) : context_(context) {}

  /// Keeps the restore points within backup.retention and the one before them, with all that they
  /// or any later ones can need. Requires the claim of `name`. It stops for a restore.
  Async<ArchiveAudit::Findings> run(store::PointName name, store::RestorePoint point,
                                    bool is_requested);

 private:
  struct Oldest {
    store::RestorePoint point;
    uint64_t number = 0;
    std::vector<std::string> expired;  ///< the restore points before it
  };
  Async<Oldest> find_oldest(const store::PointName& name, const store::RestorePoint& newest);
  uint64_t next_first_pack(uint64_t wanted, uint64_t point);
  Async<> expire(const store::PointName& name, const store::RestorePoint& newest);
  Async<> expire_adopted(store::Archive archive, const store::RestorePoint& oldest,
                         const store::RestorePoint& newest);
  Async<> expire_claims(store::Archive archive, uint64_t first_kept);
  Async<> expire_objects(store::Archive archive, NeededObjects needed);

  BackupContext& context_;
  bool is_first_ = true;
  struct PackProgress {
    uint64_t first_pack = 0;
    uint64_t point = 0;  ///< of the run that has reached it
  };
  std::optional<PackProgress> packs_;
  ArchiveAudit::Progress audit_;
  std::map<std::string, NeededObjects> swept_;  ///< by archive ID
};

}  // namespace strandlog::broker
