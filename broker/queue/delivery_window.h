// DeliveryWindow: a leader's view of the unfinished records of one queue in one partition.
// Pure, apart from its JobIndex and its PageCache.
#pragma once

#include "broker/queue/job_locks.h"
#include "broker/queue/key_order.h"
#include "broker/queue/parked_jobs.h"
#include "broker/queue/priority_shares.h"

namespace strandlog::broker {

/// Below cursor(), every offset is done, has a slot, is in a page, is parked, or is inherited. Only
/// jobs with a slot can be delivered. So memory depends neither on the backlog nor on the jobs that
/// are not due. A new leader starts with the stored state and no slots.
///
/// It moves jobs between its parts, each of which keeps its own indexes. Changes take effect at
/// once. The caller must commit them before it tells a client of anything.
class DeliveryWindow {
 public:
  using Member = QueueMemberHash;
  /// Where the window wants records from.
  struct Read {
    enum class For : uint8_t { kInherited, kPaged, kKey, kCursor };
    For purpose = For::kCursor;
    Offset from;
    uint8_t priority = wire::kDefaultPriority;  ///< with kPaged
  };
  /// The offset of the record that this one replaces. After an error, the window stops before it.
  using FindReplaced = std::function<Result<std::optional<Offset>>(const QueuedRecord&)>;

  /// An earlier leader may have delivered the jobs below `inherited_end`.
  DeliveryWindow(DeliveryState state, QueueRule rule, const QueueTime& time,
                 Offset inherited_end = {});
  DeliveryWindow(const DeliveryWindow&) = delete;
  DeliveryWindow& operator=(const DeliveryWindow&) = delete;
  ~DeliveryWindow() = default;

  const QueueRule& rule() const { return basis_.rule; }
  const DeliveryState& state() const { return basis_.state; }
  /// For storing it.
  DeliveryState& stored_state() { return basis_.state; }
  const JobSlots& slots() const { return slots_; }
  const JobLocks& locks() const { return locks_; }
  KeyOrder& key_order() { return order_; }
  const KeyOrder& key_order() const { return order_; }
  const ParkedJobs& parked() const { return parked_; }

  /// If the order, the priorities or the isolation change, it calls rewind().
  void set_rule(QueueRule rule);
  void set_limits(const WindowLimits& limits);
  /// Forgets all that is not in state(), as a new leader would.
  void rewind();
  /// Ends the locks and delays whose time has come. The other calls use this time too.
  void set_time(const QueueTime& time);
  Time next_deadline() const;
  /// Without it, the window is that of a link's copy, and reads only as far as it must.
  void use_index(JobIndex& index) { parked_.use_index(index, cursor_); }
  void follow_compaction(Offset end) { parked_.follow_compaction(end); }
  /// Describes the first one that does not hold. It reads all pages.
  std::optional<std::string> find_broken_invariant() const;

  // ---- reading the log: delivery_window_reads.cc
  Offset cursor() const { return cursor_; }
  /// Nothing if it has enough, or wants no offset from `begin` on. The cursor stays below `end`.
  std::optional<Read> next_read(Offset begin, Offset end) const;
  /// For kInherited and kPaged: where the next read of that kind would begin.
  std::optional<Offset> following(const Read& read) const;
  /// Requires the result of next_read(), and a run from there. Returns how many records it has
  /// looked at.
  size_t feed(const Read& read, const RecordRun& run, const FindReplaced& find_replaced = {});
  /// Whether records in this range may be read or delivered again.
  bool needs(Offset begin, Offset end) const;
  /// It reads to the end of the log, however many jobs are available.
  bool reads_ahead() const;
  /// A limit or a growth keeps it from records below `end` although it has nothing to deliver.
  bool is_stalled(Offset end) const;
  /// The records in this range are in memory.
  void mark_read(Offset begin, Offset end);
  /// Requires an available job that was parked.
  void mark_unread(Offset offset);

  // ---- jobs without a slot: delivery_window_pages.cc
  /// Gives slots to jobs that are due, and revises pages. True if it has more to do at once.
  bool work_on_pages();
  /// The log now begins at `start`. Returns the number of unfinished offsets that it has ended.
  uint64_t drop_below(Offset start);

