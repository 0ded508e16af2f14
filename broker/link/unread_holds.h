// Keeps the copied records that a group has not read from retention, after their link has ended.
// Kafka exceeds a topic's limits by a whole segment, so it may have had many more of them.
#pragma once

#include "broker/link/link_context.h"

namespace strandlog::broker {

/// Holds every partition with records. It does not depend on the coordinators, as a failover must
/// not.
Async<> hold_unread(LinkContext& context, TopicId topic, std::vector<Offset> ends);
using PartitionOffsets = std::map<wire::TopicPartition, Offset>;
/// Lowers each offset to the first unfinished job of the queues that follow no link's source.
/// Returns the queues that have lowered one.
Task<std::set<std::string>> lower_to_queue_starts(LinkContext& context, PartitionOffsets& offsets);
/// Ends the holds that no group or queue needs, and those older than link.unread.retention.
Async<> release_read_holds(LinkContext& context);

}  // namespace strandlog::broker
