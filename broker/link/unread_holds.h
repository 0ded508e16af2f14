// Keeps the copied records that a group has not read from retention, after their link has ended.
// Kafka exceeds a topic's limits by a whole segment, so it may have had many more of them.
#pragma once

#include "broker/link/link_context.h"

namespace strandlog::broker {

/// Holds every partition with records. It does not depend on the coordinators, as a failover must
/// not.
Async<> hold_unread(LinkContext& context, TopicId topic, std::vector<Offset> ends);
/// Ends the holds that no group or queue needs, and those older than link.unread.retention.
Async<> release_read_holds(LinkContext& context);

}  // namespace strandlog::broker
