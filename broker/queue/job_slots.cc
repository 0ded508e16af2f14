#include "broker/queue/job_slots.h"

#include <algorithm>

namespace strandlog::broker {

DeliveryRange JobSlot::row(DeliveryRange::Status status, int64_t retry_at_ms) const {
  return {.begin = record.offset,
          .end = record.offset.plus(1),
          .status = status,
          .deliveries = deliveries,
          .retry_at_ms = retry_at_ms,
          .excused = excused,
          .abandons = abandons,
          .has_own_delay = has_own_delay && retry_at_ms != 0,
          .delay_bits = retry_at_ms != 0 ? delay_bits : uint8_t{0},
          .is_cancelled = is_cancelled,
          .is_made_due = is_made_due,
          .may_have_started = may_have_started,
          .priority = record.priority,
          .key = record.key};
}

JobSlot* JobSlots::find(Offset offset) {
  const auto found = slots_.find(offset);
  return found == slots_.end() ? nullptr : &found->second;
}

JobSlot& JobSlots::add(const JobSlot& slot) {
  const size_t before = slots_.size();
  JobSlot& added = slots_.emplace_hint(slots_.end(), slot.record.offset, slot)->second;
  CHECK(slots_.size() > before && added.place == Place::kBehindKey);
  return added;
}

JobSlots::Map::iterator JobSlots::remove(Map::iterator slot) {
  move(slot->second, Place::kBehindKey);
  return slots_.erase(slot);
}

void JobSlots::clear() {
  while (!slots_.empty()) remove(slots_.begin());
}

void JobSlots::move(JobSlot& slot, Place place) {
  const QueuedRecord& record = slot.record;
  const auto update = [&](Place which, bool enters) {
    const auto set = [enters](auto& all, const auto& item) {
      if (enters) {
        all.insert(all.end(), item);
      } else {
        all.erase(*all.begin() == item ? all.begin() : all.find(item));
      }
    };
    const size_t step = enters ? 1 : SIZE_MAX;
    if (which == Place::kScheduled) set(scheduled_, std::pair(record.not_before_ms, record.offset));
    if (which == Place::kRetrying) set(retrying_, std::pair(slot.retry_at, record.offset));
    if (which == Place::kUnread) set(unread_, record.offset);
    if (which == Place::kSuspect) set(suspects_, record.offset);
    if (which == Place::kDying) set(dying_, record.offset);
    if (which == Place::kAvailable) {
      set(available_[record.priority], record.offset);
      available_bytes_[record.priority] += step * record.bytes;
    }
    if (which == Place::kUnread || (which == Place::kAvailable && slot.was_parked))
      due_jobs_ += step;
  };
  update(std::exchange(slot.place, place), false);
  update(place, true);
}

void JobSlots::enqueue(JobSlot& slot) {
  const auto place = [&] {
    if (!slot.has_turn) return Place::kBehindKey;
    if (slot.record.not_before_ms > basis_.time.due_until_ms()) return Place::kScheduled;
    if (slot.retry_at > basis_.time.now) return Place::kRetrying;
    if (basis_.rule.counts_failures && slot.abandons >= kSuspectAbandons) return Place::kSuspect;
    return slot.is_unread ? Place::kUnread : Place::kAvailable;
  };
  move(slot, place());
}

void JobSlots::follow_time() {
  const QueueTime& time = basis_.time;
  while (!scheduled_.empty() && scheduled_.begin()->first <= time.due_until_ms())
    enqueue(at(scheduled_.begin()->second));
  while (!retrying_.empty() && retrying_.begin()->first <= time.now)
    enqueue(at(retrying_.begin()->second));
}

Time JobSlots::next_deadline() const {
  return retrying_.empty() ? Time{INT64_MAX} : retrying_.begin()->first;
}

bool JobSlots::has_available(Offset begin, Offset end) const {
  return std::ranges::any_of(available_, [&](const std::set<Offset>& offsets) {
    return !offsets.empty() && *offsets.rbegin() >= begin &&
           (*offsets.begin() >= begin ? *offsets.begin() : *offsets.lower_bound(begin)) < end;
  });
}

size_t JobSlots::available_count() const {
  size_t count = 0;
  for (const std::set<Offset>& offsets : available_) count += offsets.size();
  return count;
}

bool JobSlots::is_in_place(const JobSlot& slot) const {
  const QueuedRecord& record = slot.record;
  switch (slot.place) {
    case Place::kBehindKey:
      return !slot.has_turn;
    case Place::kScheduled:
      return scheduled_.contains({record.not_before_ms, record.offset});
    case Place::kRetrying:
      return retrying_.contains({slot.retry_at, record.offset});
    case Place::kUnread:
      return unread_.contains(record.offset);
    case Place::kAvailable:
      return available_[record.priority].contains(record.offset);
    case Place::kSuspect:
      return suspects_.contains(record.offset);
    case Place::kDying:
      return dying_.contains(record.offset);
    case Place::kLocked:
      break;
  }
  return true;
}

std::optional<std::string> JobSlots::find_broken_invariant() const {
  size_t listed =
      scheduled_.size() + retrying_.size() + unread_.size() + suspects_.size() + dying_.size();
  uint64_t bytes = 0;
  for (uint8_t priority = 0; priority < wire::kPriorities; ++priority) {
    listed += available_[priority].size();
    bytes += available_bytes_[priority];
  }
  size_t due = 0;
  for (const auto& [offset, slot] : slots_) {
    const std::string job = "job " + std::to_string(offset.value);
    const bool can_run = slot.place != Place::kBehindKey && !slot.is_running();
    if (!is_in_place(slot)) return job + " is not where its slot says";
    if (can_run && !slot.has_turn) return job + " can run without its key's turn";
    if (slot.is_cancelled && !slot.is_running()) return job + " waits although it is cancelled";
    if (slot.excused > slot.deliveries) return job + " has more excused deliveries than deliveries";
    if (can_run || slot.place == Place::kDying) --listed;
    if (slot.place == Place::kAvailable) bytes -= slot.record.bytes;
    if (slot.place == Place::kUnread || (slot.place == Place::kAvailable && slot.was_parked)) ++due;
  }
  if (listed != 0 || bytes != 0 || due != due_jobs_) return "the slots differ from their counts";
  return std::nullopt;
}

}  // namespace strandlog::broker
