// BackupContext: what the coroutines of backups and restores use, and how they wait.
#pragma once

#include <list>
#include <memory>

#include "broker/backup/archive_identity.h"
#include "broker/catalog/backup_rows.h"
#include "broker/view/task_context.h"
#include "store/archive/restore_point.h"

namespace strandlog::broker {

/// A coroutine that uses a Replica belongs to one of its terms as leader. Its owner destroys it
/// when led() fails, before the scheduler runs.
struct BackupContext : TaskContext {
  using Page = std::function<void(const std::vector<std::string>&)>;

  BackupContext(const ShardContext& context, store::ObjectStore* seam)
      : TaskContext(context), objects(seam) {}

  /// Its ID is empty while there is none.
  store::Archive archive() const;
  /// It changes with the catalog.
  const ArchiveRow& row() const { return catalog.configs().tables().archive; }
  store::OtherRoots other_roots() const {
    return {config.archive.url, other_archives(catalog).locations};
  }
  /// Keeps the entries that a restore point needs, until they are uploaded or `ms` have passed.
  void hold_log(const Replica& replica, int64_t ms);
  void release_log(const Replica& replica);

  /// An upload's body counts in `uploading_bytes` until it ends, even if its coroutine is
  /// destroyed.
  Async<store::ObjectResponse> send(store::ObjectRequest request);
  /// An upload to the own archive, between two checks of its identity.
  Async<> put(std::string url, std::vector<Bytes> body);
  Async<> list(std::string url, std::string after, Page on_page);
  Async<std::vector<store::PointName>> list_points(std::string url);
  Async<store::ArchivedLog> list_log(std::string folder, Index start);
  Async<store::RestorePoint> load(store::PointName name);
  struct TimedPoint {
    store::RestorePoint point;
    int64_t time_ms = 0;
    store::PointName name = {};
  };
  /// The newest up to that number that is not corrupt. It has no topics if there is none.
  Async<TimedPoint> load_newest(store::Archive from, std::optional<uint64_t> number);
  /// Brings at least one entry.
  Async<store::ReadResult> read(store::ReadRequest request);

  /// Sends each item to its leader, and returns them in their order. Each has its own error.
  Async<std::vector<wire::BackupItem>> ask_leaders(wire::BackupStepRequest request);

  store::ObjectStore* objects;
  uint64_t requests = 0, uploading_bytes = 0;
  std::map<uint64_t, std::function<void(Result<store::ReadResult>)>> reads;
  Time point_seen_at;  ///< when row() last named another restore point
  ArchiveIdentity identity{*this};
};

}  // namespace strandlog::broker
