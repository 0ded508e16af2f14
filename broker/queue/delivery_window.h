// DeliveryWindow: a leader's view of the unfinished records of one queue in one partition.
// Pure, apart from its JobIndex.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/env.h"
#include "broker/common/queue_settings.h"
#include "broker/queue/delivery_state.h"
#include "broker/queue/job_index.h"
#include "broker/queue/unloaded_jobs.h"

namespace strandlog::broker {

struct QueueTime {
  Time now;
  int64_t wall_ms = 0;
  bool is_confirmed = true;  ///< otherwise no not-before time passes
  int64_t expiry_behind_ms = 0, append_ahead_ms = 0;  ///< of `wall_ms`; see Turn
};

/// Below cursor(), every offset is done, has a slot here, is parked in the state, or is unloaded.
/// Only jobs with a slot can be delivered. So memory depends neither on the backlog nor on the jobs
/// that are not due. A new leader starts with the stored state and no slots.
///
/// Changes take effect at once. The caller must commit them before it tells a client of anything.
class DeliveryWindow {
 public:
  using Member = uint64_t;
  /// Most jobs end sooner, and their locks never reach the log.
  static constexpr int64_t kStoreLockAfterMs = 100;
  /// So many deliveries in a row without an acknowledgement make a job a suspect.
  static constexpr uint8_t kSuspectAbandons = 3;

  struct Limits {
    size_t slots = SIZE_MAX;
    size_t ranges = SIZE_MAX;  ///< with so many in the state, it takes no further jobs
    size_t dead_ranges = SIZE_MAX;
    size_t demand = SIZE_MAX;        ///< it reads until more jobs than this are available
    int64_t retention_ms = -1;       ///< of the topic
    size_t due_jobs = SIZE_MAX;      ///< it releases no more while so many wait for workers
    size_t unsaved_jobs = SIZE_MAX;  ///< in the index
    uint64_t max_unpacked_bytes = 0;
  };
  /// Where the window wants records from.
  struct Read {
    enum class For : uint8_t { kUnloaded, kKey, kCursor };
    For purpose = For::kCursor;
    Offset from;
  };

  DeliveryWindow(DeliveryState state, QueueRule rule, const QueueTime& time);

  const QueueRule& rule() const { return rule_; }
  /// If the order or the isolation changes, it calls rewind().
  void set_rule(QueueRule rule);
  void set_limits(const Limits& limits);
  /// Forgets all that is not in state(), as a new leader would.
  void rewind();
  /// Ends the locks and delays whose time has come. The other calls use this time too.
  void set_time(const QueueTime& time);
  Time next_deadline() const;

  // ---- reading the log: delivery_window_reads.cc
  Offset cursor() const { return cursor_; }
  /// Nothing if it has enough, or wants no offset in [begin, end).
  std::optional<Read> next_read(Offset begin, Offset end) const;
  /// Requires the result of next_read(), and a run from there. Returns how many records it has
  /// looked at.
  size_t feed(const Read& read, const RecordRun& run);
  /// Whether records in this range may be read or delivered again.
  bool needs(Offset begin, Offset end) const;
  /// A limit or a growth keeps it from records below `end` although it has nothing to deliver.
  bool is_stalled(Offset end) const;
  /// The log no longer has this record, which has a slot.
  void discard(Offset offset) { finish(slots_.find(offset)); }
  /// The log now begins at `start`. Returns the number of unfinished offsets below it.
  uint64_t drop_below(Offset start);
  size_t size() const { return slots_.size(); }

  // ---- the schedule: delivery_window_schedule.cc
  /// It takes over the jobs of stored spans. A link's copy has no index: it neither parks nor
  /// releases jobs, and does not read past a stored schedule.
  void use_index(JobIndex& index);
  bool has_parked_jobs() const {
    return !state_.schedule.is_empty() || !state_.active_spans().empty();
  }
  /// Gives slots to jobs that are due. True if it has more to do at once.
  bool release_due();
  /// The log is compacted up to there.
  void follow_compaction(Offset end);
  /// Released jobs whose records are not in memory. They hold up only their keys.
  const std::set<Offset>& unread() const { return unread_; }
  /// Due jobs that are still parked.
  uint64_t overdue_jobs() const { return has_complete_index() ? index_->due_jobs() : 0; }
  bool has_unread(Offset begin, Offset end) const;
  uint32_t bytes_of(Offset offset) const { return slots_.at(offset).record.bytes; }
  /// The records in this range are in memory.
  void mark_read(Offset begin, Offset end);
  bool was_parked(Offset offset) const { return slots_.at(offset).was_parked; }
  /// Requires an available job that was_parked().
  void mark_unread(Offset offset);
  const UnloadedJobs& unloaded() const { return unloaded_; }

