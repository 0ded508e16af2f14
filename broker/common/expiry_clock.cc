#include "broker/common/expiry_clock.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <vector>

namespace strandlog::broker {
namespace {
constexpr int64_t kMaxToleranceMs = 300'000;
constexpr int64_t kWaitsPerTolerance = 12;
constexpr int64_t kPeerClockLastsMs = 10'000;
constexpr int64_t kLatestPeerClockMs = int64_t{1} << 50;
}  // namespace

void ExpiryClock::start(const State& stored) {
  state_ = stored;
  update(inputs_);
}

void ExpiryClock::observe(const wire::PeerMessage& message, Time now) {
  const int64_t time_ms = message.clocks.expiry_ms;
  const bool is_delayed = message.heard_at > now || message.heard_at < now.plus_ms(-max_skew_ms_);
  if (time_ms > 0 && time_ms < kLatestPeerClockMs && !is_delayed)
    peers_[message.from] = {time_ms - now.us / 1000, now};
}

void ExpiryClock::update(const Inputs& inputs) {
  const int64_t elapsed_ms = inputs.now.us / 1000 - inputs_.now.us / 1000;
  inputs_ = inputs;
  if (!state_) return;
  State& state = *state_;
  state.time_ms += elapsed_ms;
  std::erase_if(peers_, [&](const auto& peer) {
    return peer.second.heard < inputs.now.plus_ms(-kPeerClockLastsMs);
  });
  if (inputs.is_wall_confirmed) {
    follow_peers(state);
    wait(state, elapsed_ms);
  }
  const int64_t lead_ms = inputs.wall_ms - state.time_ms;
  behind_ms_ = lead_ms > tolerance_ms() ? lead_ms : 0;
  ahead_ms_ = -lead_ms > tolerance_ms() ? -lead_ms : 0;
  // A broker that was down is behind the others, whose clocks will judge its append times.
  if (const auto peers_ms = std::abs(lead_ms) > tolerance_ms() ? reached_by_peers(1) : std::nullopt;
      peers_ms && *peers_ms - inputs.wall_ms > tolerance_ms())
    ahead_ms_ = std::max(ahead_ms_, *peers_ms - inputs.wall_ms);
}

void ExpiryClock::accept_wall_clock() {
  if (state_) start({inputs_.wall_ms});
}

int64_t ExpiryClock::remaining_wait_ms() const {
  if (!state_ || behind_ms_ + ahead_ms_ == 0) return 0;
  return std::max<int64_t>(inputs_.wait_ms - state_->waited_ms, 1);
}

int64_t ExpiryClock::tolerance_ms() const {
  return std::min(inputs_.wait_ms / kWaitsPerTolerance, kMaxToleranceMs);
}

int ExpiryClock::kind_of(int64_t lead_ms) const {
  return (lead_ms < 0 ? -1 : 1) * (std::abs(lead_ms) > tolerance_ms() ? 2 : 1);
}

std::optional<int64_t> ExpiryClock::reached_by_peers(int direction) const {
  const size_t majority = inputs_.other_brokers / 2 + 1;
  if (inputs_.other_brokers == 0 || peers_.size() < majority) return std::nullopt;
  std::vector<int64_t> offsets;
  offsets.reserve(peers_.size());
  for (const auto& [id, peer] : peers_) offsets.push_back(direction * peer.offset_ms);
  std::ranges::sort(offsets, std::greater<>());
  return direction * offsets[majority - 1] + inputs_.now.us / 1000;
}

// Only toward the wall clock, so that no broker undoes the end of another's wait. Only in large
// steps, so that the delays of messages cannot add up.
void ExpiryClock::follow_peers(State& state) const {
  const int64_t lead_ms = inputs_.wall_ms - state.time_ms;
  const int64_t min_step_ms = std::max(tolerance_ms(), max_skew_ms_);
  if (std::abs(lead_ms) <= min_step_ms) return;
  const int direction = lead_ms < 0 ? -1 : 1;
  const std::optional<int64_t> peers_ms = reached_by_peers(direction);
  if (!peers_ms) return;
  const int64_t step_ms = std::min(direction * (*peers_ms - state.time_ms), std::abs(lead_ms));
  if (step_ms > min_step_ms) state = {state.time_ms + direction * step_ms};
}

void ExpiryClock::wait(State& state, int64_t elapsed_ms) const {
  const int64_t lead_ms = inputs_.wall_ms - state.time_ms;
  if (kind_of(lead_ms) != kind_of(state.least_lead_ms) || inputs_.wait_ms == 0) {
    state = {state.time_ms, 0, lead_ms};
  } else {
    state.waited_ms += elapsed_ms;
    if (std::abs(lead_ms) < std::abs(state.least_lead_ms)) state.least_lead_ms = lead_ms;
  }
  if (state.waited_ms >= inputs_.wait_ms)
    state = {state.time_ms + state.least_lead_ms, 0, lead_ms - state.least_lead_ms};
}

}  // namespace strandlog::broker
