// DeliveryWindow: what operators see of its jobs, and do to them.
#include <algorithm>

#include "broker/queue/delivery_window.h"

namespace strandlog::broker {

QueueCounts DeliveryWindow::counts(Offset log_end) const {
  QueueCounts counts{0, locks_.size(), scheduled_.size() + retrying_.size() + unloaded_.delayed(),
                     dying_.size(), state_.dead};
  counts.revivable = state_.dead_jobs.count();
  for (const Offset begin : unloaded_.urgent()) {
    (state_.find(begin)->is_dying() ? counts.dying : counts.in_flight) +=
        unloaded_.all().at(begin).end.value - begin.value;
  }
  counts.waiting = std::max(log_end, cursor_).value - state_.done_count() - counts.unfinished();
  for (const auto& [begin, span] : state_.active_spans())
    (span.last_ms <= time_.wall_ms ? counts.waiting : counts.delayed) += span.count;
  for (const auto& [key, parked] : state_.keys.all()) counts.waiting += parked.count;
  const Schedule& schedule = state_.schedule;
  const uint64_t waiting = std::min(schedule.count, schedule.behind.count() + overdue_jobs());
  counts.waiting += waiting;
  counts.delayed += schedule.count - waiting;
  const auto consider = [&](Offset offset) {
    const QueuedRecord& record = slots_.at(offset).record;
    const int64_t age_ms = time_.wall_ms - std::max(record.appended_ms, record.not_before_ms);
    if (age_ms > 0) counts.oldest_ms = std::max(counts.oldest_ms, static_cast<uint64_t>(age_ms));
  };
  for (const std::set<Offset>* offsets : {&available_, &unread_, &suspects_, &dying_}) {
    if (!offsets->empty()) consider(*offsets->begin());
  }
  if (!locks_.empty()) consider(locks_.begin()->first);
  return counts;
}

std::vector<wire::ListedJobs> DeliveryWindow::list(Offset from, Offset log_end,
                                                   std::optional<wire::ListedJobs::State> state,
                                                   size_t limit) const {
  using enum wire::ListedJobs::State;
  std::vector<wire::ListedJobs> all;
  // Each source ascends. It stops at `limit` entries of its own, and the sum is cut at the end.
  const auto add_each = [&](auto at, auto end, auto describe) {
    for (size_t count = 0; at != end && count < limit; ++at) {
      const wire::ListedJobs jobs = describe(*at);
      if (jobs.offsets.end <= from || jobs.state != state.value_or(jobs.state)) continue;
      all.push_back(jobs);
      ++count;
    }
  };
  const auto wall_ms_of = [&](Time time) {
    return time_.wall_ms + (time.us - time_.now.us) / 1000;
  };
  add_each(slots_.lower_bound(from), slots_.end(), [&](const Slots::value_type& one) {
    const auto& [offset, slot] = one;
    wire::ListedJobs job{{offset, offset.plus(1)}, 1, kWaiting, slot.deliveries, slot.failures()};
    if (slot.place == Place::kLocked) {
      const Lock& held = locks_.at(offset);
      return wire::ListedJobs{job.offsets,
                              1,
                              kInFlight,
                              job.deliveries,
                              static_cast<uint16_t>(std::max<int>(job.failures, 1) - 1),
                              wall_ms_of(held.expires),
                              held.member};
    }
    if (slot.place == Place::kDying) job.state = kDying;
    if (slot.place == Place::kScheduled) job.due_ms = slot.record.not_before_ms;
    if (slot.place == Place::kRetrying) job.due_ms = wall_ms_of(slot.retry_at);
    if (job.due_ms != 0) job.state = kDelayed;
    return job;
  });
  add_each(unloaded_.all().begin(), unloaded_.all().end(), [&](const auto& one) {
    const UnloadedJobs::Range& range = one.second;
    wire::ListedJobs jobs{{range.begin, range.end}, range.end.value - range.begin.value};
    const DeliveryRange* known = state_.find(range.begin);
    if (known == nullptr) return jobs;
    jobs.deliveries = known->deliveries;
    jobs.failures = known->deliveries - known->excused;
    jobs.holder = known->member;
    if (range.due > time_.now) jobs.due_ms = wall_ms_of(range.due);
    if (jobs.due_ms != 0) jobs.state = kDelayed;
    if (range.is_urgent) jobs.state = known->is_dying() ? kDying : kInFlight;
    return jobs;
  });
  add_each(state_.active_spans().begin(), state_.active_spans().end(), [&](const auto& one) {
    const ParkedSpan& span = one.second;
    return wire::ListedJobs{{span.begin, span.end},
                            span.count,
                            span.last_ms <= time_.wall_ms ? kWaiting : kDelayed,
                            0,
                            0,
                            span.first_ms};
  });
  add_each(state_.keys.by_begin().begin(), state_.keys.by_begin().end(), [&](const auto& one) {
    const ParkedKey& parked = *state_.keys.find(one.second);
    return wire::ListedJobs{{parked.begin, parked.end}, parked.count};
  });
  list_schedule(from, state, limit, all);
  const auto dead = state_.dead_jobs.within({from, Offset{UINT64_MAX}}, limit);
  add_each(dead.begin(), dead.end(), [](const wire::JobRange& range) {
    return wire::ListedJobs{range, length_of(range), kDead};
  });
  const wire::JobRange unread{std::max(cursor_, from), log_end};
  if (unread.begin < unread.end && state.value_or(kWaiting) == kWaiting)
    all.push_back({unread, length_of(unread)});
  std::ranges::stable_sort(all, {}, [](const auto& jobs) { return jobs.offsets.begin; });
  all.resize(std::min(all.size(), limit));
  return all;
}

uint64_t DeliveryWindow::revive(wire::JobRange range) {
  uint64_t count = 0;
  for (const wire::JobRange& dead : state_.dead_jobs.remove(range)) {
    change({dead.begin, dead.end, DeliveryRange::Status::kRetry});
    unloaded_.add({dead.begin, dead.end});
    count += length_of(dead);
  }
  return count;
}

uint64_t DeliveryWindow::forget_dead(const std::vector<wire::JobRange>& ranges) {
  const uint64_t before = state_.dead_jobs.count();
  for (const wire::JobRange& range : ranges) state_.dead_jobs.remove(range);
  has_new_counts_ |= std::exchange(state_.forgotten, 0) != 0;
  return before - state_.dead_jobs.count();
}

void DeliveryWindow::purge(Offset end) {
  state_.spans.drop_below(cursor_);
  purge_schedule();
  end_unloaded_turns({}, cursor_);
  while (!state_.keys.all().empty()) put_key({state_.keys.all().begin()->first});
  for (auto next = unloaded_.all().begin(); next != unloaded_.all().end();) {
    const UnloadedJobs::Range range = next++->second;
    if (!range.is_urgent) change({unloaded_.take(range.begin).begin, range.end});
  }
  for (auto next = slots_.begin(); next != slots_.end();) {
    const auto slot = next++;
    if (slot->second.place != Place::kLocked && slot->second.place != Place::kDying) finish(slot);
  }
  skip_to(end);
}

}  // namespace strandlog::broker
