// ReadConfirmer: confirms the reads of many partitions with one message to each peer.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "raft/group.h"
#include "wire/messages.h"

namespace strandlog::broker {

class Peers;
class Replicas;
struct Replica;

/// A read is confirmed when a quorum has said, after the read began, that it still follows the
/// leader in that term. That is Raft's ReadIndex, but no group wakes up for it. A read that is not
/// confirmed in this way goes to Replicas::read_index().
class ReadConfirmer {
 public:
  static constexpr size_t kMaxReadsPerCheck = 8192;
  static constexpr uint64_t kWaitTicks = 3;

  ReadConfirmer(Replicas& replicas, Peers& peers) : replicas_(replicas), peers_(peers) {}

  /// Like Replicas::read_index(), but the reads of one replica may end in any order.
  void confirm(Replica& replica, uint64_t token);
  /// For a follower. `from` is the broker that asks.
  bool follows(BrokerId from, const wire::LeaderCheck::Item& item) const;
  /// Requires that the verdict is for this boot.
  void on_verdict(BrokerId from, const wire::LeaderVerdict& verdict);
  void tick();
  /// Sends the checks for the reads since the last call.
  void send();
  std::vector<std::pair<Uid, raft::ReadReady>> take_ready() { return std::exchange(ready_, {}); }

 private:
  struct Read {
    Uid leader;
    Term term;
    Index commit;
    uint64_t token = 0;  ///< 0: the read has ended here
    std::vector<Uid> confirmed = {};
  };
  struct Question {
    size_t read = 0;
    Uid follower;
  };
  /// The reads that share one check for each peer.
  struct Batch {
    uint64_t sent_at_tick = 0;
    std::vector<Read> reads;
    size_t open = 0;
    std::map<BrokerId, std::vector<Question>> questions;  ///< without a verdict so far
  };

  bool has_quorum(const Read& read) const;
  void fall_back(Batch& batch);

  Replicas& replicas_;
  Peers& peers_;
  Batch gathering_;
  std::map<uint64_t, Batch> sent_;  ///< by the number of their checks
  uint64_t last_number_ = 0;
  std::vector<std::pair<Uid, raft::ReadReady>> ready_;
};

}  // namespace strandlog::broker
