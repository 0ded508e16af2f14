#include "broker/controller/config_changes.h"

#include <algorithm>

#include "broker/catalog/feature_level.h"
#include "broker/catalog/key_checks.h"
#include "broker/catalog/queue_registry.h"
#include "broker/common/broker_settings.h"
#include "broker/common/dynamic_config_table.h"
#include "broker/common/topic_config_table.h"
#include "broker/controller/access_changes.h"

namespace strandlog::broker {
namespace {

using EntityKind = wire::ConfigEntity::Kind;

constexpr size_t kMaxEntityName = 255;
constexpr size_t kMaxChangedConfigs = 1000;

// The configs of a broker that has left can still be deleted.
Result<void> check_entity(const Catalog& catalog, const wire::ChangeConfigs& change) {
  const auto& [kind, name, user] = change.entity;
  if (name.size() > kMaxEntityName || (kind == EntityKind::kGroup && name.empty()))
    return Error{Code::kInvalidArgument, "a group or client ID must have 1 to 255 bytes"};
  if (!user.empty() && kind != EntityKind::kUserClient)
    return Error{Code::kInvalidArgument, "only the quota of a client ID can name a user"};
  if (!user.empty()) TRY(security::check_external_name(user));
  if (kind != EntityKind::kBroker || name.empty() || change.set.empty()) return {};
  const bool exists = std::ranges::any_of(catalog.brokers(), [&](const auto& broker) {
    return DynamicConfigs::of_broker(broker.first) == change.entity;
  });
  if (!exists) return Error{Code::kNotFound, "the cluster has no broker with this ID"};
  const SettingMap& stored = catalog.configs().of(change.entity);
  for (const auto& [config, value] : change.set) {
    const TopicConfig* row = find_topic_config_by_synonym(config);
    const bool is_unchanged = stored.contains(config) && stored.at(config) == value;
    if (row != nullptr && is_deleting_config(row->name) && !is_unchanged)
      return Error{Code::kInvalidArgument,
                   config +
                       " deletes records on all replicas, so one broker cannot have its own: set "
                       "it for the cluster or for a topic"};
  }
  return {};
}

Result<void> check_config(EntityKind kind, const std::string& name, const std::string& value) {
  if (kind == EntityKind::kEndedSessions || kind == EntityKind::kQueue) return {};
  const TopicConfig* for_topics = find_topic_config_by_synonym(name);
  if (kind == EntityKind::kBroker && for_topics)
    return check_topic_settings({{std::string(for_topics->name), value}});
  const DynamicConfig* row = find_dynamic_config(kind, name);
  if (!row && kind == EntityKind::kBroker) {
    const auto& settings = broker_settings();
    const auto setting = std::ranges::find_if(settings, [&](const BrokerSetting& one) {
      return one.option.name == name || (!name.empty() && one.kafka.name == name);
    });
    if (setting == settings.end())
      return Error{Code::kUnsupported, name + " is not a setting of Strandlog"};
    return Error{Code::kUnsupported,
                 name + " is not dynamic: change " + std::string(setting->option.name) +
                     " in each broker's file, and send the broker SIGHUP or restart it"};
  }
  if (!row) return Error{Code::kInvalidArgument, name + " is not supported"};
  return check_dynamic_value(*row, value);
}

Result<void> check_queue_change(const Catalog& catalog, const wire::ChangeConfigs& change) {
  const auto is_for_queues = [&](const auto& config) {
    const DynamicConfig* row = find_dynamic_config(change.entity.kind, config.first);
    return row != nullptr && row->is_for_queues();
  };
  const bool is_registry = change.entity.kind == EntityKind::kQueue;
  if (!is_registry && std::ranges::none_of(change.set, is_for_queues)) return {};
  if (is_registry) return check_subscriptions(catalog, change);
  // A broker of version 0.5.0 knows none of these names.
  for (const char* name : {wire::kQueuePriorities, wire::kQueueReplacesByKey, kQueueAllowsGrowth}) {
    if (change.set.contains(name)) TRY(require_feature_level(catalog, kLevelPagedJobs, name));
  }
  if (queue_rule_of(change.set).replaces_by_key &&
      !queue_rule_of(catalog, change.entity.name).replaces_by_key)
    TRY(check_may_replace_by_key(catalog, topics_of_queue(catalog, change.entity.name)));
  const auto target = change.set.find(wire::kDeadLetterTopic);
  if (target != change.set.end() &&
      std::ranges::count(topics_of_queue(catalog, change.entity.name), target->second) > 0)
    return Error{Code::kInvalidArgument, "a queue cannot read its own dead-letter topic"};
  if (target == change.set.end()) return {};
  return check_takes_dead_letters(catalog.topic_named(target->second));
}

Result<void> check_decodes(const wire::ChangeConfigs& change) {
  const bool is_of_queue = change.entity.kind == EntityKind::kQueue;
  StateTables tables;
  tables.decode(change.entity,
                is_of_queue ? with_subscription_ids(change, {}, {}).set : change.set);
  if (tables.errors.empty()) return {};
  return Error{Code::kInvalidArgument, tables.errors.begin()->second.text};
}

}  // namespace

Result<void> check_config_change(const Catalog& catalog, const wire::ChangeConfigs& change) {
  TRY(check_decodes(change));
  if (change.entity.kind == EntityKind::kLink)
    return Error{Code::kInvalidArgument, "a link changes only through its transitions"};
  if (change.entity.kind == EntityKind::kBackup) return {};
  const auto is_long = [](const std::string& name) { return name.size() > kMaxEntityName; };
  if (change.set.size() + change.unset.size() > kMaxChangedConfigs ||
      std::ranges::any_of(change.unset, is_long) ||
      std::ranges::any_of(change.set, is_long, &SettingMap::value_type::first))
    return Error{Code::kInvalidArgument, "a change has too many configs, or too long a name"};
  TRY(check_entity(catalog, change));
  for (const auto& [name, value] : change.set) {
    if (is_long(value) && change.entity.kind != EntityKind::kQueue)
      return Error{Code::kInvalidArgument, "the value of " + name + " is too long"};
    TRY(check_config(change.entity.kind, name, value));
  }
  TRY(check_queue_change(catalog, change));
  if (change.set.empty()) return {};
  const DynamicConfigs::Rows& rows = catalog.configs().rows();
  if (rows.size() >= kMaxConfigEntities && !rows.contains(change.entity)) {
    return Error{Code::kTooLarge,
                 "at most 10000 brokers, groups and client IDs can have configs or quotas"};
  }
  return {};
}

}  // namespace strandlog::broker
