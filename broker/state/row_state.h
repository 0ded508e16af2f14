// The kinds of state in a StateImage that are rows of the catalog.
#pragma once

#include "broker/state/state_move.h"

namespace strandlog::broker {

void capture_producer_ids(const StateSource& source, StateImage& image);
void restore_producer_ids(const StateMove& move, StateChanges& changes);

void capture_cluster_configs(const StateSource& source, StateImage& image);
void restore_cluster_configs(const StateMove& move, StateChanges& changes);
void recover_cluster_configs(const StateMove& move, StateChanges& changes);

void capture_broker_configs(const StateSource& source, StateImage& image);
void drop_broker_configs(const StateMove& move, StateChanges& changes);
void recover_broker_configs(const StateMove& move, StateChanges& changes);

void capture_links(const StateSource& source, StateImage& image);
void drop_links(const StateMove& move, StateChanges& changes);
void recover_links(const StateMove& move, StateChanges& changes);

/// The image's links that the catalog has too, which a forced recovery keeps.
std::set<std::string> surviving_links(const StateMove& move);

void capture_adoptions(const StateSource& source, StateImage& image);
void drop_adoptions(const StateMove& move, StateChanges& changes);
void recover_adoptions(const StateMove& move, StateChanges& changes);

}  // namespace strandlog::broker
