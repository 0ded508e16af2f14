// ParkedSpans: how feature levels 15 to 21 stored scheduled jobs. A Schedule takes over their jobs,
// and they only get shorter. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "broker/queue/queued_record.h"

namespace strandlog::broker {

/// Its jobs are the records in [begin, end) whose not-before time is at least `first_ms`. So it
/// needs no list of the other records in that range, however scattered they are.
struct ParkedSpan {
  Offset begin, end;
  uint64_t count = 0;  ///< an estimate after records were deleted. In a change, 0 removes the span
  int64_t first_ms = 0, last_ms = 0;
  bool is_keyless = false;      ///< records with a key are not its jobs
  bool precedes_keyed = false;  ///< only stored
  bool operator==(const ParkedSpan&) const = default;
};

class ParkedSpans {
 public:
  /// When the record is due, if it is the job of a span or may be one.
  std::optional<int64_t> due_ms_of(const QueuedRecord& record) const;
  /// The first offset from `from` on that is in a span.
  std::optional<Offset> next_offset(Offset from) const;

  /// Returns the number of jobs that it has removed, which is an estimate inside a span.
  uint64_t drop_below(Offset start);

  const std::map<Offset, ParkedSpan>& all() const { return spans_; }
  int64_t released_ms() const { return released_ms_; }

  // ---- storing
  void apply(int64_t released_ms, const std::vector<ParkedSpan>& changes);
  bool has_changes() const { return !changed_.empty(); }
  std::vector<ParkedSpan> changes() const;
  void forget_changes() { changed_.clear(); }

 private:
  void put(const ParkedSpan& span);
  ParkedSpan take(Offset begin);

  std::map<Offset, ParkedSpan> spans_;  ///< by their beginnings
  int64_t released_ms_ = 0;             ///< only stored
  std::set<Offset> changed_;
};

}  // namespace strandlog::broker
