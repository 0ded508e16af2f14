// The topic config that lets Kafka consumers pass records which are corrupt on every replica.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/option_types.h"
#include "broker/common/topic_settings.h"

namespace strandlog::broker {

constexpr const char* kAcceptedCorruption = "accepted.corruption";

/// The config's value after the loss that ends with `last` is accepted too.
inline std::string with_accepted_corruption(const SettingMap& settings, uint32_t partition,
                                            Offset last) {
  std::string item = std::to_string(partition) + ":" + std::to_string(last.value);
  const auto found = settings.find(kAcceptedCorruption);
  if (found == settings.end() || found->second.empty()) return item;
  const bool has_it =
      found->second == "*" || std::ranges::count(split_list(found->second), item) > 0;
  return has_it ? found->second : found->second + "," + item;
}

inline bool accepts_corruption(const SettingMap& settings, uint32_t partition, Offset last) {
  const auto found = settings.find(kAcceptedCorruption);
  return found != settings.end() &&
         found->second == with_accepted_corruption(settings, partition, last);
}

}  // namespace strandlog::broker
