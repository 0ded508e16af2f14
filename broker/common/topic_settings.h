// TopicSettings: what may be set per topic, checked when it is set.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/record_batch.h"
#include "base/result.h"

namespace strandlog::broker {

using SettingMap = std::map<std::string, std::string>;

/// A larger batch needs a message of its own between brokers.
constexpr uint32_t kLargeBatchBytes = 12u << 20;

constexpr const char* kRetentionBytes = "retention.bytes";
constexpr const char* kRetentionMs = "retention.ms";
constexpr const char* kTimestampType = "message.timestamp.type";
constexpr const char* kCleanupPolicy = "cleanup.policy";
constexpr const char* kDeleteRetentionMs = "delete.retention.ms";
constexpr const char* kMinCompactionLagMs = "min.compaction.lag.ms";
constexpr const char* kMaxCompactionLagMs = "max.compaction.lag.ms";
constexpr const char* kMinDirtyRatio = "min.cleanable.dirty.ratio";
constexpr const char* kSegmentMs = "segment.ms";
constexpr int64_t kDefaultSegmentMs = 604'800'000;
constexpr const char* kMinInSyncReplicas = "min.insync.replicas";

/// A topic's settings about compaction, with Kafka's defaults.
struct CleanupPolicy {
  bool compacts = false;
  bool deletes = true;
  int64_t delete_retention_ms = 86'400'000;
  int64_t min_lag_ms = 0;
  int64_t max_lag_ms = INT64_MAX;
  double min_dirty_ratio = 0.5;
  int64_t segment_ms = kDefaultSegmentMs;
  bool operator==(const CleanupPolicy&) const = default;
};
CleanupPolicy cleanup_policy_of(const SettingMap& settings);
/// Cheaper than the whole policy.
bool is_compacted(const SettingMap& settings);
/// A lower value of this topic config, or a further policy, deletes records that are kept now.
bool is_deleting_config(std::string_view name);
/// For such a config: the value that deletes only what both `a` and `b` delete.
std::string keeping_more(const std::string& name, const std::string& a, const std::string& b);

/// Kafka's names, numbers and meanings; kInvalidArgument names what there is and what fits.
/// segment.bytes counts only below the broker's.
Result<void> check_topic_settings(const SettingMap& settings);

/// What is to be set and what unset of a topic that exists; each setting once.
Result<void> check_setting_changes(const SettingMap& set, const std::vector<std::string>& unset);

/// The topic's own, none when it has none. Of checked settings.
std::optional<int64_t> setting_of(const SettingMap& settings, const std::string& name);
/// retention.ms or retention.bytes, small enough to calculate with. -1: no limit.
std::optional<int64_t> retention_of(const SettingMap& settings, const std::string& name);
/// At most kMaxBatchBytes.
std::optional<uint32_t> max_message_bytes_of(const SettingMap& settings);
/// At the time `now_ms`. Only Kafka clients get Kafka's default bound on future timestamps, because
/// native clients have always been allowed any.
RecordRule record_rule_of(const SettingMap& settings, int64_t now_ms, bool is_kafka);
/// The broker replaces the records' timestamps by the append time.
bool uses_log_append_time(const SettingMap& settings);

}  // namespace strandlog::broker
