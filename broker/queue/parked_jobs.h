// ParkedJobs: parks a window's jobs in the schedule, and releases them when they are due. Pure,
// apart from its JobIndex.
#pragma once

#include "broker/queue/job_index.h"
#include "broker/queue/queued_record.h"
#include "broker/queue/window_basis.h"

namespace strandlog::broker {

/// A link's copy has no index: it neither parks nor releases jobs, and does not read past a stored
/// schedule.
class ParkedJobs {
 public:
  using Take = std::function<void(const ScheduledJob&)>;
  enum class Parking : uint8_t {
    kPassed,  ///< the schedule does not have the job
    kParked,
    kUndecided  ///< it must wait for the index
  };

  explicit ParkedJobs(WindowBasis& basis) : basis_(basis) {}

  /// It takes over the jobs of stored spans.
  void use_index(JobIndex& index, Offset cursor);
  bool has_index() const { return index_ != nullptr; }
  bool has_complete_index() const { return has_index() && index_->is_complete(schedule()); }
  bool has_jobs() const { return !schedule().is_empty() || !basis_.state.active_spans().empty(); }
  /// Call it when the rule has changed.
  void follow_order();
  /// The log is compacted up to there.
  void follow_compaction(Offset end);

  bool may_read_past() const;
  /// For each record that the cursor passes.
  Parking park(const QueuedRecord& record);
  bool may_have_due_jobs() const;
  /// Passes due jobs to `take` while `has_room`. True if it has more to do at once.
  bool release_due(const std::function<bool()>& has_room, const Take& take);
  /// When it has work. Releasing counts only if the window `has_room`.
  std::optional<int64_t> next_work_ms(bool has_room) const;

  /// Requires a complete index, which a failed read ends.
  std::optional<ScheduledJob> find(Offset offset);
  /// Takes the job out before its time, and passes it to `take`. In an ordered schedule, all jobs
  /// of its key go with it, in their order. That can need many calls with the same `from`, which
  /// begins at 0. True once they are out.
  bool withdraw(const ScheduledJob& job, Offset& from, const Take& take);
  /// Returns the number of jobs that it has ended.
  uint64_t drop_below(Offset start);
  void purge();

  /// Due jobs that are still parked.
  uint64_t overdue_jobs() const { return has_complete_index() ? index_->due_jobs() : 0; }
  /// True if it cannot tell.
  bool has_job_after(int64_t wall_ms) const;
  void list(Offset from, std::optional<wire::ListedJobs::State> state, size_t limit,
            std::vector<wire::ListedJobs>& all) const;
  std::optional<std::string> find_broken_invariant(Offset cursor) const;

 private:
  const Schedule& schedule() const { return basis_.state.schedule; }
  int64_t due_until_ms() const { return basis_.time.due_until_ms(); }
  bool is_withdrawn(Offset offset) const { return basis_.state.withdrawn.find(offset).has_value(); }
  bool orders_keys() const;
  Schedule& edit();
  /// Every replica builds its index again.
  void renew();
  void begin_schedule(Offset offset);
  void set_begin(Offset begin);
  void mark_withdrawn(Offset offset);
  void sweep(const std::function<bool()>& has_room, const Take& take);

  WindowBasis& basis_;
  JobIndex* index_ = nullptr;
  bool has_stale_begin_ = false;        ///< the schedule's first job may have been released
  std::optional<Time> reorder_behind_;  ///< see Schedule::has_lost_jobs
};

}  // namespace strandlog::broker
