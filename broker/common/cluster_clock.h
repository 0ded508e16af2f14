// ClusterClock: the wall-clock time that most brokers agree on.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/env.h"
#include "wire/peer_messages.h"

namespace strandlog::broker {

/// Append times, retention and offset expiry use this time, so that one wrong clock changes none of
/// them. Every peer message carries its sender's wall clock. In order of preference, the time is:
///
///  1. what a majority of the known clocks show;
///  2. the time agreed before, advanced by the monotonic clock;
///  3. the time that a peer has confirmed in one of these ways.
///
/// The broker's own clock is used whenever it is within `max_skew_ms` of that time. If none of the
/// three exists, the time is unconfirmed. Pure; used by the shard's thread.
class ClusterClock {
 public:
  explicit ClusterClock(int64_t max_skew_ms) : max_skew_ms_(max_skew_ms) {}

  /// Takes the clocks from a message of a broker of this cluster that names our present boot.
  void observe(const wire::PeerMessage& message, Time now);
  /// Reads the own clock. `other_brokers`: how many more the cluster has.
  void update(Time now, int64_t own_wall_ms, size_t other_brokers);

  /// While unconfirmed, the latest known clock: a late append time never deletes a record early.
  int64_t wall_ms() const { return now_ms_ + offset_; }
  /// Nothing may be deleted for its age while this is false.
  bool is_confirmed() const { return is_agreed_; }
  /// The time is unconfirmed, but may be confirmed in a moment: the broker has just started, or two
  /// clocks have just begun to disagree. Records should wait, because an append time is final.
  bool is_worth_waiting_for() const;
  /// How far the own clock is ahead (positive) or behind; 0 within `max_skew_ms`. While
  /// unconfirmed, the distance from the peer that differs most.
  int64_t skew_ms() const { return skew_ms_; }
  /// What to send to peers.
  wire::WallClocks reading() const;

 private:
  /// A clock is kept as its distance from the own monotonic clock.
  struct PeerClock {
    int64_t offset = 0;
    std::optional<int64_t> confirmed_offset;
    Time heard;
  };

  bool agree(int64_t a, int64_t b) const;
  std::optional<int64_t> agreed_offset(const std::vector<int64_t>& sorted, bool is_alone) const;
  void decide(bool is_alone);

  const int64_t max_skew_ms_;
  std::map<BrokerId, PeerClock> peers_;
  int64_t now_ms_ = 0;
  int64_t own_offset_ = 0;
  int64_t offset_ = 0;
  int64_t skew_ms_ = 0;
  bool is_agreed_ = false;
  std::optional<int64_t> started_at_, disputed_since_;  ///< values of now_ms_
  std::vector<int64_t> offsets_;                        ///< scratch
};

}  // namespace strandlog::broker
