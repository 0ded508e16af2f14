// Catalog news: which commands of the catalog are events of this broker.
#pragma once
#include "broker/catalog/catalog.h"
#include "broker/common/event_reporter.h"
#include "broker/replication/peers.h"

namespace strandlog::broker {

/// Applies a command to the catalog, and tells what that changed for this store: that it
/// has the place of another one, that a new replica of it votes, that one goes on without a
/// majority. `is_replay`: it was committed before this start, and may have been told then.
void apply_and_tell(Catalog& catalog, const Self& self, EventReporter& reporter, Index index,
                    const wire::catalog::Command& command, bool is_replay);

}  // namespace strandlog::broker
