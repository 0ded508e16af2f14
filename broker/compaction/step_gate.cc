#include "broker/compaction/step_gate.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
// Trimmed segments are deleted after the next checkpoint, which the store hurries well below this.
constexpr uint64_t kMaxDroppedBytes = 96u << 20;
// A report is a heartbeat old, and the last step may be about to free space.
constexpr int64_t kSpacePatienceMs = 1500;
// Leaders that hold parts of what the others need give way one after the other.
constexpr int64_t kPatiencePerRankMs = 400;
constexpr uint32_t kRanks = 8;

// A full broker takes no entries. A trim is what frees it.
bool takes_entries(const PeerHealth& health, const raft::Member& member) {
  return health.is_reachable(member.broker) && !health.is_on_lost_disk(member) &&
         !health.is_full(member.broker);
}
}  // namespace

bool Laggards::must_wait(const PeerHealth& health, const Replica& replica, Index new_start,
                         Time now) {
  std::optional<Index> slowest;
  for (const auto& peer : replica.group->status().peers) {
    if (peer.member.uid != replica.spec.uid && peer.match < new_start &&
        takes_entries(health, peer.member) &&
        (!is_urgent_ || replica.group->membership().is_voter(peer.member.uid)))
      slowest = std::min(peer.match, slowest.value_or(peer.match));
  }
  const bool waits = wait_.must_wait(slowest, now);
  blocked_start_ = waits ? std::optional(new_start) : std::nullopt;
  return waits;
}

Result<StepGate::Verdict> StepGate::admit(const Replica& replica, const Step& step,
                                          Laggards& laggards) {
  const Time now = context_.turn.now;
  if (laggards.must_wait(context_.health, replica, step.new_start, now) ||
      context_.store.figures().dropped_bytes >= kMaxDroppedBytes)
    return Verdict::kWait;
  claim(replica, step.peak_bytes);
  Result<Verdict> worst = Verdict::kGo;
  for (const wire::SpaceClaim& claim : claims_) {
    const Result<Verdict> verdict = judge(claim, step.bytes);
    if (worst.ok() && (!verdict.ok() || *verdict > *worst)) worst = verdict;
  }
  if (worst.ok() && *worst != Verdict::kGiveWay) {
    short_since_.reset();
    return worst;
  }
  if (!short_since_) short_since_ = now;
  const auto rank = static_cast<int64_t>(claims_.front().broker.value % kRanks);
  if (now < short_since_->plus_ms(kSpacePatienceMs + rank * kPatiencePerRankMs))
    return Verdict::kWait;
  release();
  return worst;
}

void StepGate::claim(const Replica& replica, uint64_t bytes) {
  claims_ = {{context_.space.broker(), replica.spec.uid, SpacePurpose::kCompaction, bytes}};
  for (const auto& peer : replica.group->status().peers) {
    if (peer.member.uid != replica.spec.uid && takes_entries(context_.health, peer.member))
      claims_.push_back({peer.member.broker, peer.member.uid, SpacePurpose::kCompaction, bytes});
  }
  context_.space.claim_for_compaction(claims_);
}

Result<StepGate::Verdict> StepGate::judge(const wire::SpaceClaim& claim,
                                          uint64_t step_bytes) const {
  const Reservation reservation =
      reservation_of(context_.health, claim.broker, claim.replica, true);
  if (reservation == Reservation::kPending) return Verdict::kWait;
  const wire::SpaceReport* space = context_.health.space(claim.broker);
  if (space == nullptr) return Verdict::kGo;
  const bool is_granted = reservation == Reservation::kGranted;
  const uint64_t needed = is_granted ? step_bytes : claim.bytes;
  if (needed <= space->disk_room) return is_granted ? Verdict::kGo : Verdict::kGiveWay;
  return Error{Code::kDiskFull,
               lack_of_room(context_.health, claim.broker, SpacePurpose::kCompaction, needed)};
}

void StepGate::release() {
  if (!std::exchange(claims_, {}).empty()) context_.space.claim_for_compaction({});
  short_since_.reset();
}

}  // namespace strandlog::broker
