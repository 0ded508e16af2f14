// UnloadedJobs: unfinished offsets whose records the leader must read again to deliver them. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "base/env.h"
#include "base/ids.h"

namespace strandlog::broker {

/// It is an index of the stored state, and is not stored itself.
class UnloadedJobs {
 public:
  struct Range {
    Offset begin, end;
    Time due = {};
    int64_t retry_at_ms = 0;  ///< as stored. Neighbors with the same are joined
    bool is_urgent = false;   ///< locked or dying, so it is read even if no worker asks
    bool has_turns = false;   ///< an ordered queue knows their keys, whose other jobs wait
  };

  /// Requires that no other range overlaps it.
  void add(Range range);
  /// Requires a range that begins there.
  Range take(Offset begin);
  void set_time(Time now);
  Time next_deadline() const {
    return waiting_.empty() ? Time{INT64_MAX} : waiting_.begin()->first;
  }

  /// The beginnings of the ranges of each kind.
  const std::set<Offset>& urgent() const { return urgent_; }
  const std::set<Offset>& due() const { return due_; }
  const std::set<Offset>& without_turns() const { return without_turns_; }
  const std::set<Offset>& due_with_turns() const { return due_with_turns_; }
  const std::map<Offset, Range>& all() const { return ranges_; }
  bool overlaps(Offset begin, Offset end) const;
  /// The offsets that are not due.
  uint64_t delayed() const { return delayed_; }

 private:
  void make_due(const Range& range);

  Time now_;
  std::map<Offset, Range> ranges_;  ///< by their beginnings
  std::set<std::pair<Time, Offset>> waiting_;
  std::set<Offset> due_, urgent_, without_turns_, due_with_turns_;
  uint64_t delayed_ = 0;
};

}  // namespace strandlog::broker
