// DeadJobs: the offsets of the jobs that a redrive can return. Pure.
#pragma once

#include <deque>
#include <vector>

#include "wire/queue/messages.h"

namespace strandlog::broker {

class DeadJobs {
 public:
  struct Change {
    wire::JobRange range;
    bool is_dead = true;
    bool operator==(const Change&) const = default;
  };

  void add(wire::JobRange range);
  /// Returns the parts of the range that were dead.
  std::vector<wire::JobRange> remove(wire::JobRange range);
  void apply(const Change& change);

  /// The first `limit` parts of the range that are dead.
  std::vector<wire::JobRange> within(wire::JobRange range, size_t limit = SIZE_MAX) const;
  /// Ascending. No two touch.
  const std::deque<wire::JobRange>& ranges() const { return ranges_; }
  uint64_t count() const { return count_; }

  const std::vector<Change>& changes() const { return changes_; }
  void forget_changes() { changes_.clear(); }

 private:
  std::deque<wire::JobRange> ranges_;  // jobs mostly die near the end, and expire at the front
  uint64_t count_ = 0;
  std::vector<Change> changes_;
};

inline uint64_t length_of(const wire::JobRange& range) {
  return range.end.value - range.begin.value;
}

}  // namespace strandlog::broker
