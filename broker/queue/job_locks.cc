#include "broker/queue/job_locks.h"

#include <algorithm>

namespace strandlog::broker {

bool JobLocks::holds(QueueMemberHash member, Offset offset) const {
  const auto held = locks_.find(offset);
  return held != locks_.end() && held->second.member == member;
}

std::vector<Offset> JobLocks::held_by(QueueMemberHash member) const {
  std::vector<Offset> offsets;
  for (const auto& [offset, held] : locks_) {
    if (held.member == member) offsets.push_back(offset);
  }
  return offsets;
}

bool JobLocks::holds_any(QueueMemberHash member) const {
  return std::ranges::any_of(locks_, [&](const auto& one) { return one.second.member == member; });
}

JobLock JobLocks::fresh(QueueMemberHash member, bool outlives_leader) const {
  const Time now = basis_.time.now;
  return {member, now.plus_ms(basis_.rule.lock_ms),
          outlives_leader ? now.plus_ms(kStoreAfterMs) : Time{INT64_MAX}};
}

void JobLocks::start(JobSlot& slot, const JobLock& lock) {
  slots_.move(slot, JobSlot::Place::kLocked);
  slot.late_holder = 0;
  locks_.insert_or_assign(locks_.end(), slot.record.offset, lock);
  if (lock.is_inherited) inheritors_.insert(lock.member);
  first_expiry_ = std::min({first_expiry_, lock.expires, lock.stored_at});
}

void JobLocks::end(JobSlot& slot) {
  if (slot.place != JobSlot::Place::kLocked) return;
  locks_.erase(slot.record.offset);
  slots_.move(slot, JobSlot::Place::kBehindKey);
}

void JobLocks::store(const JobSlot& slot) {
  JobLock& held = locks_.at(slot.record.offset);
  held.stored_at = Time{INT64_MAX};
  DeliveryRange range = slot.row(DeliveryRange::Status::kLocked);
  range.member = held.member;
  basis_.state.change(range);
}

std::vector<Offset> JobLocks::check(Time store_until) {
  constexpr int64_t kCheckAgainMs = 20;
  const Time now = basis_.time.now;
  std::vector<Offset> expired;
  first_expiry_ = Time{INT64_MAX};
  for (const auto& [offset, held] : locks_) {
    if (held.expires <= now) {
      expired.push_back(offset);
      continue;
    }
    if (held.stored_at <= store_until) store(slots_.at(offset));
    first_expiry_ = std::min(
        {first_expiry_, held.expires, std::max(held.stored_at, now.plus_ms(kCheckAgainMs))});
  }
  return expired;
}

void JobLocks::add_unheld(const wire::Acknowledgement& one, Offset from, QueueMemberHash member,
                          std::vector<wire::Acknowledgement>& unheld) const {
  const Offset end = one.first.plus(one.count);
  Offset at = std::max(one.first, from);
  for (auto held = locks_.lower_bound(at); at < end; ++held) {
    const bool is_past = held == locks_.end() || held->first >= end;
    if (!is_past && held->second.member != member) continue;
    const Offset next = is_past ? end : held->first;
    if (at < next) unheld.push_back({at, static_cast<uint32_t>(next.value - at.value), one.kind});
    if (is_past) break;
    at = next.plus(1);
  }
}

std::optional<std::string> JobLocks::find_broken_invariant() const {
  size_t locked = 0;
  for (const auto& [offset, slot] : slots_.all()) {
    if (slot.place != JobSlot::Place::kLocked) continue;
    const std::string job = "job " + std::to_string(offset.value);
    const auto held = locks_.find(offset);
    if (held == locks_.end()) return job + " is in flight without a lock";
    if (held->second.expires < first_expiry_) return "the lock of " + job + " would expire late";
    ++locked;
  }
  if (locked != locks_.size()) return "a lock has no job in flight";
  return std::nullopt;
}

}  // namespace strandlog::broker
