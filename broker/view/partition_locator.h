// PartitionLocator: finds a partition's local replica, or the broker that leads it.
#pragma once

#include <string>

#include "broker/catalog/catalog.h"
#include "broker/catalog/leaders.h"
#include "broker/common/turn.h"
#include "broker/replication/peers.h"
#include "broker/replication/replicas.h"
#include "broker/view/peer_links.h"

namespace strandlog::broker {

class PartitionLocator {
 public:
  /// A local replica, or the error for the client, with the leader's address if it is known.
  struct Located {
    Replica* replica = nullptr;
    wire::WireError error;
  };

  PartitionLocator(const Self& self, const Turn& turn, Replicas& replicas, const Catalog& catalog,
                   Leaders& leaders, const PeerLinks& links)
      : self_(self),
        turn_(turn),
        replicas_(replicas),
        catalog_(catalog),
        leaders_(leaders),
        links_(links) {}

  const Catalog& catalog() const { return catalog_; }
  /// The local leader of a topic's partition. Clients are denied the catalog.
  Located leading(const wire::TopicPartition& where) const;
  /// Like leading(), but also finds the catalog and a topic that is being restored, to describe it
  /// or to transfer its leadership.
  Located leading_any(const wire::TopicPartition& where) const;
  /// Like leading(), but also in a topic that can be undeleted, whose transactions must still end.
  Located leading_for_marker(const wire::TopicPartition& where) const;
  /// Like leading(), but also finds a follower. Of two local replicas, it finds the longer one.
  Located holding(const wire::TopicPartition& where) const;
  /// Like leading(), but also finds a follower that is in sync, if this broker is in `rack`.
  Located serving(const wire::TopicPartition& where, const std::string& rack) const;
  /// For a local leader: a broker in `rack` whose replica is in sync. Null if there is none, or if
  /// this broker is in that rack itself.
  const wire::BrokerAddress* follower_in(const Replica& leader, const std::string& rack) const;
  /// The leader of a Raft group, if it is known and reachable; otherwise null.
  const wire::LeaderNotice* leader_of(const GroupId& group) const {
    const wire::LeaderNotice* notice = leaders_.find(group);
    const bool is_local = notice && notice->broker == self_.address.broker;
    return notice && (is_local || replicas_.alive(notice->broker)) ? notice : nullptr;
  }
  const Leaders& leaders() const { return leaders_; }
  /// Like leader_of(), but also a leader that only a relay reaches. For clients and for forwarded
  /// requests.
  const wire::LeaderNotice* serving_leader_of(const GroupId& group) const {
    const wire::LeaderNotice* notice = leaders_.find(group);
    return notice && links_.route_to(notice->broker) ? notice : nullptr;
  }
  /// The same for a partition.
  std::optional<BrokerId> broker_leading(const wire::TopicPartition& where) const {
    const CatalogPartition* partition = catalog_.stored_partition(where);
    const wire::LeaderNotice* leader = partition ? serving_leader_of(partition->group) : nullptr;
    return leader ? std::optional(leader->broker) : std::nullopt;
  }
  /// The same for a consumer group or a transactional ID.
  std::optional<BrokerId> coordinator_of(const std::string& name) const {
    const CatalogTopic* topic = catalog_.topic_named(wire::kGroupsTopic);
    if (topic == nullptr) return std::nullopt;
    const auto count = static_cast<uint32_t>(topic->partitions.size());
    return broker_leading({topic->id, wire::partition_of_group(name, count)});
  }
  /// kNotLeader with the leader's address if one is known, otherwise kNoLeader.
  wire::WireError not_leader(const GroupId& group, const std::string& what) const;

  /// Takes a peer's notice. The local catalog may not have the group yet, or not any more, so
  /// notices of unknown groups are kept until there are many.
  void hear_of_leader(const wire::LeaderNotice& notice);

 private:
  Located leading_in_topic(const wire::TopicPartition& where) const;

  const Self& self_;
  const Turn& turn_;
  Replicas& replicas_;
  const Catalog& catalog_;
  Leaders& leaders_;
  const PeerLinks& links_;
};

}  // namespace strandlog::broker
