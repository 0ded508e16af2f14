// The table of topic settings; see topic_settings.h.
#include "broker/common/topic_settings.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/decimal.h"
#include "base/option_types.h"

namespace strandlog::broker {
namespace {

constexpr const char* kCleanupPolicy = "cleanup.policy";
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
};

std::optional<int64_t> number_of(const std::string& text) {
  if (text.size() > 20) return std::nullopt;  // more digits than a number has
  return parse_decimal<int64_t>(text);
}

Error unknown_setting(const std::string& name) {
  std::vector<std::string> names = {kCleanupPolicy};
  for (const NumberSetting& one : kNumbers) names.emplace_back(one.name);
  names.emplace_back(kTimestampType);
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
    if (value == "delete") return {};
    return Error{Code::kInvalidArgument, "cleanup.policy supports only delete"};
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
    if (name != kCleanupPolicy && name != kTimestampType && find_number(name) == nullptr)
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
