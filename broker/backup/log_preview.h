// What an internal log's state will be if a forced recovery continues this broker's replica.
#pragma once

#include "broker/backup/backup_context.h"
#include "broker/coordinator/coordinator_logs.h"

namespace strandlog::broker {

// A recovery commits the whole log. Without a leader, a broker applies only what it knows to be
// committed, and after a crash that can be nothing. So these apply the rest to a copy.

/// kStale if this broker has nothing from which the catalog could continue.
Async<Catalog> preview_catalog(BackupContext& context);
/// Null unless it is usable.
const Replica* own_catalog_replica(const BackupContext& context);
/// This broker would offer its tables to a recovery, because it has no log that reaches as far.
bool offers_catalog_tables(const BackupContext& context);

struct GroupsPreview {
  Uid uid;
  Index last;
  GroupTable table;
};
Async<std::shared_ptr<const GroupsPreview>> preview_groups(BackupContext& context,
                                                           CoordinatorLogs& logs,
                                                           const Replica& replica);

}  // namespace strandlog::broker
