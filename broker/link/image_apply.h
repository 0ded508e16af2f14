// Applies what a round has read from its source, through the kinds of state (ADR 64).
#pragma once

#include "broker/link/sync_round.h"
#include "broker/state/state_kinds.h"

namespace strandlog::broker {

/// Runs the commands of that kind, unless the round is a plan. Its effects
/// become the round's findings. A topic or a queue that fails does not hold the others back. Any
/// other failure ends it, because the order of the commands matters.
Async<> apply_image(SyncRound& round, const StateImage& image, LinkScope scope, StateKind::Id kind);

}  // namespace strandlog::broker
