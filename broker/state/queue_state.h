// Queues in a StateImage. The state of their jobs is in the logs of their topics.
#pragma once

#include "broker/state/state_move.h"

namespace strandlog::broker {

void capture_queues(const StateSource& source, StateImage& image);
void apply_queues(const StateMove& move, StateChanges& changes);

/// Which entries of each log still count, and which subscriptions its dead letters may name.
void capture_jobs(const StateSource& source, StateImage& image);
void apply_jobs(const StateMove& move, StateChanges& changes);

/// By topic, the queues that read it and their subscriptions' IDs.
using QueuesByTopic = std::map<TopicId, std::map<std::string, Index>>;
QueuesByTopic queues_by_topic(const DynamicConfigs& configs);

}  // namespace strandlog::broker
