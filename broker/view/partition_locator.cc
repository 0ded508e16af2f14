#include "broker/view/partition_locator.h"

#include <set>

#include "broker/catalog/backup_rows.h"

namespace strandlog::broker {

PartitionLocator::Located PartitionLocator::leading(const wire::TopicPartition& where) const {
  Located here = leading_in_topic(where);
  if (!here.replica || !is_being_restored(*catalog_.topic(where.topic))) return here;
  return {nullptr,
          {Code::kNoLeader,
           "topic \"" + here.replica->spec.topic_name +
               "\" is being restored: see `strandlog backup status`",
           {},
           {}}};
}

PartitionLocator::Located PartitionLocator::leading_in_topic(
    const wire::TopicPartition& where) const {
  if (where.topic == kCatalogPartition.topic) {
    return {nullptr, {Code::kDenied, "only brokers can read and write the catalog", {}, {}}};
  }
  const CatalogTopic* topic = catalog_.topic(where.topic);
  if (!topic) {
    return {nullptr,
            {Code::kNotFound,
             "no topic has the ID " + where.topic.text() +
                 " (it was deleted, or this broker's catalog is lagging)",
             {},
             {}}};
  }
  if (where.partition >= topic->partitions.size()) {
    return {nullptr,
            {Code::kNotFound,
             "topic \"" + topic->name + "\" has partitions 0 to " +
                 std::to_string(topic->partitions.size() - 1) + ", not " +
                 std::to_string(where.partition),
             {},
             {}}};
  }
  const GroupId& group = topic->partitions[where.partition].group;
  Replica* replica = replicas_.find(group);
  if (replica && replica->leads()) return {replica, {}};
  return {nullptr, not_leader(group, topic->name + "/" + std::to_string(where.partition))};
}

PartitionLocator::Located PartitionLocator::leading_any(const wire::TopicPartition& where) const {
  if (where != kCatalogPartition) return leading_in_topic(where);
  const CatalogPartition* own = catalog_.partition(kCatalogPartition);
  if (!own) return {nullptr, {Code::kNoLeader, "this broker has no catalog yet: retry", {}, {}}};
  Replica* replica = replicas_.find(own->group);
  if (replica && replica->leads()) return {replica, {}};
  return {nullptr, not_leader(own->group, "the catalog")};
}

PartitionLocator::Located PartitionLocator::leading_for_marker(
    const wire::TopicPartition& where) const {
  const auto* deleted =
      catalog_.is_deleted(where.topic) ? catalog_.stored_partition(where) : nullptr;
  Replica* replica = deleted ? replicas_.find(deleted->group) : nullptr;
  return replica && replica->leads() ? Located{replica, {}} : leading(where);
}

PartitionLocator::Located PartitionLocator::holding(const wire::TopicPartition& where) const {
  Located here = leading(where);
  const bool is_elsewhere_ =
      here.error.code == Code::kNotLeader || here.error.code == Code::kNoLeader;
  if (here.replica || !is_elsewhere_) return here;
  Replica* most = replicas_.fullest(catalog_.partition(where)->group);
  return most ? Located{most, {}} : here;
}

PartitionLocator::Located PartitionLocator::serving(const wire::TopicPartition& where,
                                                    const std::string& rack) const {
  Located here = leading(where);
  if (here.replica || here.error.code != Code::kNotLeader || rack.empty() ||
      rack != self_.software.rack || is_being_restored(*catalog_.topic(where.topic)))
    return here;
  Replica* follower = replicas_.fullest(catalog_.partition(where)->group);
  if (!follower || !follower->is_caught_up() || follower->is_stalled(turn_.now)) return here;
  const wire::LeaderNotice* notice = leaders_.find(follower->spec.group);
  const bool is_in_sync =
      !notice || std::ranges::count(notice->out_of_sync, follower->spec.uid) == 0;
  return is_in_sync ? Located{follower, {}} : here;
}

const wire::BrokerAddress* PartitionLocator::follower_in(const Replica& leader,
                                                         const std::string& rack) const {
  if (rack.empty() || rack == self_.software.rack) return nullptr;
  for (const raft::Member& follower : replicas_.readable_followers(leader)) {
    if (catalog_.rack(follower.broker) == rack &&
        catalog_.wanted(follower.broker) == wire::Wanted::kActive &&
        !catalog_.is_lost({follower.uid, follower.broker, follower.store}))
      return &catalog_.brokers().at(follower.broker).address;
  }
  return nullptr;
}

wire::WireError PartitionLocator::not_leader(const GroupId& group, const std::string& what) const {
  const wire::LeaderNotice* notice = serving_leader_of(group);
  if (notice && notice->broker != self_.address.broker) {
    auto broker = catalog_.brokers().find(notice->broker);
    if (broker != catalog_.brokers().end()) {
      return {Code::kNotLeader,
              what + " is led by broker " + std::to_string(notice->broker.value) + " at " +
                  broker->second.address.client_address,
              notice->broker, broker->second.address.client_address};
    }
  }
  return {Code::kNoLeader,
          what + " has no leader known to broker " + std::to_string(self_.address.broker.value) +
              ": retry",
          {},
          {}};
}

void PartitionLocator::hear_of_leader(const wire::LeaderNotice& notice) {
  leaders_.hear(notice, turn_.now);
  if (!leaders_.crowded()) return;
  std::set<GroupId> groups;
  if (catalog_.founding()) groups.insert(catalog_.founding()->catalog_group);
  for (const auto* topics : {&catalog_.topics(), &catalog_.deleted_topics()}) {
    for (const auto& [id, topic] : *topics) {
      for (const CatalogPartition& partition : topic.partitions) groups.insert(partition.group);
    }
  }
  leaders_.keep_only([&](const GroupId& group) {
    return groups.contains(group) || replicas_.find(group) != nullptr;
  });
}

}  // namespace strandlog::broker
