#include "broker/compaction/schedule.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {

// With min.compaction.lag.ms, a replaced prefix stays in the log for that long.
constexpr size_t kMaxReplacedPrefixes = 2;
constexpr uint64_t kPrefixBytesPerDelayMs = 4096;
constexpr int64_t kCatchUpStallMs = 60'000;
constexpr int64_t kMaxCatchUpWaitMs = 3'600'000;

// A pass rewrites the whole prefix. Without the delays, steady expiry would keep passes running.
bool has_expired_parts(const CompactionRule& rule, const store::CompactedPrefix& prefix,
                       int64_t now_ms) {
  const int64_t age_ms = now_ms - prefix.parts.front().appended_ms;
  if (rule.retention_ms >= 0 && age_ms - rule.retention_ms / 4 > rule.retention_ms) return true;
  const auto delay_ms = static_cast<int64_t>(prefix.bytes() / kPrefixBytesPerDelayMs);
  return std::any_of(prefix.parts.begin(), prefix.parts.end(), [&](const auto& part) {
    return part.tombstones_ms != 0 &&
           now_ms - part.tombstones_ms - delay_ms >= rule.policy.delete_retention_ms;
  });
}

uint64_t bytes_below(const store::CompactedPrefix& prefix, Offset offset) {
  uint64_t bytes = 0;
  for (size_t i = prefix.find(offset); i > 0; --i) bytes += prefix.parts[i - 1].bytes;
  return bytes;
}

}  // namespace

Offset first_retained(const CompactionRule& rule, const store::CompactedPrefix& prefix) {
  if (rule.retention_bytes < 0) return std::max(prefix.start, rule.deleted_below);
  size_t first = prefix.parts.size() - 1;
  uint64_t bytes = prefix.parts.back().bytes;
  while (first > 0 && bytes < static_cast<uint64_t>(rule.retention_bytes))
    bytes += prefix.parts[--first].bytes;
  return std::max(prefix.begin_of(first), rule.deleted_below);
}

bool is_compaction_due(const CompactionRule& rule, const store::ReplicaState& log,
                       Offset stable_end, int64_t oldest_dirty_ms, int64_t now_ms) {
  const CleanupPolicy& policy = rule.policy;
  uint64_t clean = 0, replaced = 0;
  if (log.prefix) {
    clean = log.prefix->bytes();
    for (const auto& one : log.prefix->replaced) replaced += one.bytes;
  }
  const int64_t age_ms = std::max<int64_t>(now_ms - oldest_dirty_ms, 0);
  const bool is_dirty = stable_end > log.start.offset;
  if (is_dirty && age_ms < policy.min_lag_ms) return false;
  if (log.prefix && log.prefix->replaced.size() >= kMaxReplacedPrefixes && is_dirty &&
      age_ms - policy.min_lag_ms < policy.min_lag_ms / 2)
    return false;
  if (log.prefix && has_expired_parts(rule, *log.prefix, now_ms)) return true;
  if (log.prefix && bytes_below(*log.prefix, first_retained(rule, *log.prefix)) > clean / 4)
    return true;
  if (!is_dirty) return replaced > clean;  // the last pass copied more than retention.bytes kept
  if (age_ms >= policy.max_lag_ms) return true;

  // The estimate assumes that records have come at an even rate and have an even size.
  const auto share = [](auto part, auto whole) {
    return part >= whole ? 1.0 : static_cast<double>(part) / static_cast<double>(whole);
  };
  const double dirty =
      static_cast<double>(log.bytes - std::min(log.bytes, clean + replaced)) *
      std::min(share(stable_end.value - log.start.offset.value,
                     log.next_offset.value - log.start.offset.value),
               share(age_ms - policy.min_lag_ms,
                     policy.min_lag_ms == 0 ? 0 : log.last_append_time_ms - oldest_dirty_ms));
  // Like Kafka, it leaves alone what would still be the active segment.
  if (dirty < static_cast<double>(rule.segment_bytes) && age_ms < policy.segment_ms) return false;
  return dirty >= policy.min_dirty_ratio * (dirty + static_cast<double>(clean));
}

store::SharedPrefix make_prefix(const CompactionRule& rule, store::CompactedPrefix prefix,
                                const store::SharedPrefix& old_prefix, Index new_start) {
  if (prefix.parts.empty()) return {};
  if (old_prefix) {
    prefix.replaced = old_prefix->replaced;
    prefix.replaced.push_back({old_prefix->parts.back().index, old_prefix->bytes()});
    std::erase_if(prefix.replaced, [&](const auto& one) { return one.last <= new_start; });
  }
  const size_t first = std::min(prefix.find(first_retained(rule, prefix)), prefix.parts.size() - 1);
  if (first > 0) {
    prefix.start = prefix.begin_of(first);
    prefix.replaced.push_back({prefix.parts[first - 1].index, bytes_below(prefix, prefix.start)});
    prefix.parts.erase(prefix.parts.begin(), prefix.parts.begin() + static_cast<ptrdiff_t>(first));
  }
  return std::make_shared<const store::CompactedPrefix>(std::move(prefix));
}

bool CatchUpWait::must_wait(std::optional<Index> slowest, Time now) {
  if (!slowest_) began_ = now;
  if (std::exchange(slowest_, slowest) != slowest) moved_ = now;
  return slowest && now < moved_.plus_ms(kCatchUpStallMs) &&
         now < began_.plus_ms(kMaxCatchUpWaitMs);
}

}  // namespace strandlog::broker
