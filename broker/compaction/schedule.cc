#include "broker/compaction/schedule.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {

// Without steps, a replaced prefix stays in the log for min.compaction.lag.ms.
constexpr size_t kMaxReplacedPrefixes = 2;
constexpr uint64_t kPrefixBytesPerDelayMs = 4096;
constexpr uint64_t kMinGarbageBytes = 1u << 20;
constexpr int64_t kCatchUpStallMs = 60'000;
constexpr int64_t kMaxCatchUpWaitMs = 3'600'000;

// A pass rewrites the whole prefix. Without the delays, steady expiry would keep passes running.
bool has_expired_parts(const CompactionRule& rule, const store::CompactedPrefix& prefix,
                       Offset stable_end, int64_t now_ms) {
  const int64_t age_ms = now_ms - prefix.parts.front().appended_ms;
  if (rule.retention_ms >= 0 && age_ms - rule.retention_ms / 4 > rule.retention_ms &&
      prefix.parts.front().end <= rule.ages_below)
    return true;
  const auto delay_ms = static_cast<int64_t>(prefix.bytes() / kPrefixBytesPerDelayMs);
  // A pass would keep the log's last record.
  const bool ends_with_it = prefix.parts.back().end == stable_end &&
                            prefix.begin_of(prefix.parts.size() - 1).plus(1) == stable_end;
  return std::any_of(
      prefix.parts.begin(), prefix.parts.end() - (ends_with_it ? 1 : 0), [&](const auto& part) {
        return part.tombstones_ms != 0 &&
               now_ms - part.tombstones_ms - delay_ms >= rule.policy.delete_retention_ms;
      });
}

}  // namespace

Offset first_retained(const CompactionRule& rule, const store::CompactedPrefix& prefix) {
  // In the middle of a pass, the size includes superseded records.
  if (rule.retention_bytes < 0 || prefix.pass) return std::max(prefix.start, rule.deleted_below);
  size_t first = prefix.parts.size() - 1;
  uint64_t bytes = prefix.parts.back().bytes;
  while (first > 0 && bytes < static_cast<uint64_t>(rule.retention_bytes))
    bytes += prefix.parts[--first].bytes;
  return std::max(prefix.begin_of(first), rule.deleted_below);
}

bool is_compaction_due(const CompactionRule& rule, const store::ReplicaState& log,
                       Offset stable_end, int64_t oldest_dirty_ms, int64_t now_ms,
                       uint64_t page_bytes) {
  const CleanupPolicy& policy = rule.policy;
  uint64_t clean = 0, replaced = 0;
  if (log.prefix) {
    if (log.prefix->pass) return true;
    clean = log.prefix->bytes_below(log.prefix->clean_end());
    for (const auto& one : log.prefix->replaced) replaced += one.bytes;
  }
  const Offset clean_end = clean_end_of(log);
  const int64_t age_ms = std::max<int64_t>(now_ms - oldest_dirty_ms, 0);
  const bool is_dirty = stable_end > clean_end;
  if (is_dirty && age_ms < policy.min_lag_ms) return false;
  if (log.prefix && log.prefix->replaced.size() >= kMaxReplacedPrefixes && is_dirty &&
      age_ms - policy.min_lag_ms < policy.min_lag_ms / 2)
    return false;
  if (log.prefix && has_expired_parts(rule, *log.prefix, stable_end, now_ms)) return true;
  if (log.prefix &&
      log.prefix->bytes_below(first_retained(rule, *log.prefix)) > log.prefix->bytes() / 4)
    return true;
  if (!is_dirty) {
    // Garbage is what retention.bytes has dropped, or what an abandoned step has written.
    const uint64_t needed = clean + log.queue_entries.newest_snapshot().bytes + page_bytes;
    const bool has_garbage = log.prefix && log.next_offset == clean_end &&
                             log.bytes > needed + std::max(clean / 8, kMinGarbageBytes);
    return has_garbage || replaced > clean;
  }
  if (age_ms >= policy.max_lag_ms) return true;

  // The estimate assumes that records have come at an even rate and have an even size.
  const auto share = [](auto part, auto whole) {
    return part >= whole ? 1.0 : static_cast<double>(part) / static_cast<double>(whole);
  };
  const double dirty =
      static_cast<double>(log.bytes - std::min(log.bytes, clean + replaced)) *
      std::min(share(stable_end.value - clean_end.value, log.next_offset.value - clean_end.value),
               share(age_ms - policy.min_lag_ms,
                     policy.min_lag_ms == 0 ? 0 : log.last_append_time_ms - oldest_dirty_ms));
  // Like Kafka, it leaves alone what would still be the active segment.
  if (dirty < static_cast<double>(rule.segment_bytes) && age_ms < policy.segment_ms) return false;
  return dirty >= policy.min_dirty_ratio * (dirty + static_cast<double>(clean));
}

void drop_unretained(const CompactionRule& rule, store::CompactedPrefix& prefix) {
  const size_t first = std::min(prefix.find(first_retained(rule, prefix)), prefix.parts.size() - 1);
  if (first == 0) return;
  const auto kept = prefix.parts.begin() + static_cast<ptrdiff_t>(first);
  prefix.start = prefix.begin_of(first);
  prefix.replaced.push_back({std::ranges::max_element(prefix.parts.begin(), kept, {},
                                                      &store::CompactedPrefix::Part::index)
                                 ->index,
                             prefix.bytes_below(prefix.start)});
  prefix.parts.erase(prefix.parts.begin(), kept);
}

bool CatchUpWait::must_wait(std::optional<Index> slowest, Time now) {
  if (!slowest_) began_ = now;
  if (std::exchange(slowest_, slowest) != slowest) moved_ = now;
  return slowest && now < moved_.plus_ms(kCatchUpStallMs) &&
         now < began_.plus_ms(kMaxCatchUpWaitMs);
}

}  // namespace strandlog::broker