  // ---- workers: delivery_window.cc
  bool may_lock() const { return slots_.has_available() && has_free_lock(); }
  bool may_lock_suspect() const { return !slots_.suspects().empty() && has_free_lock(); }
  /// No job can be locked while it is held.
  void hold(bool is_held) { is_held_ = is_held; }
  bool is_held() const { return is_held_; }
  /// The priorities that have a job which is available, or will be after a read from `begin` on.
  PriorityShares::HasJobs priorities_with_jobs(Offset begin) const;
  PriorityShares& shares() { return shares_; }
  /// For a queue that counts deliveries: its worker has vanished, and the next delivery is the
  /// last.
  bool must_go_alone(const JobSlot& slot) const;
  /// It is one abandoned delivery short of a suspect.
  bool is_doubtful(const JobSlot& slot) const;
  /// How long a worker may be kept from other jobs for this suspect. It doubles with each crash.
  int64_t isolation_ms(Offset offset) const;
  /// Its worker gets other jobs too, so the locked suspect is not blamed if that worker vanishes.
  void end_isolation(Offset offset) { locks_.end_isolation(offset); }
  /// Requires an available record or a suspect. Returns its delivery count.
  uint16_t lock(Offset offset, Member member, bool outlives_leader = false);
  void store_locks_now();
  /// Takes back a lock that the member was never told of.
  void unlock(const wire::AcquiredRange& range, Member member);
  /// Ends a job with a slot, whose record is gone or replaced.
  void discard(Offset offset) { finish(slots_.at(offset)); }
  /// An available job or a suspect waits for a moment. That is not stored.
  void defer(Offset offset, int64_t ms);
  /// Gives the member those of its expired locks again that nobody has taken. True if it had any.
  bool reclaim(const std::vector<wire::Acknowledgement>& all, Member member);
  /// Changes nothing after an error: kInvalidArgument, kConflict if the member lacks a lock, or
  /// kBusy until its stored locks have been read.
  /// With `unheld`, the records without a lock are listed there instead.
  /// Some clients release all that they have fetched when they close. So if the queue counts only
  /// failures, a member that `leaves` abandons the jobs that it releases.
  Result<void> acknowledge(const std::vector<wire::Acknowledgement>& all, Member member,
                           std::vector<wire::Acknowledgement>* unheld = nullptr,
                           bool leaves = false);
  static Error lacks_lock(Offset offset);
  /// The member has left without acknowledging its records.
  void release_all(Member member);
  /// Ends the locks that an earlier leader gave to a member that cannot acknowledge them here.
  /// False if it had none.
  bool release_inherited(Member member);

  // ---- dead jobs: delivery_window.cc
  /// Does nothing unless the record is dying.
  void mark_dead(Offset offset);
  /// The first offset that must not expire by age: an unfinished job, or one that died recently.
  Offset held_from() const;
  struct Endings {
    uint64_t accepted = 0;
    uint64_t failed = 0;  ///< they have died although no worker rejected them
  };
  /// Since the last call.
  Endings take_endings() { return std::exchange(endings_, {}); }

  // ---- operators: delivery_window_admin.cc
  QueueCounts counts(Offset log_end) const;
  /// The first `limit` entries from `from` on.
  std::vector<wire::ListedJobs> list(Offset from, Offset log_end,
                                     std::optional<wire::ListedJobs::State> wanted,
                                     size_t limit) const;
  /// It reads ahead, also without workers. True once it knows the delays of the jobs below `end`.
  bool read_to(Offset end);
  /// A job is delayed for much longer than the queue's own retries.
  bool has_distant_job() const;
  /// Requires that the log has these offsets. Returns the number of jobs.
  uint64_t revive(wire::JobRange range);
  /// The same. It also clears the count of forgotten jobs.
  uint64_t forget_dead(wire::JobRange range);
  /// Ends the jobs below `end` that are neither locked nor dying.
  void purge(Offset end);
  /// How far the search for one job has come.
  struct JobSearch {
    std::optional<ScheduledJob> withdrawing = {};
    Offset from = {};
  };
  /// These require a paged state. Nothing until the window has read as far as the job: then call
  /// them again, with the same search.
  std::optional<wire::FoundJob> cancel(Offset offset, JobSearch& search);
  std::optional<wire::FoundJob> make_due(Offset offset, JobSearch& search);

 private:
  using Status = DeliveryRange::Status;

