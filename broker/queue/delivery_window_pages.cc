// DeliveryWindow: which jobs have a slot, and which wait in pages or are parked.
#include <algorithm>
#include <bit>

#include "base/mutant.h"
#include "broker/queue/delivery_window.h"

namespace strandlog::broker {
namespace {

constexpr size_t kRowsPerStep = 16'384;

/// Rounds up by at most an eighth of the delay, so that jobs which failed together have one time.
int64_t rounded_retry_time(int64_t retry_at_ms, uint8_t delay_bits) {
  const int64_t step = int64_t{1} << std::clamp(delay_bits - 4, 0, 15);
  return (retry_at_ms + step - 1) / step * step;
}

// The previous leader's clock may have been wrong.
void limit_wait(DeliveryRange& range, const QueueRule& rule, int64_t wall_ms) {
  const int64_t longest_own_ms =
      range.delay_bits != 0 ? int64_t{1} << range.delay_bits : int64_t{wire::kMaxReleaseDelayMs};
  const int64_t longest_ms =
      range.has_own_delay ? longest_own_ms : rule.retry_delay_ms(range.deliveries - range.excused);
  const int64_t wait_ms = std::clamp<int64_t>(range.retry_at_ms - wall_ms, 0, longest_ms);
  range.retry_at_ms = wait_ms == 0 ? 0 : std::max<int64_t>(wall_ms + wait_ms, 0);
  range.has_own_delay &= wait_ms != 0;
  range.delay_bits = std::min(static_cast<uint8_t>(std::bit_width(static_cast<uint64_t>(wait_ms))),
                              DeliveryRange::kMaxDelayBits);
}

}  // namespace

void DeliveryWindow::rewind() {
  DeliveryState& stored = basis_.state;
  locks_.clear();
  slots_.clear();
  inherited_.clear();
  if (!stored.is_paged) stored.waiting.erase({{}, stored.waiting.end()});
  stored.waiting.set_time(basis_.time.wall_ms);
  if (const PagedFacts facts =
          stored.waiting.empty() ? wanted_facts() : PagedFacts{.is_mixed = true};
      stored.facts != wanted_facts() && std::exchange(stored.facts, facts) != facts)
    stored.touch();
  revising_from_ = stored.facts.is_mixed ? std::optional(Offset{}) : std::nullopt;
  const auto find_again = [&](DeliveryRange row) {
    row.status = Status::kRetry;
    row.is_unread = row.may_have_started = true;
    if (row.begin >= row.end) return;
    stored.waiting.put(row);
    if (stored.is_paged) stored.change({row.begin, row.end});
  };
  cursor_ = stored.start();
  for (DeliveryRange range : stored.ranges()) {
    find_again({std::exchange(cursor_, range.end), range.begin});
    if (range.status == Status::kRetry) {
      limit_wait(range, rule(), basis_.time.wall_ms);
      find_again(range);
    } else if (range.status != Status::kDone) {
      stored.waiting.erase({range.begin, range.end});  // a lost page may have claimed them
      inherited_.emplace(range.begin, range);
    }
  }
  // The schedule does not park a job below its end, so those must not pass the cursor again.
  if (const Offset end = std::max(stored.schedule.end, stored.waiting.end()); cursor_ < end)
    find_again({std::exchange(cursor_, end), end});
  order_.restart();
}

PagedFacts DeliveryWindow::wanted_facts() const {
  return {rule().orders_keys, rule().has_priorities};
}

bool DeliveryWindow::has_unknown_keys() const {
  return state().facts.is_mixed ||
         (rule().orders_keys && (!inherited_.empty() || state().waiting.has_unread()));
}

QueuedRecord DeliveryWindow::as_used(QueuedRecord record) const {
  if (!rule().orders_keys || is_mutant(Mutant::kQueueIgnoresKeys)) record.key = 0;
  if (!rule().has_priorities || record.priority >= wire::kPriorities)
    record.priority = wire::kDefaultPriority;
  return record;
}

// Without reading ahead, the caller has taken only as many jobs as it wants.
bool DeliveryWindow::has_room_for(const QueuedRecord& used) const {
  constexpr size_t kAvailableWhileAhead = 2000;
  if (slots_.free() == 0 || (used.key != 0 && !order_.has_room(used.key, used.offset)))
    return false;
  if (!reads_ahead() || (used.key != 0 && order_.has_slot(used.key))) return true;
  if (!wants(used.priority, std::max(basis_.limits.demand, kAvailableWhileAhead))) return false;
  const std::optional<DeliveryRange> earlier = next_due(used.priority, {});
  return !earlier || earlier->begin >= used.offset;
}

void DeliveryWindow::admit(const QueuedRecord& record, Origin origin) {
  const QueuedRecord used = as_used(record);
  const Offset end = record.offset.plus(1);
  DeliveryRange row{.begin = record.offset,
                    .end = end,
                    .status = Status::kRetry,
                    .may_have_started = origin == Origin::kCursor && record.offset < inherited_end_,
                    .priority = used.priority,
                    .key = used.key};
  if (record.not_before_ms == QueuedRecord::kUnreadableTime) row.status = Status::kUnreadableTime;
  if (rule().has_priorities && state().is_paged && record.priority >= wire::kPriorities)
    row.status = Status::kUnreadablePriority;
  // An unordered schedule does not know the keys.
  const bool is_scheduled = origin == Origin::kSchedule;
  row.is_unread = is_scheduled && rule().orders_keys && !state().schedule.is_ordered;
  const bool may_park = origin != Origin::kParkedKey && record.key != 0 &&
                        (!is_scheduled || record.offset >= state().schedule.ordered_from);
  const bool follows_parked = may_park && state().keys.find(record.key) != nullptr;
  const bool lacks_turn = may_park && used.key != 0 && !order_.has_room(used.key, used.offset);
  if ((follows_parked || (lacks_turn && !row.is_dying())) && order_.park(record.key, record.offset))
    return basis_.state.change({record.offset, end});
  // A due job that waits in a page is read together with its neighbors.
  const bool is_paged_anyway = row.is_unread || (is_scheduled && rule().has_priorities);
  if (!row.is_dying() && (is_paged_anyway || !has_room_for(used))) {
    if (record.not_before_ms > basis_.time.due_until_ms()) row.retry_at_ms = record.not_before_ms;
    page_out(row);
    if (origin != Origin::kCursor) settle(row.key);
    return;
  }
  if (origin != Origin::kCursor) basis_.state.change({record.offset, end, Status::kRetry});
  load(used, row, is_scheduled);
}

bool DeliveryWindow::may_be_parked(Offset offset) const {
  const DeliveryRange* known = state().find(offset);
  return (known != nullptr ? known->status == Status::kDone : offset < state().start()) &&
         !state().waiting.find(offset);
}

// Another leader may have passed a record that this one cannot decode.
void DeliveryWindow::unpark(const ScheduledJob& job) {
  if (!may_be_parked(job.offset)) return;
  const int64_t wall_ms = basis_.time.wall_ms;
  admit({.offset = job.offset,
         .key = job.key,
         .not_before_ms = job.not_before_ms,
         .appended_ms = job.is_behind ? wall_ms : std::min(job.due_ms, wall_ms),
         .bytes = job.bytes,
         .priority = job.priority},
        Origin::kSchedule);
}

void DeliveryWindow::take_paged(const QueuedRecord& used, DeliveryRange row, bool is_due) {
  const bool was_unread = std::exchange(row.is_unread, false);
  row.key = used.key;
  row.priority = used.priority;
  if (was_unread && wanted_facts() != PagedFacts{} && (!is_due || !has_room_for(used))) {
    basis_.state.waiting.put(row);
    return settle(row.key);
  }
  basis_.state.waiting.erase({row.begin, row.end});
  row.retry_at_ms = 0;
  row.has_own_delay = false;
  basis_.state.change(row);
  load(used, row);
}

void DeliveryWindow::load(const QueuedRecord& used, const DeliveryRange& known, bool is_unread) {
  JobSlot added{.record = used,
                .deliveries = known.deliveries,
                .excused = known.excused,
                .abandons = known.abandons,
                .was_parked = is_unread,
                .is_unread = is_unread,
                .is_cancelled = known.is_cancelled && known.status != Status::kRetry,
                .is_made_due = known.is_made_due,
                .may_have_started = known.may_have_started || known.status == Status::kLocked};
  if (known.is_made_due) added.record.not_before_ms = 0;
  JobSlot& slot = slots_.add(added);
  if (known.status == Status::kLocked) {
    JobLock lock = locks_.fresh(known.member, false);
    lock.is_inherited = true;
    locks_.start(slot, lock);
  }
  if (used.key != 0) order_.add(slot);
  if (known.is_dying()) {
    give_up(slot, known.status);
  } else if (!slot.is_running()) {
    slots_.enqueue(slot);
  }
  settle(used.key);
}

// A worker may still run a job whose record is gone, so that job keeps its key's turn.
uint64_t DeliveryWindow::end_inherited(const DeliveryRange& range) {
  if (range.begin >= range.end) return 0;
  if (range.key == 0 || !rule().orders_keys) {
    basis_.state.change({range.begin, range.end});
    return range.jobs();
  }
  load({.offset = range.begin, .key = range.key, .appended_ms = basis_.time.wall_ms}, range);
  return 0;
}

void DeliveryWindow::page_out(const DeliveryRange& row) {
  basis_.state.waiting.put(row);
  basis_.state.change(state().is_paged ? DeliveryRange{row.begin, row.end} : row);
}

void DeliveryWindow::page_out(JobSlot& slot) {
  const QueueTime& time = basis_.time;
  DeliveryRange row = slot.row(Status::kRetry);
  if (slot.record.not_before_ms > time.due_until_ms()) {
    row.retry_at_ms = slot.record.not_before_ms;
  } else if (slot.retry_at > time.now) {
    const int64_t wall_ms = std::max<int64_t>(time.wall_ms_at(Time{slot.retry_at.us + 999}), 0);
    row = slot.row(Status::kRetry, rounded_retry_time(wall_ms, slot.delay_bits));
  }
  remove(slots_.from(row.begin));
  page_out(row);
}

// A link's copy would page out the jobs that its source has not parked yet.
void DeliveryWindow::page_out_delayed() {
  std::vector<Offset> offsets;
  const auto take_latest = [&](const auto& delayed) {
    auto at = delayed.rbegin();
    for (size_t left = delayed.size(); left > basis_.limits.slots / 4; --left)
      offsets.push_back(at++->second);
  };
  take_latest(slots_.retrying());
  if (parked_.has_index() && basis_.time.is_confirmed) take_latest(slots_.scheduled());
  std::ranges::sort(offsets);
  for (const Offset offset : offsets) {
    JobSlot& slot = slots_.at(offset);
    const uint64_t key = slot.record.key;
    page_out(slot);
    settle(key);
  }
}

uint64_t DeliveryWindow::end_paged(wire::JobRange range, size_t limit) {
  const std::vector<DeliveryRange> rows = state().waiting.within(range, limit);
  if (rows.empty()) return 0;
  const uint64_t jobs = basis_.state.waiting.erase({rows.front().begin, rows.back().end});
  for (const DeliveryRange& row : rows) {
    if (!state().is_paged) basis_.state.change({row.begin, row.end});
  }
  for (const DeliveryRange& row : rows) settle(row.key);
  return jobs;
}

// An unread job may be the earlier one of a due job's key.
bool DeliveryWindow::may_release() const {
  if (!basis_.time.is_confirmed || state().facts.is_mixed || !has_room_in_state() ||
      (state().schedule.is_ordered && has_unknown_keys()))
    return false;
  return (slots_.due_jobs() < basis_.limits.due_jobs || rule().has_priorities) && slots_.free() > 0;
}

bool DeliveryWindow::work_on_pages() {
  constexpr int64_t kClockErrorMs = 1000;
  PagedJobs& paged = basis_.state.waiting;
  if (!revising_from_ && paged.latest_delay_ms() > basis_.time.wall_ms + kClockErrorMs) {
    paged.set_latest_delay_ms(basis_.time.wall_ms);
    revising_from_ = Offset{};
  }
  const bool revises = revising_from_ && has_room_for_changes();
  if (revises) revise_pages();
  const uint64_t before = paged.jobs();
  const bool has_more_due = parked_.release_due([this] { return may_release(); },
                                                [this](const ScheduledJob& job) { unpark(job); });
  return has_more_due || revises || paged.jobs() > before || paged.first() < log_start_;
}

void DeliveryWindow::revise_pages() {
  DeliveryState& stored = basis_.state;
  const int64_t wall_ms = std::max<int64_t>(basis_.time.wall_ms, 0);
  const std::vector<DeliveryRange> rows =
      stored.waiting.within({*revising_from_, stored.waiting.end()}, kRowsPerStep);
  for (const DeliveryRange& before : rows) {
    DeliveryRange row = before;
    if (row.delay_bits != 0 && row.retry_at_ms - PagedJobs::longest_wait_ms(row) > wall_ms)
      row.retry_at_ms = wall_ms + (int64_t{1} << row.delay_bits);
    if (stored.facts.is_mixed) {
      row.is_unread = true;
      row.is_behind = false;
      row.key = 0;
      row.priority = wire::kDefaultPriority;
    }
    if (row != before) stored.waiting.replace(row);
  }
  revising_from_ = rows.size() < kRowsPerStep ? std::nullopt : std::optional(rows.back().end);
  if (revising_from_ || !stored.facts.is_mixed) return;
  stored.facts = wanted_facts();
  stored.touch();
  order_.find_idle_keys();
}

uint64_t DeliveryWindow::drop_below(Offset start) {
  DeliveryState& stored = basis_.state;
  log_start_ = start;
  // With a dead-letter topic, a redrive can still copy these jobs from their letters.
  if (rule().dead_letter_topic.empty() && stored.dead_jobs.first() < start)
    stored.forgotten += stored.dead_jobs.erase({{}, start});
  if (stored.first_unfinished() >= start) return 0;
  uint64_t dropped = end_paged({{}, start}, kRowsPerStep);
  while (!inherited_.empty() && inherited_.begin()->first < start) {
    const DeliveryRange range = inherited_.extract(inherited_.begin()).mapped();
    if (start < range.end) inherited_.emplace(start, range.part(start, range.end));
    dropped += end_inherited(range.part(range.begin, std::min(start, range.end)));
  }
  for (auto next = slots_.from({}); next != slots_.all().end() && next->first < start;) {
    const Offset offset = next->first;
    if (next->second.place != JobSlot::Place::kLocked || next->second.record.key == 0) {
      finish(next->second);
      ++dropped;
    }
    next = slots_.from(offset.plus(1));
  }
  dropped += start.value - std::min(start, cursor_).value;
  skip_to(start);
  return dropped + parked_.drop_below(start) + order_.drop_parked_below(start);
}

}  // namespace strandlog::broker
