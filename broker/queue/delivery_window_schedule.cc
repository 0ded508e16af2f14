// DeliveryWindow: parking jobs in the schedule, and releasing them when they are due.
#include <algorithm>

#include "base/mutant.h"
#include "broker/queue/delivery_window.h"

namespace strandlog::broker {
namespace {

constexpr size_t kPagesSweptPerStep = 32;
constexpr size_t kPagesScannedPerStep = 64, kMaxListedPages = 256;
constexpr int64_t kReorderBehindMs = 5000;
constexpr uint64_t kJobsPerReorderMs = 10;
constexpr uint64_t kListedGroupOffsets = 1024;

}  // namespace

void DeliveryWindow::use_index(JobIndex& index) {
  if (std::exchange(index_, &index) == &index) return;
  if (const auto& spans = state_.active_spans(); !spans.empty()) {
    Schedule& schedule = edit_schedule();
    schedule.begin = spans.begin()->first;
    schedule.end = schedule.spans_end = schedule.ordered_from = cursor_;
    for (const auto& [begin, span] : spans) schedule.count += span.count;
    schedule.is_ordered = orders_schedule();
    schedule.id = index.new_id();
    schedule.max_unpacked_bytes = limits_.max_unpacked_bytes;
  }
  index.step_down();
  index.lead(state_.schedule);
  has_stale_begin_ = true;
  follow_order();
}

Schedule& DeliveryWindow::edit_schedule() {
  has_new_counts_ = true;
  state_.schedule.copy_of = 0;
  return state_.schedule;
}

void DeliveryWindow::renew_schedule() {
  edit_schedule().id = index_->new_id();
  state_.schedule.has_lost_jobs = false;
  reorder_behind_.reset();
  has_stale_begin_ = true;
  index_->follow(state_.schedule);
}

void DeliveryWindow::follow_order() {
  if (index_ == nullptr || state_.schedule.is_empty() ||
      state_.schedule.is_ordered == orders_schedule())
    return;
  Schedule& schedule = edit_schedule();
  schedule.is_ordered = orders_schedule();
  schedule.ordered_from = schedule.end;
  renew_schedule();
}

// An empty schedule keeps its ID if it can, so that short delays do not replace the index each
// time.
void DeliveryWindow::begin_schedule(Offset offset) {
  Schedule& schedule = edit_schedule();
  schedule.begin = schedule.end = offset;
  if (schedule.id != 0 && schedule.is_ordered == orders_schedule() &&
      std::max(schedule.released, schedule.sweep).ms <= due_until_ms())
    return index_->follow(schedule);
  schedule.is_ordered = orders_schedule();
  schedule.ordered_from = offset;
  schedule.released = schedule.sweep = {};
  renew_schedule();
}

bool DeliveryWindow::may_read_past_schedule() const {
  const Schedule& schedule = state_.schedule;
  if (index_ == nullptr) return schedule.id == 0;
  if (schedule.is_empty()) return true;
  // An index that falls behind would stop the due jobs, and a full disk must not stop the others.
  if (!schedule.is_ordered)
    return !has_complete_index() || index_->unsaved_jobs() < limits_.unsaved_jobs ||
           index_->cannot_save();
  return has_complete_index() && index_->unsaved_jobs() < limits_.unsaved_jobs &&
         schedule.behind.word_count() < limits_.ranges / 2;
}

// The jobs of a key leave the schedule in their order, and none passes it while it has one of them.
DeliveryWindow::Parking DeliveryWindow::park(const QueuedRecord& record) {
  const Schedule& schedule = state_.schedule;
  const bool is_future = record.not_before_ms > due_until_ms();
  if (schedule.is_empty()) {
    if (!is_future) return Parking::kPassed;
    begin_schedule(record.offset);
  } else if (!may_read_past_schedule()) {
    return Parking::kUndecided;
  }
  ScheduledJob job{record.offset,
                   record.not_before_ms,
                   record.not_before_ms,
                   schedule.is_ordered ? record.key : 0,
                   record.bytes,
                   false,
                   true};
  const bool asks = job.key != 0 && !schedule.is_empty();
  const std::optional<ScheduledJob> last = asks ? index_->last_of(job.key, schedule) : std::nullopt;
  if (asks && !has_complete_index()) return Parking::kUndecided;
  if (last) {
    // Another replica may know another due time of a job that is behind its key.
    job.is_behind = last->is_behind || last->due_ms > job.due_ms;
    job.due_ms = std::max(job.due_ms, last->due_ms);
  } else if (job.due_ms <= 0 || schedule.has_released(job.position())) {
    return Parking::kPassed;
  } else if (!is_future && has_complete_index() &&
             index_->first_due().value_or(job.position()) >= job.position()) {
    edit_schedule().released = job.position();
    return Parking::kPassed;
  }
  if (is_mutant(Mutant::kQueueForgetsParkedJobs)) {
    edit_schedule().released = job.position();
    return Parking::kParked;
  }
  if (has_complete_index() && index_->unsaved_jobs() < limits_.unsaved_jobs) index_->add(job);
  Schedule& edited = edit_schedule();
  edited.end = record.offset.plus(1);
  edited.max_unpacked_bytes = std::max(edited.max_unpacked_bytes, limits_.max_unpacked_bytes);
  ++edited.count;
  if (job.is_behind) edited.behind.insert(record.offset);
  return Parking::kParked;
}

bool DeliveryWindow::may_have_due_jobs() const {
  if (state_.schedule.is_empty()) return false;
  if (!has_complete_index()) return true;
  const std::optional<DuePosition> first = index_->first_due();
  return first && first->ms <= due_until_ms();
}

// An unloaded job may be the earlier one of a due job's key.
bool DeliveryWindow::may_release() const {
  return time_.is_confirmed && (!rule_.orders_keys || unloaded_.without_turns().empty()) &&
         due_jobs_ < limits_.due_jobs && free_slots() > 0 && state_.range_count() < limits_.ranges;
}

void DeliveryWindow::release(const ScheduledJob& job) {
  Schedule& schedule = edit_schedule();
  schedule.sweep.offset = std::max(schedule.sweep.offset, job.offset.plus(1));
  schedule.behind.erase(job.offset);
  if (schedule.count > 1) --schedule.count;
  has_stale_begin_ |= job.offset <= schedule.begin;
  const ParkedKey* parked = state_.keys.find(job.key);
  // A change of the isolation level can show a job that is out of its key's order.
  if (job.key != 0 && job.offset >= (parked ? parked->end : Offset{}) &&
      job.offset >= schedule.ordered_from &&
      (parked || (rule_.orders_keys && !has_room_for_key(job.key))))
    return put_key({job.key, parked ? parked->begin : job.offset, job.offset.plus(1),
                    parked ? parked->count + 1 : 1});
  unpark({job.offset, job.key, job.not_before_ms, job.is_behind ? time_.wall_ms : job.due_ms,
          job.bytes},
         true);
}

void DeliveryWindow::sweep() {
  const Schedule& schedule = state_.schedule;
  const int64_t now_ms = due_until_ms();
  for (size_t pages = 0; pages < kPagesSweptPerStep && has_complete_index(); ++pages) {
    if (!may_release()) return;
    if (!schedule.is_sweeping()) {
      if (!may_have_due_jobs()) return;
      edit_schedule().sweep = {std::max(now_ms, schedule.released.ms + 1), {}};
    }
    const auto jobs = index_->next_due(schedule, now_ms);
    if (!jobs) edit_schedule().released = {schedule.sweep.ms, schedule.end};
    if (!jobs || jobs->empty()) continue;
    for (auto job = jobs->begin(); job != jobs->end() && may_release(); ++job) release(*job);
    index_->update(jobs->front().offset, jobs->front().offset.plus(1), schedule, now_ms);
  }
}

bool DeliveryWindow::release_due() {
  const Schedule& schedule = state_.schedule;
  if (index_ == nullptr || schedule.id == 0) return false;
  follow_order();
  // Building stops an ordered queue, so a size limit that keeps deleting must not repeat it at
  // once.
  if (schedule.has_lost_jobs && !reorder_behind_ && has_complete_index())
    reorder_behind_ = time_.now.plus_ms(kReorderBehindMs +
                                        static_cast<int64_t>(schedule.count / kJobsPerReorderMs));
  if (reorder_behind_ && time_.now >= *reorder_behind_) renew_schedule();
  index_->follow(schedule);
  has_stale_begin_ |= !has_complete_index();  // the new index may lack a compacted first job
  if (schedule.is_empty() || !has_complete_index()) return false;
  sweep();
  index_->count_due(schedule, due_until_ms());
  if (has_stale_begin_ && has_complete_index()) {
    const Offset begin =
        index_->scan(schedule.begin, kPagesScannedPerStep, schedule,
                     [this](const ScheduledJob&) { return has_stale_begin_ = false; });
    set_schedule_begin(begin);
  }
  if (schedule.is_empty() || !has_complete_index()) return false;
  if (schedule.count > index_->jobs()) edit_schedule().count = index_->jobs();
  return has_stale_begin_ || (may_release() && may_have_due_jobs()) ||
         index_->next_count_ms().value_or(INT64_MAX) <= due_until_ms();
}

void DeliveryWindow::set_schedule_begin(Offset begin) {
  if (std::min(begin, state_.schedule.end) <= state_.schedule.begin) return;
  Schedule& schedule = edit_schedule();
  schedule.begin = std::min(begin, schedule.end);
  schedule.behind.erase_below(schedule.begin);
  state_.spans.drop_below(schedule.begin);
  if (schedule.is_empty()) schedule.count = 0;
}

uint64_t DeliveryWindow::drop_parked_below(Offset start) {
  const Schedule& schedule = state_.schedule;
  if (index_ == nullptr || schedule.is_empty() || schedule.begin >= start) return 0;
  const Offset begin = schedule.begin;
  const uint64_t count = schedule.count;
  std::vector<ScheduledJob> gone;
  if (has_complete_index()) {
    start = std::min(
        start, index_->scan(begin, kPagesScannedPerStep, schedule, [&](const ScheduledJob& job) {
          if (job.offset < start) gone.push_back(job);
          return job.offset < start;
        }));
  }
  const auto holds_up_its_key = [&](const ScheduledJob& job) {
    const auto last = job.key != 0 && job.due_ms > due_until_ms()
                          ? index_->last_of(job.key, schedule)
                          : std::nullopt;
    return last && last->is_behind && last->offset >= start;
  };
  if (schedule.behind.count() > 0 &&
      (std::ranges::any_of(gone, holds_up_its_key) || !has_complete_index()))
    edit_schedule().has_lost_jobs = true;
  const uint64_t dropped = has_complete_index() ? gone.size() : 1;  // at least
  edit_schedule().count = std::max(count, dropped + 1) - dropped;
  set_schedule_begin(start);
  if (has_complete_index()) index_->update(begin, start, schedule, due_until_ms());
  has_stale_begin_ = true;
  return schedule.is_empty() && !has_complete_index() ? count : dropped;
}

// A job that waits behind a scheduled one of its key is also what lets compaction remove that one.
void DeliveryWindow::follow_compaction(Offset end) {
  const Schedule& schedule = state_.schedule;
  if (index_ == nullptr || schedule.behind.count() == 0 ||
      end <= std::max(schedule.compacted_to, schedule.begin))
    return;
  edit_schedule().compacted_to = end;
  edit_schedule().has_lost_jobs = true;
}

void DeliveryWindow::purge_schedule() {
  if (state_.schedule.is_empty()) return;
  set_schedule_begin(state_.schedule.end);
  if (index_ != nullptr) renew_schedule();
}

void DeliveryWindow::list_schedule(Offset from, std::optional<wire::ListedJobs::State> state,
                                   size_t limit, std::vector<wire::ListedJobs>& all) const {
  using enum wire::ListedJobs::State;
  const Schedule& schedule = state_.schedule;
  if (state && state != kWaiting && state != kDelayed) return;
  Offset rest = std::max(from, schedule.begin);
  size_t rows = 0;
  uint64_t seen = 0;
  bool is_group = false;  // the last row has jobs whose order does not matter
  const auto add = [&](const ScheduledJob& job) {
    const bool is_delayed = !job.is_behind && job.due_ms > time_.wall_ms;
    const wire::ListedJobs row{
        {job.offset, job.offset.plus(1)}, 1, is_delayed ? kDelayed : kWaiting, 0, 0,
        is_delayed ? job.due_ms : 0};
    ++seen;
    if (row.state != state.value_or(row.state)) return true;
    if (std::exchange(is_group, job.key == 0) && is_group && all.back().state == row.state &&
        job.offset < all.back().offsets.begin.plus(kListedGroupOffsets)) {
      all.back().offsets.end = row.offsets.end;
      all.back().due_ms = std::min(all.back().due_ms, row.due_ms);
      ++all.back().count;
      return true;
    }
    all.push_back(row);
    return ++rows <= limit;
  };
  if (rest < schedule.end && has_complete_index())
    rest = index_->scan(rest, kMaxListedPages, schedule, add);
  if (rest < schedule.end && rows <= limit && state.value_or(kDelayed) == kDelayed)
    all.push_back({{rest, schedule.end},
                   std::clamp<uint64_t>(schedule.count - std::min(schedule.count, seen), 1,
                                        schedule.end.value - rest.value),
                   kDelayed});
}

bool DeliveryWindow::has_unread(Offset begin, Offset end) const {
  const auto next = unread_.lower_bound(begin);
  return next != unread_.end() && *next < end;
}

void DeliveryWindow::mark_read(Offset begin, Offset end) {
  for (auto next = unread_.lower_bound(begin); next != unread_.end() && *next < end;) {
    Slot& slot = slots_.at(*next++);
    slot.is_unread = false;
    enqueue(slot);
  }
}

void DeliveryWindow::mark_unread(Offset offset) {
  Slot& slot = slots_.at(offset);
  slot.is_unread = true;
  enqueue(slot);
}

}  // namespace strandlog::broker
