// TopicSettings: what may be set per topic, checked when it is set.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/record_batch.h"
#include "base/result.h"

namespace strandlog::broker {

using SettingMap = std::map<std::string, std::string>;

constexpr const char* kRetentionBytes = "retention.bytes";
constexpr const char* kRetentionMs = "retention.ms";

/// Kafka's names, numbers and meanings; kInvalidArgument names what there is and what fits.
/// segment.bytes counts only below the broker's; cleanup.policy has no effect yet.
Result<void> check_topic_settings(const SettingMap& settings);

/// What is to be set and what unset of a topic that exists; each setting once.
Result<void> check_setting_changes(const SettingMap& set, const std::vector<std::string>& unset);

/// The topic's own, none when it has none. Of checked settings.
std::optional<int64_t> setting_of(const SettingMap& settings, const std::string& name);
std::optional<uint32_t> max_message_bytes_of(const SettingMap& settings);

}  // namespace strandlog::broker
