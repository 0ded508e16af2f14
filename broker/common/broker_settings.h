// The table of broker settings. Parsing, reloading, DescribeConfigs and the reference use it.
#pragma once

#include <string_view>
#include <vector>

#include "base/options.h"
#include "broker/common/config.h"
#include "broker/common/config_type.h"

namespace strandlog::broker {

constexpr int64_t kMiB = int64_t{1} << 20;
// Any one request must find room beside the journal file in use and those kept for votes and
// checkpoints.
constexpr int64_t kLargestRequest = 16 * kMiB;

/// Where a setting's value goes. It has no default, so a row without one does not compile.
struct SettingUse {
  using Set = void (*)(BrokerConfig&, int64_t);
  using Get = int64_t (*)(const BrokerConfig&);
  constexpr SettingUse(bool reloads, Set setter, Get getter)
      : is_reloadable(reloads), set(setter), get(getter) {}

  /// SIGHUP applies it. No part of the broker may keep a copy of such a field.
  bool is_reloadable;
  /// Of a number or flag in BrokerConfig. Null if code in broker/daemon reads the setting.
  Set set;
  Get get;
};

struct BrokerSetting {
  struct InKafka {
    std::string_view name;  ///< empty: DescribeConfigs omits the setting
    ConfigType type;
  };

  Option option;
  SettingUse use;
  InKafka kafka = {};  ///< requires `use.get`
};

/// In the order of --help.
const std::vector<BrokerSetting>& broker_settings();

}  // namespace strandlog::broker
