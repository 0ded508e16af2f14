// The settings of topics as users write and read them, and what a change would delete.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/setting_units.h"
#include "strandlog/settings.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {

using SettingMap = std::map<std::string, std::string>;

/// The reverse of stored_value(): "7d" for 604800000.
std::string value_with_unit(const std::string& name, const std::string& value);
/// A retention that is so short that its unit was probably left out. Empty if it is not.
std::string missing_unit_warning(const std::string& name, const std::string& value);
/// Of KEY=VALUE texts, which `what` names in an error. It prints the warnings about missing units.
Result<SettingMap> settings_of(const std::vector<std::string>& texts, const std::string& what);

Json settings_json(const std::vector<client::TopicSetting>& settings);
std::string settings_table(const std::vector<client::TopicSetting>& settings);

/// {"changes","loss"}
Json plan_json(const client::SettingsPlan& plan);
/// One line for each change.
std::string changes_text(const client::SettingsPlan& plan, const std::string& indent = {});
/// One line for each kind of loss. Nothing if there is none.
std::string loss_text(const client::ExpectedLoss& loss, const std::string& indent = {});

}  // namespace strandlog::tools
