#include "broker/common/cluster_clock.h"

#include <algorithm>
#include <cstdlib>

#include "base/mutant.h"

namespace strandlog::broker {
namespace {
constexpr int64_t kClockExpiresMs = 3'600'000;  // of a broker that is not heard any more
constexpr int64_t kLatestPlausibleMs = int64_t{1} << 50;
constexpr size_t kMaxClocks = 1000;
constexpr int64_t kWaitForSecondClockMs = 2000;
constexpr int64_t kWaitForThirdClockMs = 10'000;

bool is_plausible(int64_t wall_ms) { return wall_ms > 0 && wall_ms < kLatestPlausibleMs; }
}  // namespace

void ClusterClock::observe(const wire::PeerMessage& message, Time now) {
  if (peers_.size() >= kMaxClocks && !peers_.contains(message.from)) return;
  if (!is_plausible(message.clocks.own_ms)) return;
  // The sender read its clock between `heard_at` and now. A delayed message says too little.
  if (message.heard_at > now || message.heard_at < now.plus_ms(-max_skew_ms_)) return;
  const int64_t read_at_ms = (message.heard_at.us + now.us) / 2000;
  PeerClock& peer = peers_[message.from];
  peer = {message.clocks.own_ms - read_at_ms, std::nullopt, now};
  if (is_plausible(message.clocks.confirmed_ms)) {
    peer.confirmed_offset = message.clocks.confirmed_ms - read_at_ms;
  }
}

void ClusterClock::update(Time now, int64_t own_wall_ms, size_t other_brokers) {
  now_ms_ = now.us / 1000;
  own_offset_ = own_wall_ms - now_ms_;
  const Time expired = now.plus_ms(-kClockExpiresMs);
  std::erase_if(peers_, [&](const auto& peer) { return peer.second.heard < expired; });
  if (other_brokers == 0) peers_.clear();
  decide(other_brokers == 0);
  if (is_agreed_ || peers_.empty()) disputed_since_.reset();
  if (!is_agreed_ && !peers_.empty() && !disputed_since_) disputed_since_ = now_ms_;
  if (!started_at_) started_at_ = now_ms_;
  if (is_mutant(Mutant::kOwnClockTrusted)) offset_ = own_offset_;
}

bool ClusterClock::agree(int64_t a, int64_t b) const { return std::abs(a - b) <= max_skew_ms_; }

std::optional<int64_t> ClusterClock::agreed_offset(const std::vector<int64_t>& sorted,
                                                   bool is_alone) const {
  if (is_alone) return own_offset_;
  const int64_t median = sorted[sorted.size() / 2];
  const auto agreeing = static_cast<size_t>(std::count_if(
      sorted.begin(), sorted.end(), [&](int64_t offset) { return agree(offset, median); }));
  if (agreeing >= 2 && 2 * agreeing > sorted.size()) return median;
  if (is_agreed_) return offset_;
  for (const auto& [id, peer] : peers_) {
    if (peer.confirmed_offset) return peer.confirmed_offset;
  }
  return std::nullopt;
}

void ClusterClock::decide(bool is_alone) {
  offsets_.assign(1, own_offset_);
  for (const auto& [id, peer] : peers_) offsets_.push_back(peer.offset);
  std::sort(offsets_.begin(), offsets_.end());
  const std::optional<int64_t> agreed = agreed_offset(offsets_, is_alone);
  is_agreed_ = agreed.has_value();
  if (agreed) {
    offset_ = agree(own_offset_, *agreed) ? own_offset_ : *agreed;
    skew_ms_ = own_offset_ - offset_;
    return;
  }
  offset_ = offsets_.back();
  const int64_t ahead = own_offset_ - offsets_.front();
  const int64_t behind = offsets_.back() - own_offset_;
  skew_ms_ = ahead > behind ? ahead : -behind;
}

bool ClusterClock::is_worth_waiting_for() const {
  if (is_confirmed() || !started_at_) return false;
  if (disputed_since_) return now_ms_ < *disputed_since_ + kWaitForThirdClockMs;
  return now_ms_ < *started_at_ + kWaitForSecondClockMs;
}

wire::WallClocks ClusterClock::reading() const {
  return {now_ms_ + own_offset_, is_agreed_ ? wall_ms() : 0};
}

}  // namespace strandlog::broker
