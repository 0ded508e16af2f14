// The kinds of state in a StateImage that are rows of the catalog.
#pragma once

#include "broker/state/state_move.h"

namespace strandlog::broker {

void capture_producer_ids(const StateSource& source, StateImage& image);
void apply_producer_ids(const StateMove& move, StateChanges& changes);

void capture_cluster_configs(const StateSource& source, StateImage& image);
void apply_cluster_configs(const StateMove& move, StateChanges& changes);

void capture_broker_configs(const StateSource& source, StateImage& image);
void apply_broker_configs(const StateMove& move, StateChanges& changes);

void capture_links(const StateSource& source, StateImage& image);
void apply_links(const StateMove& move, StateChanges& changes);

void capture_adoptions(const StateSource& source, StateImage& image);
void apply_adoptions(const StateMove& move, StateChanges& changes);

}  // namespace strandlog::broker
