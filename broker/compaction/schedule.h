// When a partition is due for compaction. Pure.
#pragma once

#include "broker/common/topic_settings.h"
#include "store/store.h"

namespace strandlog::broker {

/// A topic's settings, completed by the broker's.
struct CompactionRule {
  CleanupPolicy policy;
  int64_t retention_ms = -1;  ///< both -1 unless the policy also deletes
  int64_t retention_bytes = -1;
  uint64_t segment_bytes = 0;
  Offset deleted_below = {};      ///< by DeleteRecords, in this partition
  Offset ages_below{UINT64_MAX};  ///< later records do not expire by age

  bool has_settings_of(const CompactionRule& other) const {
    return policy == other.policy && retention_ms == other.retention_ms &&
           retention_bytes == other.retention_bytes;
  }
};

/// Below it, each key has one record.
inline Offset clean_end_of(const store::ReplicaState& log) {
  return log.prefix ? log.prefix->clean_end() : log.start.offset;
}

/// The offset from which retention.bytes and DeleteRecords keep the prefix.
Offset first_retained(const CompactionRule& rule, const store::CompactedPrefix& prefix);

/// `stable_end` is the last stable offset. `oldest_dirty_ms` is the append time of the first record
/// from clean_end_of(log) on; it counts only if there is one. `page_bytes` is
/// Replica::queue_page_bytes.
bool is_compaction_due(const CompactionRule& rule, const store::ReplicaState& log,
                       Offset stable_end, int64_t oldest_dirty_ms, int64_t now_ms,
                       uint64_t page_bytes = 0);

/// Removes the first parts, as far as they exceed retention.bytes or are deleted.
void drop_unretained(const CompactionRule& rule, store::CompactedPrefix& prefix);

/// A replica that has not copied the entries that a step replaces must start over. Steps wait for
/// it, but at most an hour, and only a minute if it makes no progress.
class CatchUpWait {
 public:
  /// `slowest` is the last entry of the slowest such replica, if there is one.
  bool must_wait(std::optional<Index> slowest, Time now);

 private:
  std::optional<Index> slowest_;
  Time began_, moved_;
};

}  // namespace strandlog::broker
