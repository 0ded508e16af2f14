// DeliveryWindow: which records it reads, and which of them get a slot.
#include <algorithm>
#include <bit>

#include "base/mutant.h"
#include "broker/queue/delivery_window.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kReadAheadBytes = 2u << 20;
// Among scheduled jobs, the few that are due must not stop the search for later ones.
constexpr size_t kAvailableWhileParking = 1000;
constexpr size_t kSlotsOfBusyKey = 64;
constexpr size_t kMaxGrowths = 16;
constexpr int64_t kAwaitedRetryMs = 1'200'000;

/// Rounds up by at most an eighth of the delay, so that jobs which failed together share a range.
int64_t rounded_retry_time(int64_t retry_at_ms, int64_t delay_ms) {
  const auto step = static_cast<int64_t>(
      std::bit_floor(static_cast<uint64_t>(std::clamp<int64_t>(delay_ms / 8, 1, 60'000))));
  return (retry_at_ms + step - 1) / step * step;
}

}  // namespace

void DeliveryWindow::rewind() {
  for (auto& [offset, slot] : slots_) leave_place(slot);
  slots_.clear();
  by_key_.clear();
  unloaded_turns_.clear();
  idle_keys_ = state_.keys.by_begin();
  unloaded_ = {};
  unloaded_.set_time(time_.now);
  cursor_ = state_.start();
  for (const DeliveryRange& range : state_.ranges()) {
    unloaded_.add({std::exchange(cursor_, range.end), range.begin});
    if (range.status == DeliveryRange::Status::kDone) continue;
    // The previous leader's clock may have been wrong.
    const int64_t longest_own_ms = range.own_delay_bits != 0 ? int64_t{1} << range.own_delay_bits
                                                             : int64_t{wire::kMaxReleaseDelayMs};
    const int64_t longest_ms = range.has_own_delay
                                   ? longest_own_ms
                                   : rule_.retry_delay_ms(range.deliveries - range.excused);
    const int64_t wait_ms = std::clamp<int64_t>(range.retry_at_ms - time_.wall_ms, 0, longest_ms);
    unloaded_.add({range.begin, range.end, time_.now.plus_ms(wait_ms), range.retry_at_ms,
                   range.status != DeliveryRange::Status::kRetry});
  }
  // The schedule does not park a job below its end, so those must not pass the cursor again.
  if (const Offset end = state_.schedule.end; cursor_ < end)
    unloaded_.add({std::exchange(cursor_, end), end});
}

void DeliveryWindow::set_limits(const Limits& limits) {
  limits_ = limits;
  unload_retries();
}

// An ordered queue must know the key of every unfinished job, so its retries keep their turns.
void DeliveryWindow::unload_retries() {
  while (retrying_.size() > limits_.slots / 4) {
    if (rule_.orders_keys && (index_ == nullptr || unloaded_turns_.size() >= limits_.ranges / 2))
      return;
    const auto at = slots_.find(retrying_.rbegin()->second);
    Slot& slot = at->second;
    const int64_t stored_ms = state_.find(at->first)->retry_at_ms;
    const int64_t retry_at_ms =
        rounded_retry_time(stored_ms, slot.has_own_delay ? stored_ms - time_.wall_ms
                                                         : rule_.retry_delay_ms(slot.failures()));
    if (retry_at_ms != stored_ms) store(slot, DeliveryRange::Status::kRetry, retry_at_ms);
    unloaded_.add({at->first, at->first.plus(1), slot.retry_at.plus_ms(retry_at_ms - stored_ms),
                   retry_at_ms, false, rule_.orders_keys});
    leave_place(slot);
    if (slot.record.key != 0) unloaded_turns_.emplace(at->first, slot.record.key);
    slots_.erase(at);
  }
}

// Scheduled jobs may have taken all slots, in a link's copy or in a state from before the index.
size_t DeliveryWindow::free_slots() const {
  const size_t used =
      slots_.size() - (index_ != nullptr ? std::min(scheduled_.size(), limits_.slots) : 0);
  return limits_.slots - std::min(used, limits_.slots);
}

bool DeliveryWindow::wants_jobs(size_t demand) const {
  return free_slots() > 0 && available_.size() <= demand && available_bytes_ < kReadAheadBytes;
}

Offset DeliveryWindow::readable_end(Offset end) const {
  return state_.growths.empty() ? end : std::min(end, state_.growths.front().offset);
}

// Even without workers, it finds the oldest job, and those that an earlier leader has delivered.
std::optional<DeliveryWindow::Read> DeliveryWindow::next_read(Offset begin, Offset end) const {
  using enum Read::For;
  if (const auto at = unloaded_.urgent().lower_bound(begin); at != unloaded_.urgent().end())
    return Read{kUnloaded, *at};
  // The jobs behind a retry may have taken all slots.
  if (const auto at = unloaded_.due_with_turns().lower_bound(begin);
      at != unloaded_.due_with_turns().end() && available_.empty() &&
      slots_.size() / 2 < limits_.slots)
    return Read{kUnloaded, *at};
  if (rule_.orders_keys && !unloaded_.without_turns().empty()) {
    const Offset first = *unloaded_.without_turns().begin();
    const bool can_read = free_slots() > 0 && first >= begin;
    return can_read ? std::optional(Read{kUnloaded, first}) : std::nullopt;
  }
  const bool is_wanted = wants_jobs(limits_.demand);
  std::optional<Read> oldest;
  const auto consider = [&](Read read) {
    if (is_wanted && (!oldest || read.from < oldest->from)) oldest = read;
  };
  // Only their records tell whether these jobs are scheduled, which the counts need without a
  // worker.
  if (const auto at = unloaded_.due().lower_bound(begin);
      at != unloaded_.due().end() && (is_wanted || slots_.size() < limits_.slots / 4))
    oldest = Read{kUnloaded, *at};
  // Each of the other jobs can add ranges, if it fails.
  if (state_.range_count() >= limits_.ranges) return oldest;
  if (const auto at = idle_keys_.lower_bound({begin, 0}); at != idle_keys_.end())
    consider({kKey, at->first});
  if (oldest || cursor_ < begin || cursor_ >= readable_end(end) || !may_read_past_schedule())
    return oldest;
  const bool searches = has_parked_jobs() && wants_jobs(kAvailableWhileParking);
  return is_wanted || searches ? std::optional(Read{kCursor, cursor_}) : std::nullopt;
}

bool DeliveryWindow::is_stalled(Offset end) const {
  if (!available_.empty() || rule_.is_paused || next_read({}, end)) return false;
  if (state_.schedule.id != 0 && index_ == nullptr) return false;
  if (unread_.empty() && may_have_due_jobs()) return true;
  return cursor_ < end || !unloaded_.due().empty() || !idle_keys_.empty();
}

bool DeliveryWindow::needs(Offset begin, Offset end) const {
  if (end <= state_.first_unfinished()) return false;
  const auto slot = slots_.lower_bound(begin);
  return end > cursor_ || (slot != slots_.end() && slot->first < end) ||
         unloaded_.overlaps(begin, end) || !state_.active_spans().empty() ||
         !state_.keys.all().empty();
}

size_t DeliveryWindow::feed(const Read& read, const RecordRun& run) {
  switch (read.purpose) {
    case Read::For::kUnloaded:
      return feed_unloaded(run);
    case Read::For::kKey:
      return feed_keys(run);
    case Read::For::kCursor:
      break;
  }
  return feed_cursor(run);
}

size_t DeliveryWindow::feed_cursor(const RecordRun& run) {
  const Offset end = readable_end(run.end);
  size_t count = 0;
  for (const QueuedRecord& record : run.records) {
    if (record.offset >= end) break;
    const size_t demand =
        has_parked_jobs() ? std::max(limits_.demand, kAvailableWhileParking) : limits_.demand;
    if (!wants_jobs(demand) || !add(record)) return count;
    ++count;
  }
  skip_to(end);
  return count;
}

void DeliveryWindow::skip_to(Offset end) {
  if (end > cursor_) change({std::exchange(cursor_, end), end});
}

bool DeliveryWindow::add(const QueuedRecord& record) {
  const Parking parking = index_ != nullptr ? park(record) : Parking::kPassed;
  if (parking == Parking::kUndecided) return false;
  skip_to(record.offset);
  cursor_ = record.offset.plus(1);
  const ParkedKey* parked = state_.keys.find(record.key);
  const bool is_ordered = parked != nullptr || (rule_.orders_keys && record.key != 0);
  if (parking == Parking::kPassed) {
    // A key is parked behind one of its slots, so there are no more parked keys than slots.
    if (!is_ordered || (!parked && has_room_for_key(record.key))) {
      load(record);
      return true;
    }
    put_key({record.key, parked ? parked->begin : record.offset, cursor_,
             parked ? parked->count + 1 : 1});
  }
  change({record.offset, cursor_});
  return true;
}

// The fuller the window is, the fewer slots a key gets. Half of them stay free for other keys.
bool DeliveryWindow::has_room_for_key(uint64_t key) const {
  if (slots_.size() < limits_.slots / 4) return true;
  const size_t quota = slots_.size() < limits_.slots / 2 ? kSlotsOfBusyKey : 1;
  return slots_of_key(key, quota) < quota;
}

size_t DeliveryWindow::slots_of_key(uint64_t key, size_t limit) const {
  size_t count = 0;
  for (auto at = by_key_.lower_bound({key, {}});
       at != by_key_.end() && at->first == key && count < limit; ++at)
    ++count;
  return count;
}

void DeliveryWindow::put_key(const ParkedKey& parked) {
  if (const ParkedKey* old = state_.keys.find(parked.key)) idle_keys_.erase({old->begin, old->key});
  const bool has_jobs = parked.begin < parked.end;
  state_.keys.put(has_jobs ? parked : ParkedKey{parked.key});
  if (has_jobs && slots_of_key(parked.key, 1) == 0) idle_keys_.emplace(parked.begin, parked.key);
}

void DeliveryWindow::unpark(const QueuedRecord& record, bool is_unread) {
  const DeliveryRange* known = state_.find(record.offset);
  const bool is_done =
      known ? known->status == DeliveryRange::Status::kDone : record.offset < state_.start();
  if (!is_done) return;  // it is undecodable, and was not parked
  change({record.offset, record.offset.plus(1), DeliveryRange::Status::kRetry});
  load(record, {}, is_unread);
  if (record.not_before_ms == QueuedRecord::kUnreadableTime)
    give_up(slots_.find(record.offset), DeliveryRange::Status::kUnreadableTime);
}

void DeliveryWindow::load(const QueuedRecord& record, Time retry_at, bool is_unread) {
  const auto added = slots_.emplace_hint(slots_.end(), record.offset, Slot{record, retry_at});
  Slot& slot = added->second;
  slot.was_parked = slot.is_unread = is_unread;
  if (!rule_.orders_keys || is_mutant(Mutant::kQueueIgnoresKeys)) slot.record.key = 0;
  if (const uint64_t key = slot.record.key; key != 0) {
    const auto turn = unloaded_turns_.find(record.offset);
    const bool had_turn = turn != unloaded_turns_.end() && turn->second == key;
    if (had_turn) unloaded_turns_.erase(turn);
    slot.has_turn = had_turn || slots_of_key(key, 1) == 0;
    by_key_.emplace(key, record.offset);
    if (const ParkedKey* parked = state_.keys.find(key)) idle_keys_.erase({parked->begin, key});
  }
  const DeliveryRange* known = state_.find(record.offset);
  if (known == nullptr) {
    // Once it is revived, the state knows it, and it runs at once.
    if (record.not_before_ms == QueuedRecord::kUnreadableTime)
      return give_up(added, DeliveryRange::Status::kUnreadableTime);
    return enqueue(slot);
  }
  slot.deliveries = known->deliveries;
  slot.excused = known->excused;
  slot.abandons = known->abandons;
  slot.has_own_delay = known->has_own_delay;
  slot.own_delay_bits = known->own_delay_bits;
  if (known->is_dying()) return give_up(added, known->status);
  if (known->status != DeliveryRange::Status::kLocked) return enqueue(slot);
  inheritors_.insert(known->member);
  start_lock(slot, {known->member, time_.now.plus_ms(rule_.lock_ms), Time{INT64_MAX}, true});
}

size_t DeliveryWindow::feed_unloaded(const RecordRun& run) {
  UnloadedJobs::Range range = unloaded_.take(run.begin);
  Offset end = std::min(range.end, run.end);
  std::span records(run.records.begin(),
                    std::ranges::lower_bound(run.records, end, {}, &QueuedRecord::offset));
  const size_t room = std::max<size_t>(free_slots(), range.has_turns ? 1 : 0);
  if (!range.is_urgent && records.size() > room) {
    end = records[room].offset;
    records = records.first(room);
  }
  for (const QueuedRecord& record : records) {
    change({range.begin, record.offset});
    load(record, range.due);
    range.begin = record.offset.plus(1);
  }
  change({range.begin, end});
  end_unloaded_turns(run.begin, end);
  range.begin = end;
  unloaded_.add(range);
  return records.size();
}

// One read serves every key that continues in it, so that keys at the same pace share their reads.
size_t DeliveryWindow::feed_keys(const RecordRun& run) {
  std::map<uint64_t, ParkedKey> open;
  const auto& by_begin = state_.keys.by_begin();
  for (auto at = by_begin.lower_bound({run.begin, 0}); at != by_begin.end() && at->first < run.end;
       ++at)
    open[at->second] = *state_.keys.find(at->second);
  size_t count = open.size();
  for (const QueuedRecord& record : run.records) {
    if (open.empty()) break;
    ++count;
    if (record.not_before_ms == QueuedRecord::kUndecodable) unpark(record);
    const auto found = open.find(record.key);
    if (found == open.end() || record.offset < found->second.begin) continue;
    ParkedKey& parked = found->second;
    if (record.offset < parked.end && free_slots() > 0 && has_room_for_key(record.key)) {
      unpark(record);
      if (parked.count > 1) --parked.count;
      continue;
    }
    if (std::exchange(parked.begin, record.offset) != record.offset) put_key(parked);
    open.erase(found);
  }
  for (auto& [key, parked] : open) put_key({key, run.end, parked.end, parked.count});
  return count;
}

uint64_t DeliveryWindow::drop_below(Offset start) {
  log_start_ = start;
  const auto& dead = state_.dead_jobs.ranges();
  // With a dead-letter topic, a redrive can still copy these jobs from their letters.
  if (rule_.dead_letter_topic.empty() && !dead.empty() && dead.front().begin < start) {
    for (const wire::JobRange& range : state_.dead_jobs.remove({{}, start}))
      state_.forgotten += length_of(range);
  }
  if (state_.first_unfinished() >= start) return 0;
  const uint64_t done = state_.done_count();
  end_unloaded_turns({}, start);
  // A worker still runs a job whose record is gone, so the job keeps its key's turn.
  Offset gone_from = state_.start();
  const auto end_jobs_below = [&](Offset end) {
    const DeliveryRange* known = state_.find(gone_from);
    if (known == nullptr || known->status != DeliveryRange::Status::kDone || known->end < end)
      change({gone_from, end});
  };
  for (auto next = slots_.begin(); next != slots_.end() && next->first < start;) {
    const auto slot = next++;
    if (slot->second.place == Place::kLocked &&
        by_key_.contains({slot->second.record.key, slot->first})) {
      end_jobs_below(slot->first);
      gone_from = slot->first.plus(1);
    } else {
      finish(slot);
    }
  }
  while (!unloaded_.all().empty() && unloaded_.all().begin()->first < start) {
    UnloadedJobs::Range range = unloaded_.take(unloaded_.all().begin()->first);
    range.begin = start;
    unloaded_.add(range);
  }
  end_jobs_below(start);
  cursor_ = std::max(cursor_, start);
  uint64_t dropped =
      state_.done_count() - done +
      (state_.schedule.id == 0 ? state_.spans.drop_below(start) : drop_parked_below(start));
  const auto& keys = state_.keys.by_begin();
  while (!keys.empty() && keys.begin()->first < start) {
    const ParkedKey parked = *state_.keys.find(keys.begin()->second);
    dropped += parked.end <= start ? parked.count : 1;
    put_key({parked.key, start, parked.end, std::max<uint64_t>(parked.count - 1, 1)});
  }
  return dropped;
}

void DeliveryWindow::follow_growth(uint32_t partitions, Offset end) {
  if (!rule_.orders_keys) {
    has_new_counts_ |= std::exchange(state_.partitions, 0) != 0;
    state_.growths.clear();
    return;
  }
  if (partitions <= state_.partitions) return;
  if (state_.growths.size() >= kMaxGrowths) {
    state_.growths.back().partitions = partitions;
  } else if (state_.partitions != 0) {
    state_.growths.push_back({partitions, end});
  }
  state_.partitions = partitions;
  has_new_counts_ = true;
}

// A job for next month must not stop the whole queue, so its key's order is not kept. Neither must
// a delay that a worker has chosen, which is any that is much longer than the queue's own.
uint32_t DeliveryWindow::ordered_partitions() const {
  if (state_.growths.empty()) return state_.partitions;
  const auto& [partitions, offset] = state_.growths.front();
  int64_t awaited_ms = kAwaitedRetryMs;
  for (const int64_t delay_ms : rule_.retry_delays_ms)
    awaited_ms = std::max(awaited_ms, 2 * delay_ms);
  const Time next_retry = std::min(unloaded_.next_deadline(),
                                   retrying_.empty() ? Time{INT64_MAX} : retrying_.begin()->first);
  const bool is_finished = cursor_ >= offset && unloaded_.without_turns().empty() &&
                           unloaded_.due().empty() && idle_keys_.empty() && available_.empty() &&
                           suspects_.empty() && locks_.empty() &&
                           next_retry > time_.now.plus_ms(awaited_ms) && dying_.empty() &&
                           unread_.empty() && !may_have_due_jobs();
  return is_finished ? partitions : partitions - 1;
}

void DeliveryWindow::end_growth() {
  state_.growths.erase(state_.growths.begin());
  has_new_counts_ = true;
}

}  // namespace strandlog::broker
