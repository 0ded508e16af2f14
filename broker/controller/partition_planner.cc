#include "broker/controller/partition_planner.h"

#include <algorithm>

#include "broker/catalog/internal_replicas.h"
#include "broker/controller/placement.h"

namespace strandlog::broker {
namespace {
constexpr size_t kNewestPartitions = 256;  // which may be created, and not elected yet
}  // namespace

// Those that take replicas, with the number that each of them has.
std::map<BrokerId, uint64_t> PartitionPlanner::live_brokers() const {
  std::map<BrokerId, uint64_t> load;
  for (const auto& [id, broker] : catalog_.brokers()) {
    if (can_take_replica(health_.as_target(id), ReplicaPurpose::kNewPartition))
      load[id] = catalog_.replica_count(id);
  }
  return load;
}

std::map<BrokerId, uint64_t> PartitionPlanner::fittest(std::map<BrokerId, uint64_t> live,
                                                       size_t needed) const {
  std::erase_if(live, [&, spare = std::ssize(live) -
                                  static_cast<ptrdiff_t>(needed)](const auto& entry) mutable {
    const bool is_unfit = health_.is_full(entry.first) || health_.disks().is_outlier(entry.first) ||
                          survey_.absence_of(entry.first).is_unstable();
    return is_unfit && spare-- > 0;
  });
  return live;
}

uint32_t PartitionPlanner::asked_at_first(uint32_t copies) const {
  const auto reachable = std::ranges::count_if(catalog_.brokers(), [this](const auto& entry) {
    return entry.second.wanted != wire::Wanted::kLeaving && health_.is_reachable(entry.first);
  });
  return reachable < copies ? copies : replicas_at_first(copies, live_brokers().size());
}

std::map<BrokerId, std::string> PartitionPlanner::racks() const {
  std::map<BrokerId, std::string> racks;
  for (const auto& [id, broker] : catalog_.brokers()) {
    if (!broker.software.rack.empty()) racks[id] = broker.software.rack;
  }
  return racks;
}

// A new partition without a leader counts for its first replica, which will campaign first.
std::map<BrokerId, uint64_t> PartitionPlanner::leader_counts() const {
  const Leaders& leaders = locator_.leaders();
  std::map<BrokerId, uint64_t> counts;
  for (const auto& [id, broker] : catalog_.brokers())
    counts[id] = static_cast<uint64_t>(leaders.led_by(id));
  const auto leave_out = [&](const CatalogPartition& partition) {
    const wire::LeaderNotice* leader = leaders.find(partition.group);
    if (leader != nullptr && counts[leader->broker] > 0) --counts[leader->broker];
  };
  if (const CatalogPartition* own = catalog_.partition(kCatalogPartition)) leave_out(*own);
  for (const auto& [id, topic] : catalog_.deleted_topics())
    std::ranges::for_each(topic.partitions, leave_out);
  const auto expect_leader = [&](const CatalogPartition& partition) {
    if (leaders.find(partition.group) == nullptr && !partition.replicas.empty())
      ++counts[partition.replicas.front().broker];
  };
  for (const wire::TopicPartition& where : catalog_.creating())
    expect_leader(*catalog_.partition(where));
  auto newest = catalog_.by_creation().rbegin();
  for (size_t i = 0; i < std::min(kNewestPartitions, catalog_.partition_count()); ++i, ++newest) {
    const CatalogPartition& partition = *catalog_.partition(newest->second);
    if (partition.created) expect_leader(partition);
  }
  return counts;
}

// One partition on these brokers under uids from `uid` on.
wire::catalog::CreateTopic::Partition PartitionPlanner::numbered(
    const std::vector<BrokerId>& chosen, Uid uid, uint64_t creation) {
  wire::catalog::CreateTopic::Partition partition;
  partition.group = random_.uuid<GroupId>();
  partition.creation = creation;
  for (BrokerId broker : chosen) {
    const auto& address = catalog_.brokers().at(broker).address;
    partition.replicas.push_back({uid, broker, address.store});
    uid = uid.plus(1);
  }
  return partition;
}

Result<void> PartitionPlanner::check_partition_limit(size_t count) const {
  const size_t existing = catalog_.partition_count();
  if (existing + count > config_.max_cluster_partitions) {
    conditions_.raise(condition_kind("partition-limit"),
                      "refuses new partitions: the cluster has reached max.partitions");
    return Error{Code::kBusy,
                 "partition limit: the cluster has " + std::to_string(existing) +
                     " partitions and can have at most " +
                     std::to_string(config_.max_cluster_partitions) +
                     "; request fewer partitions, delete topics, or raise max.partitions"};
  }
  return {};
}

// Where there is most room, under the catalog's next numbers.
Result<std::vector<wire::catalog::CreateTopic::Partition>> PartitionPlanner::plan_partitions(
    uint32_t count, uint32_t copies, uint32_t at_first) {
  TRY(check_partition_limit(count));
  const std::map<BrokerId, uint64_t> live = live_brokers();
  const uint32_t staying = staying_broker_count(catalog_);
  if (at_first > live.size() && at_first <= staying) {
    const bool are_unreachable = std::ranges::any_of(catalog_.brokers(), [this](const auto& entry) {
      return !health_.is_reachable(entry.first);
    });
    return Error{Code::kBusy, "replication " + std::to_string(at_first) + " needs more than the " +
                                  std::to_string(live.size()) + " brokers that are " +
                                  (are_unreachable ? "reachable" : "neither drained nor stalled") +
                                  " now, out of " + std::to_string(staying) +
                                  ": retry when the others are back"};
  }
  const auto leaders = at_first > 1 ? leader_counts() : std::map<BrokerId, uint64_t>();
  ASSIGN(auto places, place(fittest(live, at_first), count, at_first, racks(), leaders));
  return number_all(places, copies);
}

Result<std::vector<wire::catalog::CreateTopic::Partition>> PartitionPlanner::plan_assigned(
    const wire::ReplicaAssignments& assignments) {
  TRY(check_partition_limit(assignments.size()));
  auto partitions = number_all(assignments, static_cast<uint32_t>(assignments.front().size()));
  for (auto& partition : partitions) partition.is_pinned = true;
  return partitions;
}

std::vector<wire::catalog::CreateTopic::Partition> PartitionPlanner::number_all(
    const wire::ReplicaAssignments& places, uint32_t copies) {
  std::vector<wire::catalog::CreateTopic::Partition> partitions;
  Uid uid = catalog_.next_uid();
  uint64_t creation = catalog_.next_creation();
  for (const auto& chosen : places) {
    partitions.push_back(numbered(chosen, uid, creation++));
    partitions.back().copies = copies;
    uid = uid.plus(chosen.size());
  }
  return partitions;
}

}  // namespace strandlog::broker
