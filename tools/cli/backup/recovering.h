// ArchivedRecords: what `restore plan` and `restore force` know of the archive, and take from it.
#pragma once

#include <map>

#include "strandlog/admin.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

class ArchivedRecords {
 public:
  ArchivedRecords(client::Admin& admin, bool is_used) : admin_(admin), is_used_(is_used) {}

  /// The partition's end offset in the archive; 0 if it has nothing. After a failure it warns, and
  /// gives nothing for all partitions.
  std::optional<int64_t> end_of(const client::StrandedPartition& partition);

  struct Progress {
    bool has_records = false;
    std::string waiting = {};  ///< empty: forced recovery may follow
  };
  /// Call it until the partition waits no longer.
  Result<Progress> take(const client::StrandedPartition& partition);

  /// After the forced recovery. A restore point must have its gap, or another recovery from the
  /// archive would use the same offsets again.
  void request_restore_point();

 private:
  Result<client::ArchiveRecovery> ask(const client::StrandedPartition& partition, bool dry_run);

  client::Admin& admin_;
  const bool is_used_;
  bool has_failed_ = false;
  std::map<client::TopicPartition, Progress> finished_, failed_;
  std::map<client::TopicPartition, int64_t> reached_;
};

}  // namespace strandlog::tools
