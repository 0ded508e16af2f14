#include "broker/queue/delivery_state.h"

#include <algorithm>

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

void DeliveryState::apply(const QueueUpdate& update) {
  if (update.is_whole) {
    *this = DeliveryState();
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
  for (const DeadJobs::Change& change : extension.dead) dead_jobs.apply(change);
  static_cast<ScheduleHead&>(schedule) = update.schedule;
  for (const OffsetSet::Word& word : update.behind) schedule.behind.put(word);
  forget_changes();
}

void DeliveryState::release_locks() {
  for (DeliveryRange range : ranges()) {
    if (range.status != DeliveryRange::Status::kLocked) continue;
    range.status = DeliveryRange::Status::kRetry;
    range.member = 0;
    if (is_extended && range.excused < range.deliveries) ++range.excused;
    assign(range);
  }
}

QueueUpdate DeliveryState::whole(const std::string& queue, Index id) const {
  QueueUpdate update{queue, id, true, start_, dead, ranges(), {}, origin};
  if (!is_extended) return update;
  QueueUpdate::Extension all{spans.released_ms(), forgotten, partitions, growths};
  for (const auto& [begin, span] : spans.all()) all.spans.push_back(span);
  for (const auto& [hash, key] : keys.all()) all.keys.push_back(key);
  for (const wire::JobRange& range : dead_jobs.ranges()) all.dead.push_back({range});
  all.dead_holds = dead_holds;
  update.extension = std::move(all);
  update.schedule = schedule;
  update.behind = schedule.behind.words();
  return update;
}

QueueUpdate DeliveryState::changes(const std::string& queue, Index id,
                                   std::vector<DeliveryRange> ranges) const {
  QueueUpdate update{queue, id, false, start_, dead, std::move(ranges)};
  if (is_extended) {
    update.extension = QueueUpdate::Extension{
        spans.released_ms(), forgotten,      partitions,          growths,
        spans.changes(),     keys.changes(), dead_jobs.changes(), dead_holds};
    update.schedule = schedule;
    update.behind = schedule.behind.changes();
  }
  return update;
}

bool DeliveryState::has_changes() const {
  return spans.has_changes() || keys.has_changes() || !dead_jobs.changes().empty();
}

void DeliveryState::forget_changes() {
  spans.forget_changes();
  keys.forget_changes();
  dead_jobs.forget_changes();
  schedule.behind.forget_changes();
}

Offset DeliveryState::first_unfinished() const {
  Offset first = start_;
  if (!active_spans().empty()) first = std::min(first, active_spans().begin()->first);
  if (!schedule.is_empty()) first = std::min(first, schedule.begin);
  if (!keys.by_begin().empty()) first = std::min(first, keys.by_begin().begin()->first);
  return first;
}

const DeliveryRange* DeliveryState::find(Offset offset) const {
  const auto found = ranges_.upper_bound(offset);
  return found != ranges_.end() && found->second.begin <= offset ? &found->second : nullptr;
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
  for (const wire::JobRange& range : dead_jobs.ranges()) last = std::max(last, range.end);
  return last;
}

const std::map<Offset, ParkedSpan>& DeliveryState::active_spans() const {
  static const std::map<Offset, ParkedSpan> kNone;
  return schedule.id == 0 ? spans.all() : kNone;
}

uint64_t DeliveryState::progress_digest() const {
  uint64_t finished = done_count() - schedule.count, deliveries = 0;
  for (const auto& [begin, span] : active_spans()) finished -= span.count;
  for (const auto& [hash, key] : keys.all()) finished -= key.count;
  for (const auto& [range_end, range] : ranges_)
    deliveries += range.deliveries * (range.end.value - range.begin.value);
  return wire::queue_hash(std::to_string(finished) + " " + std::to_string(deliveries));
}

std::string export_delivery(DeliveryState state) {
  state.release_locks();
  state.origin = {};
  return std::string(text_of(encode_queue_updates({state.whole("", {})})));
}

Result<DeliveryState> import_delivery(std::string_view bytes) {
  ASSIGN(const std::vector<QueueUpdate> updates, decode_queue_updates(view_of(bytes)));
  if (updates.size() != 1 || !updates.front().is_whole)
    return Error{Code::kCorruption, "this is not the whole state of one queue"};
  DeliveryState state;
  state.apply(updates.front());
  return state;
}

}  // namespace strandlog::broker
