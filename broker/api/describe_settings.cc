#include "broker/api/describe_settings.h"

#include <algorithm>
#include <set>

#include "broker/api/topic_configs.h"
#include "broker/catalog/backup_rows.h"
#include "broker/catalog/key_checks.h"
#include "broker/catalog/link_rows.h"
#include "broker/common/tier_settings.h"
#include "broker/common/topic_config_table.h"
#include "broker/controller/catalog_requests.h"
#include "broker/controller/config_changes.h"
#include "broker/view/topic_expiry.h"

namespace strandlog::broker {
namespace {

using AskedSettings = wire::DescribeSettingsRequest::Item;
using DescribedSettings = wire::DescribeSettingsAnswer::Item;

constexpr size_t kMaxUnsetSettings = 1000;

Result<const TopicConfig*> setting_with_default(const std::string& name) {
  const TopicConfig* row = find_topic_config_by_synonym(name);
  if (row == nullptr) row = find_topic_config(name);
  if (row == nullptr) return check_setting_changes({}, {name}).error();
  if (!row->synonym.empty()) return row;
  return Error{Code::kInvalidArgument, name + " has no cluster default: set it on each topic"};
}

/// After a forced recovery, no limit applies until a change names both.
bool releases_retention(const CatalogTopic& topic, const AskedSettings& asked) {
  const auto names = [&](const char* name) {
    return asked.set.contains(name) || std::ranges::count(asked.unset, name) > 0;
  };
  return names(kRetentionMs) && names(kRetentionBytes) &&
         std::ranges::any_of(topic.partitions, [](const CatalogPartition& partition) {
           return partition.recovery.step != wire::PartitionRecovery::Step::kNone;
         });
}

class SettingsView {
 public:
  SettingsView(const Catalog& catalog, const BrokerConfig& config)
      : catalog_(catalog), config_(config) {
    for (const auto& [queue, topics] : catalog.configs().tables().subscriptions) {
      for (const auto& [id, subscription] : topics) topics_with_queues_.insert(id);
    }
  }

  Result<void> change_defaults(const wire::DescribeSettingsRequest& request) {
    const auto note = [&](const std::string& name) -> Result<std::string> {
      ASSIGN(const TopicConfig* row, setting_with_default(name));
      if (changed_defaults_.emplace(row->name).second) return std::string(row->synonym);
      return Error{Code::kInvalidArgument, name + " is changed twice in one request"};
    };
    for (const auto& [name, value] : request.set_defaults) {
      ASSIGN(const std::string synonym, note(name));
      change_.set[synonym] = dynamic_spelling(synonym, value);
    }
    for (const std::string& name : request.unset_defaults) {
      ASSIGN(change_.unset.emplace_back(), note(name));
    }
    return check_config_change(catalog_, change_);
  }

  DescribedSettings describe(const AskedSettings& asked) const {
    DescribedSettings item;
    if (const auto filled = fill(asked, item); !filled.ok())
      item.error = wire::WireError{filled.error().code, filled.error().text, {}, {}};
    return item;
  }

 private:
  /// The cluster's defaults, and for a topic also those of the brokers.
  DynamicConfigs defaults(bool is_for_topic) const {
    DynamicConfigs rows;
    for (const auto& [entity, values] : catalog_.configs().rows()) {
      if (entity.kind != wire::ConfigEntity::Kind::kBroker) break;
      if (is_for_topic || entity.name.empty()) rows.apply({entity, values});
    }
    return rows;
  }

  wire::KeepRule keep_rule(const SettingMap& settings) const {
    const ExpiryRule rule = configured_retention(settings, config_.lifetimes);
    const CleanupPolicy policy = cleanup_policy_of(settings);
    return {rule.ms,           rule.bytes,
            policy.compacts,   is_tiered(settings),
            policy.min_lag_ms, policy.delete_retention_ms};
  }

  /// One at a time, so that an error names its setting.
  Result<void> apply(const AskedSettings& asked, const CatalogTopic* topic, SettingMap& settings,
                     std::string& refused) const {
    for (const auto& [name, value] : asked.set) {
      refused = name;
      TRY(add_topic_config(name, value, settings));
      TRY(check_topic_change(catalog_, topic, {{name, settings.at(name)}}, {}));
    }
    refused.clear();
    if (asked.unset.empty()) return {};
    SettingMap set;
    for (const auto& [name, value] : asked.set) set[name] = settings.at(name);
    TRY(check_topic_change(catalog_, topic, set, asked.unset));
    for (const std::string& name : asked.unset) settings.erase(name);
    return {};
  }

