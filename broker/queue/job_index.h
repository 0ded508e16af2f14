// JobIndex: one replica's index of the parked jobs of one queue, by due time and by key.
#pragma once

#include <deque>
#include <functional>
#include <unordered_map>

#include "broker/queue/delivery_state.h"
#include "broker/queue/job_page.h"
#include "store/state/state_store.h"

namespace strandlog::broker {

/// The state store has pages of jobs, in the order of their offsets, and the last job of each key.
/// Memory has the first due time of each page. Everything can be computed again from the records
/// and the Schedule, and only the Schedule says whether a job is still parked.
///
/// A leader adds jobs before its state is committed. They stay in memory until save() gets a
/// committed schedule that has them, so the rows never depend on an entry that can be truncated.
/// Each call does a bounded amount of work. After a failed read, the index starts over.
class JobIndex {
 public:
  static constexpr size_t kPageJobs = 256;
  /// Returns a number that is not 0, and that it has never returned on any broker.
  using NewId = std::function<uint64_t()>;

  JobIndex(store::StateStore& store, NewId new_id, Uid replica, std::string queue)
      : store_(store), new_id_(std::move(new_id)), head_{replica, std::move(queue)} {}

  // ---- storing: job_index_rows.cc
  /// The saved indexes, by their machines. It discards those that it cannot read. Waits for the
  /// disk.
  static std::map<std::string, JobIndexHead> find_saved(store::StateStore& store);
  /// Continues a saved index. It is not complete until load() has read it.
  void open(std::string machine, JobIndexHead head);
  /// True if it has more to read.
  bool load();
  /// Saves the jobs that `committed` has, and erases some of those that it has released. `entry`
  /// is its position in the log. True if it has more to do.
  Result<bool> save(const Schedule& committed, Index entry);
  /// Forgets all jobs, and frees its rows.
  void discard();
  Index saved_entry() const { return head_.entry; }
  /// The last save has failed, and not because the store was busy.
  bool cannot_save() const { return cannot_save_; }
  size_t unsaved_jobs() const { return unsaved_; }
  uint64_t stored_bytes() const { return machine_.empty() ? 0 : store_.size(machine_); }
  /// Why it has started over, since the last call.
  std::optional<Error> take_failure() { return std::exchange(failure_, std::nullopt); }

  // ---- adding jobs
  uint64_t new_id() const { return new_id_(); }
  /// Starts over, unless `schedule` continues the one that it has followed.
  void follow(const Schedule& schedule);
  bool is_complete(const Schedule& schedule) const {
    return !loaded_to_ && head_.schedule == schedule.id && end_ >= schedule.end;
  }
  /// The next offset whose record it needs. The log has none below `log_start`.
  std::optional<Offset> next_read(const DeliveryState& state, Offset log_start);
  /// Requires a run from next_read().
  void add(const RecordRun& run, const DeliveryState& state);
  /// Requires that it has every parked job before this one.
  void add(ScheduledJob job);
  /// The parked job of this key that is released last.
  std::optional<ScheduledJob> last_of(uint64_t key, const Schedule& schedule);

  // ---- for the leader, whose schedule may not be committed
  void lead(const Schedule& schedule);
  /// Forgets the jobs that it has not saved, if it has led.
  void step_down();
  bool leads() const { return leads_; }
  /// No parked job is due before it. Nothing if it has none.
  std::optional<DuePosition> first_due() const;
  /// The parked jobs of the first page that has some which are due at the time of the sweep. Empty
  /// if it has to search further, and nothing if the sweep has found all.
  std::optional<std::vector<ScheduledJob>> next_due(const Schedule& schedule, int64_t wall_ms);
  /// Call it when jobs in this range are no longer parked.
  void update(Offset begin, Offset end, const Schedule& schedule, int64_t wall_ms);
  /// Brings due_jobs() closer to `wall_ms`.
  void count_due(const Schedule& schedule, int64_t wall_ms);
  /// When count_due() has work.
  std::optional<int64_t> next_count_ms() const;
  /// Without those that are behind their keys.
  uint64_t due_jobs() const { return due_jobs_; }
  /// The same without leading. It reads only a few pages, and takes the others to be like those.
  uint64_t estimate_due(const Schedule& schedule, int64_t wall_ms);
  /// It includes released jobs that it has not erased yet.
  uint64_t jobs() const { return jobs_; }
  /// Whether a parked job that `counts` is due later. True after a failed read.
  bool has_job_after(int64_t wall_ms, const Schedule& schedule,
                     const std::function<bool(const ScheduledJob&)>& counts);
  /// Visits the parked jobs from `from` on, until `visit` returns false or it has read so many
  /// pages. Returns the offset of the first job that `visit` has not accepted, or a lower one.
  Offset scan(Offset from, size_t pages, const Schedule& schedule,
              const std::function<bool(const ScheduledJob&)>& visit);

 private:
  using Jobs = std::vector<ScheduledJob>;
  struct Page {
    Offset last;
    DuePosition first_due;
    DuePosition half_due;  ///< once this is released, the page is worth writing again
    int64_t last_due_ms = 0;
    uint32_t count = 0;
    uint32_t due_jobs = 0;
    /// Its entries in `next_` and `uncounted_`.
    std::optional<DuePosition> next, uncounted;
    Jobs unsaved;  ///< all of its jobs, if its row lacks one
  };
  /// A page keeps the offset of its first job as its key when that job has been erased.
  using Pages = std::map<Offset, Page>;

  Pages::iterator page_from(Offset offset);
  /// Empty after a failure, which has removed all pages. Valid until the next call.
  const Jobs& read(Pages::const_iterator page);
  std::optional<ScheduledJob> read_last_of(uint64_t key);
  void summarize(Page& page, const Jobs& jobs);
  void set_bounds(Page& page, std::optional<DuePosition> next, std::optional<DuePosition> uncounted,
                  uint32_t due_jobs);
  void examine(Pages::iterator page, const Schedule& schedule, int64_t wall_ms);
  /// Requires the jobs that the page has now. It erases an empty page.
  void replace(Pages::iterator page, Jobs jobs);
  void fail(const Error& error);
  Result<void> write(store::StateBatch& batch, const JobIndexHead& head);
  Result<bool> save_new_jobs(const Schedule& committed, JobIndexHead head);
  Result<bool> erase_released(const Schedule& committed, const JobIndexHead& head);

  store::StateStore& store_;
  const NewId new_id_;
  JobIndexHead head_;    ///< as saved
  std::string machine_;  ///< empty until it has rows
  std::optional<std::string> loaded_to_;
  Offset end_;  ///< it has every parked job below it
  Pages pages_;
  uint64_t jobs_ = 0;
  size_t unsaved_ = 0;                                       ///< the jobs from `head_.end` on
  std::unordered_map<uint64_t, ScheduledJob> unsaved_keys_;  // order never escapes
  std::deque<std::pair<Offset, Jobs>> recent_;               ///< the pages that it has read last
  Offset erased_to_;                                         ///< in the current pass over the pages
  std::optional<Error> failure_;
  bool cannot_save_ = false;

  bool leads_ = false;
  /// For each page, a lower bound of its parked jobs, and of those that are not in `due_jobs_`.
  std::set<DuePosition> next_, uncounted_;
  std::optional<int64_t> sweep_ms_;
  std::set<Offset> swept_pages_;  ///< those that may have a job which is due then
  uint64_t due_jobs_ = 0;
};

}  // namespace strandlog::broker