  // ---- the order of keys when partitions are added: delivery_window_reads.cc
  /// Jobs from `end` on wait until end_growth(), if the topic has grown.
  void follow_growth(uint32_t partitions, Offset end);
  /// The most partitions for which no earlier job is left here, apart from scheduled ones.
  uint32_t ordered_partitions() const;
  /// Requires a growth, which every partition has finished.
  void end_growth();

  // ---- workers
  /// Without the suspects.
  const std::set<Offset>& available() const { return available_; }
  /// They may be what kills workers, so each goes alone to a member that holds nothing.
  const std::set<Offset>& suspects() const { return suspects_; }
  bool may_lock() const { return !available_.empty() && has_free_lock(); }
  bool may_lock_suspect() const { return !suspects_.empty() && has_free_lock(); }
  /// For a queue that counts deliveries: its worker has vanished, and the next delivery is the
  /// last.
  bool must_go_alone(Offset offset) const;
  /// It is one abandoned delivery short of a suspect.
  bool is_doubtful(Offset offset) const;
  /// How long a worker may be kept from other jobs for this suspect. It doubles with each crash.
  int64_t isolation_ms(Offset offset) const;
  /// Its worker gets other jobs too, so the locked suspect is not blamed if that worker vanishes.
  void end_isolation(Offset offset) { locks_.at(offset).is_isolated = false; }
  /// Requires an available record or a suspect. Returns its delivery count. A lock that
  /// `outlives_leader` is stored within kStoreLockAfterMs.
  uint16_t lock(Offset offset, Member member, bool outlives_leader = false);
  void store_locks_now();
  bool holds(Member member, Offset offset) const;
  bool holds_any(Member member) const;
  /// Takes back a lock that the member was never told of.
  void unlock(const wire::AcquiredRange& range, Member member);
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

  // ---- dead jobs
  const std::set<Offset>& dying() const { return dying_; }
  /// Otherwise only its dead letter can bring the next dead job back.
  bool can_keep_dead() const;
  /// Does nothing unless the record is dying.
  void mark_dead(Offset offset, bool is_kept = true);
  /// The first offset that must not expire by age: an unfinished job, or one that died recently.
  Offset held_from() const;
  struct Endings {
    uint64_t accepted = 0;
    uint64_t failed = 0;  ///< they have died although no worker rejected them
  };
  /// Since the last call.
  Endings take_endings() { return std::exchange(endings_, {}); }

  // ---- operators: delivery_window_admin.cc. Those that change jobs return their number.
  QueueCounts counts(Offset log_end) const;
  /// The first `limit` entries from `from` on.
  std::vector<wire::ListedJobs> list(Offset from, Offset log_end,
                                     std::optional<wire::ListedJobs::State> state,
                                     size_t limit) const;
  /// Requires that the log has these offsets.
  uint64_t revive(wire::JobRange range);
  /// It also clears the count of forgotten jobs.
  uint64_t forget_dead(const std::vector<wire::JobRange>& ranges);
  /// Ends the jobs below `end` that are neither locked nor dying.
  void purge(Offset end);

  // ---- storing
  const DeliveryState& state() const { return state_; }
  /// Only a whole update stores it.
  void set_origin(const QueueOrigin& origin) { state_.origin = origin; }
  bool has_changes() const { return !changes_.empty() || has_new_counts_ || state_.has_changes(); }
  /// Since forget_changes().
  QueueUpdate changes(const std::string& queue, Index id) const;
  void forget_changes();

 private:
  enum class Place : uint8_t {
    kBehindKey,
    kScheduled,
    kRetrying,
    kUnread,
    kAvailable,
    kSuspect,
    kLocked,
    kDying
  };
  struct Slot {
    QueuedRecord record;
    Time retry_at = {};
    Member late_holder = 0;  ///< its lock has expired, and nobody has got the job since
    uint16_t deliveries = 0;
    uint16_t excused = 0;
    uint8_t abandons = 0;
    Place place = Place::kBehindKey;
    bool has_turn = true;  ///< one slot of each key has it
    bool was_excused = false;
    bool has_own_delay = false;
    uint8_t own_delay_bits = 0;
    bool was_parked = false;  ///< in the schedule
    bool is_unread = false;

    uint16_t failures() const { return deliveries - excused; }
  };
  struct Lock {
    Member member = 0;
    Time expires;
    Time stored_at;             ///< never, once it is stored
    bool is_inherited = false;  ///< and not renewed, so the member may never have got the record
    bool is_isolated = false;
  };
  using Locks = std::map<Offset, Lock>;
  using Slots = std::map<Offset, Slot>;

