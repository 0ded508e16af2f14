// DeliveryWindow: which records it reads, and what it takes from them.
#include <algorithm>

#include "broker/queue/delivery_window.h"

namespace strandlog::broker {
namespace {

constexpr uint64_t kReadAheadBytes = 2u << 20;
// Among scheduled jobs, the few that are due must not stop the search for later ones.
constexpr size_t kAvailableWhileParking = 1000;
constexpr size_t kRowsPerFeed = 1024;

std::span<const QueuedRecord> records_from(std::span<const QueuedRecord> records, Offset offset) {
  return {std::ranges::lower_bound(records, offset, {}, &QueuedRecord::offset), records.end()};
}

}  // namespace

// Changes pile up while the log refuses them.
bool DeliveryWindow::has_room_for_changes() const {
  constexpr size_t kMaxUnstoredChanges = 65'536;
  return state().change_count() < kMaxUnstoredChanges;
}

bool DeliveryWindow::has_room_in_state() const {
  if (state().is_paged) return has_room_for_changes();
  return state().range_count() + state().dead_jobs.rows() / 4 < basis_.limits.ranges;
}

bool DeliveryWindow::wants(uint8_t priority, size_t demand) const {
  const size_t most = reads_ahead() ? basis_.limits.slots / 8 : SIZE_MAX;
  return slots_.free() > 0 && slots_.available(priority).size() <= std::min(demand, most) &&
         slots_.available_bytes(priority) < kReadAheadBytes;
}

// A job that a later record has replaced must neither count nor hold retention.
bool DeliveryWindow::reads_ahead() const {
  return state().is_paged && parked_.has_index() &&
         (rule().has_priorities || rule().replaces_by_key || cursor_ < sought_end_);
}

bool DeliveryWindow::wants_cursor() const {
  const size_t demand = basis_.limits.demand;
  if (reads_ahead()) return slots_.dying().size() < basis_.limits.slots;
  const size_t most = parked_.has_jobs() ? std::max(demand, kAvailableWhileParking) : demand;
  if (!rule().has_priorities) return wants(wire::kDefaultPriority, most);
  return slots_.free() > 0 && !slots_.has_available();
}

// Only their records tell whether these jobs are scheduled, which the counts need without a worker.
bool DeliveryWindow::wants_unread() const {
  return slots_.size() < basis_.limits.slots / 4 ||
         (wanted_facts() != PagedFacts{} && (reads_ahead() || is_seeking_)) ||
         wants(wire::kDefaultPriority, basis_.limits.demand);
}

std::optional<DeliveryRange> DeliveryWindow::next_due(uint8_t priority, Offset from) const {
  return state().waiting.next_due(priority, std::max(from, log_start_),
                                  [this](uint64_t key) { return order_.has_slot(key); });
}

std::optional<DeliveryWindow::Read> DeliveryWindow::next_paged_read(Offset begin) const {
  const PagedJobs& paged = state().waiting;
  if (paged.empty()) return std::nullopt;
  begin = std::max(begin, log_start_);
  const bool needs_facts = wanted_facts() != PagedFacts{};
  const auto unread =
      needs_facts ? paged.next_unread(rule().orders_keys ? Offset{} : begin) : std::nullopt;
  const Offset known_end = unread && rule().orders_keys ? unread->begin : Offset{UINT64_MAX};
  for (uint8_t priority = wire::kPriorities; priority-- > 0;) {
    const bool is_wanted = wants(priority, basis_.limits.demand);
    if (!is_wanted && (needs_facts || !paged.has_unread() || !wants_unread())) continue;
    const auto due = next_due(priority, begin);
    if (due && due->begin < known_end && (due->is_unread ? !needs_facts : is_wanted))
      return Read{Read::For::kPaged, due->begin, priority};
  }
  if (!unread || unread->begin < begin || !wants_unread() || !has_room_for_changes())
    return std::nullopt;
  return Read{Read::For::kPaged, unread->begin};
}

// Even without workers, it finds the oldest job, and those that an earlier leader has delivered.
std::optional<DeliveryWindow::Read> DeliveryWindow::next_read(Offset begin, Offset end) const {
  using enum Read::For;
  if (const auto at = inherited_.lower_bound(begin); at != inherited_.end())
    return Read{kInherited, at->first};
  if (state().facts.is_mixed || (rule().orders_keys && !inherited_.empty())) return std::nullopt;
  std::optional<Read> oldest = next_paged_read(begin);
  // Each of the other jobs can add ranges, if it fails.
  if (has_unknown_keys() || !has_room_in_state()) return oldest;
  const auto& parked = state().keys.by_begin();
  if (const auto at = parked.lower_bound({begin, 0}); at != parked.end() && at->first < sought_end_)
    return Read{kKey, at->first};
  if (const auto at = order_.idle().lower_bound({begin, 0}); at != order_.idle().end() &&
                                                             slots_.free() > 0 && wants_cursor() &&
                                                             (!oldest || at->first < oldest->from))
    oldest = Read{kKey, at->first};
  if (oldest || cursor_ < begin || cursor_ >= order_.readable_end(end) || !wants_cursor() ||
      !parked_.may_read_past())
    return oldest;
  return Read{kCursor, cursor_};
}

std::optional<Offset> DeliveryWindow::following(const Read& read) const {
  const Offset after = read.from.plus(1);
  if (read.purpose == Read::For::kInherited) {
    if (inherited_.at(read.from).end > after) return after;
    const auto next = inherited_.lower_bound(after);
    return next == inherited_.end() ? std::nullopt : std::optional(next->first);
  }
  auto row = next_due(read.priority, after);
  const auto unread =
      wanted_facts() != PagedFacts{} ? state().waiting.next_unread(after) : std::nullopt;
  if (unread && (!row || unread->begin < row->begin)) row = unread;
  return row ? std::optional(row->begin) : std::nullopt;
}

bool DeliveryWindow::is_stalled(Offset end) const {
  if (rule().is_paused) return false;
  if (is_held_) return slots_.has_available() || cursor_ < end;
  if (slots_.has_available() || next_read({}, end)) return false;
  if (state().schedule.id != 0 && !parked_.has_index()) return false;
  if (slots_.unread().empty() && parked_.may_have_due_jobs()) return true;
  for (uint8_t priority = 0; priority < wire::kPriorities; ++priority) {
    if (next_due(priority, {})) return true;
  }
  return cursor_ < end || !order_.idle().empty();
}

bool DeliveryWindow::needs(Offset begin, Offset end) const {
  if (end <= state().first_unfinished()) return false;
  const auto slot = slots_.all().lower_bound(begin);
  return end > cursor_ || (slot != slots_.all().end() && slot->first < end) ||
         !inherited_.empty() || state().waiting.may_have({begin, end}) ||
         !state().active_spans().empty() || !state().keys.all().empty();
}

size_t DeliveryWindow::feed(const Read& read, const RecordRun& run,
                            const FindReplaced& find_replaced) {
  switch (read.purpose) {
    case Read::For::kInherited:
      return feed_inherited(run);
    case Read::For::kPaged:
      return feed_paged(run);
    case Read::For::kKey:
      return feed_keys(run);
    case Read::For::kCursor:
      break;
  }
  return feed_cursor(run, find_replaced);
}

size_t DeliveryWindow::feed_cursor(const RecordRun& run, const FindReplaced& find_replaced) {
  const Offset end = order_.readable_end(run.end);
  size_t count = 0;
  for (const QueuedRecord& record : run.records) {
    if (record.offset >= end) break;
    if (!wants_cursor() || !add(record, find_replaced)) return count;
    ++count;
  }
  skip_to(end);
  return count;
}

void DeliveryWindow::skip_to(Offset end) {
  if (end > cursor_) basis_.state.change({std::exchange(cursor_, end), end});
}

bool DeliveryWindow::add(const QueuedRecord& record, const FindReplaced& find_replaced) {
  using enum ParkedJobs::Parking;
  const bool replaces = find_replaced && record.key != 0;
  if (replaces) {
    const Result<std::optional<Offset>> replaced = find_replaced(record);
    if (!replaced.ok() || !parked_.may_read_past()) return false;
    if (*replaced) cancel_replaced(**replaced);
  }
  const ParkedJobs::Parking parking = parked_.park(record);
  if (parking == kUndecided) return false;
  const bool is_job = !replaces || !record.is_tombstone;
  skip_to(parking == kPassed && is_job ? record.offset : record.offset.plus(1));
  cursor_ = record.offset.plus(1);
  if (parking == kPassed && is_job) admit(record, Origin::kCursor);
  if (parking == kParked && !is_job) cancel_replaced(record.offset);
  return true;
}

size_t DeliveryWindow::feed_inherited(const RecordRun& run) {
  DeliveryRange range = inherited_.extract(run.begin).mapped();
  const Offset end = std::min(range.end, run.end);
  if (end < range.end) inherited_.emplace(end, range.part(end, range.end));
  size_t count = 0;
  for (const QueuedRecord& record : run.records) {
    if (record.offset >= end) break;
    end_inherited(range.part(range.begin, record.offset));
    load(as_used(record), range);
    range.begin = record.offset.plus(1);
    ++count;
  }
  end_inherited(range.part(range.begin, end));
  return count;
}

// It takes the rows in their order, so an ordered queue has read all unread ones before each.
size_t DeliveryWindow::feed_paged(const RecordRun& run) {
  PagedJobs& paged = basis_.state.waiting;
  const bool needs_facts = wanted_facts() != PagedFacts{};
  std::span<const QueuedRecord> records = run.records;
  size_t count = 0;
  for (Offset at = run.begin; count < kRowsPerFeed; ++count) {
    const std::optional<DeliveryRange> row = paged.next(at);
    if (!row || row->begin >= run.end) break;
    const bool is_due = row->retry_at_ms <= std::max<int64_t>(basis_.time.wall_ms, 0);
    const bool must_read = row->is_unread && needs_facts;
    // A key's next jobs share the read of its first one.
    const bool is_wanted = row->is_unread ? wants_unread()
                           : row->key != 0 && order_.has_slot(row->key)
                               ? slots_.free() > 0 && order_.has_room(row->key, row->begin)
                               : wants(row->priority, basis_.limits.demand);
    if (!is_wanted && (must_read || !needs_facts)) break;
    at = std::min(row->end, run.end);
    if (!must_read && (!is_wanted || !is_due || row->is_behind)) continue;
    records = records_from(records, row->begin);
    if (records.empty() || records.front().offset > row->begin) {
      if (!records.empty()) at = std::min(at, records.front().offset);
      end_paged({row->begin, at}, 1);
      continue;
    }
    at = row->begin.plus(1);
    take_paged(as_used(records.front()), row->part(row->begin, at), is_due);
  }
  return count;
}

// One read serves every key that continues in it, so that keys at the same pace share their reads.
size_t DeliveryWindow::feed_keys(const RecordRun& run) {
  std::map<uint64_t, ParkedKey> open;
  const auto& by_begin = state().keys.by_begin();
  for (auto at = by_begin.lower_bound({run.begin, 0}); at != by_begin.end() && at->first < run.end;
       ++at)
    open[at->second] = *state().keys.find(at->second);
  size_t count = open.size();
  for (const QueuedRecord& record : run.records) {
    if (open.empty()) break;
    ++count;
    if (record.not_before_ms == QueuedRecord::kUndecodable && may_be_parked(record.offset))
      admit(record, Origin::kParkedKey);
    const auto found = open.find(record.key);
    if (found == open.end() || record.offset < found->second.begin) continue;
    ParkedKey& parked = found->second;
    if (record.offset < parked.end &&
        (record.offset < sought_end_ ||
         (slots_.free() > 0 && order_.has_room(record.key, record.offset)))) {
      if (may_be_parked(record.offset)) admit(record, Origin::kParkedKey);
      if (parked.count > 1) --parked.count;
      continue;
    }
    parked.begin = record.offset;
    order_.put(parked);
    open.erase(found);
  }
  for (auto& [key, parked] : open) order_.put({key, run.end, parked.end, parked.count});
  return count;
}

void DeliveryWindow::mark_read(Offset begin, Offset end) {
  const std::set<Offset>& unread = slots_.unread();
  for (auto next = unread.lower_bound(begin); next != unread.end() && *next < end;) {
    JobSlot& slot = slots_.at(*next++);
    slot.is_unread = false;
    slots_.enqueue(slot);
  }
}

void DeliveryWindow::mark_unread(Offset offset) {
  JobSlot& slot = slots_.at(offset);
  slot.is_unread = true;
  slots_.enqueue(slot);
}

}  // namespace strandlog::broker
