#include "broker/state/row_state.h"

#include "broker/catalog/backup_rows.h"
#include "broker/catalog/link_rows.h"
#include "broker/catalog/row_classes.h"

namespace strandlog::broker {
namespace {

// The source's brokers may have started again after the restore point.
constexpr uint64_t kProducerRangeMargin = 1'000'000;

void capture_rows(const StateSource& source, RowClass wanted, StateImage& image) {
  for (const auto& row : plan_whole_rows(source.catalog.configs(), rows_of(wanted)))
    image.configs.apply(row);
}

/// Makes the chosen rows equal to the image's.
void recover_rows(const StateMove& move, const RowFilter& choose, StateChanges& changes) {
  changes.add_all(plan_row_changes(move.image.configs, move.catalog.configs(), choose, true));
}

void note_dropped_links(const StateMove& move, const std::set<std::string>& kept,
                        StateChanges& changes) {
  for (const auto& [name, link] : move.image.links.rows) {
    if (link.is_copying() && !kept.contains(name))
      changes.note(effects::kDropped, "link", name,
                   "it is dropped, and its topics come back as writable ones");
  }
}

}  // namespace

void capture_producer_ids(const StateSource& source, StateImage& image) {
  const Catalog& catalog = source.catalog;
  image.producer_range = producer_range_of(catalog) + catalog.applied().value +
                         catalog.next_uid().value + kProducerRangeMargin;
}

void restore_producer_ids(const StateMove& move, StateChanges& changes) {
  if (move.image.producer_range > producer_range_of(move.catalog))
    changes.commands.emplace_back(plan_producer_range(move.image.producer_range));
}

void capture_cluster_configs(const StateSource& source, StateImage& image) {
  capture_rows(source, RowClass::kClusterConfigs, image);
}

void restore_cluster_configs(const StateMove& move, StateChanges& changes) {
  changes.add_all(plan_row_changes(move.image.configs, move.catalog.configs(),
                                   rows_of(RowClass::kClusterConfigs), false));
}

void recover_cluster_configs(const StateMove& move, StateChanges& changes) {
  recover_rows(move, rows_of(RowClass::kClusterConfigs), changes);
}

void capture_broker_configs(const StateSource& source, StateImage& image) {
  capture_rows(source, RowClass::kBrokerConfigs, image);
}

void drop_broker_configs(const StateMove& move, StateChanges& changes) {
  if (!move.image.is_complete) return;
  for (const auto& row : plan_whole_rows(move.image.configs, rows_of(RowClass::kBrokerConfigs)))
    changes.note(effects::kDropped, "broker", row.entity.name, "its dynamic configs are dropped");
}

void recover_broker_configs(const StateMove& move, StateChanges& changes) {
  if (!move.image.is_complete) return;
  std::set<wire::ConfigEntity> known;
  for (const auto& [id, broker] : move.catalog.brokers())
    known.insert(DynamicConfigs::of_broker(id));
  recover_rows(
      move, [&](const wire::ConfigEntity& entity) { return known.contains(entity); }, changes);
}

void capture_links(const StateSource& source, StateImage& image) {
  image.links = source.catalog.links();
  image.has_typed_links = source.catalog.feature_level() >= kLevelTypedLinks;
}

std::set<std::string> surviving_links(const StateMove& move) {
  std::set<std::string> names;
  for (const auto& [name, link] : move.image.links.rows) {
    const LinkRow* present = find_link(move.catalog, name);
    if (present != nullptr && present->id == link.id) names.insert(name);
  }
  return names;
}

// A link that the destination does not know has no topics there, so it never arrives. A drill
// then cannot read from production either.
void drop_links(const StateMove& move, StateChanges& changes) {
  if (move.image.is_complete) note_dropped_links(move, {}, changes);
}

void recover_links(const StateMove& move, StateChanges& changes) {
  if (!move.image.is_complete) return;
  const std::set<std::string> shared = surviving_links(move);
  note_dropped_links(move, shared, changes);
  for (const auto& [name, link] : links_of(move.catalog)) {
    transition::Recover next;
    if (shared.contains(name))
      next.link = {move.image.links.rows.at(name), move.image.links.progress_of(name)};
    if (next.link != wire::StoredLink{link, progress_of_link(move.catalog, name)})
      changes.commands.emplace_back(wire::ChangeLink{name, link.id, std::move(next)});
  }
}

void capture_adoptions(const StateSource& source, StateImage& image) {
  capture_rows(source, RowClass::kOtherArchives, image);
}

// A restored cluster takes them over only with its source's archive (adoption.h), so that a drill
// expires nothing.
void drop_adoptions(const StateMove& move, StateChanges& changes) {
  if (!move.image.is_complete) return;
  for (const auto& [id, root] : move.image.configs.tables().other_archives.adopted)
    changes.note(effects::kDropped, "archive", id,
                 "nothing in it expires until this cluster adopts archive " + move.image.archive);
}

void recover_adoptions(const StateMove& move, StateChanges& changes) {
  if (move.image.is_complete) recover_rows(move, rows_of(RowClass::kOtherArchives), changes);
}

}  // namespace strandlog::broker
