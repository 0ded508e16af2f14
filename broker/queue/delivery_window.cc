// DeliveryWindow: the slots, their locks and their acknowledgements.
#include "broker/queue/delivery_window.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/mutant.h"

namespace strandlog::broker {

DeliveryWindow::DeliveryWindow(DeliveryState state, QueueRule rule, const QueueTime& time)
    : state_(std::move(state)), rule_(std::move(rule)), time_(time) {
  extend();
  rewind();
}

void DeliveryWindow::set_rule(QueueRule rule) {
  const bool rewinds =
      rule.orders_keys != rule_.orders_keys || rule.reads_committed != rule_.reads_committed;
  rule_ = std::move(rule);
  if (rewinds) rewind();
  follow_order();
  while (rule_.dead_letter_topic.empty() && !dying_.empty()) mark_dead(*dying_.begin());
}

void DeliveryWindow::extend() {
  if (std::exchange(state_.is_extended, true)) return;
  if (rule_.dead_letter_topic.empty()) state_.forgotten = state_.dead;
}

void DeliveryWindow::set_time(const QueueTime& time) {
  time_ = time;
  unloaded_.set_time(time.now);
  while (time.is_confirmed && !scheduled_.empty() && scheduled_.begin()->first <= time.wall_ms)
    enqueue(slots_.at(scheduled_.begin()->second));
  while (!retrying_.empty() && retrying_.begin()->first <= time.now)
    enqueue(slots_.at(retrying_.begin()->second));
  if (time.now >= first_expiry_) check_locks(time.now);
}

void DeliveryWindow::store_locks_now() { check_locks(time_.now.plus_ms(kStoreLockAfterMs)); }

void DeliveryWindow::check_locks(Time store_until) {
  constexpr int64_t kCheckAgainMs = 20;
  first_expiry_ = Time{INT64_MAX};
  for (auto next = locks_.begin(); next != locks_.end();) {
    auto& [offset, held] = *next++;
    if (held.expires <= time_.now) {
      abandon(slots_.find(offset), held, true);
      continue;
    }
    if (held.stored_at <= store_until) {
      held.stored_at = Time{INT64_MAX};
      store(slots_.at(offset), DeliveryRange::Status::kLocked, 0, held.member);
    }
    first_expiry_ = std::min(
        {first_expiry_, held.expires, std::max(held.stored_at, time_.now.plus_ms(kCheckAgainMs))});
  }
}

Time DeliveryWindow::next_deadline() const {
  constexpr int64_t kFarMs = 3'600'000;
  Time next = std::min(first_expiry_, unloaded_.next_deadline());
  if (!retrying_.empty()) next = std::min(next, retrying_.begin()->first);
  if (!time_.is_confirmed) return next;
  int64_t wall_ms = time_.wall_ms + kFarMs;
  if (state_.schedule.id != 0 && has_complete_index()) {
    wall_ms = index_->next_count_ms().value_or(wall_ms);
    if (const auto first = index_->first_due(); first && may_release())
      wall_ms = std::min(wall_ms, first->ms);
  }
  if (!scheduled_.empty()) wall_ms = std::min(wall_ms, scheduled_.begin()->first);
  return std::min(next, time_.now.plus_ms(std::min(wall_ms - time_.wall_ms, kFarMs)));
}

void DeliveryWindow::change(const DeliveryRange& range) {
  if (range.begin >= range.end) return;
  state_.assign(range);
  if (!changes_.empty() && changes_.back().is_continued_by(range)) {
    changes_.back().end = range.end;
  } else {
    changes_.push_back(range);
  }
}

void DeliveryWindow::store(const Slot& slot, DeliveryRange::Status status, int64_t retry_at_ms,
                           Member member) {
  const Offset offset = slot.record.offset;
  const bool has_own_delay = slot.has_own_delay && retry_at_ms != 0;
  change({offset, offset.plus(1), status, slot.deliveries, retry_at_ms, member, slot.excused,
          slot.abandons, has_own_delay, has_own_delay ? slot.own_delay_bits : uint8_t{0}});
}

QueueUpdate DeliveryWindow::changes(const std::string& queue, Index id) const {
  std::vector<DeliveryRange> kept;
  for (DeliveryRange range : changes_) {
    range.begin = std::max(range.begin, state_.start());
    if (range.begin < range.end) kept.push_back(range);
  }
  return state_.changes(queue, id, std::move(kept));
}

void DeliveryWindow::forget_changes() {
  changes_.clear();
  has_new_counts_ = false;
  state_.forget_changes();
}

void DeliveryWindow::leave_place(Slot& slot) {
  const Offset offset = slot.record.offset;
  switch (std::exchange(slot.place, Place::kBehindKey)) {
    case Place::kBehindKey:
      break;
    case Place::kScheduled:
      scheduled_.erase({slot.record.not_before_ms, offset});
      break;
    case Place::kRetrying:
      retrying_.erase({slot.retry_at, offset});
      break;
    case Place::kUnread:
      unread_.erase(offset);
      --due_jobs_;
      break;
    case Place::kAvailable:
      due_jobs_ -= slot.was_parked ? 1 : 0;
      available_.erase(*available_.begin() == offset ? available_.begin()
                                                     : available_.find(offset));
      available_bytes_ -= slot.record.bytes;
      break;
    case Place::kSuspect:
      suspects_.erase(offset);
      break;
    case Place::kLocked:
      locks_.erase(offset);
      break;
    case Place::kDying:
      dying_.erase(offset);
      break;
  }
}

void DeliveryWindow::enqueue(Slot& slot) {
  leave_place(slot);
  const QueuedRecord& record = slot.record;
  if (!slot.has_turn) return;
  if (record.not_before_ms > due_until_ms()) {
    slot.place = Place::kScheduled;
    scheduled_.emplace(record.not_before_ms, record.offset);
  } else if (slot.retry_at > time_.now) {
    slot.place = Place::kRetrying;
    retrying_.emplace(slot.retry_at, record.offset);
  } else if (rule_.counts_failures && slot.abandons >= kSuspectAbandons) {
    slot.place = Place::kSuspect;
    suspects_.insert(record.offset);
  } else if (slot.is_unread) {
    slot.place = Place::kUnread;
    unread_.insert(record.offset);
    ++due_jobs_;
  } else {
    due_jobs_ += slot.was_parked ? 1 : 0;
    slot.place = Place::kAvailable;
    available_.insert(available_.end(), record.offset);
    available_bytes_ += record.bytes;
  }
}

void DeliveryWindow::finish(Slots::iterator slot) {
  change({slot->first, slot->first.plus(1)});
  leave_place(slot->second);
  remove(slot);
}

// Workers accept hundreds of adjacent records at once. This searches no tree for each of them.
DeliveryWindow::Locks::iterator DeliveryWindow::accept_run(Locks::iterator held, Offset end) {
  const Member member = held->second.member;
  DeliveryRange run{held->first, held->first};
  for (auto slot = slots_.find(run.begin); held != locks_.end() && held->first == run.end &&
                                           run.end < end && held->second.member == member;
       run.end = run.end.plus(1)) {
    held = locks_.erase(held);
    remove(slot++);
  }
  change(run);
  endings_.accepted += run.end.value - run.begin.value;
  return held;
}

void DeliveryWindow::remove(Slots::iterator slot) {
  const QueuedRecord record = slot->second.record;
  const bool had_turn = slot->second.has_turn;
  slots_.erase(slot);
  if (record.key != 0) leave_key(record.key, record.offset, had_turn);
}

void DeliveryWindow::end_unloaded_turns(Offset begin, Offset end) {
  for (auto at = unloaded_turns_.lower_bound(begin); at != unloaded_turns_.end() && at->first < end;
       at = unloaded_turns_.erase(at))
    leave_key(at->second, at->first, true);
}

// The turn goes to the key's oldest slot. That may be a revived job, which had to wait for this
// one.
void DeliveryWindow::leave_key(uint64_t key, Offset offset, bool had_turn) {
  by_key_.erase({key, offset});
  const auto next = by_key_.lower_bound({key, {}});
  if (next == by_key_.end() || next->first != key) {
    if (const ParkedKey* parked = state_.keys.find(key)) idle_keys_.emplace(parked->begin, key);
  } else if (had_turn) {
    Slot& successor = slots_.at(next->second);
    successor.has_turn = true;
    if (successor.place == Place::kBehindKey) enqueue(successor);
  }
}

void DeliveryWindow::retry(Slots::iterator slot, int64_t max_delay_ms,
                           std::optional<uint64_t> own_delay_ms) {
  Slot& failed = slot->second;
  if (failed.failures() >= rule_.delivery_limit)
    return give_up(slot, DeliveryRange::Status::kExhausted);
  const int64_t delay_ms =
      own_delay_ms ? static_cast<int64_t>(std::min(*own_delay_ms, wire::kMaxReleaseDelayMs))
                   : std::min(rule_.retry_delay_ms(failed.failures()), max_delay_ms);
  failed.has_own_delay = own_delay_ms.has_value();
  failed.own_delay_bits = static_cast<uint8_t>(std::bit_width(static_cast<uint64_t>(delay_ms)));
  failed.retry_at = time_.now.plus_ms(delay_ms);
  store(failed, DeliveryRange::Status::kRetry,
        delay_ms == 0 ? 0 : std::max<int64_t>(time_.wall_ms + delay_ms, 0));
  enqueue(failed);
}

// A worker can vanish for any of its jobs, or for none. So only an isolated job gets the blame.
void DeliveryWindow::abandon(Slots::iterator slot, Lock held, bool has_expired) {
  Slot& job = slot->second;
  if (is_mutant(Mutant::kQueueCountsDeliveries)) return retry(slot, 0);
  const bool counts_failures = rule_.counts_failures;
  if (has_expired && rule_.accepts_late) {
    job.late_holder = held.member;
    has_late_holders_ = true;
  }
  if (job.abandons < UINT8_MAX && !(counts_failures && held.is_inherited)) ++job.abandons;
  job.was_excused = counts_failures && !held.is_isolated && job.failures() > 0;
  if (job.was_excused) ++job.excused;
  // The backoff is for dependencies that are down. A job that kills workers should end sooner.
  if (counts_failures) return retry(slot, job.was_excused ? 0 : rule_.lock_ms);
  if (has_expired && held.is_inherited && job.failures() > 0) --job.deliveries;
  retry(slot, has_expired ? INT64_MAX : 0);
}

void DeliveryWindow::give_up(Slots::iterator slot, DeliveryRange::Status why) {
  const Offset offset = slot->first;
  leave_place(slot->second);
  slot->second.place = Place::kDying;
  dying_.insert(offset);
  if (why != DeliveryRange::Status::kRejected) ++endings_.failed;
  if (rule_.dead_letter_topic.empty()) return mark_dead(offset);
  store(slot->second, why);
}

bool DeliveryWindow::can_keep_dead() const {
  return state_.dead_jobs.ranges().size() < limits_.dead_ranges;
}

void DeliveryWindow::mark_dead(Offset offset, bool is_kept) {
  if (!dying_.contains(offset)) return;
  ++state_.dead;
  discard(offset);
  if (!is_kept || is_mutant(Mutant::kQueueForgetsDeadJobs)) return;
  DeadJobs& dead = state_.dead_jobs;
  dead.add({offset, offset.plus(1)});
  if (rule_.dead_letter_topic.empty() && limits_.retention_ms > 0) hold_dead(offset);
  while (rule_.dead_letter_topic.empty() && dead.ranges().size() > limits_.dead_ranges)
    state_.forgotten += length_of(dead.remove(dead.ranges().front()).front());
}

// A job that has outlived its retention would otherwise be deleted as it dies. It gets between half
// a retention and a whole one, so that the deaths of each half share one hold.
void DeliveryWindow::hold_dead(Offset offset) {
  constexpr size_t kMaxDeadHolds = 4;
  constexpr int64_t kLongestPeriodMs = int64_t{365} * 86'400'000;
  const int64_t period_ms = std::clamp<int64_t>(limits_.retention_ms / 2, 1, kLongestPeriodMs);
  const int64_t until_ms =
      (std::max<int64_t>(time_.wall_ms + time_.append_ahead_ms, 0) / period_ms + 2) * period_ms;
  std::vector<DeadHold>& holds = state_.dead_holds;
  std::erase_if(holds, [this](const DeadHold& one) {
    return time_.is_confirmed && one.until_ms <= time_.wall_ms - time_.expiry_behind_ms;
  });
  if (holds.empty() || (holds.back().until_ms != until_ms && holds.size() < kMaxDeadHolds))
    return holds.push_back({offset, until_ms});
  holds.back() = {std::min(holds.back().from, offset), std::max(holds.back().until_ms, until_ms)};
}

Offset DeliveryWindow::held_from() const {
  Offset from = state_.first_unfinished();
  for (const DeadHold& hold : state_.dead_holds) {
    if (time_.is_confirmed && hold.until_ms <= time_.wall_ms - time_.expiry_behind_ms) continue;
    for (const wire::JobRange& first : state_.dead_jobs.within({hold.from, from}, 1))
      from = first.begin;
  }
  return from;
}

bool DeliveryWindow::must_go_alone(Offset offset) const {
  if (rule_.counts_failures) return false;
  const Slot& slot = slots_.at(offset);
  return slot.abandons > 0 && slot.failures() + 1U >= rule_.delivery_limit;
}

bool DeliveryWindow::is_doubtful(Offset offset) const {
  const DeliveryRange* known = rule_.counts_failures ? state_.find(offset) : nullptr;
  return known != nullptr && known->abandons + 1 == kSuspectAbandons;
}

int64_t DeliveryWindow::isolation_ms(Offset offset) const {
  constexpr int64_t kFirstIsolationMs = 10'000;
  return kFirstIsolationMs << std::clamp(slots_.at(offset).abandons - kSuspectAbandons, 0, 16);
}

void DeliveryWindow::start_lock(Slot& slot, const Lock& lock) {
  leave_place(slot);
  slot.place = Place::kLocked;
  slot.late_holder = 0;
  locks_.emplace_hint(locks_.end(), slot.record.offset, lock);
  first_expiry_ = std::min({first_expiry_, lock.expires, lock.stored_at});
}

uint16_t DeliveryWindow::lock(Offset offset, Member member, bool outlives_leader) {
  constexpr uint16_t kMaxDeliveries = 30'000;  // Kafka's field has 15 bits
  Slot& slot = slots_.at(offset);
  CHECK(slot.place == Place::kAvailable || slot.place == Place::kSuspect);
  start_lock(slot, {member, time_.now.plus_ms(rule_.lock_ms),
                    outlives_leader ? time_.now.plus_ms(kStoreLockAfterMs) : Time{INT64_MAX}, false,
                    slot.place == Place::kSuspect});
  if (slot.deliveries < kMaxDeliveries || slot.excused == 0) return ++slot.deliveries;
  --slot.excused;
  return slot.deliveries;
}

bool DeliveryWindow::holds(Member member, Offset offset) const {
  const auto held = locks_.find(offset);
  return held != locks_.end() && held->second.member == member;
}

bool DeliveryWindow::holds_any(Member member) const {
  return std::ranges::any_of(locks_, [&](const auto& one) { return one.second.member == member; });
}

void DeliveryWindow::unlock(const wire::AcquiredRange& range, Member member) {
  for (Offset at = range.first; at < range.first.plus(range.count); at = at.plus(1)) {
    if (!holds(member, at)) continue;
    Slot& slot = slots_.at(at);
    if (slot.deliveries != range.deliveries) continue;
    --slot.deliveries;
    if (state_.find(at)) store(slot, DeliveryRange::Status::kRetry);
    enqueue(slot);
  }
}

bool DeliveryWindow::reclaim(const std::vector<wire::Acknowledgement>& all, Member member) {
  if (!has_late_holders_) return false;
  bool has_any = false;
  Offset end;
  for (const auto& [first, count, kind, delay_ms] : all) {
    if (first < end || first.value > INT64_MAX) break;  // acknowledge() refuses it
    end = first.plus(count);
    for (auto at = slots_.lower_bound(first); at != slots_.end() && at->first < end; ++at) {
      Slot& slot = at->second;
      if (slot.late_holder != member || slot.place == Place::kDying) continue;
      if (slot.was_excused) --slot.excused;
      if (slot.abandons > 0) --slot.abandons;
      start_lock(slot,
                 {member, time_.now.plus_ms(rule_.lock_ms), time_.now.plus_ms(kStoreLockAfterMs),
                  false, rule_.counts_failures && !slot.was_excused});
      has_any = true;
    }
  }
  return has_any;
}

// Retention may have removed a record that a worker holds, and a gap is no record.
Result<std::vector<wire::Acknowledgement>> DeliveryWindow::find_unheld(
    const std::vector<wire::Acknowledgement>& all, Member member) const {
  using Kind = wire::Acknowledgement::Kind;
  std::vector<wire::Acknowledgement> unheld;
  Offset end;
  for (const auto& [first, count, kind, delay_ms] : all) {
    if (count == 0 || first < end || first.value > INT64_MAX)
      return Error{Code::kInvalidArgument, "acknowledgements must ascend and must not overlap"};
    if (kind == Kind::kRenew && !rule_.may_renew)
      return Error{Code::kUnsupported, "share.renew.acknowledge.enable is false"};
    end = first.plus(count);
    if (kind == Kind::kGap) continue;
    if (!unloaded_.urgent().empty() && *unloaded_.urgent().begin() < end &&
        unloaded_.overlaps(first, end))
      return Error{Code::kBusy, "the new leader is reading the queue's locked records: retry"};
    Offset at = std::max(first, log_start_);
    for (auto held = locks_.lower_bound(at); at < end; ++held) {
      const bool is_past = held == locks_.end() || held->first >= end;
      if (!is_past && held->second.member != member) continue;
      const Offset next = is_past ? end : held->first;
      if (at < next) unheld.push_back({at, static_cast<uint32_t>(next.value - at.value), kind});
      if (is_past) break;
      at = next.plus(1);
    }
  }
  return unheld;
}

Error DeliveryWindow::lacks_lock(Offset offset) {
  return {Code::kConflict, "this member does not hold offset " + std::to_string(offset.value) +
                               ": its lock has expired, or the leader has changed"};
}

Result<void> DeliveryWindow::acknowledge(const std::vector<wire::Acknowledgement>& all,
                                         Member member, std::vector<wire::Acknowledgement>* unheld,
                                         bool leaves) {
  using Kind = wire::Acknowledgement::Kind;
  ASSIGN(auto missing, find_unheld(all, member));
  if (unheld != nullptr) {
    *unheld = std::move(missing);
  } else if (!missing.empty()) {
    return lacks_lock(missing.front().first);
  }
  for (const auto& [first, count, kind, delay_ms] : all) {
    auto next = locks_.lower_bound(first);
    while (next != locks_.end() && next->first < first.plus(count)) {
      const auto [offset, held] = *next++;
      if (held.member != member) continue;
      if (kind == Kind::kRenew) {
        start_lock(slots_.at(offset), {member, time_.now.plus_ms(rule_.lock_ms), held.stored_at,
                                       false, held.is_isolated});
      } else if (kind == Kind::kAccept) {
        next = accept_run(std::prev(next), first.plus(count));
      } else if (kind == Kind::kReject) {
        give_up(slots_.find(offset), DeliveryRange::Status::kRejected);
      } else if (kind == Kind::kRelease && leaves && rule_.counts_failures) {
        abandon(slots_.find(offset), held, false);
      } else {  // also a gap: the record exists, so its client has failed to read it
        const auto slot = slots_.find(offset);
        if (rule_.counts_failures) slot->second.abandons = 0;
        retry(slot, INT64_MAX, kind == Kind::kRelease ? delay_ms : std::nullopt);
      }
    }
  }
  return {};
}

void DeliveryWindow::release_all(Member member) {
  for (auto next = locks_.begin(); next != locks_.end();) {
    const auto [offset, held] = *next++;
    if (held.member == member) abandon(slots_.find(offset), held, false);
  }
}

bool DeliveryWindow::release_inherited(Member member) {
  if (inheritors_.erase(member) == 0) return false;
  for (auto next = locks_.begin(); next != locks_.end();) {
    const auto [offset, held] = *next++;
    if (held.member != member || !held.is_inherited) continue;
    const auto slot = slots_.find(offset);
    if (slot->second.failures() > 0) ++slot->second.excused;
    retry(slot, 0);
  }
  return true;
}

}  // namespace strandlog::broker
