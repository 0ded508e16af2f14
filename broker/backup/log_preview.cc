#include "broker/backup/log_preview.h"

#include "broker/catalog/catalog_tables.h"
#include "broker/replication/entry_runs.h"
#include "broker/replication/log_snapshot.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {

using EntryVisit = std::function<Result<void>(const EntryView&)>;

Error replica_is_gone() {
  return {Code::kStale, "this broker's replica has changed: try another broker"};
}

Async<> visit_entries_after(BackupContext& context, Uid uid, Index last, Index visited,
                            EntryVisit visit) {
  while (visited < last) {
    const Replica* replica = context.replicas.find(uid);
    if (replica == nullptr || replica->stored->fault || replica->stored->last < last ||
        visited < replica->stored->start.index)
      co_return replica_is_gone();
    const GroupId group = replica->spec.group;
    const store::ReadRequest request{uid, visited.plus(1), last};
    AWAIT_ASSIGN(const store::ReadResult read, context.read(request));
    const Index before = visited;
    Result<void> result;
    for_each_entry(read.pieces, group, [&](const EntryView& entry) {
      result = visit(entry);
      visited = entry.header.index;
      return result.ok();
    });
    CO_TRY(result);
    if (visited == before) co_return replica_is_gone();
    AWAIT_TRY(context.pause(0));
  }
  co_return {};
}

/// The rows of the snapshot that the entry completes.
template <class Command>
std::optional<std::vector<std::string>> add_snapshot_part(SnapshotParts& parts, Index index,
                                                          const Command& command) {
  const auto* part = std::get_if<wire::SnapshotPart>(&command);
  return part != nullptr ? parts.add(index, *part) : std::nullopt;
}

}  // namespace

const Replica* own_catalog_replica(const BackupContext& context) {
  for (const auto& [uid, one] : context.replicas.all()) {
    if (!one.spec.topic.is_nil()) continue;
    const Replica* replica = context.replicas.fullest(one.spec.group);
    return replica->group != nullptr && !replica->stored->fault ? replica : nullptr;
  }
  return nullptr;
}

bool offers_catalog_tables(const BackupContext& context) {
  const Catalog& catalog = context.catalog;
  if (catalog.feature_level() < kLevelSalvage || catalog.term() == Term{} ||
      catalog.is_barred(context.self.address.store))
    return false;
  const Replica* own = own_catalog_replica(context);
  return own == nullptr || !own->group->membership().is_voter(own->spec.uid) ||
         own->stored->end() < LogEnd{catalog.term(), catalog.applied()};
}

Async<Catalog> preview_catalog(BackupContext& context) {
  if (offers_catalog_tables(context)) co_return context.catalog;
  const Replica* replica = own_catalog_replica(context);
  if (replica == nullptr)
    co_return Error{Code::kStale, "this broker has no replica of the catalog: try another broker"};
  const store::ReplicaState& log = *replica->stored;
  Catalog catalog = context.catalog;
  bool has_state = catalog.applied() >= log.start.index;
  SnapshotParts parts;
  const EntryVisit apply = [&](const EntryView& entry) -> Result<void> {
    const Index index = entry.header.index;
    if (entry.header.kind == EntryKind::kLossMarker && has_state) catalog.lose(index);
    if (entry.header.kind != EntryKind::kCatalog) return {};
    ASSIGN(const wire::catalog::Command command, wire::decode_command(entry.body));
    if (has_state) {
      catalog.apply(index, command);
    } else if (const auto rows = add_snapshot_part(parts, index, command)) {
      ASSIGN(catalog, catalog_of_rows(*rows, index));
      has_state = true;
    }
    return {};
  };
  AWAIT_TRY(visit_entries_after(context, replica->spec.uid, log.last,
                                std::max(catalog.applied(), log.start.index), apply));
  if (!has_state || catalog.partition(kCatalogPartition) == nullptr) co_return replica_is_gone();
  co_return catalog;
}

Async<std::shared_ptr<const GroupsPreview>> preview_groups(BackupContext& context,
                                                           CoordinatorLogs& logs,
                                                           const Replica& replica) {
  const GroupLog& applied = logs.applied_log(replica);
  const store::ReplicaState& log = *replica.stored;
  const auto preview =
      std::make_shared<GroupsPreview>(GroupsPreview{replica.spec.uid, log.last, {}});
  bool has_state = applied.applied() >= log.start.index;
  if (has_state) CO_TRY(preview->table.restore(applied.table().rows()));
  if (const auto& error = applied.table().staged().error()) co_return *error;
  SnapshotParts parts;
  const EntryVisit apply = [&](const EntryView& entry) -> Result<void> {
    if (entry.header.kind != EntryKind::kGroups) return {};
    ASSIGN(const wire::groups::Command command, wire::decode_group_command(entry.body));
    if (has_state) {
      preview->table.apply(command, entry.header.append_time_ms);
    } else if (const auto rows = add_snapshot_part(parts, entry.header.index, command)) {
      TRY(preview->table.restore(*rows));
      has_state = true;
    }
    return {};
  };
  AWAIT_TRY(visit_entries_after(context, preview->uid, preview->last,
                                std::max(applied.applied(), log.start.index), apply));
  if (!has_state) co_return replica_is_gone();
  std::shared_ptr<const GroupsPreview> result = preview;
  co_return result;
}

}  // namespace strandlog::broker
