#include "broker/catalog/dynamic_configs.h"

#include "broker/common/topic_config_table.h"

namespace strandlog::broker {

DynamicConfigs::DynamicConfigs(Rows rows) : rows_(std::move(rows)) {
  for (const auto& [entity, values] : rows_) tables_.decode(entity, values);
  find_kept_by_brokers();
}

void DynamicConfigs::apply(const wire::ChangeConfigs& change) {
  SettingMap& values = rows_[change.entity];
  if (change.replaces_all) values.clear();
  for (const std::string& name : change.unset) values.erase(name);
  for (const auto& [name, value] : change.set) values[name] = value;
  tables_.decode(change.entity, values);
  if (values.empty()) rows_.erase(change.entity);
  if (change.entity.kind == Entity::Kind::kBroker) find_kept_by_brokers();
}

void DynamicConfigs::find_kept_by_brokers() {
  kept_by_brokers_.clear();
  for (auto at = rows_.upper_bound({});
       at != rows_.end() && at->first.kind == Entity::Kind::kBroker; ++at) {
    for (const auto& [synonym, value] : at->second) {
      const TopicConfig* row = find_topic_config_by_synonym(synonym);
      if (row == nullptr || !is_deleting_config(row->name)) continue;
      auto& [name, kept] = *kept_by_brokers_.try_emplace(std::string(row->name), value).first;
      kept = keeping_more(name, kept, value);
    }
  }
}

const SettingMap& DynamicConfigs::of(const Entity& entity) const {
  static const SettingMap kNone;
  const auto found = rows_.find(entity);
  return found == rows_.end() ? kNone : found->second;
}

std::optional<int64_t> DynamicConfigs::broker_number(BrokerId broker,
                                                     const std::string& name) const {
  if (rows_.empty()) return std::nullopt;
  const auto own = setting_of(of(of_broker(broker)), name);
  return own ? own : setting_of(of({}), name);
}

SettingMap DynamicConfigs::with_defaults(SettingMap settings, BrokerId broker) const {
  if (rows_.empty()) return settings;
  for (const auto& [name, kept] : kept_by_brokers_) {
    const TopicConfig& row = *find_topic_config(name);
    if (const auto set = of({}).find(std::string(row.synonym)); set != of({}).end()) {
      settings.try_emplace(name, keeping_more(name, set->second, kept));
    } else if (row.broker_fallback == nullptr) {  // otherwise follow_lifetimes() applies it
      settings.try_emplace(name, keeping_more(name, std::string(row.fallback), kept));
    }
  }
  for (const Entity& entity : {of_broker(broker), Entity{}}) {
    for (const auto& [name, value] : of(entity)) {
      const TopicConfig* row = find_topic_config_by_synonym(name);
      if (row != nullptr && (entity.name.empty() || !is_deleting_config(row->name)))
        settings.try_emplace(std::string(row->name), value);
    }
  }
  return settings;
}

}  // namespace strandlog::broker
