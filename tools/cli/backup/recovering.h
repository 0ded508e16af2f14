// ArchivedRecords: what `restore plan` and `restore force` show of the archive.
#pragma once

#include <optional>

#include "strandlog/admin.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

/// It gets an empty replica, and then the offsets of the restore point if there is one.
inline bool starts_over(const client::StrandedPartition& partition) {
  return partition.topic == "__groups" && partition.state == "no_copy";
}

class ArchivedRecords {
 public:
  /// `use` is for the catalog and the groups. Records are taken only with kRequired.
  ArchivedRecords(client::Admin& admin, client::ArchiveUse use)
      : admin_(admin), use_(use), is_used_(use == client::ArchiveUse::kRequired) {}

  /// The partition's end offset in the archive; 0 if it has nothing. After a failure it warns, and
  /// gives nothing for all partitions.
  std::optional<int64_t> end_of(const client::StrandedPartition& partition);

  /// What the recovery will do with configs, offsets, jobs and access. It warns if it cannot tell.
  std::optional<client::StatePlan> plan();

 private:
  client::Admin& admin_;
  const client::ArchiveUse use_;
  const bool is_used_;
  bool has_failed_ = false;
};

}  // namespace strandlog::tools
