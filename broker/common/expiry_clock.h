// ExpiryClock: the time by which things expire. It believes a jump of the wall clock only later.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/env.h"
#include "wire/peer_messages.h"

namespace strandlog::broker {

/// It advances with the monotonic clock. Its distance from the cluster's wall clock is the lead.
/// When a lead has lasted for the wait, the clock moves by the smallest lead of that time. It moves
/// at once as far as most other brokers' expiry clocks have, so a restart of one causes no wait.
///
/// A lead within tolerance_ms() is drift, and callers use the wall clock. Small steps cannot add
/// up, because this clock does not follow them either before the wait is over. Pure.
class ExpiryClock {
 public:
  static constexpr int64_t kDefaultWaitMs = 3'600'000;

  /// What a restart must keep. An older copy only delays expiry.
  struct State {
    int64_t time_ms = 0;
    int64_t waited_ms = 0;  ///< running time since the lead began
    int64_t least_lead_ms = 0;
  };
  struct Inputs {
    Time now;
    int64_t wall_ms = 0;
    bool is_wall_confirmed = true;
    int64_t wait_ms = kDefaultWaitMs;
    size_t other_brokers = 0;
  };

  explicit ExpiryClock(int64_t max_skew_ms) : max_skew_ms_(max_skew_ms) {}

  /// Until this call, it equals the wall clock.
  void start(const State& stored);
  /// Takes the clock from a message of a broker of this cluster.
  void observe(const wire::PeerMessage& message, Time now);
  void update(const Inputs& inputs);
  /// Ends the wait.
  void accept_wall_clock();

  const std::optional<State>& state() const { return state_; }
  /// How far the wall clock has jumped ahead, and is not believed yet. Otherwise 0.
  int64_t behind_ms() const { return behind_ms_; }
  /// The same for a jump backward.
  int64_t ahead_ms() const { return ahead_ms_; }
  /// The running time until the jump is believed. 0 if there is none.
  int64_t remaining_wait_ms() const;

 private:
  struct PeerClock {
    int64_t offset_ms = 0;  ///< from the own monotonic clock
    Time heard;
  };

  int64_t tolerance_ms() const;
  /// The sign of a lead, doubled if it is a jump.
  int kind_of(int64_t lead_ms) const;
  /// The latest time (`direction` 1) or the earliest (-1) that most other brokers have reached.
  std::optional<int64_t> reached_by_peers(int direction) const;
  void follow_peers(State& state) const;
  void wait(State& state, int64_t elapsed_ms) const;

  const int64_t max_skew_ms_;
  Inputs inputs_;
  std::optional<State> state_;
  std::map<BrokerId, PeerClock> peers_;
  int64_t behind_ms_ = 0, ahead_ms_ = 0;
};

}  // namespace strandlog::broker
