// TimeIndex: the highest timestamp and the number of records in each stretch of each local log.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "broker/common/sweep.h"
#include "broker/common/turn.h"
#include "broker/replication/entry_runs.h"
#include "broker/replication/replicas.h"
#include "store/state/state_store.h"
#include "store/store.h"

namespace strandlog::broker {

/// Lets a lookup by record time skip stretches without reading them. The index has no format in the
/// log: it is computed from committed entries while they are in memory, and kept in the state
/// store. It may have gaps, for example after a replica was rebuilt. A lookup reads a gap and add()
/// fills it. Committed records never change, so a stretch never becomes wrong.
class TimeIndex {
 public:
  /// A stretch is complete at this size.
  static constexpr uint64_t kStretchBytes = 4u << 20;

  struct Stretch {
    Offset end;
    int64_t max_timestamp_ms = INT64_MIN;
    uint64_t bytes = 0;
    std::optional<uint64_t> records = 0;  ///< nothing: an older version has saved it
    /// The most by which a timestamp is after its append time. Nothing: as above.
    std::optional<int64_t> lead_ms = INT64_MIN;
  };

  /// Loads the index. Waits for the disk.
  TimeIndex(const Turn& turn, store::Store& store, store::StateStore& state_store,
            Replicas& replicas)
      : turn_(turn), store_(store), state_store_(state_store), replicas_(replicas) {
    load();
  }

  /// The replica's commit index has moved.
  void advanced(Uid uid) { grown_.push_back(uid); }
  /// Indexes new entries, drops stretches of deleted records, and saves the changes.
  void tick();
  /// Version 0.5.0 cannot read a row with a lead, so that waits for feature level 24.
  void save_leads_if(std::function<bool()> may_save) { may_save_leads_ = std::move(may_save); }
  /// Indexes a committed entry, unless a stretch has it already.
  void add(const GroupId& group, const EntryView& entry) { add(group, logs_[group], entry); }
  /// The stretch that holds `offset`, with its first offset.
  std::optional<std::pair<Offset, Stretch>> find(const GroupId& group, Offset offset) const;
  /// The first offset of the next stretch after `offset`; the highest offset if there is none.
  Offset next_after(const GroupId& group, Offset offset) const;

 private:
  struct Log {
    std::map<Offset, Stretch> stretches;  ///< by first offset; they do not overlap
    Index followed_to;
    std::optional<Offset> last_unsaved;  ///< a stretch that `unsaved_` has
  };

  void load();
  void follow(const Replica& replica);
  void add(const GroupId& group, Log& log, const EntryView& entry);
  void prune(const GroupId& group);
  void save();

  const Turn& turn_;
  store::Store& store_;
  store::StateStore& state_store_;
  Replicas& replicas_;
  std::map<GroupId, Log> logs_;
  std::vector<Uid> grown_;  ///< since the last tick, with repeats
  std::set<std::pair<GroupId, Offset>> unsaved_;
  std::function<bool()> may_save_leads_;
  Time next_save_;
  Sweep<GroupId> pruning_;
};

}  // namespace strandlog::broker
