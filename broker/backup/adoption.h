// A cluster can adopt the archive of one that is gone, and then expires it beside its own.
#pragma once

#include "broker/backup/archive_expiry.h"
#include "broker/backup/backup_context.h"

namespace strandlog::broker {

/// It fences the archive first. If its cluster is alive after all, that one pins what it needs and
/// starts another archive, long before its restore points expire. The adoption includes the
/// archives that this one's cluster had adopted, which the response lists as `sources`.
Async<wire::BackupAnswer> adopt_archive(BackupContext& context, wire::BackupRequest request);

/// Only the catalog changes, so it works for an archive that cannot be reached.
Async<> disown_archive(BackupContext& context, wire::BackupRequest request);

struct AdoptedRest {
  NeededObjects needed;
  bool is_unused = false;
};
/// Deletes all its restore points, once their retention and the cluster's own have passed since the
/// adoption. Nothing while no other object may go. `oldest` and `newest` are the cluster's own.
Async<std::optional<AdoptedRest>> expire_adopted_points(BackupContext& context,
                                                        store::Archive archive,
                                                        const store::RestorePoint& oldest,
                                                        const store::RestorePoint& newest);
/// For an unused archive without logs: deletes its claims and the pins that its cluster held.
Async<> finish_adoption(BackupContext& context, store::Archive archive);

}  // namespace strandlog::broker
