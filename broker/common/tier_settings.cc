#include "broker/common/tier_settings.h"

namespace strandlog::broker {
namespace {

constexpr int64_t kLikeRetention = -2;

bool has_value(const SettingMap& settings, const std::string& name, const char* value) {
  const auto found = settings.find(name);
  return found != settings.end() && found->second == value;
}

Result<void> check_local_retention(const SettingMap& settings, const std::string& name,
                                   int64_t fallback) {
  const int64_t total = setting_of(settings, name).value_or(fallback);
  const int64_t local = setting_of(settings, "local." + name).value_or(kLikeRetention);
  if (local == kLikeRetention || local == total) return {};
  if (total >= 0 && (local < 0 || local > total))
    return Error{Code::kInvalidArgument, "local." + name + " cannot exceed " + name +
                                             ", which is " + std::to_string(total)};
  if (TierSettings::of(settings).copies) return {};
  return Error{Code::kInvalidArgument, "with remote.log.copy.disable=true, local." + name +
                                           " must be -2 or equal to " + name};
}

}  // namespace

bool is_tiered(const SettingMap& settings) {
  static const std::string kName = "remote.storage.enable";
  return has_value(settings, kName, "true");
}

bool is_tier_config(const std::string& name) {
  return name.starts_with("remote.") || name.starts_with("local.");
}

TierSettings TierSettings::of(const SettingMap& settings) {
  TierSettings tier{is_tiered(settings)};
  tier.copies = tier.is_enabled && !has_value(settings, "remote.log.copy.disable", "true");
  tier.deletes_on_disable = has_value(settings, "remote.log.delete.on.disable", "true");
  if (!tier.copies) return tier;
  tier.local_ms = retention_of(settings, "local.retention.ms").value_or(-1);
  tier.local_bytes = retention_of(settings, "local.retention.bytes").value_or(-1);
  return tier;
}

Result<void> check_tier_change(const SettingMap& before, const SettingMap& after,
                               const BrokerConfig& config) {
  if (!is_tiered(after)) {
    if (!is_tiered(before) || TierSettings::of(after).deletes_on_disable) return {};
    return Error{
        Code::kInvalidArgument,
        "turning remote.storage.enable off deletes the records that are only in the archive: "
        "confirm that with remote.log.delete.on.disable=true, or set remote.log.copy.disable=true "
        "instead"};
  }
  if (!is_tiered(before) && config.archive.url.empty())
    return Error{Code::kInvalidArgument,
                 "remote.storage.enable=true needs archive.url on all brokers"};
  if (is_compacted(after) || has_value(after, "archive.enable", "false"))
    return Error{
        Code::kInvalidArgument,
        "remote.storage.enable=true cannot be combined with compaction or archive.enable=false"};
  TRY(check_local_retention(after, kRetentionMs, config.lifetimes.retention_ms));
  return check_local_retention(after, kRetentionBytes, config.lifetimes.retention_bytes);
}

}  // namespace strandlog::broker
