// Every answer begins the waiting anew: operations of a lane come one after the other.
#include "broker/replication/disk_patience.h"

#include <algorithm>

namespace strandlog::broker {
namespace {
constexpr auto kJournal = static_cast<size_t>(DiskOp::Lane::kJournal);
constexpr int64_t kPeakLastsMs = 20'000;

constexpr int64_t patience_of(size_t lane) {
  const bool delays_acks = lane == kJournal || lane >= static_cast<size_t>(DiskOp::Lane::kDirect);
  return delays_acks ? 1 : DiskPatience::kOthersTimes;
}
}  // namespace

void DiskPatience::begin_turn(Time now) {
  const int64_t paused_us = now.us - last_turn_.value_or(now).plus_ms(stall_ms_ / 2).us;
  last_turn_ = now;
  if (paused_us <= 0) return;
  for (Lane& lane : lanes_) {
    if (lane.owes_since) lane.owes_since->us += paused_us;
  }
}

void DiskPatience::look(Time now, const store::DiskLanes& lanes) {
  for (size_t i = 0; i < lanes.size(); ++i) {
    bool answered = lanes[i].answered != lanes_[i].answered;
    if (Lane& lane = lanes_[i]; answered) {
      const bool is_recent = now < lane.answered_at.plus_ms(kPeakLastsMs);
      lane.peak_us =
          std::max(now.us - lane.owes_since.value_or(now).us, is_recent ? lane.peak_us / 2 : 0);
      lane.answered_at = now;
    }
    lanes_[i].answered = lanes[i].answered;
    if (lanes[i].open == 0) {
      lanes_[i].owes_since.reset();
    } else if (answered || !lanes_[i].owes_since) {
      lanes_[i].owes_since = now;
    }
  }
}

bool DiskPatience::is_over(Time now) const {
  for (size_t i = 0; i < lanes_.size(); ++i) {
    const int64_t limit_ms = stall_ms_ * patience_of(i);
    if (lanes_[i].owes_since && now > lanes_[i].owes_since->plus_ms(limit_ms)) return true;
  }
  return false;
}

int64_t DiskPatience::wait_ms(Time now) const {
  int64_t longest_us = 0;
  for (size_t i = 0; i < lanes_.size(); ++i) {
    const Lane& lane = lanes_[i];
    const bool counts = i == kJournal || now < lane.answered_at.plus_ms(kPeakLastsMs);
    const int64_t ended_us = counts ? lane.peak_us : 0;
    const int64_t running_us = now.us - lane.owes_since.value_or(now).us;
    longest_us = std::max(longest_us, std::max(ended_us, running_us) / patience_of(i));
  }
  return longest_us / 1000;
}

std::optional<Time> DiskPatience::owes_round_since() const { return lanes_[kJournal].owes_since; }

}  // namespace strandlog::broker
