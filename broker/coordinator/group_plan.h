// Who of a group should own which partition: evenly, and with as few moves as that takes.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "broker/coordinator/group_table.h"

namespace strandlog::broker {

/// Partitions of topics by name, as the catalog has them.
using PartitionsOf = std::map<std::string, std::vector<wire::TopicPartition>>;

/// What has to change hands, in order of the partitions: those whose owner is gone, or does not
/// want their topic any more, go to whoever wants them and has the fewest; then from who has two
/// more than another that wants them. Empty `to`: nobody wants it. Pure; the same for equal groups.
/// If most members ask for the assignor "range", each gets a contiguous range of each topic
/// instead.
std::vector<wire::groups::Give::Item> plan_group(const ConsumerGroup& group,
                                                 const PartitionsOf& topics);

}  // namespace strandlog::broker