  Result<void> fill(const AskedSettings& asked, DescribedSettings& item) const {
    const bool is_topic = asked.is_new || !asked.topic.empty();
    if (asked.is_new) TRY(check_topic_name(asked.topic));
    const CatalogTopic* topic = asked.is_new ? nullptr : catalog_.topic_named(asked.topic);
    if (is_topic && !asked.is_new && topic == nullptr)
      return Error{Code::kNotFound, "topic \"" + asked.topic.substr(0, 255) + "\" does not exist"};
    const SettingMap own = topic != nullptr ? topic->settings : SettingMap();
    SettingMap new_own = own;
    TRY(apply(asked, topic, new_own, item.refused));
    if (!has_key_index(own)) TRY(check_key_configs(catalog_, asked.topic, new_own));
    const DynamicConfigs before = defaults(is_topic);
    DynamicConfigs after = before;
    after.apply(change_);
    if (new_own != own)
      TRY(check_tier_change(own, after.with_defaults(new_own, config_.id), config_));
    if (asked.is_new) {
      for (const auto& [name, value] : new_own)
        item.settings.push_back({.name = name, .new_value = value, .new_origin = "topic"});
      return {};
    }
    item.before = keep_rule(before.with_defaults(own, config_.id));
    item.after = keep_rule(after.with_defaults(new_own, config_.id));
    item.before.has_queue = item.after.has_queue =
        topic != nullptr && topics_with_queues_.contains(topic->id);
    if (topic != nullptr && releases_retention(*topic, asked))
      item.before.ms = item.before.bytes = -1;
    const size_t replicas = topic != nullptr ? topic->partitions.front().copies
                                             : std::min<size_t>(catalog_.brokers().size(), 3);
    item.settings = listed(asked, topic_configs(config_, before, own, replicas),
                           topic_configs(config_, after, new_own, replicas));
    const std::string inherited = topic != nullptr ? inherited_configs(catalog_, topic->id) : "";
    for (auto& one : item.settings) {
      if (!own.contains(one.name) || !lists_inherited(inherited, one.name, one.value)) continue;
      one.origin = "link";
      if (!asked.set.contains(one.name) && new_own.contains(one.name)) one.new_origin = "link";
    }
    return {};
  }

  std::vector<wire::DescribeSettingsAnswer::Setting> listed(
      const AskedSettings& asked, const std::vector<KafkaConfigValue>& before,
      const std::vector<KafkaConfigValue>& after) const {
    const bool lists_all = asked.set.empty() && asked.unset.empty() && changed_defaults_.empty();
    std::vector<wire::DescribeSettingsAnswer::Setting> settings;
    for (const TopicConfig& row : topic_config_table::kRows) {
      const std::string name(row.name);
      const auto value_in = [&](const std::vector<KafkaConfigValue>& configs) {
        const auto found = std::ranges::find(configs, name, &KafkaConfigValue::name);
        return found != configs.end() ? *found : KafkaConfigValue{};
      };
      const bool is_changed = asked.set.contains(name) || changed_defaults_.contains(name) ||
                              std::ranges::count(asked.unset, name) > 0;
      if (!is_changed && !lists_all) continue;
      const KafkaConfigValue now = value_in(before), then = value_in(after);
      if (lists_all && (now.name.empty() || (asked.topic.empty() && row.synonym.empty()))) continue;
      settings.push_back({name, now.value, origin_name(now.source), then.value,
                          origin_name(then.source), row.has_effect, std::string(row.synonym)});
    }
    return settings;
  }

  const Catalog& catalog_;
  const BrokerConfig& config_;
  wire::ChangeConfigs change_;
  std::set<TopicId> topics_with_queues_;
  std::set<std::string> changed_defaults_;  ///< by the names of the topic settings
};

}  // namespace

Result<wire::DescribeSettingsAnswer> describe_settings(const Catalog& catalog,
                                                       const BrokerConfig& config,
                                                       const wire::DescribeSettingsRequest& request,
                                                       int64_t now_ms) {
  const auto is_long = [](const AskedSettings& one) {
    return one.unset.size() > kMaxUnsetSettings;
  };
  if (request.items.size() > wire::kMaxSettingsItems || std::ranges::any_of(request.items, is_long))
    return Error{Code::kTooLarge, "a request can describe 128 topics, with 1000 settings each"};
  SettingsView view(catalog, config);
  TRY(view.change_defaults(request));
  wire::DescribeSettingsAnswer answer;
  for (const AskedSettings& asked : request.items)
    answer.items.emplace_back(view.describe(asked)).now_ms = now_ms;
  return answer;
}

}  // namespace strandlog::broker
