#include "broker/daemon/runtime_settings.h"

#include <algorithm>
#include <array>
#include <set>
#include <string>

#include "base/log.h"
#include "base/option_types.h"
#include "broker/common/broker_settings.h"
#include "broker/common/lifetimes.h"

namespace strandlog::broker {
namespace {

void apply_bound_settings(const OptionValues& values, bool reloadable, BrokerConfig& config) {
  for (const BrokerSetting& setting : broker_settings()) {
    const OptionValue* value = values.find(setting.option.name);
    if (value && setting.use.set && setting.use.is_reloadable == reloadable)
      setting.use.set(config, value->number);
  }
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

void apply_startup_settings(const OptionValues& values, BrokerConfig& config) {
  apply_bound_settings(values, false, config);
}

void apply_runtime_settings(const OptionValues& values, BrokerConfig& config) {
  apply_bound_settings(values, true, config);
  config.own_lifetimes.stated = 0;
  for (const LifetimeSetting& setting : kLifetimeSettings) {
    if (values.origin(setting.name) != Origin::kDefault) config.own_lifetimes.stated |= setting.bit;
  }
  config.security.super_users = super_users_in(values);
  config.links.exports_users_to.clear();
  if (values.has("link.export.users.to")) {
    for (const std::string& user : values.list("link.export.users.to"))
      config.links.exports_users_to.insert(security::without_principal_type(user));
  }
  if (values.flag("dev") && values.origin("auto.create.topics.enable") == Origin::kDefault)
    config.kafka.auto_creates_topics = true;
  if (values.flag("dev") && values.origin("group.initial.rebalance.delay.ms") == Origin::kDefault)
    config.kafka.initial_rebalance_delay_ms = 0;
}

LogLevel log_level_in(const OptionValues& values) {
  constexpr std::array<std::string_view, 4> kLevels = {"debug", "info", "warn", "error"};
  return static_cast<LogLevel>(std::ranges::find(kLevels, values.text("log.level")) -
                               kLevels.begin());
}

void apply_log_settings(const OptionValues& values) {
  set_log_level(log_level_in(values));
  set_log_json(values.text("log.format") == "json");
}

void reload_settings(const OptionValues& at_startup, const OptionValues& previous,
                     const OptionValues& wanted, BrokerConfig& config) {
  apply_log_settings(wanted);
  apply_runtime_settings(wanted, config);
  size_t changed = 0;
  for (const auto& [option, use, in_kafka] : broker_settings()) {
    const bool is_reloadable = use.is_reloadable;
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
