#include "broker/catalog/row_classes.h"

namespace strandlog::broker {
namespace {

constexpr size_t kBytesPerRowChange = 256u << 10;

RowClass class_of_backup_row(const std::string& name) {
  if (name.starts_with("topics-")) return RowClass::kRestoredTopics;
  const bool is_about_others = name == "adopted" || name == "pinned" || name == "locations";
  return is_about_others ? RowClass::kOtherArchives : RowClass::kOwnArchive;
}

// Removals come first, because a row may be at its limit.
void add_row_changes(const wire::ConfigEntity& entity, const SettingMap& from, const SettingMap& to,
                     bool removes, std::vector<wire::ChangeConfigs>& changes) {
  size_t bytes = kBytesPerRowChange;
  const auto change_with_room = [&](size_t more) -> wire::ChangeConfigs& {
    if (bytes >= kBytesPerRowChange) {
      changes.push_back({entity});
      bytes = 0;
    }
    bytes += more;
    return changes.back();
  };
  for (const auto& [key, value] : to) {
    if (removes && !from.contains(key)) change_with_room(key.size()).unset.push_back(key);
  }
  bytes = kBytesPerRowChange;
  for (const auto& [key, value] : from) {
    const auto present = to.find(key);
    if (present == to.end() || present->second != value)
      change_with_room(key.size() + value.size()).set[key] = value;
  }
}

}  // namespace

RowClass class_of(const wire::ConfigEntity& entity) {
  using enum wire::ConfigEntity::Kind;
  switch (entity.kind) {
    case kBroker:
      return entity.name.empty() ? RowClass::kClusterConfigs : RowClass::kBrokerConfigs;
    case kGroup:
    case kClient:
    case kUserClient:
    case kEndedSessions:
      return RowClass::kClusterConfigs;
    case kQueue:
      return RowClass::kQueues;
    case kLink:
      return RowClass::kLinks;
    case kBackup:
      return class_of_backup_row(entity.name);
  }
  return RowClass::kOwnArchive;
}

RowFilter configs_of_group(std::string group) {
  return [row = wire::ConfigEntity{wire::ConfigEntity::Kind::kGroup, std::move(group)}](
             const wire::ConfigEntity& entity) { return entity == row; };
}

std::vector<wire::ChangeConfigs> plan_whole_rows(const DynamicConfigs& from,
                                                 const RowFilter& choose) {
  return plan_row_changes(from, {}, choose, false);
}

std::vector<wire::ChangeConfigs> plan_row_changes(const DynamicConfigs& from,
                                                  const DynamicConfigs& to, const RowFilter& choose,
                                                  bool removes) {
  std::vector<wire::ChangeConfigs> changes;
  for (const auto& [entity, values] : to.rows()) {
    if (removes && choose(entity) && from.of(entity).empty())
      changes.push_back({entity, {}, {}, true});
  }
  for (const auto& [entity, values] : from.rows()) {
    if (choose(entity)) add_row_changes(entity, values, to.of(entity), removes, changes);
  }
  return changes;
}

}  // namespace strandlog::broker
