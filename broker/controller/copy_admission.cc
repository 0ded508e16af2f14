#include "broker/controller/copy_admission.h"

#include <algorithm>

#include "broker/controller/reconciler.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kFirstCopyBackoffMs = 2000;
constexpr int64_t kLongestCopyBackoffMs = 300'000;
constexpr int64_t kStillWaitingMs = 3000;
}  // namespace

uint64_t CopyAdmission::bytes_of(const wire::TopicPartition& where, BrokerId to) const {
  const auto refused = backoffs_.find({where, to});
  if (refused != backoffs_.end() && turn_.now < refused->second.until) return refused->second.bytes;
  return survey_.size_of(where);
}

bool CopyAdmission::admits(const wire::TopicPartition& where, Uid from, BrokerId to) const {
  const auto purpose = purpose_of_copy(catalog_, health_, where, from, to);
  const wire::SpaceReport* space = health_.space(to);
  if (!purpose || space == nullptr) return true;
  const auto refused = backoffs_.find({where, to});
  if (refused != backoffs_.end() && turn_.now < refused->second.until) return false;
  return survey_.size_of(where) <= room_for(*space, *purpose);
}

void CopyAdmission::note_waiting(const wire::TopicPartition& where, Uid from, BrokerId to) {
  const bool is_new = waiting_.insert_or_assign(where, turn_.now).second;
  if (is_new && !backoffs_.contains({where, to})) report(where, from, to);
}

bool CopyAdmission::take_refusal(const wire::TopicPartition& where, Uid from,
                                 const wire::CatalogReplica& to) {
  const wire::SpaceReport* space = health_.space(to.broker);
  if (space == nullptr || !health_.is_reachable(to.broker) ||
      reservation_of(health_, to.broker, to.uid, false) != Reservation::kRefused)
    return false;
  Backoff& backoff = backoffs_[{where, to.broker}];
  if (backoff.replica == to.uid) return true;
  const int64_t pause_ms =
      std::clamp(2 * backoff.pause_ms, kFirstCopyBackoffMs, kLongestCopyBackoffMs);
  const auto verdict = std::ranges::find(space->verdicts, to.uid, &wire::SpaceClaim::replica);
  backoff = {to.uid, verdict->bytes, pause_ms, turn_.now.plus_ms(pause_ms)};
  report(where, from, to.broker);
  return true;
}

void CopyAdmission::report(const wire::TopicPartition& where, Uid from, BrokerId to) {
  const SpacePurpose purpose =
      purpose_of_copy(catalog_, health_, where, from, to).value_or(SpacePurpose::kRepair);
  reporter_.tell(events::kMoveWithoutRoom,
                 {kv("broker", to), kv("partition", name_of(catalog_, where)),
                  kv("why", lack_of_room(health_, to, purpose, bytes_of(where, to)))});
}

void CopyAdmission::expire() {
  const auto pass_ms = static_cast<int64_t>(catalog_.partition_count() / PlanCursor{}.step) * 1000;
  std::erase_if(waiting_, [&](const auto& entry) {
    return turn_.now >= entry.second.plus_ms(2 * pass_ms + kStillWaitingMs);
  });
  std::erase_if(backoffs_, [this](const auto& entry) {
    return turn_.now >= entry.second.until.plus_ms(kLongestCopyBackoffMs);
  });
}

}  // namespace strandlog::broker
