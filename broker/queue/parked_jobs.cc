#include "broker/queue/parked_jobs.h"

#include <algorithm>

#include "base/mutant.h"

namespace strandlog::broker {
namespace {

constexpr size_t kPagesSweptPerStep = 32;
constexpr size_t kPagesScannedPerStep = 64, kMaxListedPages = 256;
constexpr int64_t kReorderBehindMs = 5000;
constexpr uint64_t kJobsPerReorderMs = 10;
constexpr uint64_t kListedGroupOffsets = 1024;

}  // namespace

void ParkedJobs::use_index(JobIndex& index, Offset cursor) {
  if (std::exchange(index_, &index) == &index) return;
  if (const auto& spans = basis_.state.active_spans(); !spans.empty()) {
    Schedule& edited = edit();
    edited.begin = spans.begin()->first;
    edited.end = edited.spans_end = edited.ordered_from = cursor;
    for (const auto& [begin, span] : spans) edited.count += span.count;
    edited.is_ordered = orders_keys();
    edited.id = index.new_id();
    edited.max_unpacked_bytes = basis_.limits.max_unpacked_bytes;
  }
  index.step_down();
  index.lead(schedule());
  has_stale_begin_ = true;
  follow_order();
}

// Keys that are parked from an earlier order keep the schedule ordered until they have drained.
// Where a job replaces the earlier ones of its key, it has none to wait for.
bool ParkedJobs::orders_keys() const {
  return (basis_.rule.orders_keys && !basis_.rule.replaces_by_key) ||
         !basis_.state.keys.all().empty();
}

Schedule& ParkedJobs::edit() {
  basis_.state.touch();
  basis_.state.schedule.copy_of = 0;
  return basis_.state.schedule;
}

void ParkedJobs::renew() {
  edit().id = index_->new_id();
  edit().has_lost_jobs = false;
  reorder_behind_.reset();
  has_stale_begin_ = true;
  index_->follow(schedule());
}

void ParkedJobs::follow_order() {
  if (index_ == nullptr || schedule().is_empty() || schedule().is_ordered == orders_keys()) return;
  edit().is_ordered = orders_keys();
  edit().ordered_from = schedule().end;
  renew();
}

// An empty schedule keeps its ID if it can, so that short delays do not replace the index each
// time.
void ParkedJobs::begin_schedule(Offset offset) {
  Schedule& edited = edit();
  edited.begin = edited.end = offset;
  if (edited.id != 0 && edited.is_ordered == orders_keys() &&
      std::max(edited.released, edited.sweep).ms <= due_until_ms())
    return index_->follow(edited);
  edited.is_ordered = orders_keys();
  edited.ordered_from = offset;
  edited.released = edited.sweep = {};
  renew();
}

bool ParkedJobs::may_read_past() const {
  const WindowLimits& limits = basis_.limits;
  if (index_ == nullptr) return schedule().id == 0;
  if (schedule().is_empty()) return true;
  // An index that falls behind would stop the due jobs, and a full disk must not stop the others.
  if (!schedule().is_ordered && !basis_.rule.replaces_by_key)
    return !has_complete_index() || index_->unsaved_jobs() < limits.unsaved_jobs ||
           index_->cannot_save();
  return has_complete_index() && index_->unsaved_jobs() < limits.unsaved_jobs &&
         schedule().behind.word_count() < limits.ranges / 2;
}

// The jobs of a key leave the schedule in their order, and none passes it while it has one of them.
ParkedJobs::Parking ParkedJobs::park(const QueuedRecord& record) {
  const bool is_future = record.not_before_ms > due_until_ms();
  if (index_ == nullptr || (schedule().is_empty() && !is_future)) return Parking::kPassed;
  if (schedule().is_empty()) {
    begin_schedule(record.offset);
  } else if (!may_read_past()) {
    return Parking::kUndecided;
  }
  ScheduledJob job{record.offset,
                   record.not_before_ms,
                   record.not_before_ms,
                   schedule().is_ordered ? record.key : 0,
                   record.bytes,
                   false,
                   true,
                   record.priority};
  const bool asks = job.key != 0 && !schedule().is_empty();
  const auto last = asks ? index_->last_of(job.key, schedule()) : std::nullopt;
  if (asks && !has_complete_index()) return Parking::kUndecided;
  // The other replicas add every job that has a time, and must find the same last one of its key.
  const bool follows_withdrawn = last && is_withdrawn(last->offset);
  if (follows_withdrawn && job.due_ms <= 0) return Parking::kPassed;
  if (last) {
    // Another replica may know another due time of a job that is behind its key.
    job.is_behind = last->is_behind || last->due_ms > job.due_ms;
    job.due_ms = std::max(job.due_ms, last->due_ms);
  } else if (job.due_ms <= 0 || schedule().has_released(job.position())) {
    return Parking::kPassed;
  } else if (!is_future && has_complete_index() &&
             index_->first_due().value_or(job.position()) >= job.position()) {
    edit().released = job.position();
    return Parking::kPassed;
  }
  if (is_mutant(Mutant::kQueueForgetsParkedJobs)) {
    edit().released = job.position();
    return Parking::kParked;
  }
  if (has_complete_index() && index_->unsaved_jobs() < basis_.limits.unsaved_jobs) index_->add(job);
  Schedule& edited = edit();
  edited.end = record.offset.plus(1);
  edited.max_unpacked_bytes = std::max(edited.max_unpacked_bytes, basis_.limits.max_unpacked_bytes);
  ++edited.count;
  if (job.is_behind) edited.behind.insert(record.offset);
  if (!follows_withdrawn) return Parking::kParked;
  mark_withdrawn(record.offset);
  return Parking::kPassed;
}

bool ParkedJobs::may_have_due_jobs() const {
  if (schedule().is_empty()) return false;
  if (!has_complete_index()) return true;
  const std::optional<DuePosition> first = index_->first_due();
  return first && first->ms <= due_until_ms();
}

std::optional<int64_t> ParkedJobs::next_work_ms(bool has_room) const {
  if (schedule().id == 0 || !has_complete_index()) return std::nullopt;
  const std::optional<DuePosition> first = has_room ? index_->first_due() : std::nullopt;
  if (!first) return index_->next_count_ms();
  return std::min(first->ms, index_->next_count_ms().value_or(first->ms));
}

void ParkedJobs::sweep(const std::function<bool()>& has_room, const Take& take) {
  const int64_t now_ms = due_until_ms();
  for (size_t pages = 0; pages < kPagesSweptPerStep && has_complete_index(); ++pages) {
    if (!has_room()) return;
    if (!schedule().is_sweeping()) {
      if (!may_have_due_jobs()) return;
      edit().sweep = {std::max(now_ms, schedule().released.ms + 1), {}};
    }
    const auto jobs = index_->next_due(schedule(), now_ms);
    if (!jobs) edit().released = {schedule().sweep.ms, schedule().end};
    if (!jobs || jobs->empty()) continue;
    for (auto job = jobs->begin(); job != jobs->end() && has_room(); ++job) {
      Schedule& edited = edit();
      edited.sweep.offset = std::max(edited.sweep.offset, job->offset.plus(1));
      edited.behind.erase(job->offset);
      if (basis_.state.withdrawn.erase({job->offset, job->offset.plus(1)}) > 0) continue;
      if (edited.count > 0) --edited.count;
      has_stale_begin_ |= job->offset <= edited.begin || edited.count == 0;
      take(*job);
    }
    index_->update(jobs->front().offset, jobs->front().offset.plus(1), schedule(), now_ms);
  }
}

bool ParkedJobs::release_due(const std::function<bool()>& has_room, const Take& take) {
  if (index_ == nullptr || schedule().id == 0) return false;
  const Time now = basis_.time.now;
  follow_order();
  // Building stops an ordered queue, so a size limit that keeps deleting must not repeat it at
  // once.
  if (schedule().has_lost_jobs && !reorder_behind_ && has_complete_index())
    reorder_behind_ =
        now.plus_ms(kReorderBehindMs + static_cast<int64_t>(schedule().count / kJobsPerReorderMs));
  if (reorder_behind_ && now >= *reorder_behind_) renew();
  index_->follow(schedule());
  has_stale_begin_ |= !has_complete_index();  // the new index may lack a compacted first job
  if (schedule().is_empty() || !has_complete_index()) return false;
  sweep(has_room, take);
  index_->count_due(schedule(), due_until_ms());
  if (has_stale_begin_ && has_complete_index()) {
    set_begin(index_->scan(
        schedule().begin, kPagesScannedPerStep, schedule(),
        [this](const ScheduledJob& job) { return has_stale_begin_ = is_withdrawn(job.offset); }));
  }
  if (schedule().is_empty() || !has_complete_index()) return false;
  const uint64_t count = std::max<uint64_t>(std::min(schedule().count, index_->jobs()), 1);
  if (count != schedule().count && !has_stale_begin_) edit().count = count;
  return has_stale_begin_ || (has_room() && may_have_due_jobs()) ||
         index_->next_count_ms().value_or(INT64_MAX) <= due_until_ms();
}

void ParkedJobs::set_begin(Offset begin) {
  if (std::min(begin, schedule().end) <= schedule().begin) return;
  Schedule& edited = edit();
  edited.begin = std::min(begin, edited.end);
  edited.behind.erase_below(edited.begin);
  basis_.state.spans.drop_below(edited.begin);
  basis_.state.withdrawn.erase({{}, edited.begin});
  if (edited.is_empty()) edited.count = 0;
}

std::optional<ScheduledJob> ParkedJobs::find(Offset offset) {
  std::optional<ScheduledJob> found;
  if (offset < schedule().begin || offset >= schedule().end || is_withdrawn(offset)) return found;
  index_->scan(offset, 1, schedule(), [&](const ScheduledJob& job) {
    if (job.offset == offset) found = job;
    return false;
  });
  return found;
}

void ParkedJobs::mark_withdrawn(Offset offset) {
  CHECK(basis_.state.is_paged);
  basis_.state.withdrawn.put({offset, offset.plus(1), DeliveryRange::Status::kRetry});
  if (schedule().count > 0) --edit().count;
  has_stale_begin_ |= offset <= schedule().begin || schedule().count == 0;
}

bool ParkedJobs::withdraw(const ScheduledJob& job, Offset& from, const Take& take) {
  std::vector<ScheduledJob> jobs;
  if (job.key == 0) {
    jobs.push_back(job);
    from = schedule().end;
  } else {
    from = index_->scan(std::max(from, schedule().begin), kPagesScannedPerStep, schedule(),
                        [&](const ScheduledJob& other) {
                          if (other.key == job.key && !is_withdrawn(other.offset))
                            jobs.push_back(other);
                          return true;
                        });
  }
  for (const ScheduledJob& one : jobs) {
    mark_withdrawn(one.offset);
    take(one);
  }
  return from >= schedule().end;
}

uint64_t ParkedJobs::drop_below(Offset start) {
  if (schedule().id == 0) return basis_.state.spans.drop_below(start);
  if (index_ == nullptr || schedule().is_empty() || schedule().begin >= start) return 0;
  const Offset begin = schedule().begin;
  const uint64_t count = schedule().count;
  std::vector<ScheduledJob> gone;
  if (has_complete_index()) {
    start = std::min(
        start, index_->scan(begin, kPagesScannedPerStep, schedule(), [&](const ScheduledJob& job) {
          if (job.offset < start && !is_withdrawn(job.offset)) gone.push_back(job);
          return job.offset < start;
        }));
  }
  const auto holds_up_its_key = [&](const ScheduledJob& job) {
    const auto last = job.key != 0 && job.due_ms > due_until_ms()
                          ? index_->last_of(job.key, schedule())
                          : std::nullopt;
    return last && last->is_behind && last->offset >= start;
  };
  if (schedule().behind.count() > 0 &&
      (std::ranges::any_of(gone, holds_up_its_key) || !has_complete_index()))
    edit().has_lost_jobs = true;
  const uint64_t dropped = has_complete_index() ? gone.size() : 1;  // at least
  edit().count = std::max(count, dropped + 1) - dropped;
  set_begin(start);
  if (has_complete_index()) index_->update(begin, start, schedule(), due_until_ms());
  has_stale_begin_ = true;
  return schedule().is_empty() && !has_complete_index() ? count : dropped;
}

// A job that waits behind a scheduled one of its key is also what lets compaction remove that one.
void ParkedJobs::follow_compaction(Offset end) {
  if (index_ == nullptr || schedule().behind.count() == 0 ||
      end <= std::max(schedule().compacted_to, schedule().begin))
    return;
  edit().compacted_to = end;
  edit().has_lost_jobs = true;
}

void ParkedJobs::purge() {
  if (schedule().is_empty()) return;
  set_begin(schedule().end);
  if (index_ != nullptr) renew();
}

bool ParkedJobs::has_job_after(int64_t wall_ms) const {
  if (!has_jobs()) return false;
  return !has_complete_index() ||
         index_->has_job_after(wall_ms, schedule(), [this](const ScheduledJob& job) {
           return !is_withdrawn(job.offset);
         });
}

void ParkedJobs::list(Offset from, std::optional<wire::ListedJobs::State> state, size_t limit,
                      std::vector<wire::ListedJobs>& all) const {
  using enum wire::ListedJobs::State;
  if (state && state != kWaiting && state != kDelayed) return;
  const QueueRule& rule = basis_.rule;
  Offset rest = std::max(from, schedule().begin);
  size_t rows = 0;
  uint64_t seen = 0;
  bool is_group = false;  // the last row has jobs whose order does not matter
  const auto add = [&](const ScheduledJob& job) {
    if (is_withdrawn(job.offset)) return true;
    const bool is_delayed = !job.is_behind && job.due_ms > basis_.time.wall_ms;
    wire::ListedJobs row{
        {job.offset, job.offset.plus(1)}, 1, is_delayed ? kDelayed : kWaiting, 0, 0,
        is_delayed ? job.due_ms : 0};
    if (rule.has_priorities && job.priority < wire::kPriorities) row.priority = job.priority;
    ++seen;
    if (row.state != state.value_or(row.state)) return true;
    if (std::exchange(is_group, job.key == 0 && !rule.replaces_by_key) && is_group &&
        all.back().state == row.state && all.back().priority == row.priority &&
        job.offset < all.back().offsets.begin.plus(kListedGroupOffsets)) {
      all.back().offsets.end = row.offsets.end;
      all.back().due_ms = std::min(all.back().due_ms, row.due_ms);
      ++all.back().count;
      return true;
    }
    all.push_back(row);
    return ++rows <= limit;
  };
  if (rest < schedule().end && has_complete_index())
    rest = index_->scan(rest, kMaxListedPages, schedule(), add);
  if (rest < schedule().end && rows <= limit && state.value_or(kDelayed) == kDelayed)
    all.push_back({{rest, schedule().end},
                   std::clamp<uint64_t>(schedule().count - std::min(schedule().count, seen), 1,
                                        schedule().end.value - rest.value),
                   kDelayed});
}

std::optional<std::string> ParkedJobs::find_broken_invariant(Offset cursor) const {
  const PagedJobs& withdrawn = basis_.state.withdrawn;
  if (schedule().end > cursor) return "the schedule reaches beyond the cursor";
  if (schedule().is_empty() && schedule().count + schedule().behind.count() > 0)
    return "an empty schedule has jobs";
  if (!withdrawn.empty() &&
      (withdrawn.first() < schedule().begin || withdrawn.end() > schedule().end))
    return "a withdrawn job lies outside the schedule";
  return std::nullopt;
}

}  // namespace strandlog::broker
