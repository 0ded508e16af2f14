// JobSlots: the jobs of a window that are in memory, sorted by what each waits for. Pure.
#pragma once

#include <array>
#include <map>
#include <set>

#include "broker/queue/queued_record.h"
#include "broker/queue/window_basis.h"

namespace strandlog::broker {

/// The queue_hash() of a member ID.
using QueueMemberHash = uint64_t;

struct JobSlot {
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
  QueuedRecord record;  ///< its key and its priority only if the queue uses them
  Time retry_at = {};
  QueueMemberHash late_holder = 0;  ///< its lock has expired, and nobody has got the job since
  uint16_t deliveries = 0;
  uint16_t excused = 0;
  uint8_t abandons = 0;
  Place place = Place::kBehindKey;
  bool has_turn = true;  ///< see KeyOrder
  bool was_excused = false;
  bool has_own_delay = false;
  uint8_t delay_bits = 0;
  bool was_parked = false;  ///< in the schedule
  bool is_unread = false;   ///< its record is not in memory
  bool is_cancelled = false, is_made_due = false, may_have_started = false;

  uint16_t failures() const { return deliveries - excused; }
  bool is_running() const { return place == Place::kLocked || place == Place::kDying; }
  DeliveryRange row(DeliveryRange::Status status, int64_t retry_at_ms = 0) const;
};

class JobSlots {
 public:
  using Map = std::map<Offset, JobSlot>;
  using Place = JobSlot::Place;
  /// So many deliveries in a row without an acknowledgement make a job a suspect.
  static constexpr uint8_t kSuspectAbandons = 3;

  explicit JobSlots(const WindowBasis& basis) : basis_(basis) {}

  size_t size() const { return slots_.size(); }
  size_t free() const { return basis_.limits.slots - std::min(size(), basis_.limits.slots); }
  const Map& all() const { return slots_; }
  JobSlot& at(Offset offset) { return slots_.at(offset); }
  const JobSlot& at(Offset offset) const { return slots_.at(offset); }
  /// Null if the offset has no slot.
  JobSlot* find(Offset offset);
  Map::iterator from(Offset offset) { return slots_.lower_bound(offset); }

  /// Requires that the offset has none. It is kBehindKey.
  JobSlot& add(const JobSlot& slot);
  Map::iterator remove(Map::iterator slot);
  void clear();
  /// Makes it available, unless its key or a delay holds it back.
  void enqueue(JobSlot& slot);
  void move(JobSlot& slot, Place place);
  /// Ends the delays whose time has come.
  void follow_time();
  Time next_deadline() const;

  /// Without the suspects.
  const std::set<Offset>& available(uint8_t priority) const { return available_[priority]; }
  uint64_t available_bytes(uint8_t priority) const { return available_bytes_[priority]; }
  bool has_available(Offset begin = {}, Offset end = {UINT64_MAX}) const;
  size_t available_count() const;
  /// Released jobs whose records are not in memory. They hold up only their keys.
  const std::set<Offset>& unread() const { return unread_; }
  bool has_unread(Offset begin, Offset end) const {
    const auto next = unread_.lower_bound(begin);
    return next != unread_.end() && *next < end;
  }
  /// They may be what kills workers, so each goes alone to a member that holds nothing.
  const std::set<Offset>& suspects() const { return suspects_; }
  const std::set<Offset>& dying() const { return dying_; }
  const std::set<std::pair<int64_t, Offset>>& scheduled() const { return scheduled_; }
  const std::set<std::pair<Time, Offset>>& retrying() const { return retrying_; }
  /// Those that were parked, and are unread or available.
  size_t due_jobs() const { return due_jobs_; }

  std::optional<std::string> find_broken_invariant() const;

 private:
  bool is_in_place(const JobSlot& slot) const;

  const WindowBasis& basis_;
  Map slots_;
  std::set<std::pair<int64_t, Offset>> scheduled_;
  std::set<std::pair<Time, Offset>> retrying_;
  std::array<std::set<Offset>, wire::kPriorities> available_;
  std::array<uint64_t, wire::kPriorities> available_bytes_ = {};
  std::set<Offset> unread_, suspects_, dying_;
  size_t due_jobs_ = 0;
};

}  // namespace strandlog::broker
