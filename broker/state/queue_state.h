// Queues in a StateImage. The state of their jobs is in the logs of their topics.
#pragma once

#include "broker/state/state_move.h"

namespace strandlog::broker {

void capture_queues(const StateSource& source, StateImage& image);
void restore_all_queues(const StateMove& move, StateChanges& changes);
void restore_topic_queues(const StateMove& move, StateChanges& changes);
void recover_queues(const StateMove& move, StateChanges& changes);
void follow_queues(const StateMove& move, StateChanges& changes);

/// Which entries of each log still count, and which subscriptions its dead letters may name.
void capture_jobs(const StateSource& source, StateImage& image);
void carry_jobs(const StateMove& move, StateChanges& changes);
void follow_jobs(const StateMove& move, StateChanges& changes);

/// By topic, the queues that read it and their subscriptions' IDs.
using QueuesByTopic = std::map<TopicId, std::map<std::string, Index>>;
QueuesByTopic queues_by_topic(const DynamicConfigs& configs);

}  // namespace strandlog::broker
