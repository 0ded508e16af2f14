// ParkedSpans: the scheduled jobs that take no memory until they are due, below feature
// level 22. From there on, a Schedule takes over their jobs, and they only get shorter. Pure.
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
  bool is_keyless = false;  ///< records with a key are not its jobs
  /// A late job that no span has may lie between its begin and the next span's. It has a key,
  /// unless it is from below feature level 15.
  bool precedes_keyed = false;
  bool operator==(const ParkedSpan&) const = default;
};

/// Invariant: from the first span on, a job that is in no span has a time of at most released_ms(),
/// or is announced by `precedes_keyed`. Two spans that are due later can therefore be joined.
class ParkedSpans {
 public:
  static constexpr size_t kMaxSpans = 4096;
  /// A span is read this long before its first job is due, and releases the jobs of twice as long.
  static constexpr int64_t kLeadMs = 1000;

  /// `wall_ms` is 0 while the time is unconfirmed.
  void set_time(int64_t wall_ms);
  /// When set_time() next makes a span due.
  std::optional<int64_t> next_time_ms() const;
  bool is_late(const QueuedRecord& record) const { return record.not_before_ms > horizon_ms(); }

  // ---- Each job that the queue reads for the first time goes to one of these, in order.
  /// Requires is_late().
  void park(const QueuedRecord& record, bool is_keyless);
  void pass(const QueuedRecord& record);

  /// For adjacent jobs that were first read below feature level 15. It parks those that are late,
  /// in a span that joins no neighbor, or parks none and returns false.
  bool park_apart(std::span<const QueuedRecord> records);

  /// When the record is due, if it is the job of a span or may be one.
  std::optional<int64_t> due_ms_of(const QueuedRecord& record) const;
  /// The first offset from `from` on that is in a span.
  std::optional<Offset> next_offset(Offset from) const;

  /// The first span from `from` on that must be read.
  std::optional<Offset> next_due(Offset from) const;
  /// Takes at most `limit` due jobs out of the span that begins where the run does.
  std::vector<QueuedRecord> release(const RecordRun& run, size_t limit);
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
  int64_t horizon_ms() const;
  void put(const ParkedSpan& span);
  ParkedSpan take(Offset begin);
  void mark_span_before(Offset offset);
  bool may_join(const ParkedSpan& first, const ParkedSpan& second) const;
  /// Joins it to the one before if both are short, and keeps the number of spans in its limit.
  void insert(const ParkedSpan& span);
  void join_shortest_pair(Offset newest);

  std::map<Offset, ParkedSpan> spans_;  ///< by their beginnings
  int64_t released_ms_ = 0;
  int64_t wall_ms_ = 0;
  std::set<std::pair<int64_t, Offset>> waiting_;
  std::set<Offset> due_;
  std::set<Offset> changed_;
};

}  // namespace strandlog::broker
