// JobLocks: which worker holds which job of a window, and until when. Pure.
#pragma once

#include "broker/queue/job_slots.h"

namespace strandlog::broker {

struct JobLock {
  QueueMemberHash member = 0;
  Time expires;
  Time stored_at{INT64_MAX};  ///< never, once it is stored
  bool is_inherited = false;  ///< and not renewed, so the member may never have got the record
  bool is_isolated = false;
};

/// A slot is kLocked exactly while it has a lock here.
class JobLocks {
 public:
  using Map = std::map<Offset, JobLock>;
  /// Most jobs end sooner, and their locks never reach the log.
  static constexpr int64_t kStoreAfterMs = 100;

  JobLocks(WindowBasis& basis, JobSlots& slots) : basis_(basis), slots_(slots) {}

  const Map& all() const { return locks_; }
  bool has_room() const { return locks_.size() < basis_.rule.max_locks && !basis_.rule.is_paused; }
  bool holds(QueueMemberHash member, Offset offset) const;
  /// Ascending.
  std::vector<Offset> held_by(QueueMemberHash member) const;
  bool holds_any(QueueMemberHash member) const;

  /// A lock that begins now. If it `outlives_leader`, it is stored within kStoreAfterMs.
  JobLock fresh(QueueMemberHash member, bool outlives_leader) const;
  /// Replaces any lock that the slot has.
  void start(JobSlot& slot, const JobLock& lock);
  /// The slot needs another place afterwards. Does nothing if it has no lock.
  void end(JobSlot& slot);
  /// The same for a slot that is about to be removed. Returns the next lock.
  Map::const_iterator end(Map::const_iterator lock) { return locks_.erase(lock); }
  void clear() { locks_.clear(); }
  void end_isolation(Offset offset) { locks_.at(offset).is_isolated = false; }
  /// Requires a lock.
  void store(const JobSlot& slot);
  /// False unless the member may have locks from an earlier leader. It is true only once.
  bool take_inheritor(QueueMemberHash member) { return inheritors_.erase(member) > 0; }

  /// No lock expires earlier, or is due to be stored.
  Time next_deadline() const { return first_expiry_; }
  /// Stores the locks that are due by then, and returns those that have expired.
  std::vector<Offset> check(Time store_until);
  /// The parts of an acknowledgement, from `from` on, for which the member has no lock.
  void add_unheld(const wire::Acknowledgement& one, Offset from, QueueMemberHash member,
                  std::vector<wire::Acknowledgement>& unheld) const;

  std::optional<std::string> find_broken_invariant() const;

 private:
  WindowBasis& basis_;
  JobSlots& slots_;
  Map locks_;
  std::set<QueueMemberHash> inheritors_;
  Time first_expiry_{INT64_MAX};
};

}  // namespace strandlog::broker
