// DynamicConfigs: the catalog's configs of brokers and groups, and its quotas of client IDs.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/ids.h"
#include "broker/catalog/state_tables.h"
#include "broker/common/topic_settings.h"
#include "wire/common_messages.h"

namespace strandlog::broker {

/// Stores what the controller has checked with check_config_change(). No entity is without values.
class DynamicConfigs {
 public:
  using Entity = wire::ConfigEntity;
  using Rows = std::map<Entity, SettingMap>;

  static Entity of_broker(BrokerId id) { return {Entity::Kind::kBroker, std::to_string(id.value)}; }

  DynamicConfigs() = default;
  explicit DynamicConfigs(Rows rows);

  void apply(const wire::ChangeConfigs& change);

  const Rows& rows() const { return rows_; }
  const StateTables& tables() const { return tables_; }
  /// Empty if the entity has none.
  const SettingMap& of(const Entity& entity) const;
  /// The broker's own value, or else the cluster's.
  std::optional<int64_t> broker_number(BrokerId broker, const std::string& name) const;
  /// A topic's own settings, completed with the dynamic defaults of this broker and of the cluster.
  /// Those that delete records are the same for every broker.
  SettingMap with_defaults(SettingMap settings, BrokerId broker) const;
  /// Earlier versions let a single broker have a default that deletes records. For each such topic
  /// config, this has the stored value that keeps the most. It can only make all brokers keep more.
  const SettingMap& kept_by_brokers() const { return kept_by_brokers_; }
  bool has_client_quotas() const {
    const auto first = rows_.lower_bound({Entity::Kind::kClient});
    return first != rows_.end() && first->first.kind <= Entity::Kind::kUserClient;
  }

 private:
  void find_kept_by_brokers();

  Rows rows_;
  StateTables tables_;
  SettingMap kept_by_brokers_;
};

}  // namespace strandlog::broker
