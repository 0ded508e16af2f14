// Ends the transactions that a link has copied into a partition that this broker leads.
#pragma once

#include "broker/link/link_context.h"

namespace strandlog::broker {

/// Sets the report's `unsettled`, and its `is_pending` while settle_transactions() has work.
void add_transactions(const LinkContext& context, const Replica& leader, wire::CopyReport& report);

/// Commits what the link's cut covers. Without a cut, and after a promotion or a failover by name,
/// that is everything. With `aborts_rest`, which needs a link that has failed over, it aborts the
/// other transactions instead. It ends when the markers are committed.
Async<> settle_transactions(LinkContext& context, wire::TopicPartition where, bool aborts_rest);

}  // namespace strandlog::broker