  // delivery_window.cc
  bool has_free_lock() const { return locks_.has_room() && !is_held_; }
  void check_locks(Time store_until);
  void finish(JobSlot& slot);
  /// Accepts the adjacent locks of one member from `held` on, below `end`.
  void accept_run(JobLocks::Map::const_iterator held, Offset end);
  /// Its key may need settle() afterwards.
  JobSlots::Map::iterator remove(JobSlots::Map::iterator slot);
  void settle(uint64_t key);
  /// For a job that has stopped running.
  void wait_again(JobSlot& slot);
  void retry(JobSlot& slot, int64_t max_delay_ms, std::optional<uint64_t> own_delay_ms = {});
  void release(JobSlot& slot, const wire::Acknowledgement& how);
  void abandon(Offset offset, bool has_expired);
  void give_up(JobSlot& slot, Status why);
  void hold_dead(Offset offset);
  Result<std::vector<wire::Acknowledgement>> find_unheld(
      const std::vector<wire::Acknowledgement>& all, Member member) const;

  // delivery_window_reads.cc
  bool has_room_for_changes() const;
  bool has_room_in_state() const;
  bool wants(uint8_t priority, size_t demand) const;
  bool wants_cursor() const;
  bool wants_unread() const;
  std::optional<Read> next_paged_read(Offset begin) const;
  std::optional<DeliveryRange> next_due(uint8_t priority, Offset from) const;
  void skip_to(Offset end);
  /// The next record of the log. False if it must wait for an index.
  bool add(const QueuedRecord& record, const FindReplaced& find_replaced);
  size_t feed_cursor(const RecordRun& run, const FindReplaced& find_replaced);
  size_t feed_inherited(const RecordRun& run);
  size_t feed_paged(const RecordRun& run);
  size_t feed_keys(const RecordRun& run);

  // delivery_window_pages.cc
  enum class Origin : uint8_t { kCursor, kParkedKey, kSchedule };
  PagedFacts wanted_facts() const;
  /// An ordered queue delivers no later job before it knows the keys of these.
  bool has_unknown_keys() const;
  bool may_release() const;
  /// With only the key and the priority that the queue uses.
  QueuedRecord as_used(QueuedRecord record) const;
  bool has_room_for(const QueuedRecord& used) const;
  /// Gives a job that was never delivered a slot, a rule or a row.
  void admit(const QueuedRecord& record, Origin origin);
  void unpark(const ScheduledJob& job);
  /// Whether the ranges and the pages count it as done, as they do a parked job.
  bool may_be_parked(Offset offset) const;
  /// For a row with one job, whose record has been read.
  void take_paged(const QueuedRecord& used, DeliveryRange row, bool is_due);
  /// Gives the record a slot, with what `known` says of it.
  void load(const QueuedRecord& used, const DeliveryRange& known, bool is_unread = false);
  /// For locked or dying jobs whose records are gone. Returns how many have ended.
  uint64_t end_inherited(const DeliveryRange& range);
  void page_out(const DeliveryRange& row);
  void page_out(JobSlot& slot);
  void page_out_delayed();
  /// Ends the jobs of the first `limit` rows in the range, and returns their number.
  uint64_t end_paged(wire::JobRange range, size_t limit);
  void revise_pages();

  // delivery_window_admin.cc
  /// False until the job, if it is unfinished, has a slot or a row.
  bool seek(Offset offset, JobSearch& search);
  bool bring_out(Offset offset, JobSearch& search);
  wire::FoundJob cancel_found(Offset offset);
  void cancel_replaced(Offset offset);
  void list_paged(Offset from, std::optional<wire::ListedJobs::State> wanted, size_t limit,
                  std::vector<wire::ListedJobs>& all) const;

  WindowBasis basis_;
  JobSlots slots_{basis_};
  JobLocks locks_{basis_, slots_};
  KeyOrder order_{basis_, slots_};
  ParkedJobs parked_{basis_};
  PriorityShares shares_;
  Offset cursor_, log_start_;
  Offset inherited_end_;
  /// The stored ranges that are locked or dying, until their records are read. By their beginnings.
  std::map<Offset, DeliveryRange> inherited_;
  Offset sought_end_;                    ///< an operator waits for a job below it
  std::optional<Offset> revising_from_;  ///< the rows from here on may have stale facts or times
  bool has_late_holders_ = false;        ///< a lock has expired in this term
  bool is_seeking_ = false;              ///< for that job
  bool is_held_ = false;
  Endings endings_;
};

}  // namespace strandlog::broker
