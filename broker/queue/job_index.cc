// JobIndex: adding jobs, and finding those that are due.
#include "broker/queue/job_index.h"

#include <algorithm>
#include <iterator>

namespace strandlog::broker {
namespace {

constexpr int kPagesExaminedPerStep = 32;

void lower_to(std::optional<DuePosition>& bound, DuePosition position) {
  if (!bound || position < *bound) bound = position;
}

}  // namespace

// A schedule moves back when the log has lost entries. Jobs that it parks again may have no rows.
void JobIndex::follow(const Schedule& schedule) {
  const bool has_moved_back = schedule.end < head_.end || schedule.begin < head_.begin ||
                              schedule.released < head_.released || schedule.sweep < head_.sweep;
  if (schedule.id != head_.schedule || has_moved_back) {
    discard();
    head_.schedule = schedule.id;
  }
  end_ = std::max(end_, schedule.begin);
}

std::optional<Offset> JobIndex::next_read(const DeliveryState& state, Offset log_start) {
  const Schedule& schedule = state.schedule;
  if (loaded_to_ || head_.schedule != schedule.id) return std::nullopt;
  Offset next = std::max(end_, log_start);
  if (next < schedule.spans_end) next = state.spans.next_offset(next).value_or(schedule.spans_end);
  end_ = std::max(end_, std::min(next, schedule.end));
  return end_ < schedule.end ? std::optional(end_) : std::nullopt;
}

void JobIndex::add(const RecordRun& run, const DeliveryState& state) {
  const Schedule& schedule = state.schedule;
  for (const QueuedRecord& record : run.records) {
    if (record.offset >= schedule.end) break;
    const bool is_behind = schedule.behind.contains(record.offset);
    ScheduledJob job{record.offset,
                     record.not_before_ms,
                     std::max<int64_t>(record.not_before_ms, 0),
                     schedule.is_ordered ? record.key : 0,
                     record.bytes,
                     is_behind,
                     true,
                     record.priority};
    if (record.offset < schedule.spans_end)
      job.due_ms = job.not_before_ms = state.spans.due_ms_of(record).value_or(0);
    if (!is_behind && (job.due_ms == 0 || !job.is_parked_in(schedule))) continue;
    if (job.key != 0) {
      const std::optional<ScheduledJob> last = last_of(job.key, schedule);
      if (head_.schedule != schedule.id) return;
      if (last && is_behind) job.due_ms = std::max(job.due_ms, last->due_ms);
      job.is_last_of_key = !last || last->position() < job.position();
    }
    add(job);
  }
  end_ = std::max(end_, std::min(run.end, schedule.end));
}

void JobIndex::add(ScheduledJob job) {
  const bool has_room = !pages_.empty() && pages_.rbegin()->second.count < kPageJobs;
  if (has_room && pages_.rbegin()->second.unsaved.empty()) {
    Jobs saved = read(std::prev(pages_.end()));
    if (saved.empty()) return;
    pages_.rbegin()->second.unsaved = std::move(saved);
  }
  if (!has_room) pages_[job.offset].first_due = job.position();
  Page& page = pages_.rbegin()->second;
  job.is_last_of_key &= job.key != 0;
  if (job.is_last_of_key) unsaved_keys_.insert_or_assign(job.key, job);
  page.unsaved.push_back(job);
  page.last = job.offset;
  page.first_due = std::min(page.first_due, job.position());
  page.last_due_ms = std::max(page.last_due_ms, job.due_ms);
  ++page.count;
  ++jobs_;
  ++unsaved_;
  end_ = job.offset.plus(1);
  if (!leads_) return;
  auto next = page.next, uncounted = page.uncounted;
  if (!swept_pages_.empty() && job.due_ms <= sweep_ms_) swept_pages_.insert(pages_.rbegin()->first);
  lower_to(next, job.position());
  if (!job.is_behind) lower_to(uncounted, job.position());
  set_bounds(page, next, uncounted, page.due_jobs);
}

std::optional<ScheduledJob> JobIndex::last_of(uint64_t key, const Schedule& schedule) {
  const auto unsaved = unsaved_keys_.find(key);
  const std::optional<ScheduledJob> last =
      unsaved == unsaved_keys_.end() ? read_last_of(key) : unsaved->second;
  return last && last->is_parked_in(schedule) ? last : std::nullopt;
}

JobIndex::Pages::iterator JobIndex::page_from(Offset offset) {
  const auto next = pages_.upper_bound(offset);
  return next != pages_.begin() && std::prev(next)->second.last >= offset ? std::prev(next) : next;
}

void JobIndex::summarize(Page& page, const Jobs& jobs) {
  std::vector<DuePosition> positions;
  positions.reserve(jobs.size());
  for (const ScheduledJob& job : jobs) positions.push_back(job.position());
  const auto half = positions.begin() + (std::ssize(positions) - 1) / 2;
  std::ranges::nth_element(positions, half);
  page.half_due = *half;
  page.first_due = *std::min_element(positions.begin(), half + 1);
  page.last_due_ms = std::max_element(half, positions.end())->ms;
  page.last = jobs.back().offset;
  jobs_ += jobs.size();
  jobs_ -= std::exchange(page.count, static_cast<uint32_t>(jobs.size()));
}

void JobIndex::replace(Pages::iterator page, Jobs jobs) {
  std::erase_if(recent_, [&](const auto& one) { return one.first == page->first; });
  if (jobs.empty()) {
    set_bounds(page->second, {}, {}, 0);
    jobs_ -= page->second.count;
    pages_.erase(page);
    return;
  }
  summarize(page->second, jobs);
  page->second.unsaved = jobs.back().offset >= head_.end ? std::move(jobs) : Jobs();
}

void JobIndex::set_bounds(Page& page, std::optional<DuePosition> next,
                          std::optional<DuePosition> uncounted, uint32_t due_jobs) {
  const auto set = [](std::set<DuePosition>& all, std::optional<DuePosition>& own,
                      std::optional<DuePosition> bound) {
    if (own == bound) return;
    if (own) all.erase(*own);
    if (bound) all.insert(*bound);
    own = bound;
  };
  set(next_, page.next, next);
  set(uncounted_, page.uncounted, uncounted);
  due_jobs_ += due_jobs;
  due_jobs_ -= std::exchange(page.due_jobs, due_jobs);
}

void JobIndex::lead(const Schedule& schedule) {
  follow(schedule);
  leads_ = true;
  swept_pages_.clear();
  for (auto& [first, page] : pages_) {
    const auto bound = page.last >= schedule.begin ? std::optional(page.first_due) : std::nullopt;
    set_bounds(page, bound, bound, 0);
  }
}

void JobIndex::step_down() {
  if (!std::exchange(leads_, false)) return;
  for (auto next = pages_.begin(); next != pages_.end();) {
    const auto page = next++;
    set_bounds(page->second, {}, {}, 0);
    if (page->second.unsaved.empty()) continue;
    Jobs jobs = std::move(page->second.unsaved);
    std::erase_if(jobs, [this](const ScheduledJob& job) { return job.offset >= head_.end; });
    replace(page, std::move(jobs));
  }
  unsaved_keys_ = {};
  unsaved_ = 0;
  end_ = head_.end;
}

void JobIndex::examine(Pages::iterator page, const Schedule& schedule, int64_t wall_ms) {
  const Jobs& jobs = read(page);
  if (jobs.empty()) return;
  std::optional<DuePosition> next, uncounted;
  uint32_t due_jobs = 0;
  for (const ScheduledJob& job : jobs) {
    if (!job.is_parked_in(schedule)) continue;
    lower_to(next, job.position());
    if (job.is_behind) continue;
    if (job.due_ms > wall_ms) {
      lower_to(uncounted, job.position());
    } else {
      ++due_jobs;
    }
  }
  set_bounds(page->second, next, uncounted, due_jobs);
}

std::optional<DuePosition> JobIndex::first_due() const {
  return next_.empty() ? std::nullopt : std::optional(*next_.begin());
}

std::optional<std::vector<ScheduledJob>> JobIndex::next_due(const Schedule& schedule,
                                                            int64_t wall_ms) {
  if (std::exchange(sweep_ms_, schedule.sweep.ms) != schedule.sweep.ms) swept_pages_.clear();
  if (swept_pages_.empty()) {
    for (auto at = next_.begin(); at != next_.end() && at->ms <= schedule.sweep.ms; ++at)
      swept_pages_.insert(std::prev(pages_.upper_bound(at->offset))->first);
    if (swept_pages_.empty()) return std::nullopt;
  }
  Jobs due;
  if (const auto page = pages_.find(*swept_pages_.begin()); page != pages_.end()) {
    const Jobs& jobs = read(page);
    if (jobs.empty()) return due;
    std::ranges::copy_if(jobs, std::back_inserter(due), [&](const ScheduledJob& job) {
      return job.due_ms <= schedule.sweep.ms && job.is_parked_in(schedule);
    });
    if (!due.empty()) return due;
    examine(page, schedule, wall_ms);
  }
  swept_pages_.erase(swept_pages_.begin());
  return due;
}

void JobIndex::update(Offset begin, Offset end, const Schedule& schedule, int64_t wall_ms) {
  for (auto page = page_from(begin); page != pages_.end() && page->first < end;
       page = pages_.upper_bound(begin)) {
    begin = page->first;
    examine(page, schedule, wall_ms);
  }
}

void JobIndex::count_due(const Schedule& schedule, int64_t wall_ms) {
  for (int pages = 0;
       pages < kPagesExaminedPerStep && next_count_ms().value_or(INT64_MAX) <= wall_ms; ++pages)
    examine(std::prev(pages_.upper_bound(uncounted_.begin()->offset)), schedule, wall_ms);
}

uint64_t JobIndex::estimate_due(const Schedule& schedule, int64_t wall_ms) {
  constexpr size_t kSampledPages = 16;
  std::vector<Offset> pages;
  uint64_t all = 0, sampled = 0, due = 0;
  for (const auto& [first, page] : pages_) {
    if (page.first_due.ms > wall_ms || page.last < schedule.begin) continue;
    pages.push_back(first);
    all += page.count;
  }
  for (size_t i = 0; i < pages.size(); i += (pages.size() - 1) / kSampledPages + 1) {
    const Jobs& jobs = read(pages_.find(pages[i]));
    if (jobs.empty()) return 0;
    sampled += jobs.size();
    due += static_cast<uint64_t>(std::ranges::count_if(jobs, [&](const ScheduledJob& job) {
      return job.due_ms <= wall_ms && !job.is_behind && job.is_parked_in(schedule);
    }));
  }
  return sampled == 0 ? 0 : due * all / sampled;
}

std::optional<int64_t> JobIndex::next_count_ms() const {
  return uncounted_.empty() ? std::nullopt : std::optional(uncounted_.begin()->ms);
}

bool JobIndex::has_job_after(int64_t wall_ms, const Schedule& schedule,
                             const std::function<bool(const ScheduledJob&)>& counts) {
  for (auto page = page_from(schedule.begin); page != pages_.end(); ++page) {
    if (page->second.last_due_ms <= wall_ms) continue;
    const Jobs& jobs = read(page);
    if (jobs.empty() || std::ranges::any_of(jobs, [&](const ScheduledJob& job) {
          return job.due_ms > wall_ms && job.is_parked_in(schedule) && counts(job);
        }))
      return true;
  }
  return false;
}

Offset JobIndex::scan(Offset from, size_t pages, const Schedule& schedule,
                      const std::function<bool(const ScheduledJob&)>& visit) {
  for (auto page = page_from(from); page != pages_.end(); ++page) {
    if (pages-- == 0) return std::max(from, page->first);
    const Jobs& jobs = read(page);
    if (jobs.empty()) return from;
    for (const ScheduledJob& job : jobs) {
      if (job.offset >= from && job.is_parked_in(schedule) && !visit(job)) return job.offset;
    }
  }
  return std::max(from, schedule.end);
}

}  // namespace strandlog::broker
