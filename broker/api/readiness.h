// Whether an orchestrator may restart the next broker. Pure.
#pragma once

#include "broker/api/inspector.h"

namespace strandlog::broker {

enum class Readiness { kReady, kNotServing, kRebuilding, kCatchingUp, kAwaitingLeaders };

/// Until a broker has been ready once, every partition that it has a replica of must also have a
/// leader.
constexpr Readiness judge_readiness(BrokerPhase phase, const PartitionSurvey& found,
                                    bool was_ready) {
  if (phase != BrokerPhase::kReady) return Readiness::kNotServing;
  if (found.rebuilding > 0) return Readiness::kRebuilding;
  if (found.lagging > 0) return Readiness::kCatchingUp;
  return found.leaderless > 0 && !was_ready ? Readiness::kAwaitingLeaders : Readiness::kReady;
}

}  // namespace strandlog::broker
