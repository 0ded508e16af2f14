// Pins keep the objects that a restored or forked topic reads from an archive.
//
//   1. A restore writes its pins, and then checks that its restore point still exists.
//   2. The archive's owner deletes restore points, then reads the pins, and then deletes objects.
//   3. So either the restore fails, or the owner sees its pins.
#pragma once

#include "broker/backup/backup_context.h"

namespace strandlog::broker {

/// Writes one pin for each archive in `ranges`, below `other_root` if it has moved there. `holder`
/// is this cluster's archive ID, and `creation` the creation number of the topic's first partition.
Async<> write_pins(BackupContext& context, std::string holder, uint64_t creation,
                   std::vector<store::RemoteSource> ranges, std::string other_root);
/// For a cluster that leaves its archive to a clone: pins all objects of its tiered topics.
Async<> pin_tiered_topics(BackupContext& context, std::string holder);

struct ArchivePins {
  std::vector<store::RemoteSource> ranges;
  uint64_t foreign = 0;
  std::set<std::string> holders;
};
Async<ArchivePins> read_pins(BackupContext& context, store::Archive archive);

/// Whether the restore point shows the topic's remote logs as they were at its time.
bool has_current_logs(const store::TopicPoint& topic);
/// What the topic reads outside its own folders in the archive `own`.
std::vector<store::RemoteSource> inherited_ranges(const store::TopicPoint& topic,
                                                  const std::string& own);

/// Narrows or deletes this cluster's pins, to what the restore points from `oldest` to `newest`
/// need.
Async<> update_pins(BackupContext& context, const std::string& own,
                    const store::RestorePoint& oldest, const store::RestorePoint& newest);

}  // namespace strandlog::broker
