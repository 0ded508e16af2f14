#include "broker/daemon/runtime_settings.h"

#include <algorithm>
#include <array>
#include <set>
#include <string>

#include "base/log.h"
#include "base/option_types.h"
#include "broker/daemon/daemon_options.h"

namespace strandlog::broker {
namespace {

/// No part of the broker may keep a copy of one of these fields.
template <class Visit>
void visit_runtime_settings(BrokerConfig& config, const Visit& visit) {
  visit("auto.create.topics.enable", config.kafka.auto_creates_topics);
  visit("balance.concurrency", config.balance.concurrency);
  visit("balance.delay", config.balance.delay_ms);
  visit("balance.enable", config.balance.is_enabled);
  visit("balance.hold", config.balance.hold_ms);
  visit("connections.max.idle.ms", config.kafka.max_idle_ms);
  visit("create.timeout", config.create_timeout_ms);
  visit("delete.grace", config.delete_grace_ms);
  visit("disk.budget", config.disk_budget);
  visit("group.min.session.timeout.ms", config.kafka.min_session_ms);
  visit("max.message.bytes", config.max_message_bytes);
  visit("log.cleaner.backoff.ms", config.cleaner.backoff_ms);
  visit("log.cleaner.io.max.bytes.per.second", config.cleaner.bytes_per_second);
  visit("max.partitions", config.max_cluster_partitions);
  visit("max.unpacked.bytes", config.max_unpacked_bytes);
  visit("num.partitions", config.kafka.default_partitions);
  visit("offsets.retention", config.offsets_retention_ms);
  visit("replace.after", config.replace_after_ms);
  visit("restore.busy.bytes.per.second", config.restore_busy_bytes_per_second);
  visit("restore.concurrency", config.restore_concurrency);
  visit("restore.max.bytes.per.second", config.restore_bytes_per_second);
  visit("retention.bytes", config.retention_bytes);
  visit("retention.check.interval", config.retention_check_ms);
  visit("retention.ms", config.retention_ms);
  visit("transaction.max.timeout.ms", config.transactions.max_timeout_ms);
  visit("transactional.id.expiration.ms", config.transactions.id_expiration_ms);
  visit("validate.compressed", config.validates_compressed);
}

std::string text_of_setting(const OptionValues& values, const std::string& name) {
  std::string text;
  for (const std::string& item : values.list(name))
    text.append(text.empty() ? "" : ",").append(item);
  return text;
}

/// "1m" and "60s" are the same.
bool differ(const Option& option, const OptionValues& a, const OptionValues& b) {
  const OptionValue* first = a.find(option.name);
  const OptionValue* second = b.find(option.name);
  if (!first || !second) return (first == nullptr) != (second == nullptr);
  constexpr std::array kNumeric = {OptionType::kBool, OptionType::kInteger, OptionType::kBytes,
                                   OptionType::kDuration};
  if (std::ranges::count(kNumeric, option.type) > 0) return first->number != second->number;
  return first->texts != second->texts;
}

}  // namespace

std::set<std::string> super_users_in(const OptionValues& values) {
  std::string all = text_of_setting(values, "super.users");
  std::ranges::replace(all, ';', ',');
  std::set<std::string> users;
  for (const std::string& user : split_list(all))
    users.insert(security::without_principal_type(user));
  return users;
}

void apply_runtime_settings(const OptionValues& values, BrokerConfig& config) {
  visit_runtime_settings(config, [&]<class Field>(const char* name, Field& field) {
    field = static_cast<Field>(values.find(name)->number);
  });
  config.security.super_users = super_users_in(values);
  if (values.flag("dev") && values.origin("auto.create.topics.enable") == Origin::kDefault)
    config.kafka.auto_creates_topics = true;
}

void apply_log_settings(const OptionValues& values) {
  constexpr std::array<std::string_view, 4> kLevels = {"debug", "info", "warn", "error"};
  set_log_level(static_cast<LogLevel>(std::ranges::find(kLevels, values.text("log.level")) -
                                      kLevels.begin()));
  set_log_json(values.text("log.format") == "json");
}

void reload_settings(const OptionValues& at_startup, const OptionValues& previous,
                     const OptionValues& wanted, BrokerConfig& config) {
  apply_log_settings(wanted);
  apply_runtime_settings(wanted, config);
  std::set<std::string> reloadable = {"log.level", "log.format", "super.users"};
  visit_runtime_settings(config, [&](const char* name, const auto&) { reloadable.insert(name); });
  size_t changed = 0;
  for (const Option& option : daemon_options()) {
    const bool is_reloadable = reloadable.contains(option.name);
    if (!differ(option, is_reloadable ? previous : at_startup, wanted)) continue;
    const auto setting = kv("setting", option.name);
    const auto value = kv("value", text_of_setting(wanted, option.name));
    if (is_reloadable) {
      ++changed;
      LOG(kInfo, "changed a setting", setting, value);
    } else {
      LOG(kWarn, "this setting changes only with a restart", setting, value);
    }
  }
  LOG(kInfo, "reloaded the settings", kv("changed", changed));
}

}  // namespace strandlog::broker
