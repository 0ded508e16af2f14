#include "broker/state/retention_check.h"

#include <algorithm>

#include "broker/catalog/link_rows.h"

namespace strandlog::broker {

RetentionCheck RetentionCheck::of(const TopicId& topic, const SettingMap& settings,
                                  const DynamicConfigs& configs, const LinkTables& links,
                                  const BrokerConfig& config, int64_t now_ms) {
  const SettingMap all = configs.with_defaults(settings, config.id);
  const CleanupPolicy policy = cleanup_policy_of(all);
  const StateTables& tables = configs.tables();
  const bool is_copy =
      settings.contains(kLinkId) && std::ranges::any_of(links.rows, [&](const auto& one) {
        return one.second.is_copying() && one.second.id == settings.at(kLinkId);
      });
  if (is_copy) return {};
  const uint64_t segment_bytes = std::min<uint64_t>(
      config.store.segment_bytes,
      static_cast<uint64_t>(setting_of(all, "segment.bytes").value_or(INT64_MAX)));
  if (!policy.deletes) return {.policy = policy, .segment_bytes = segment_bytes};
  const auto& restored = tables.restored.at(StateTables::restored_row_of(topic)).topics;
  const bool is_paused =
      restored.contains(topic) && restored.at(topic).expiry_paused_until_ms > now_ms;
  return {is_paused ? -1 : retention_of(all, kRetentionMs).value_or(config.lifetimes.retention_ms),
          retention_of(all, kRetentionBytes).value_or(config.lifetimes.retention_bytes), policy,
          segment_bytes,
          restored.contains(topic) ||
              std::ranges::any_of(tables.subscriptions,
                                  [&](const auto& queue) { return queue.second.contains(topic); })};
}

bool RetentionCheck::was_exceeded(const wire::ReplicaSurvey& log) const {
  constexpr uint64_t kSmallestSegmentBytes = 256u << 10;
  if (log.oldest_ms == 0) return false;
  if (policy.compacts) return lacks_compaction(log);
  const auto limit = static_cast<uint64_t>(bytes);
  if (bytes >= 0 && log.checked_bytes > limit + std::max(limit / 2, kSmallestSegmentBytes))
    return true;
  // Producers would have to write twice the limit between two runs of retention.
  if (bytes >= 0 && log.bytes / 4 > limit + kSmallestSegmentBytes) return true;
  if (ms < 0 || may_keep_old_records) return false;
  const int64_t expired_before_ms = log.checked_ms - ms;
  return log.newest_ms < expired_before_ms ||
         (log.oldest_ms < expired_before_ms &&
          expired_before_ms - log.oldest_ms > policy.segment_ms);
}

// A compacted log also has its replaced prefix, and the dirty records that make the next pass due.
bool RetentionCheck::lacks_compaction(const wire::ReplicaSurvey& log) const {
  if (log.oldest_ms == 0 || !policy.compacts) return false;
  const int64_t age_ms = log.checked_ms - log.oldest_ms;
  if (log.compacted_bytes == 0 && age_ms > policy.min_lag_ms &&
      age_ms - policy.min_lag_ms > policy.segment_ms)
    return true;
  const uint64_t expected = 2 * (log.compacted_bytes + segment_bytes);
  if (policy.min_lag_ms > 0 || log.checked_bytes <= expected) return false;
  const auto dirty = static_cast<double>(log.checked_bytes - expected);
  return dirty >= policy.min_dirty_ratio * (dirty + static_cast<double>(log.compacted_bytes));
}

std::string RetentionCheck::deleting_config(const wire::ReplicaSurvey& log, int64_t now_ms) const {
  if (bytes >= 0 && log.bytes > static_cast<uint64_t>(bytes))
    return kRetentionBytes + ("=" + std::to_string(bytes));
  if (ms >= 0 && log.oldest_ms != 0 && log.oldest_ms < now_ms - ms)
    return kRetentionMs + ("=" + std::to_string(ms));
  return {};
}

}  // namespace strandlog::broker
