// What makes a link's copies equal to the topics in a StateImage. Pure.
#pragma once

#include "broker/state/state_move.h"

namespace strandlog::broker {

/// A topic's `settings` are its own configs and the link's, and its `retention` has all that it
/// inherits. Such a value becomes the copy's own only if this cluster's default differs.
void follow_topic_configs(const StateMove& move, StateChanges& changes);
/// Only for the partitions whose `deleted_below` is set.
void follow_log_starts(const StateMove& move, StateChanges& changes);

}  // namespace strandlog::broker
