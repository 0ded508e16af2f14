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

/// The largest max.message.bytes, from feature level 3. Only a Kafka client can send a batch above
/// kMostMessageBytes, and version 0.1.0 can neither replicate nor read one.
constexpr uint32_t kMaxBatchBytes = 12u << 20;

constexpr const char* kRetentionBytes = "retention.bytes";
constexpr const char* kRetentionMs = "retention.ms";
constexpr const char* kTimestampType = "message.timestamp.type";

/// Kafka's names, numbers and meanings; kInvalidArgument names what there is and what fits.
/// segment.bytes counts only below the broker's; cleanup.policy has no effect yet.
Result<void> check_topic_settings(const SettingMap& settings);

/// What is to be set and what unset of a topic that exists; each setting once.
Result<void> check_setting_changes(const SettingMap& set, const std::vector<std::string>& unset);

/// The topic's own, none when it has none. Of checked settings.
std::optional<int64_t> setting_of(const SettingMap& settings, const std::string& name);
std::optional<uint32_t> max_message_bytes_of(const SettingMap& settings);
/// The broker replaces the records' timestamps by the append time.
bool uses_log_append_time(const SettingMap& settings);

}  // namespace strandlog::broker
