// Checks and reads topic settings; their table is in topic_config_table.h.
#include "broker/common/topic_settings.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "base/decimal.h"
#include "base/option_types.h"
#include "broker/common/lifetimes.h"
#include "broker/common/tier_settings.h"
#include "broker/common/topic_config_table.h"

namespace strandlog::broker {
namespace {

constexpr const char* kMaxMessageBytes = "max.message.bytes";
constexpr int64_t kMaxRetention = int64_t{1} << 60;
constexpr size_t kMaxReplicaListBytes = 32'767;  // the longest string of Kafka's protocol

std::optional<int64_t> number_of(const std::string& text) {
  if (text.size() > 20) return std::nullopt;  // more digits than a number has
  return parse_decimal<int64_t>(text);
}

std::optional<double> ratio_of(const std::string& text) {
  double ratio = -1;
  const char* end = text.data() + text.size();
  const bool is_number = text.size() <= 32 && std::from_chars(text.data(), end, ratio).ptr == end;
  return is_number && ratio >= 0 && ratio <= 1 ? std::optional(ratio) : std::nullopt;
}

bool is_cleanup_policy(std::string text) {
  if (text.size() > 32) return false;
  if (const size_t space = text.find(", "); space != std::string::npos) text.erase(space + 1, 1);
  return text.empty() || text == "delete" || text == "compact" || text == "compact,delete" ||
         text == "delete,compact";
}

bool is_replica_list(const std::string& text) {
  const auto is_replica = [](const std::string& item) {
    return std::ranges::count(item, ':') == 1 && item.front() != ':' && item.back() != ':' &&
           item.find_first_not_of("0123456789:") == std::string::npos;
  };
  return text == "*" ||
         (text.size() <= kMaxReplicaListBytes && std::ranges::all_of(split_list(text), is_replica));
}

Result<const TopicConfig*> known_config(const std::string& name) {
  if (const TopicConfig* known = find_topic_config(name)) return known;
  std::vector<std::string> names;
  std::string all;
  for (const TopicConfig& row : topic_config_table::kRows) {
    names.emplace_back(row.name);
    if (row.has_effect) all.append(all.empty() ? "" : ", ").append(row.name);
  }
  const std::string shown = name.substr(0, 40);
  return Error{Code::kInvalidArgument, "unknown topic setting \"" + shown + "\"; valid settings: " +
                                           all + did_you_mean(shown, names)};
}

/// `choices` has the form "a, b or c".
bool is_one_of(const std::string& value, std::string_view choices) {
  for (size_t at = 0; at < choices.size();) {
    const size_t end = std::min(choices.find_first_of(", ", at), choices.size());
    if (end > at && choices.substr(at, end - at) == value) return value != "or";
    at = end + 1;
  }
  return false;
}

bool is_valid(const TopicConfig& config, const std::string& value) {
  switch (config.type) {
    case TopicConfig::Type::kInt:
    case TopicConfig::Type::kLong: {
      if (!config.values.empty()) return is_one_of(value, config.values);
      const auto number = number_of(value);
      return number && *number >= config.min && *number <= config.max;
    }
    case TopicConfig::Type::kRatio:
      return ratio_of(value).has_value();
    case TopicConfig::Type::kBoolean:
    case TopicConfig::Type::kChoice:
      return is_one_of(value, config.values);
    case TopicConfig::Type::kPolicies:
      return is_cleanup_policy(value);
    case TopicConfig::Type::kReplicas:
      return is_replica_list(value);
    case TopicConfig::Type::kText:
      return true;
  }
  return false;
}

Result<void> check_one(const std::string& name, const std::string& value) {
  ASSIGN(const TopicConfig* config, known_config(name));
  if (is_valid(*config, value)) return {};
  const std::string range =
      "a number from " + std::to_string(config->min) + " to " + std::to_string(config->max);
  return Error{Code::kInvalidArgument,
               name + " must be " + std::string(config->values.empty() ? range : config->values) +
                   ", not \"" + value.substr(0, 40) + "\""};
}

}  // namespace

Result<void> check_topic_settings(const SettingMap& settings) {
  for (const auto& [name, value] : settings) TRY(check_one(name, value));
  return {};
}

Result<void> check_setting_changes(const SettingMap& set, const std::vector<std::string>& unset) {
  TRY(check_topic_settings(set));
  std::set<std::string> seen;
  for (const std::string& name : unset) {
    TRY(known_config(name));
    if (!set.contains(name) && seen.insert(name).second) continue;
    return Error{Code::kInvalidArgument, name + " is changed twice in one request"};
  }
  return {};
}

std::optional<int64_t> setting_of(const SettingMap& settings, const std::string& name) {
  auto found = settings.find(name);
  return found == settings.end() ? std::nullopt : number_of(found->second);
}

std::optional<int64_t> retention_of(const SettingMap& settings, const std::string& name) {
  const auto number = setting_of(settings, name);
  return number ? std::optional(std::clamp<int64_t>(*number, -1, kMaxRetention)) : std::nullopt;
}

bool is_compacted(const SettingMap& settings) {
  const auto found = settings.find(kCleanupPolicy);
  return found != settings.end() && found->second.find("compact") != std::string::npos;
}

CleanupPolicy cleanup_policy_of(const SettingMap& settings) {
  CleanupPolicy policy;
  policy.compacts = is_compacted(settings);
  const auto own = settings.find(kCleanupPolicy);
  policy.deletes = own == settings.end() || own->second.find("delete") != std::string::npos;
  const auto take = [&](const char* name, int64_t& value) {
    value = setting_of(settings, name).value_or(value);
  };
  take(kDeleteRetentionMs, policy.delete_retention_ms);
  take(kMinCompactionLagMs, policy.min_lag_ms);
  take(kMaxCompactionLagMs, policy.max_lag_ms);
  take(kSegmentMs, policy.segment_ms);
  if (const auto ratio = settings.find(kMinDirtyRatio); ratio != settings.end())
    policy.min_dirty_ratio = ratio_of(ratio->second).value_or(policy.min_dirty_ratio);
  return policy;
}

bool is_deleting_config(std::string_view name) {
  return name == kRetentionMs || name == kRetentionBytes || name == kCleanupPolicy ||
         name == kDeleteRetentionMs || name == kMinCompactionLagMs;
}

std::string keeping_more(const std::string& name, const std::string& a, const std::string& b) {
  if (name != kCleanupPolicy)
    return std::to_string(longer_limit(number_of(a).value_or(-1), number_of(b).value_or(-1)));
  std::string both;
  for (const std::string& policy : split_list(a)) {
    if (b.find(policy) != std::string::npos) both.append(both.empty() ? "" : ",").append(policy);
  }
  return both;
}

bool uses_log_append_time(const SettingMap& settings) {
  const auto found = settings.find(kTimestampType);
  return found != settings.end() && found->second == "LogAppendTime";
}

RecordRule record_rule_of(const SettingMap& settings, int64_t now_ms, bool is_kafka) {
  static const std::string kBefore = "message.timestamp.before.max.ms";
  static const std::string kAfter = "message.timestamp.after.max.ms";
  static const auto kDefaultAfterMs = number_of(std::string(find_topic_config(kAfter)->fallback));
  RecordRule rule{.needs_keys = is_compacted(settings)};
  if (uses_log_append_time(settings)) return rule;
  now_ms = std::max<int64_t>(now_ms, 0);
  if (const auto before = setting_of(settings, kBefore); before && *before != INT64_MAX)
    rule.earliest_ms = now_ms - *before;
  auto after = setting_of(settings, kAfter);
  if (!after && is_kafka) after = kDefaultAfterMs;
  if (after) rule.latest_ms = now_ms + std::min(*after, INT64_MAX - now_ms);
  return rule;
}

std::optional<uint32_t> max_message_bytes_of(const SettingMap& settings) {
  auto number = setting_of(settings, kMaxMessageBytes);
  if (!number || *number < 0) return std::nullopt;
  return static_cast<uint32_t>(std::min<int64_t>(*number, kMaxBatchBytes));
}

}  // namespace strandlog::broker
