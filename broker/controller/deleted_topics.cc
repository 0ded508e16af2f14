#include "broker/controller/deleted_topics.h"

#include <algorithm>

namespace strandlog::broker {
namespace {

using wire::catalog::ChangeDeletion;

std::vector<const CatalogTopic*> deleted_last_first(const Catalog& catalog) {
  std::vector<const CatalogTopic*> topics;
  for (const auto& [id, topic] : catalog.deleted_topics()) topics.push_back(&topic);
  std::ranges::sort(topics, std::greater<>(), &CatalogTopic::deletion);
  return topics;
}

bool needs_its_space(const BrokerConfig& config, const wire::SpaceReport* space) {
  constexpr uint64_t kReserves = 15;
  return space != nullptr && space->disk_room <= kReserves * config.store.reserve_bytes;
}

/// Such a broker deletes live records unless it can move a replica, so it needs room on any broker.
bool is_a_budget_exceeded(const PeerHealth& health) {
  for (const auto& [broker, space] : health.spaces()) {
    if (health.is_reachable(broker) && space.budget != 0 && space.used > space.budget) return true;
  }
  return false;
}

}  // namespace

Result<ChangeDeletion> plan_undeletion(const Catalog& catalog,
                                       const wire::UndeleteTopicRequest& request) {
  const std::string name = "\"" + request.name + "\"";
  for (const CatalogTopic* topic : deleted_last_first(catalog)) {
    if (topic->name != request.name || (!request.id.empty() && topic->id.text() != request.id))
      continue;
    if (!catalog.topic_named(request.name))
      return ChangeDeletion{topic->id, ChangeDeletion::Step::kUndelete, topic->deletion};
    return Error{Code::kConflict, "another topic is now named " + name +
                                      ": delete it, and then undelete with --id " +
                                      topic->id.text()};
  }
  if (catalog.topic_named(request.name)) return Error{Code::kConflict, "topic " + name + " exists"};
  return Error{Code::kNotFound, "there is no deleted topic " + name +
                                    (request.id.empty() ? "" : " with this ID") +
                                    ": one is kept for delete.grace, unless space is short"};
}

Result<void> check_former_topics_are_fenced(const Catalog& catalog, const PeerHealth& health,
                                            const std::string& name) {
  for (const auto& [id, topic] : catalog.deleted_topics()) {
    if (topic.name != name) continue;
    for (const CatalogPartition& partition : topic.partitions) {
      std::vector<wire::CatalogReplica> unaware = partition.copies_made();
      const Index deletion = topic.deletion;
      std::erase_if(unaware, [&](const wire::CatalogReplica& replica) {
        return catalog.is_lost(replica) || !health.may_lack(replica.broker, deletion);
      });
      if (unaware.size() <= partition.replicas.size() / 2) continue;
      return Error{
          Code::kBusy,
          name_of(unaware.front().broker) + " has not heard of the deletion of \"" + name +
              "\", and could accept records for it: start or reconnect that broker, or wait "
              "for the purge after delete.grace"};
    }
  }
  return {};
}

std::vector<ChangeDeletion> plan_purges(const BrokerConfig& config, const Catalog& catalog,
                                        const PeerHealth& health,
                                        const ReplicaLifecycle& lifecycle) {
  const auto is_in_the_way = [&](const CatalogPartition& partition) {
    return std::ranges::any_of(partition.copies_made(), [&](const wire::CatalogReplica& replica) {
      return catalog.wanted(replica.broker) == wire::Wanted::kLeaving ||
             (health.is_reachable(replica.broker) &&
              needs_its_space(config, health.space(replica.broker)));
    });
  };
  std::vector<ChangeDeletion> purges;
  if (catalog.awaits_recovery()) return purges;  // a lost command may have undeleted a topic
  size_t partitions = 0;
  for (const CatalogTopic* topic : deleted_last_first(catalog)) {
    partitions += topic->partitions.size();
    if (partitions > kMaxDeletedPartitions || lifecycle.is_grace_over(topic->id) ||
        is_a_budget_exceeded(health) || std::ranges::any_of(topic->partitions, is_in_the_way))
      purges.push_back({topic->id, ChangeDeletion::Step::kPurge, topic->deletion});
  }
  return purges;
}

}  // namespace strandlog::broker
