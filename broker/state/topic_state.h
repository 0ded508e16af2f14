// Topics, their configs, replicas, leader epochs and offset ranges in a StateImage.
#pragma once

#include "broker/state/state_move.h"

namespace strandlog::broker {

/// The other kinds of state fill in the topics that this lists.
void capture_topics(const StateSource& source, StateImage& image);
void restore_all_topics(const StateMove& move, StateChanges& changes);
void restore_one_topic(const StateMove& move, StateChanges& changes);
void recover_topics(const StateMove& move, StateChanges& changes);

void capture_replicas(const StateSource& source, StateImage& image);
void restore_replicas(const StateMove& move, StateChanges& changes);
void raise_replicas(const StateMove& move, StateChanges& changes);

void capture_leader_epochs(const StateSource& source, StateImage& image);
void restore_leader_epochs(const StateMove& move, StateChanges& changes);
void recover_leader_epochs(const StateMove& move, StateChanges& changes);

/// The leaders add the log starts.
void capture_offset_ranges(const StateSource& source, StateImage& image);
void restore_offset_ranges(const StateMove& move, StateChanges& changes);
void recover_offset_ranges(const StateMove& move, StateChanges& changes);

/// Above all offsets that the source or an earlier restore can have used since the restore point,
/// at a million records per second and partition.
Offset min_offset_after(const store::TopicPoint& topic, int64_t age_ms);
/// Whether the catalog's partition continues the log that the image describes.
bool is_same_log(const Catalog& catalog, const store::TopicPoint& topic, uint32_t partition);

}  // namespace strandlog::broker
