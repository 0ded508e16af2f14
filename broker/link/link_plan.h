// The checks before a link is created or reversed.
#pragma once

#include "broker/link/sync_round.h"

namespace strandlog::broker {

/// A new row, or the existing one with what the request sets. kInvalidArgument or kConflict.
Result<LinkRow> requested_link(const LinkContext& context, const wire::LinkRequest& request);

/// Tries the source from every broker, and lists what the link would copy and leave behind. The
/// round needs its `view`. The link may be stored unless the plan has problems. It sets the
/// round's `adopted`.
Async<wire::LinkStatus> plan_link(SyncRound& round, wire::LinkRequest request);

}  // namespace strandlog::broker
