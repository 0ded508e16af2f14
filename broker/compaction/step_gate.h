// StepGate: whether every replica is ready for a step of compaction.
#pragma once

#include "base/metrics.h"
#include "broker/common/broker_state.h"
#include "broker/compaction/schedule.h"
#include "broker/space/space_account.h"

namespace strandlog::broker {

/// The parts of the broker that compaction uses.
struct CompactionContext {
  const BrokerConfig& config;
  const Turn& turn;
  store::Store& store;
  Replicas& replicas;
  const Catalog& catalog;
  const PeerHealth& health;
  SpaceAccount& space;
  Metrics& metrics;
  const BrokerState& broker_state;
};

/// The replicas of one partition that lack entries which a step wants to replace.
class Laggards {
 public:
  /// A user waits for the pass, or its broker is short of space: learners may start over.
  void set_urgent(bool is_urgent) { is_urgent_ = is_urgent; }
  bool must_wait(const PeerHealth& health, const Replica& replica, Index new_start, Time now);
  /// The step that last had to wait would still have to.
  bool still_block(const PeerHealth& health, const Replica& replica, Time now) {
    return blocked_start_ && must_wait(health, replica, *blocked_start_, now);
  }

 private:
  bool is_urgent_ = false;
  std::optional<Index> blocked_start_;
  CatchUpWait wait_;
};

/// It holds this broker's claims for compaction, from the first step of a pass until it is released
/// or destroyed. So only one gate of a broker may be in use at a time.
class StepGate {
 public:
  enum class Verdict { kGo, kWait, kGiveWay };
  struct Step {
    uint64_t bytes = 0;       ///< that it writes
    uint64_t peak_bytes = 0;  ///< that the pass writes before it frees as much
    Index new_start;
  };

  explicit StepGate(const CompactionContext& context) : context_(context) {}
  ~StepGate() { release(); }
  StepGate(const StepGate&) = delete;
  StepGate& operator=(const StepGate&) = delete;

  /// kGiveWay: other passes have the space, and the claims are released. kDiskFull: a broker lacks
  /// the space even without those.
  Result<Verdict> admit(const Replica& replica, const Step& step, Laggards& laggards);
  void release();

 private:
  void claim(const Replica& replica, uint64_t bytes);
  Result<Verdict> judge(const wire::SpaceClaim& claim, uint64_t step_bytes) const;

  const CompactionContext& context_;
  std::vector<wire::SpaceClaim> claims_;
  std::optional<Time> short_since_;  ///< some broker has had no room since then
};

}  // namespace strandlog::broker
