#include "tools/cli/dev/dev_settings.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <map>
#include <sstream>

#include "base/option_types.h"
#include "base/printable.h"

namespace strandlog::tools {
namespace {

using SettingValues = std::map<std::string, std::string>;

constexpr std::array kSetByDevUp = {"broker.id",   "data.dir",     "listen",
                                    "listen.peer", "advertise",    "advertise.peer",
                                    "seeds",       "listen.kafka", "listen.http"};

Result<SettingValues> parse_set_options(const std::vector<std::string>& settings) {
  SettingValues values;
  for (const std::string& setting : settings) {
    const size_t equals = setting.find('=');
    const std::string key = lowercase(trimmed(setting.substr(0, equals)));
    if (equals == std::string::npos || key.empty() || printable(setting) != setting) {
      return Error{Code::kInvalidArgument,
                   "--set is \"" + printable(setting) + "\", expected KEY=VALUE"};
    }
    if (std::find(kSetByDevUp.begin(), kSetByDevUp.end(), key) != kSetByDevUp.end()) {
      return Error{Code::kInvalidArgument,
                   "--set cannot change " + key + ": dev up chooses it; see --dir and --port-base"};
    }
    values[key] = setting.substr(equals + 1);
  }
  return values;
}

std::string config_with(const std::string& config, const SettingValues& values) {
  std::string text;
  for (const auto& [key, value] : values) text.append(key).append(" = ").append(value) += '\n';
  std::istringstream lines(config);  // after the new lines, because it may begin a section
  for (std::string line; std::getline(lines, line);) {
    if (!values.contains(lowercase(trimmed(line.substr(0, line.find('=')))))) text += line + "\n";
  }
  return text;
}

}  // namespace

Result<void> apply_dev_settings(const DevCluster& cluster, const std::vector<std::string>& settings,
                                const std::string& program) {
  ASSIGN(const SettingValues values, parse_set_options(settings));
  if (values.empty()) return {};
  DevCluster::clear_broker_environment();
  const std::string trial = cluster.directory() + "/--set";
  std::map<std::string, std::string> configs;
  for (int broker = 1; broker <= cluster.size(); ++broker) {
    const std::string path = cluster.config_path(broker);
    const auto before = read_file(path);
    configs[path] = config_with(
        before.ok() ? *before : cluster.config_text(broker, cluster.data_path(broker)), values);
    TRY(write_file(trial, configs[path]));
    const auto checked = run_to_end({program, "--config", trial, "--check-config"});
    (void)::unlink(trial.c_str());
    if (!checked.ok()) return checked.error();
    if (checked->succeeded) continue;
    return Error{Code::kInvalidArgument, "the broker refuses these settings\n  " + checked->output};
  }
  for (const auto& [path, text] : configs) TRY(write_file(path, text));
  return {};
}

}  // namespace strandlog::tools
