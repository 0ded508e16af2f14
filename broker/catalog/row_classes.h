// The classes of the rows of DynamicConfigs, and the commands that copy rows between catalogs.
#pragma once

#include <functional>

#include "broker/catalog/dynamic_configs.h"

namespace strandlog::broker {

enum class RowClass {
  kClusterConfigs,  ///< the cluster's defaults, group configs, client quotas and ended sessions
  kBrokerConfigs,   ///< of single brokers
  kQueues,
  kLinks,  ///< up to feature level 23
  kRestoredTopics,
  kOtherArchives,
  kOwnArchive,  ///< and the running restore; these never leave their catalog
};

RowClass class_of(const wire::ConfigEntity& entity);

using RowFilter = std::function<bool(const wire::ConfigEntity&)>;
inline RowFilter rows_of(RowClass wanted) {
  return [wanted](const wire::ConfigEntity& entity) { return class_of(entity) == wanted; };
}
RowFilter configs_of_group(std::string group);
inline bool is_client_quota(const wire::ConfigEntity& entity) {
  return entity.kind == wire::ConfigEntity::Kind::kClient ||
         entity.kind == wire::ConfigEntity::Kind::kUserClient;
}

/// The commands that create the chosen rows, each with all its values.
std::vector<wire::ChangeConfigs> plan_whole_rows(const DynamicConfigs& from,
                                                 const RowFilter& choose);
/// The commands that give `to` the values that the chosen rows have in `from`. With `removes`, `to`
/// loses its other values in chosen rows.
std::vector<wire::ChangeConfigs> plan_row_changes(const DynamicConfigs& from,
                                                  const DynamicConfigs& to, const RowFilter& choose,
                                                  bool removes);

}  // namespace strandlog::broker
