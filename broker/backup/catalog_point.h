// The catalog's part of a restore point, and the requests that bring it back. Pure.
#pragma once

#include "broker/catalog/backup_rows.h"
#include "broker/common/config.h"
#include "store/archive/restore_point.h"

namespace strandlog::broker {

/// Of the partitions, only their folders and subscriptions.
std::vector<store::TopicPoint> topic_points_of(const Catalog& catalog, const BrokerConfig& config);
/// All but the topics and the groups' offsets.
store::RestorePoint point_of(const Catalog& catalog);

/// Where this cluster's defaults would delete other records, the topic gets the source's.
wire::CreateTopicRequest plan_restored_topic(const store::TopicPoint& topic,
                                             const RestoreRow& restore, const Catalog& catalog,
                                             const BrokerConfig& config);
/// Above all offsets that the source or an earlier restore can have used since the restore point,
/// at a million records per second and partition.
Offset min_offset_after(const store::TopicPoint& topic, int64_t age_ms);
/// Moves the offsets of an encoded commit that are in a restore's jump to the jump's end, if the
/// partition has reached it. The next restore records only its own jump, so such a group would be
/// out of range once the earlier seal is deleted, although it has missed no record.
Result<std::string> with_offsets_past_jumps(
    std::string_view encoded, const Catalog& catalog,
    const std::map<wire::TopicPartition, store::PartitionPoint*>& partitions);
/// A queue or a commit with the new IDs of the topics.
wire::RequestBody with_new_topics(wire::RequestBody request,
                                  const std::map<TopicId, TopicId>& new_ids);

}  // namespace strandlog::broker
