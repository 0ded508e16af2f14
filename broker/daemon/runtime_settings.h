// Applies the table of settings to a BrokerConfig, at startup and after SIGHUP.
#pragma once

#include "base/log.h"
#include "base/options.h"
#include "broker/common/config.h"

namespace strandlog::broker {

/// Sets the fields that only a restart changes.
void apply_startup_settings(const OptionValues& values, BrokerConfig& config);
/// Sets the fields that SIGHUP can change.
void apply_runtime_settings(const OptionValues& values, BrokerConfig& config);
LogLevel log_level_in(const OptionValues& values);
/// Sets the level and format of the process's log.
void apply_log_settings(const OptionValues& values);

/// Applies `wanted`, and logs each setting that differs from `previous`, the values of the last
/// reload. Also logs each setting that differs from `at_startup` and needs a restart.
void reload_settings(const OptionValues& at_startup, const OptionValues& previous,
                     const OptionValues& wanted, BrokerConfig& config);

/// Takes Kafka's form "User:a;User:b" too.
std::set<std::string> super_users_in(const OptionValues& values);

}  // namespace strandlog::broker
