// ArchiveAudit: compares listings with what a restore point needs. It downloads no records.
#pragma once

#include "broker/backup/listing.h"

namespace strandlog::broker {

class ArchiveAudit {
 public:
  /// Lets audits of successive restore points share one pass over a large archive.
  struct Progress {
    std::string folder;    ///< the next one
    int64_t requests = 0;  ///< it begins no partition once these are used up
    std::set<std::string> lost =
        {};  ///< folders, which it checks again until one still has its fault
  };
  struct Findings {
    std::optional<Error> replaceable;  ///< a leader can upload it again
    std::optional<Error> lost;         ///< missing or unreadable, and perhaps the only copy
  };

  ArchiveAudit(BackupContext& context, store::Archive archive, const store::RestorePoint& point)
      : context_(context), archive_(std::move(archive)), point_(point) {}

  Async<Findings> run(Progress& progress, bool checks_remote_logs);

 private:
  Async<> check_packs();
  Async<> check_partition(const store::PartitionPoint& partition, bool checks_remote_log);
  Async<> check_remote_log(const store::PartitionPoint& partition, std::set<std::string> listed);
  void note_missing(const store::PartitionPoint& partition, const Error& error);

  BackupContext& context_;
  const store::Archive archive_;
  const store::RestorePoint& point_;
  Listing listing_{context_, archive_.logs()};
  int64_t other_requests_ = 0;
  Findings findings_;
};

}  // namespace strandlog::broker
