// DeliveryWindow: what operators see of its jobs, and do to them.
#include <algorithm>

#include "broker/queue/delivery_window.h"

namespace strandlog::broker {
namespace {

using ListedState = wire::ListedJobs::State;

wire::ListedJobs listed_row(const DeliveryRange& row, const WindowBasis& basis) {
  wire::ListedJobs jobs{{row.begin, row.end},
                        row.jobs(),
                        ListedState::kWaiting,
                        row.deliveries,
                        static_cast<uint16_t>(row.deliveries - row.excused),
                        0,
                        row.member};
  if (row.retry_at_ms > basis.time.wall_ms && !row.is_behind) jobs.due_ms = row.retry_at_ms;
  if (jobs.due_ms != 0) jobs.state = ListedState::kDelayed;
  if (row.status != DeliveryRange::Status::kRetry) {
    jobs.state = row.is_dying() ? ListedState::kDying : ListedState::kInFlight;
  } else if (basis.rule.has_priorities && !row.is_unread) {
    jobs.priority = row.priority;
  }
  return jobs;
}

wire::ListedJobs listed_slot(const JobSlot& slot, const JobLocks& locks, const WindowBasis& basis) {
  using enum JobSlot::Place;
  wire::ListedJobs job = listed_row(slot.row(DeliveryRange::Status::kRetry), basis);
  if (slot.place == kScheduled) job.due_ms = slot.record.not_before_ms;
  if (slot.place == kRetrying) job.due_ms = basis.time.wall_ms_at(slot.retry_at);
  if (job.due_ms != 0) job.state = ListedState::kDelayed;
  if (slot.place == kDying) job.state = ListedState::kDying;
  if (slot.place != kLocked) return job;
  const JobLock& held = locks.all().at(slot.record.offset);
  job.state = ListedState::kInFlight;
  job.failures = static_cast<uint16_t>(std::max<int>(job.failures, 1) - 1);
  job.due_ms = basis.time.wall_ms_at(held.expires);
  job.holder = held.member;
  return job;
}

wire::FoundJob found_waiting(bool may_have_started) {
  return may_have_started ? wire::FoundJob::kMayHaveStarted : wire::FoundJob::kWaiting;
}

}  // namespace

QueueCounts DeliveryWindow::counts(Offset log_end) const {
  const DeliveryState& stored = state();
  const int64_t wall_ms = basis_.time.wall_ms;
  QueueCounts counts{
      0, locks_.all().size(),
      slots_.scheduled().size() + slots_.retrying().size() + stored.waiting.delayed(wall_ms),
      slots_.dying().size(), stored.dead};
  counts.revivable = stored.dead_jobs.jobs();
  for (const auto& [begin, range] : inherited_)
    (range.is_dying() ? counts.dying : counts.in_flight) += range.jobs();
  counts.waiting = std::max(log_end, cursor_).value - stored.done_count() +
                   (stored.is_paged ? stored.waiting.jobs() : 0) - counts.unfinished();
  for (const auto& [begin, span] : stored.active_spans())
    (span.last_ms <= wall_ms ? counts.waiting : counts.delayed) += span.count;
  for (const auto& [key, parked] : stored.keys.all()) counts.waiting += parked.count;
  const Schedule& schedule = stored.schedule;
  const uint64_t behind =
      schedule.behind.count() - std::min(schedule.behind.count(), stored.withdrawn.jobs());
  const uint64_t waiting = std::min(schedule.count, behind + parked_.overdue_jobs());
  counts.waiting += waiting;
  counts.delayed += schedule.count - waiting;
  const auto consider = [&](Offset offset) {
    const QueuedRecord& record = slots_.at(offset).record;
    const int64_t age_ms = wall_ms - std::max(record.appended_ms, record.not_before_ms);
    if (age_ms > 0) counts.oldest_ms = std::max(counts.oldest_ms, static_cast<uint64_t>(age_ms));
  };
  for (uint8_t priority = 0; priority < wire::kPriorities; ++priority) {
    if (!slots_.available(priority).empty()) consider(*slots_.available(priority).begin());
  }
  for (const std::set<Offset>* offsets : {&slots_.unread(), &slots_.suspects(), &slots_.dying()}) {
    if (!offsets->empty()) consider(*offsets->begin());
  }
  if (!locks_.all().empty()) consider(locks_.all().begin()->first);
  return counts;
}

// One row stands for the pages that it has no time to search.
void DeliveryWindow::list_paged(Offset from, std::optional<ListedState> wanted, size_t limit,
                                std::vector<wire::ListedJobs>& all) const {
  constexpr size_t kMaxSearchedRows = 32'768;
  const PagedJobs& paged = state().waiting;
  const uint64_t delayed = paged.delayed(basis_.time.wall_ms);
  const uint64_t jobs = !wanted                           ? paged.jobs()
                        : wanted == ListedState::kDelayed ? delayed
                        : wanted == ListedState::kWaiting ? paged.jobs() - delayed
                                                          : 0;
  if (jobs == 0) return;
  const auto rows = paged.within({from, paged.end()}, wanted ? kMaxSearchedRows : limit);
  uint64_t listed = 0;
  for (const DeliveryRange& row : rows) {
    const wire::ListedJobs one = listed_row(row, basis_);
    if (one.state != wanted.value_or(one.state)) continue;
    if (limit-- == 0) return;
    all.push_back(one);
    listed += one.count;
  }
  if (!wanted || rows.size() < kMaxSearchedRows || listed >= jobs) return;
  const wire::JobRange rest{rows.back().end, paged.end()};
  if (const uint64_t count = std::min(jobs - listed, paged.count(rest)); count > 0)
    all.push_back({rest, count, *wanted});
}

std::vector<wire::ListedJobs> DeliveryWindow::list(Offset from, Offset log_end,
                                                   std::optional<ListedState> wanted,
                                                   size_t limit) const {
  using enum wire::ListedJobs::State;
  const DeliveryState& stored = state();
  std::vector<wire::ListedJobs> all;
  // Each source ascends. It stops at `limit` entries of its own, and the sum is cut at the end.
  const auto add_each = [&](auto at, auto end, auto describe) {
    for (size_t count = 0; at != end && count < limit; ++at) {
      const wire::ListedJobs jobs = describe(*at);
      if (jobs.offsets.end <= from || jobs.state != wanted.value_or(jobs.state)) continue;
      all.push_back(jobs);
      ++count;
    }
  };
  add_each(slots_.all().lower_bound(from), slots_.all().end(),
           [&](const auto& one) { return listed_slot(one.second, locks_, basis_); });
  add_each(inherited_.begin(), inherited_.end(),
           [&](const auto& one) { return listed_row(one.second, basis_); });
  list_paged(from, wanted, limit, all);
  add_each(stored.active_spans().begin(), stored.active_spans().end(), [&](const auto& one) {
    const ParkedSpan& span = one.second;
    return wire::ListedJobs{{span.begin, span.end},
                            span.count,
                            span.last_ms <= basis_.time.wall_ms ? kWaiting : kDelayed,
                            0,
                            0,
                            span.first_ms};
  });
  add_each(stored.keys.by_begin().begin(), stored.keys.by_begin().end(), [&](const auto& one) {
    const ParkedKey& parked = *stored.keys.find(one.second);
    return wire::ListedJobs{{parked.begin, parked.end}, parked.count};
  });
  parked_.list(from, wanted, limit, all);
  const auto dead = stored.dead_jobs.within({from, stored.dead_jobs.end()}, limit);
  add_each(dead.begin(), dead.end(), [](const DeliveryRange& row) {
    return wire::ListedJobs{{row.begin, row.end}, row.jobs(), kDead};
  });
  const Offset unread = std::max(cursor_, from);
  if (unread < log_end && wanted.value_or(kWaiting) == kWaiting)
    all.push_back({{unread, log_end}, log_end.value - unread.value});
  std::ranges::stable_sort(all, {}, [](const auto& jobs) { return jobs.offsets.begin; });
  all.resize(std::min(all.size(), limit));
  return all;
}

bool DeliveryWindow::read_to(Offset end) {
  if (!state().is_paged || !parked_.has_index()) return true;
  end = order_.readable_end(end);
  if (cursor_ < end) sought_end_ = std::max(sought_end_, end);
  return cursor_ >= end && (!parked_.has_jobs() || parked_.has_complete_index());
}

bool DeliveryWindow::has_distant_job() const {
  int64_t awaited_ms = 1'200'000;
  for (const int64_t delay_ms : rule().retry_delays_ms)
    awaited_ms = std::max(awaited_ms, 2 * delay_ms);
  const int64_t wall_ms = basis_.time.wall_ms + awaited_ms;
  const auto& retrying = slots_.retrying();
  return state().waiting.delayed(wall_ms) > 0 || parked_.has_job_after(wall_ms) ||
         (!slots_.scheduled().empty() && slots_.scheduled().rbegin()->first > wall_ms) ||
         (!retrying.empty() && basis_.time.wall_ms_at(retrying.rbegin()->first) > wall_ms);
}

// After a lost page, a job that counts as dead may be unfinished too.
uint64_t DeliveryWindow::revive(wire::JobRange range) {
  const std::vector<DeliveryRange> rows = state().dead_jobs.within(range);
  for (DeliveryRange row : rows) {
    row.is_unread = rule().orders_keys;
    if (!rule().has_priorities) row.priority = wire::kDefaultPriority;
    for (const Offset end = std::min(row.end, cursor_); row.begin < end;) {
      const DeliveryRange done = state().done_from(row.begin);
      if (done.begin >= end) break;
      row.begin = std::min(done.end, end);
      page_out(row.part(done.begin, row.begin));
    }
  }
  return basis_.state.dead_jobs.erase(range);
}

uint64_t DeliveryWindow::forget_dead(wire::JobRange range) {
  if (std::exchange(basis_.state.forgotten, 0) != 0) basis_.state.touch();
  return basis_.state.dead_jobs.erase(range);
}

void DeliveryWindow::purge(Offset end) {
  DeliveryState& stored = basis_.state;
  stored.spans.drop_below(cursor_);
  parked_.purge();
  while (!stored.keys.all().empty()) order_.put({stored.keys.all().begin()->first});
  if (!stored.is_paged) end_paged({{}, cursor_}, SIZE_MAX);
  stored.waiting.erase({{}, cursor_});
  for (auto next = slots_.from({}); next != slots_.all().end();) {
    const Offset offset = next->first;
    if (!next->second.is_running()) finish(next->second);
    next = slots_.from(offset.plus(1));
  }
  skip_to(end);
}

bool DeliveryWindow::bring_out(Offset offset, JobSearch& search) {
  const DeliveryState& stored = state();
  CHECK(stored.is_paged && parked_.has_index());
  const auto& parked_keys = stored.keys.by_begin();
  const auto is_found = [&] {
    return slots_.find(offset) != nullptr || stored.waiting.find(offset);
  };
  const auto awaits_parked_keys = [&] {
    const bool may_be_there =
        !parked_keys.empty() && parked_keys.begin()->first <= offset && !is_found();
    if (may_be_there) sought_end_ = std::max(sought_end_, offset.plus(1));
    return may_be_there;
  };
  if (offset >= cursor_) {
    sought_end_ = std::max(sought_end_, offset.plus(1));
    return false;
  }
  if (!search.withdrawing && is_found()) return true;
  if (!search.withdrawing && !may_be_parked(offset)) return false;  // it is inherited
  if (search.withdrawing || (stored.schedule.begin <= offset && offset < stored.schedule.end)) {
    if (!search.withdrawing && parked_.has_complete_index())
      search.withdrawing = parked_.find(offset);
    if (!parked_.has_complete_index()) return false;
  }
  if (search.withdrawing) {
    if ((search.withdrawing->key != 0 && has_unknown_keys()) ||
        !parked_.withdraw(*search.withdrawing, search.from,
                          [this](const ScheduledJob& job) { unpark(job); }))
      return false;
    search = {};
  }
  return !awaits_parked_keys();
}

bool DeliveryWindow::seek(Offset offset, JobSearch& search) {
  is_seeking_ = !bring_out(offset, search);
  return !is_seeking_;
}

wire::FoundJob DeliveryWindow::cancel_found(Offset offset) {
  if (JobSlot* slot = slots_.find(offset)) {
    const bool may_have_started = slot->may_have_started;
    if (!slot->is_running()) {
      finish(*slot);
      return found_waiting(may_have_started);
    }
    slot->is_cancelled = true;
    if (slot->place == JobSlot::Place::kLocked) {
      locks_.store(*slot);
      return wire::FoundJob::kRunning;
    }
    basis_.state.change(slot->row(state().find(offset)->status));
    return wire::FoundJob::kFinished;
  }
  if (const std::optional<DeliveryRange> row = state().waiting.find(offset)) {
    end_paged({row->begin, row->end}, 1);
    return found_waiting(row->may_have_started);
  }
  basis_.state.dead_jobs.erase({offset, offset.plus(1)});
  return wire::FoundJob::kFinished;
}

std::optional<wire::FoundJob> DeliveryWindow::cancel(Offset offset, JobSearch& search) {
  return seek(offset, search) ? std::optional(cancel_found(offset)) : std::nullopt;
}

// If it cannot find the job now, the check before each delivery ends it.
void DeliveryWindow::cancel_replaced(Offset offset) {
  if (!state().is_paged) return;
  const auto job = parked_.has_complete_index() ? parked_.find(offset) : std::nullopt;
  Offset from;
  if (job && job->key == 0) parked_.withdraw(*job, from, [](const ScheduledJob&) {});
  cancel_found(offset);
}

std::optional<wire::FoundJob> DeliveryWindow::make_due(Offset offset, JobSearch& search) {
  if (!seek(offset, search)) return std::nullopt;
  if (JobSlot* slot = slots_.find(offset)) {
    if (slot->is_running())
      return slot->place == JobSlot::Place::kLocked ? wire::FoundJob::kRunning
                                                    : wire::FoundJob::kFinished;
    slots_.move(*slot, JobSlot::Place::kBehindKey);
    slot->is_made_due = true;
    slot->record.not_before_ms = 0;
    slot->retry_at = {};
    basis_.state.change(slot->row(Status::kRetry));
    slots_.enqueue(*slot);
    return found_waiting(slot->may_have_started);
  }
  std::optional<DeliveryRange> row = state().waiting.find(offset);
  if (!row) return wire::FoundJob::kFinished;
  row->is_made_due = true;
  row->retry_at_ms = 0;
  row->has_own_delay = false;
  row->delay_bits = 0;
  basis_.state.waiting.replace(*row);
  return found_waiting(row->may_have_started);
}

}  // namespace strandlog::broker
