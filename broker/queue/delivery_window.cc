// DeliveryWindow: deliveries, their acknowledgements, and dead jobs.
#include "broker/queue/delivery_window.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/mutant.h"

namespace strandlog::broker {

DeliveryWindow::DeliveryWindow(DeliveryState state, QueueRule rule, const QueueTime& time,
                               Offset inherited_end)
    : basis_{std::move(state), std::move(rule), time}, inherited_end_(inherited_end) {
  // A state from below feature level 15 did not keep its dead jobs.
  if (!std::exchange(basis_.state.is_extended, true) && basis_.rule.dead_letter_topic.empty())
    basis_.state.forgotten = basis_.state.dead;
  rewind();
}

void DeliveryWindow::set_rule(QueueRule rule) {
  const bool rewinds = rule.orders_keys != basis_.rule.orders_keys ||
                       rule.has_priorities != basis_.rule.has_priorities ||
                       rule.reads_committed != basis_.rule.reads_committed;
  basis_.rule = std::move(rule);
  if (rewinds) {
    inherited_end_ = std::max(inherited_end_, cursor_);
    rewind();
  }
  parked_.follow_order();
  while (basis_.rule.dead_letter_topic.empty() && !slots_.dying().empty())
    mark_dead(*slots_.dying().begin());
}

void DeliveryWindow::set_limits(const WindowLimits& limits) {
  basis_.limits = limits;
  page_out_delayed();
}

void DeliveryWindow::set_time(const QueueTime& time) {
  basis_.time = time;
  basis_.state.waiting.set_time(time.wall_ms);
  slots_.follow_time();
  if (time.now >= locks_.next_deadline()) check_locks(time.now);
}

void DeliveryWindow::store_locks_now() {
  check_locks(basis_.time.now.plus_ms(JobLocks::kStoreAfterMs));
}

void DeliveryWindow::check_locks(Time store_until) {
  for (const Offset offset : locks_.check(store_until)) abandon(offset, true);
}

Time DeliveryWindow::next_deadline() const {
  constexpr int64_t kFarMs = 3'600'000;
  const QueueTime& time = basis_.time;
  int64_t wall_ms =
      std::min(time.wall_ms + kFarMs, state().waiting.next_due_ms().value_or(INT64_MAX));
  if (time.is_confirmed) {
    wall_ms = std::min(wall_ms, parked_.next_work_ms(may_release()).value_or(wall_ms));
    if (!slots_.scheduled().empty()) wall_ms = std::min(wall_ms, slots_.scheduled().begin()->first);
  }
  return std::min(
      {locks_.next_deadline(), slots_.next_deadline(), time.now.plus_ms(wall_ms - time.wall_ms)});
}

std::optional<std::string> DeliveryWindow::find_broken_invariant() const {
  const DeliveryState& stored = state();
  for (const auto& broken : {slots_.find_broken_invariant(), locks_.find_broken_invariant(),
                             order_.find_broken_invariant(), parked_.find_broken_invariant(cursor_),
                             stored.waiting.find_broken_invariant(!stored.facts.is_mixed),
                             stored.dead_jobs.find_broken_invariant(false),
                             stored.withdrawn.find_broken_invariant(false)}) {
    if (broken) return broken;
  }
  for (const auto& [offset, slot] : slots_.all()) {
    const DeliveryRange* known = stored.find(offset);
    const bool is_done =
        known != nullptr ? known->status == Status::kDone : offset < stored.start();
    if (is_done || offset >= cursor_ || stored.waiting.find(offset))
      return "job " + std::to_string(offset.value) + " has a slot, and is also somewhere else";
    if (slot.is_cancelled && (known == nullptr || !known->is_cancelled))
      return "the cancellation of job " + std::to_string(offset.value) + " is not stored";
  }
  uint64_t tracked = slots_.size() + (stored.is_paged ? 0 : stored.waiting.jobs());
  for (const auto& [begin, range] : inherited_) tracked += range.jobs();
  if (stored.end() > cursor_ || stored.waiting.end() > cursor_ ||
      cursor_.value - stored.done_count() != tracked)
    return "an unfinished job below the cursor has neither a slot nor a row";
  return std::nullopt;
}

void DeliveryWindow::finish(JobSlot& slot) {
  const QueuedRecord record = slot.record;
  basis_.state.change({record.offset, record.offset.plus(1)});
  locks_.end(slot);
  remove(slots_.from(record.offset));
  settle(record.key);
}

// Workers accept hundreds of adjacent records at once. This searches no tree for each of them.
void DeliveryWindow::accept_run(JobLocks::Map::const_iterator held, Offset end) {
  const Member member = held->second.member;
  DeliveryRange run{held->first, held->first};
  std::vector<uint64_t> keys;
  for (auto slot = slots_.from(run.begin); held != locks_.all().end() && held->first == run.end &&
                                           run.end < end && held->second.member == member;
       run.end = run.end.plus(1)) {
    if (slot->second.record.key != 0) keys.push_back(slot->second.record.key);
    held = locks_.end(held);
    slot = remove(slot);
  }
  basis_.state.change(run);
  endings_.accepted += run.jobs();
  for (const uint64_t key : keys) settle(key);
}

JobSlots::Map::iterator DeliveryWindow::remove(JobSlots::Map::iterator slot) {
  if (const uint64_t key = slot->second.record.key; key != 0) order_.remove(key, slot->first);
  return slots_.remove(slot);
}

void DeliveryWindow::settle(uint64_t key) {
  if (key == 0) return;
  const std::vector<Offset> behind = order_.settle(key);
  for (const Offset offset : behind) page_out(slots_.at(offset));
  if (!behind.empty()) order_.settle(key);
}

void DeliveryWindow::wait_again(JobSlot& slot) {
  locks_.end(slot);
  slots_.enqueue(slot);
  settle(slot.record.key);
}

void DeliveryWindow::retry(JobSlot& slot, int64_t max_delay_ms,
                           std::optional<uint64_t> own_delay_ms) {
  if (slot.is_cancelled) return finish(slot);
  if (slot.failures() >= rule().delivery_limit) return give_up(slot, Status::kExhausted);
  const int64_t delay_ms =
      own_delay_ms ? static_cast<int64_t>(std::min(*own_delay_ms, wire::kMaxReleaseDelayMs))
                   : std::min(rule().retry_delay_ms(slot.failures()), max_delay_ms);
  slot.has_own_delay = own_delay_ms.has_value();
  slot.delay_bits = static_cast<uint8_t>(std::bit_width(static_cast<uint64_t>(delay_ms)));
  slot.retry_at = basis_.time.now.plus_ms(delay_ms);
  basis_.state.change(slot.row(
      Status::kRetry, delay_ms == 0 ? 0 : std::max<int64_t>(basis_.time.wall_ms + delay_ms, 0)));
  wait_again(slot);
}

// A worker can vanish for any of its jobs, or for none. So only an isolated job gets the blame.
void DeliveryWindow::abandon(Offset offset, bool has_expired) {
  JobSlot& job = slots_.at(offset);
  const JobLock held = locks_.all().at(offset);
  if (is_mutant(Mutant::kQueueCountsDeliveries)) return retry(job, 0);
  const bool counts_failures = rule().counts_failures;
  if (has_expired) job.may_have_started = true;
  if (has_expired && rule().accepts_late) {
    job.late_holder = held.member;
    has_late_holders_ = true;
  }
  if (job.abandons < UINT8_MAX && !(counts_failures && held.is_inherited)) ++job.abandons;
  job.was_excused = counts_failures && !held.is_isolated && job.failures() > 0;
  if (job.was_excused) ++job.excused;
  // The backoff is for dependencies that are down. A job that kills workers should end sooner.
  if (counts_failures) return retry(job, job.was_excused ? 0 : rule().lock_ms);
  if (has_expired && held.is_inherited && job.failures() > 0) --job.deliveries;
  retry(job, has_expired ? INT64_MAX : 0);
}

void DeliveryWindow::give_up(JobSlot& slot, Status why) {
  locks_.end(slot);
  slots_.move(slot, JobSlot::Place::kDying);
  if (why != Status::kRejected) ++endings_.failed;
  if (rule().dead_letter_topic.empty()) return mark_dead(slot.record.offset);
  basis_.state.change(slot.row(why));
}

void DeliveryWindow::mark_dead(Offset offset) {
  if (!slots_.dying().contains(offset)) return;
  const JobSlot dead = slots_.at(offset);
  ++basis_.state.dead;
  discard(offset);
  if (dead.is_cancelled || is_mutant(Mutant::kQueueForgetsDeadJobs)) return;
  basis_.state.dead_jobs.put({.begin = offset,
                              .end = offset.plus(1),
                              .status = Status::kRetry,
                              .is_made_due = dead.is_made_due,
                              .priority = dead.record.priority});
  if (rule().dead_letter_topic.empty() && basis_.limits.retention_ms > 0) hold_dead(offset);
}

// A job that has outlived its retention would otherwise be deleted as it dies. It gets between half
// a retention and a whole one, so that the deaths of each half share one hold.
void DeliveryWindow::hold_dead(Offset offset) {
  constexpr size_t kMaxDeadHolds = 4;
  constexpr int64_t kLongestPeriodMs = int64_t{365} * 86'400'000;
  const QueueTime& time = basis_.time;
  const int64_t period_ms =
      std::clamp<int64_t>(basis_.limits.retention_ms / 2, 1, kLongestPeriodMs);
  const int64_t until_ms =
      (std::max<int64_t>(time.wall_ms + time.append_ahead_ms, 0) / period_ms + 2) * period_ms;
  std::vector<DeadHold>& holds = basis_.state.dead_holds;
  std::erase_if(holds, [&](const DeadHold& one) {
    return time.is_confirmed && one.until_ms <= time.wall_ms - time.expiry_behind_ms;
  });
  if (holds.empty() || (holds.back().until_ms != until_ms && holds.size() < kMaxDeadHolds))
    return holds.push_back({offset, until_ms});
  holds.back() = {std::min(holds.back().from, offset), std::max(holds.back().until_ms, until_ms)};
}

Offset DeliveryWindow::held_from() const {
  const QueueTime& time = basis_.time;
  Offset from = state().first_unfinished();
  for (const DeadHold& hold : state().dead_holds) {
    if (time.is_confirmed && hold.until_ms <= time.wall_ms - time.expiry_behind_ms) continue;
    if (const auto first = hold.from < from ? state().dead_jobs.next(hold.from) : std::nullopt)
      from = std::min(from, first->begin);
  }
  return from;
}

PriorityShares::HasJobs DeliveryWindow::priorities_with_jobs(Offset begin) const {
  PriorityShares::HasJobs has_jobs{};
  const auto read = rule().has_priorities ? next_read(begin, {}) : std::nullopt;
  for (uint8_t priority = 0; priority < wire::kPriorities; ++priority) {
    const std::set<Offset>& available = slots_.available(priority);
    has_jobs[priority] = (!available.empty() && *available.rbegin() >= begin) ||
                         (read && read->purpose == Read::For::kPaged && slots_.free() > 0 &&
                          next_due(priority, begin));
  }
  return has_jobs;
}

bool DeliveryWindow::must_go_alone(const JobSlot& slot) const {
  return !rule().counts_failures && slot.abandons > 0 &&
         slot.failures() + 1U >= rule().delivery_limit;
}

bool DeliveryWindow::is_doubtful(const JobSlot& slot) const {
  return rule().counts_failures && slot.abandons + 1 == JobSlots::kSuspectAbandons;
}

int64_t DeliveryWindow::isolation_ms(Offset offset) const {
  constexpr int64_t kFirstIsolationMs = 10'000;
  return kFirstIsolationMs << std::clamp(slots_.at(offset).abandons - JobSlots::kSuspectAbandons, 0,
                                         16);
}

uint16_t DeliveryWindow::lock(Offset offset, Member member, bool outlives_leader) {
  constexpr uint16_t kMaxDeliveries = 30'000;  // Kafka's field has 15 bits
  JobSlot& slot = slots_.at(offset);
  CHECK(slot.place == JobSlot::Place::kAvailable || slot.place == JobSlot::Place::kSuspect);
  JobLock lock = locks_.fresh(member, outlives_leader);
  lock.is_isolated = slot.place == JobSlot::Place::kSuspect;
  locks_.start(slot, lock);
  if (slot.deliveries < kMaxDeliveries || slot.excused == 0) return ++slot.deliveries;
  --slot.excused;
  return slot.deliveries;
}

void DeliveryWindow::unlock(const wire::AcquiredRange& range, Member member) {
  for (Offset at = range.first; at < range.first.plus(range.count); at = at.plus(1)) {
    if (!locks_.holds(member, at)) continue;
    JobSlot& slot = slots_.at(at);
    if (slot.deliveries != range.deliveries) continue;
    if (slot.is_cancelled) {
      finish(slot);
      continue;
    }
    --slot.deliveries;
    if (state().find(at) != nullptr) basis_.state.change(slot.row(Status::kRetry));
    wait_again(slot);
  }
}

void DeliveryWindow::defer(Offset offset, int64_t ms) {
  JobSlot& slot = slots_.at(offset);
  slot.retry_at = basis_.time.now.plus_ms(ms);
  slot.has_own_delay = false;
  slot.delay_bits = static_cast<uint8_t>(std::bit_width(static_cast<uint64_t>(ms)));
  slots_.enqueue(slot);
}

bool DeliveryWindow::reclaim(const std::vector<wire::Acknowledgement>& all, Member member) {
  if (!has_late_holders_) return false;
  bool has_any = false;
  Offset end;
  for (const auto& [first, count, kind, delay_ms] : all) {
    if (first < end || first.value > INT64_MAX) break;  // acknowledge() refuses it
    end = first.plus(count);
    for (auto at = slots_.from(first); at != slots_.all().end() && at->first < end; ++at) {
      JobSlot& slot = at->second;
      if (slot.late_holder != member || slot.is_running()) continue;
      if (slot.was_excused) --slot.excused;
      if (slot.abandons > 0) --slot.abandons;
      JobLock lock = locks_.fresh(member, true);
      lock.is_isolated = rule().counts_failures && !slot.was_excused;
      locks_.start(slot, lock);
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
  for (const wire::Acknowledgement& one : all) {
    if (one.count == 0 || one.first < end || one.first.value > INT64_MAX)
      return Error{Code::kInvalidArgument, "acknowledgements must ascend and must not overlap"};
    if (one.kind == Kind::kRenew && !rule().may_renew)
      return Error{Code::kUnsupported, "share.renew.acknowledge.enable is false"};
    end = one.first.plus(one.count);
    if (one.kind == Kind::kGap) continue;
    if (const auto next = inherited_.lower_bound(end);
        next != inherited_.begin() && std::prev(next)->second.end > one.first)
      return Error{Code::kBusy, "the new leader is reading the queue's locked records: retry"};
    locks_.add_unheld(one, log_start_, member, unheld);
  }
  return unheld;
}

Error DeliveryWindow::lacks_lock(Offset offset) {
  return {Code::kConflict, "this member does not hold offset " + std::to_string(offset.value) +
                               ": its lock has expired, or the leader has changed"};
}

// A gap counts as a release: the record exists, so its client has failed to read it.
void DeliveryWindow::release(JobSlot& slot, const wire::Acknowledgement& how) {
  using Kind = wire::Acknowledgement::Kind;
  if (rule().counts_failures) slot.abandons = 0;
  if (how.kind == Kind::kPostpone && slot.failures() > 0) ++slot.excused;
  slot.may_have_started = false;
  retry(slot, INT64_MAX, how.kind == Kind::kGap ? std::nullopt : how.delay_ms);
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
  const JobLocks::Map& locks = locks_.all();
  for (const wire::Acknowledgement& one : all) {
    const Offset end = one.first.plus(one.count);
    for (auto next = locks.lower_bound(one.first); next != locks.end() && next->first < end;) {
      const auto [offset, held] = *next++;
      if (held.member != member) continue;
      if (one.kind == Kind::kAccept) {
        accept_run(std::prev(next), end);
        next = locks.upper_bound(offset);
      } else if (one.kind == Kind::kRenew) {
        locks_.start(slots_.at(offset), {member, locks_.fresh(member, false).expires,
                                         held.stored_at, false, held.is_isolated});
      } else if (one.kind == Kind::kReject) {
        give_up(slots_.at(offset), Status::kRejected);
      } else if (one.kind == Kind::kRelease && leaves && rule().counts_failures) {
        abandon(offset, false);
      } else {
        release(slots_.at(offset), one);
      }
    }
  }
  return {};
}

void DeliveryWindow::release_all(Member member) {
  for (const Offset offset : locks_.held_by(member)) abandon(offset, false);
}

bool DeliveryWindow::release_inherited(Member member) {
  if (!locks_.take_inheritor(member)) return false;
  for (const Offset offset : locks_.held_by(member)) {
    if (!locks_.all().at(offset).is_inherited) continue;
    JobSlot& slot = slots_.at(offset);
    if (slot.failures() > 0) ++slot.excused;
    retry(slot, 0);
  }
  return true;
}

}  // namespace strandlog::broker
