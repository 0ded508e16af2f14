// The table of topic settings; see topic_settings.h.
#include "broker/common/topic_settings.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>

#include "base/decimal.h"
#include "base/option_types.h"

namespace strandlog::broker {
namespace {

constexpr const char* kMaxMessageBytes = "max.message.bytes";

struct NumberSetting {
  const char* name;
  int64_t least, most;
};
constexpr int64_t kMost = int64_t{1} << 60;
constexpr std::array kNumbers = {
    NumberSetting{kMaxMessageBytes, 1024, kMaxBatchBytes},
    NumberSetting{kRetentionBytes, -1, kMost},
    NumberSetting{kRetentionMs, -1, kMost},
    NumberSetting{"segment.bytes", 1 << 20, 1 << 30},
    NumberSetting{kSegmentMs, 1, INT64_MAX},
    NumberSetting{kDeleteRetentionMs, 0, INT64_MAX},
    NumberSetting{kMinCompactionLagMs, 0, INT64_MAX},
    NumberSetting{kMaxCompactionLagMs, 1, INT64_MAX},
};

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
  return text == "delete" || text == "compact" || text == "compact,delete" ||
         text == "delete,compact";
}

Error unknown_setting(const std::string& name) {
  std::vector<std::string> names = {kCleanupPolicy};
  for (const NumberSetting& one : kNumbers) names.emplace_back(one.name);
  names.emplace_back(kTimestampType);
  names.emplace_back(kMinDirtyRatio);
  std::string all;
  for (const std::string& one : names) all += (all.empty() ? "" : ", ") + one;
  std::string shown = name.substr(0, 40);
  return Error{Code::kInvalidArgument, "unknown topic setting \"" + shown + "\"; valid settings: " +
                                           all + did_you_mean(shown, names)};
}

const NumberSetting* find_number(const std::string& name) {
  const auto* found = std::find_if(kNumbers.begin(), kNumbers.end(),
                                   [&](const NumberSetting& one) { return name == one.name; });
  return found == kNumbers.end() ? nullptr : found;
}

Result<void> check_one(const std::string& name, const std::string& value) {
  if (name == kCleanupPolicy) {
    if (is_cleanup_policy(value)) return {};
    return Error{
        Code::kInvalidArgument,
        name + " must be delete, compact or compact,delete, not \"" + value.substr(0, 40) + "\""};
  }
  if (name == kMinDirtyRatio) {
    if (ratio_of(value)) return {};
    return Error{Code::kInvalidArgument,
                 name + " must be a number from 0 to 1, not \"" + value.substr(0, 40) + "\""};
  }
  if (name == kTimestampType) {
    if (value == "CreateTime" || value == "LogAppendTime") return {};
    return Error{Code::kInvalidArgument, name + " must be CreateTime or LogAppendTime, not \"" +
                                             value.substr(0, 40) + "\""};
  }
  const NumberSetting* known = find_number(name);
  if (known == nullptr) return unknown_setting(name);
  auto number = number_of(value);
  if (number && *number >= known->least && *number <= known->most) return {};
  return Error{Code::kInvalidArgument,
               name + " must be a number from " + std::to_string(known->least) + " to " +
                   std::to_string(known->most) + ", not \"" + value.substr(0, 40) + "\""};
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
    if (name != kCleanupPolicy && name != kTimestampType && name != kMinDirtyRatio &&
        find_number(name) == nullptr)
      return unknown_setting(name);
    if (!set.contains(name) && seen.insert(name).second) continue;
    return Error{Code::kInvalidArgument, name + " is changed twice in one request"};
  }
  return {};
}

std::optional<int64_t> setting_of(const SettingMap& settings, const std::string& name) {
  auto found = settings.find(name);
  return found == settings.end() ? std::nullopt : number_of(found->second);
}

bool is_compacted(const SettingMap& settings) {
  const auto found = settings.find(kCleanupPolicy);
  return found != settings.end() && found->second != "delete";
}

CleanupPolicy cleanup_policy_of(const SettingMap& settings) {
  CleanupPolicy policy;
  policy.compacts = is_compacted(settings);
  policy.deletes = !policy.compacts || settings.at(kCleanupPolicy) != "compact";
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

const char* find_compaction_setting(const SettingMap& settings) {
  if (is_compacted(settings)) return "cleanup.policy=compact";
  for (const char* name :
       {kDeleteRetentionMs, kMinCompactionLagMs, kMaxCompactionLagMs, kMinDirtyRatio, kSegmentMs}) {
    if (settings.contains(name)) return name;
  }
  return nullptr;
}

bool uses_log_append_time(const SettingMap& settings) {
  const auto found = settings.find(kTimestampType);
  return found != settings.end() && found->second == "LogAppendTime";
}

std::optional<uint32_t> max_message_bytes_of(const SettingMap& settings) {
  auto number = setting_of(settings, kMaxMessageBytes);
  if (!number || *number < 0 || *number > kMaxBatchBytes) return std::nullopt;
  return static_cast<uint32_t>(*number);
}

}  // namespace strandlog::broker
