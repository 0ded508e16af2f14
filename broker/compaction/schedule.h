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
  Offset deleted_below = {};  ///< by DeleteRecords, in this partition
};

/// The offset from which retention.bytes and DeleteRecords keep the prefix.
Offset first_retained(const CompactionRule& rule, const store::CompactedPrefix& prefix);

/// `stable_end` is the last stable offset. `oldest_dirty_ms` is the append time of the first record
/// above the compacted prefix; it counts only if there is one.
bool is_compaction_due(const CompactionRule& rule, const store::ReplicaState& log,
                       Offset stable_end, int64_t oldest_dirty_ms, int64_t now_ms);

/// The prefix that the new parts make. It leaves out the first parts that exceed retention.bytes,
/// and is null without parts.
store::SharedPrefix make_prefix(const CompactionRule& rule, store::CompactedPrefix prefix,
                                const store::SharedPrefix& old_prefix, Index new_start);

/// A pass moves the log start, so a replica that is still copying the log must start over. Passes
/// wait for it, but at most an hour, and only a minute if it makes no progress.
class CatchUpWait {
 public:
  /// `slowest` is the last entry of the slowest such replica, if there is one.
  bool must_wait(std::optional<Index> slowest, Time now);

 private:
  std::optional<Index> slowest_;
  Time began_, moved_;
};

}  // namespace strandlog::broker
