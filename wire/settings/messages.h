// The request that shows the settings in effect, and what a change would make of them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "wire/common_messages.h"

namespace strandlog::wire {

constexpr size_t kMaxSettingsItems = 128;

/// For any broker. It changes nothing.
struct DescribeSettingsRequest {
  struct Item {
    std::string topic;  ///< empty: the cluster's topic defaults
    std::map<std::string, std::string> set = {};
    std::vector<std::string> unset = {};
    /// The topic is yet to be created. The broker checks its name and `set`, and shows no default.
    bool is_new = false;
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;
  /// A change of the cluster's topic defaults, by the names of topic settings or of Kafka's broker
  /// configs.
  std::map<std::string, std::string> set_defaults = {};
  std::vector<std::string> unset_defaults = {};
  bool operator==(const DescribeSettingsRequest&) const = default;
};

/// The settings of a topic that decide which records it keeps.
struct KeepRule {
  int64_t ms = -1, bytes = -1;  ///< -1: no limit
  bool compacts = false;
  bool is_tiered = false;
  int64_t compaction_lag_ms = 0, tombstone_ms = 0;  ///< how long compaction spares a record
  bool has_queue = false;  ///< retention.ms then waits for unfinished jobs, but no other rule does
  bool operator==(const KeepRule&) const = default;
};

struct DescribeSettingsAnswer {
  struct Setting {
    std::string name;
    std::string value = {};   ///< empty if it has none
    std::string origin = {};  ///< topic, broker, cluster, file or default
    std::string new_value = {}, new_origin = {};
    bool has_effect = true;
    std::string default_name = {};  ///< the broker config that holds its default, if there is one
    bool operator==(const Setting&) const = default;
  };
  struct Item {
    std::optional<WireError> error = {};
    std::string refused = {};  ///< the setting that the error is about, if it is about one
    /// Those that the request changes, or all if it changes none.
    std::vector<Setting> settings = {};
    KeepRule before = {}, after = {};
    int64_t now_ms = 0;  ///< the time that the broker's expiry has reached, or is waiting to reach
    bool operator==(const Item&) const = default;
  };
  std::vector<Item> items;  ///< in the order of the request
  bool operator==(const DescribeSettingsAnswer&) const = default;
};

/// The request for the controller that gives the defaults the new values of their description.
inline ChangeConfigs change_of_defaults(const DescribeSettingsAnswer::Item& defaults) {
  ChangeConfigs change;
  for (const DescribeSettingsAnswer::Setting& one : defaults.settings) {
    if (one.new_origin == "cluster") {
      change.set[one.default_name] = one.new_value;
    } else {
      change.unset.push_back(one.default_name);
    }
  }
  return change;
}

}  // namespace strandlog::wire