  bool has_free_lock() const { return locks_.size() < rule_.max_locks && !rule_.is_paused; }
  void change(const DeliveryRange& range);
  void store(const Slot& slot, DeliveryRange::Status status, int64_t retry_at_ms = 0,
             Member member = 0);
  /// Takes the slot out of the index of its place.
  void leave_place(Slot& slot);
  /// Makes it available, unless its key or a delay holds it back.
  void enqueue(Slot& slot);
  void finish(Slots::iterator slot);
  /// Accepts the adjacent locks of one member from `held` on, below `end`. Returns the next lock.
  Locks::iterator accept_run(Locks::iterator held, Offset end);
  /// Requires that it has left its place.
  void remove(Slots::iterator slot);
  void leave_key(uint64_t key, Offset offset, bool had_turn);
  /// For unloaded retries in this range that have ended.
  void end_unloaded_turns(Offset begin, Offset end);
  void retry(Slots::iterator slot, int64_t max_delay_ms, std::optional<uint64_t> own_delay_ms = {});
  void abandon(Slots::iterator slot, Lock held, bool has_expired);
  void give_up(Slots::iterator slot, DeliveryRange::Status why);
  void hold_dead(Offset offset);
  void start_lock(Slot& slot, const Lock& lock);
  void check_locks(Time store_until);
  Result<std::vector<wire::Acknowledgement>> find_unheld(
      const std::vector<wire::Acknowledgement>& all, Member member) const;

  /// Converts a state from below feature level 15.
  void extend();

  // delivery_window_reads.cc
  size_t free_slots() const;
  bool wants_jobs(size_t demand) const;
  Offset readable_end(Offset end) const;
  bool has_room_for_key(uint64_t key) const;
  size_t slots_of_key(uint64_t key, size_t limit) const;
  void put_key(const ParkedKey& parked);
  /// Gives the record a slot, with what the state knows of it.
  void load(const QueuedRecord& record, Time retry_at = {}, bool is_unread = false);
  void unpark(const QueuedRecord& record, bool is_unread = false);
  void skip_to(Offset end);
  /// The next record of the log. False if it must wait for the index.
  bool add(const QueuedRecord& record);
  size_t feed_cursor(const RecordRun& run);
  size_t feed_unloaded(const RecordRun& run);
  size_t feed_keys(const RecordRun& run);
  void unload_retries();

  // delivery_window_schedule.cc
  enum class Parking : uint8_t { kPassed, kParked, kUndecided };
  int64_t due_until_ms() const { return time_.is_confirmed ? time_.wall_ms : 0; }
  bool has_complete_index() const {
    return index_ != nullptr && index_->is_complete(state_.schedule);
  }
  /// Keys that are parked from an earlier order keep the schedule ordered until they have drained.
  bool orders_schedule() const { return rule_.orders_keys || !state_.keys.all().empty(); }
  bool may_read_past_schedule() const;
  bool may_have_due_jobs() const;
  bool may_release() const;
  Schedule& edit_schedule();
  /// Every replica builds its index again.
  void renew_schedule();
  void follow_order();
  void begin_schedule(Offset offset);
  Parking park(const QueuedRecord& record);
  void release(const ScheduledJob& job);
  void sweep();
  void set_schedule_begin(Offset begin);
  uint64_t drop_parked_below(Offset start);
  void purge_schedule();
  void list_schedule(Offset from, std::optional<wire::ListedJobs::State> state, size_t limit,
                     std::vector<wire::ListedJobs>& all) const;

  DeliveryState state_;
  QueueRule rule_;
  QueueTime time_;
  Limits limits_;
  Offset cursor_;
  Offset log_start_;
  Slots slots_;
  UnloadedJobs unloaded_;
  std::set<std::pair<uint64_t, Offset>> by_key_;  ///< if keys are ordered: their slots and turns
  std::map<Offset, uint64_t>
      unloaded_turns_;  ///< the keys of retries that have given up their slots
  std::set<std::pair<Offset, uint64_t>> idle_keys_;  ///< parked, and without a slot
  std::set<std::pair<int64_t, Offset>> scheduled_;
  std::set<std::pair<Time, Offset>> retrying_;
  std::set<Offset> available_, suspects_, dying_;
  uint64_t available_bytes_ = 0;
  Locks locks_;
  std::set<Member> inheritors_;    ///< members that may have inherited locks
  bool has_late_holders_ = false;  ///< a lock has expired in this term
  Time first_expiry_{INT64_MAX};   ///< no lock expires earlier, or is due to be stored
  Endings endings_;
  JobIndex* index_ = nullptr;
  std::set<Offset> unread_;
  size_t due_jobs_ = 0;                 ///< those that were parked, and are unread or available
  bool has_stale_begin_ = false;        ///< the schedule's first job may have been released
  std::optional<Time> reorder_behind_;  ///< see Schedule::has_lost_jobs
  std::vector<DeliveryRange> changes_;
  bool has_new_counts_ = false;  ///< the state's `forgotten`, `partitions`, `growths` or `schedule`
};

}  // namespace strandlog::broker
