// ArchivedRecords: what `restore plan` and `restore force` know of the archive, and take from it.
#pragma once

#include <map>
#include <set>

#include "strandlog/admin.h"
#include "tools/cli/frame/waiting.h"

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

  client::ArchiveUse use() const { return use_; }
  bool has_omitted_state() const { return !omitted_.empty(); }
  /// What the recovery will do with configs, offsets, jobs and access. It warns if it cannot tell.
  std::optional<client::StatePlan> plan();
  /// Waits for the controller, which brings those back. Call it until the step is done.
  Result<Step> take_state();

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
  const client::ArchiveUse use_;
  const bool is_used_;
  bool has_failed_ = false;
  bool has_point_ = false;
  std::set<std::string> omitted_;
  std::map<client::TopicPartition, Progress> finished_, failed_;
  std::map<client::TopicPartition, int64_t> reached_;
};

}  // namespace strandlog::tools
