#include "broker/queue/delivery_state.h"

#include <algorithm>
#include <iterator>

namespace strandlog::broker {
namespace {

uint64_t done_in(const DeliveryRange& range) {
  return range.status == DeliveryRange::Status::kDone ? range.end.value - range.begin.value : 0;
}

}  // namespace

void DeliveryState::insert(const DeliveryRange& range) {
  if (range.begin >= range.end) return;
  done_above_start_ += done_in(range);
  ranges_.emplace(range.end, range);
}

DeliveryRange DeliveryState::remove(Ranges::iterator at) {
  done_above_start_ -= done_in(at->second);
  return ranges_.extract(at).mapped();
}

// A done range at the start is never stored, so this one has no neighbor to merge with.
void DeliveryState::lower_start(Offset start) { insert({start, std::exchange(start_, start)}); }

void DeliveryState::assign(DeliveryRange range) {
  if (range.begin >= range.end) return;
  if (range.status != DeliveryRange::Status::kDone && range.begin < start_)
    lower_start(range.begin);
  range.begin = std::max(range.begin, start_);
  if (range.begin >= range.end) return;
  auto next = ranges_.upper_bound(range.begin);
  while (next != ranges_.end() && next->second.begin < range.end) {
    DeliveryRange before = remove(next), after = before;
    before.end = range.begin;
    after.begin = range.end;
    insert(before);
    insert(after);
    next = ranges_.upper_bound(range.begin);
  }
  if (next != ranges_.end() && range.is_continued_by(next->second)) range.end = remove(next).end;
  const auto previous = ranges_.find(range.begin);
  if (previous != ranges_.end() && previous->second.is_continued_by(range))
    range.begin = remove(previous).begin;
  if (range.begin == start_ && range.status == DeliveryRange::Status::kDone) {
    start_ = range.end;
  } else {
    insert(range);
  }
}

void DeliveryState::change(DeliveryRange range) {
  if (range.begin >= range.end) return;
  range.is_unread = range.is_behind = range.may_have_started = false;
  range.priority = wire::kDefaultPriority;
  if (!is_paged || range.status != DeliveryRange::Status::kLocked) range.key = 0;
  if (!range.has_own_delay) range.delay_bits = 0;
  assign(range);
  note_change(changes_, range);
}

void DeliveryState::use_cache(PageCache* cache, size_t page_rows) {
  if (cache == cache_ && page_rows == page_rows_) return;
  cache_ = cache;
  page_rows_ = page_rows;
  for (size_t part = 0; part < kPagedParts; ++part) paged(part).use_cache(cache, page_rows);
}

void DeliveryState::apply(const QueueUpdate& update) {
  if (update.is_whole) {
    DeliveryState blank;
    if (page_rows_ != 0) blank.use_cache(cache_, page_rows_);
    *this = std::move(blank);
    origin = update.origin;
  }
  finish_below(update.start);
  for (const DeliveryRange& range : update.ranges) assign(range);
  dead = update.dead;
  if (!update.extension) return;
  const QueueUpdate::Extension& extension = *update.extension;
  is_extended = true;
  forgotten = extension.forgotten;
  partitions = extension.partitions;
  growths = extension.growths;
  dead_holds = extension.dead_holds;
  spans.apply(extension.released_ms, extension.spans);
  for (const ParkedKey& key : extension.keys) keys.put(key);
  using enum DeliveryRange::Status;
  for (const auto& [range, is_dead] : extension.dead)
    dead_jobs.apply({range.begin, range.end, is_dead ? kRetry : kDone});
  static_cast<ScheduleHead&>(schedule) = update.schedule;
  for (const OffsetSet::Word& word : update.behind) schedule.behind.put(word);
  if (update.paging) {
    is_paged = true;
    facts = update.paging->facts;
    for (size_t part = 0; part < kPagedParts; ++part) {
      for (const DeliveryRange& row : update.paging->changes[part]) paged(part).apply(row);
    }
  }
  forget_changes();
}

// Without a withdrawn page, its jobs run when they are due.
void DeliveryState::lose_page(PagedPart part, const StoredPage& page) {
  if (part == kPagedWithdrawn) return;
  paged(part).apply({.begin = page.begin,
                     .end = page.end,
                     .status = DeliveryRange::Status::kRetry,
                     .is_unread = part == kPagedWaiting,
                     .may_have_started = part == kPagedWaiting});
}

void DeliveryState::begin_paging() {
  is_paged = true;
  for (const DeliveryRange& row : waiting.within({{}, waiting.end()})) assign({row.begin, row.end});
}

Result<void> DeliveryState::end_paging() {
  constexpr uint64_t kMaxUnpagedRows = 400'000;
  if (!is_paged) return {};
  Error needs_pages{Code::kUnsupported,
                    "the queue's state needs feature level 24 in both clusters"};
  if (!withdrawn.empty() || row_count() > kMaxUnpagedRows) return needs_pages;
  std::vector<DeliveryRange> rows = waiting.within({{}, waiting.end()});
  std::ranges::copy(ranges(), std::back_inserter(rows));
  std::erase_if(rows, [](const DeliveryRange& row) { return done_in(row) > 0; });
  if (std::ranges::any_of(rows, [](const DeliveryRange& row) {
        return row.is_made_due || row.is_cancelled ||
               row.status == DeliveryRange::Status::kUnreadablePriority;
      }))
    return needs_pages;
  is_paged = false;
  for (const DeliveryRange& row : rows) change(row);
  waiting.erase({{}, waiting.end()});
  return {};
}

QueueUpdate DeliveryState::whole(const std::string& queue, Index id, bool has_all_bytes) const {
  QueueUpdate update{queue, id, true, start_, dead, ranges(), {}, origin};
  if (!is_extended) return update;
  QueueUpdate::Extension all{spans.released_ms(), forgotten, partitions, growths};
  for (const auto& [begin, span] : spans.all()) all.spans.push_back(span);
  for (const auto& [hash, key] : keys.all()) all.keys.push_back(key);
  all.dead_holds = dead_holds;
  if (is_paged) {
    update.paging = QueueUpdate::Paging{facts};
    for (size_t part = 0; part < kPagedParts; ++part)
      update.paging->pages[part] = paged(part).directory(has_all_bytes);
  } else {
    for (const DeliveryRange& row : dead_jobs.within({{}, dead_jobs.end()}))
      all.dead.push_back({{row.begin, row.end}});
  }
  update.extension = std::move(all);
  update.schedule = schedule;
  update.behind = schedule.behind.words();
  return update;
}

QueueUpdate DeliveryState::changes(const std::string& queue, Index id) const {
  QueueUpdate update{queue, id, false, start_, dead};
  for (const DeliveryRange& range : changes_) {
    if (start_ < range.end)
      update.ranges.push_back(range.part(std::max(range.begin, start_), range.end));
  }
  if (!is_extended) return update;
  update.extension =
      QueueUpdate::Extension{spans.released_ms(), forgotten,      partitions, growths,
                             spans.changes(),     keys.changes(), {},         dead_holds};
  update.schedule = schedule;
  update.behind = schedule.behind.changes();
  if (is_paged) {
    update.paging = QueueUpdate::Paging{facts};
    for (size_t part = 0; part < kPagedParts; ++part)
      update.paging->changes[part] = paged(part).changes();
  } else {
    for (const DeliveryRange& row : dead_jobs.changes())
      update.extension->dead.push_back({{row.begin, row.end}, done_in(row) == 0});
  }
  return update;
}

bool DeliveryState::has_changes() const {
  return is_touched_ || change_count() > 0 || spans.has_changes() || keys.has_changes();
}

size_t DeliveryState::change_count() const {
  return changes_.size() + (is_paged ? waiting.changes().size() : 0) + dead_jobs.changes().size() +
         withdrawn.changes().size();
}

void DeliveryState::forget_changes() {
  changes_.clear();
  is_touched_ = false;
  spans.forget_changes();
  keys.forget_changes();
  schedule.behind.forget_changes();
  for (size_t part = 0; part < kPagedParts; ++part) paged(part).forget_changes();
}

size_t DeliveryState::size() const {
  return ranges_.size() + spans.all().size() + keys.all().size() + schedule.behind.word_count();
}

uint64_t DeliveryState::row_count() const {
  return size() + (is_paged ? waiting.rows() : 0) + dead_jobs.rows() + withdrawn.rows();
}

Offset DeliveryState::first_unfinished() const {
  Offset first = std::min(start_, waiting.first());
  if (!active_spans().empty()) first = std::min(first, active_spans().begin()->first);
  if (!schedule.is_empty()) first = std::min(first, schedule.begin);
  if (!keys.by_begin().empty()) first = std::min(first, keys.by_begin().begin()->first);
  return first;
}

const DeliveryRange* DeliveryState::find(Offset offset) const {
  const auto found = ranges_.upper_bound(offset);
  return found != ranges_.end() && found->second.begin <= offset ? &found->second : nullptr;
}

DeliveryRange DeliveryState::done_from(Offset offset) const {
  if (offset < start_) return {offset, start_};
  for (auto at = ranges_.upper_bound(offset); at != ranges_.end(); ++at) {
    if (done_in(at->second) > 0) return {std::max(offset, at->second.begin), at->first};
  }
  return {{UINT64_MAX}, {UINT64_MAX}};
}

std::vector<DeliveryRange> DeliveryState::ranges() const {
  std::vector<DeliveryRange> all;
  all.reserve(ranges_.size());
  for (const auto& [range_end, range] : ranges_) all.push_back(range);
  return all;
}

Offset DeliveryState::extent() const {
  Offset last = std::max(end(), schedule.end);
  for (const auto& [begin, span] : spans.all()) last = std::max(last, span.end);
  for (const auto& [hash, key] : keys.all()) last = std::max(last, key.end);
  for (size_t part = 0; part < kPagedParts; ++part) last = std::max(last, paged(part).end());
  return last;
}

const std::map<Offset, ParkedSpan>& DeliveryState::active_spans() const {
  static const std::map<Offset, ParkedSpan> kNone;
  return schedule.id == 0 ? spans.all() : kNone;
}

uint64_t DeliveryState::progress_digest() const {
  uint64_t finished = done_count() - schedule.count, deliveries = 0;
  if (is_paged) {
    finished -= waiting.jobs();
    deliveries += waiting.deliveries();
  }
  for (const auto& [begin, span] : active_spans()) finished -= span.count;
  for (const auto& [hash, key] : keys.all()) finished -= key.count;
  for (const auto& [range_end, range] : ranges_)
    deliveries += range.deliveries * (range.end.value - range.begin.value);
  return wire::queue_hash(std::to_string(finished) + " " + std::to_string(deliveries));
}

void release_locks(QueueUpdate& whole) {
  for (DeliveryRange& range : whole.ranges) {
    if (range.status != DeliveryRange::Status::kLocked) continue;
    range.status = DeliveryRange::Status::kRetry;
    range.member = range.key = 0;
    if (whole.extension && range.excused < range.deliveries) ++range.excused;
    if (range.is_cancelled) range = {range.begin, range.end};
  }
}

std::string export_delivery(const DeliveryState& state) {
  std::vector<QueueUpdate> updates;
  updates.push_back(state.whole("", {}, true));
  release_locks(updates.front());
  updates.front().origin = {};
  return std::string(text_of(encode_queue_updates(updates)));
}

Result<DeliveryState> import_delivery(std::string_view bytes) {
  ASSIGN(const std::vector<QueueUpdate> updates, decode_queue_updates(view_of(bytes)));
  if (updates.size() != 1 || !updates.front().is_whole)
    return Error{Code::kCorruption, "this is not the whole state of one queue"};
  DeliveryState state;
  state.apply(updates.front());
  for (size_t part = 0; updates.front().paging && part < kPagedParts; ++part) {
    for (const StoredPage& page : updates.front().paging->pages[part]) {
      if (!state.paged(static_cast<PagedPart>(part)).adopt(page, page.bytes))
        return Error{Code::kCorruption, "a page of the queue's state is missing or malformed"};
    }
  }
  return state;
}

}  // namespace strandlog::broker
