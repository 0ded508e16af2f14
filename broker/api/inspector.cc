#include "broker/api/inspector.h"

#include <algorithm>

#include "base/health.h"
#include "broker/api/admin.h"

namespace strandlog::broker {

BrokerFacts Inspector::facts() const {
  BrokerFacts facts;
  facts.broker = self_.address.broker;
  facts.rack = self_.software.rack;
  facts.stage =
      broker_state_.is_stopping ? BrokerStage{BrokerPhase::kStopping, "stopping"} : admin_.stage();
  facts.is_controller = locator_.leading_any(kCatalogPartition).replica != nullptr;
  facts.is_balancing_paused = catalog_.is_balancing_paused();
  facts.brokers = catalog_.brokers().size();
  for (const auto& [id, broker] : catalog_.brokers()) {
    facts.reachable_brokers += health_.is_reachable(id) ? 1 : 0;
    if (health_.is_retired(id)) facts.retired.push_back(id);
  }
  facts.topics = catalog_.topics().size();
  facts.partitions = catalog_.partition_count();
  return facts;
}

bool Inspector::advance(PartitionSurvey& survey) const {
  const wire::TopicPartition from = survey.next;
  const CatalogPartition* own = catalog_.partition(kCatalogPartition);
  if (from == kCatalogPartition && own) add(survey, nullptr, *own);
  size_t budget = kPartitionsPerStep;
  for (auto at = catalog_.topics().lower_bound(from.topic); at != catalog_.topics().end(); ++at) {
    const auto& [id, topic] = *at;
    for (uint32_t number = id == from.topic ? from.partition : 0; number < topic.partitions.size();
         ++number) {
      survey.next = {id, number};
      if (budget-- == 0) return false;
      add(survey, &topic, topic.partitions[number]);
    }
  }
  return true;
}

// A partition that is still being created has lost nothing.
void Inspector::add(PartitionSurvey& survey, const CatalogTopic* topic,
                    const CatalogPartition& partition) const {
  const wire::LeaderNotice* notice = locator_.serving_leader_of(partition.group);
  const Replica* replica = replicas_.find(partition.group);
  if (replica && replica->group) survey.log_bytes += replica->stored->bytes;
  if (!partition.created) return;
  if (topic && !notice) ++survey.offline;
  if (const wire::CatalogReplica* voter = partition.on(self_.address.broker)) {
    const Replica* local = replicas_.find(voter->uid);
    const bool is_lost = catalog_.is_lost(*voter) || !local || !local->group;
    if (!notice) {
      // With fewer than three replicas, a lost one cannot be rebuilt.
      survey.leaderless += is_lost && partition.replicas.size() < 3 ? 0 : 1;
    } else if (is_lost) {
      ++survey.rebuilding;
    } else if (!local->is_caught_up() || health_.describe(*voter, notice).out_of_sync) {
      ++survey.lagging;
    }
  }
  if (!replica || !replica->leads()) return;
  add_led(survey, partition, *replica);
  if (!topic) return;
  survey.topic_bytes[topic->name] += replica->stored->bytes;
  survey.topic_remote_bytes[topic->name] += replica->stored->start.remote_bytes();
  if (topic->name == wire::kGroupsTopic)
    survey.coordinated.push_back({topic->id, replica->spec.partition});
}

void Inspector::add_led(PartitionSurvey& survey, const CatalogPartition& partition,
                        const Replica& leader) const {
  const wire::LeaderNotice* notice = locator_.leader_of(partition.group);
  const auto in_sync = std::ranges::count_if(partition.replicas, [&](const auto& replica) {
    return health_.describe(replica, notice).is_in_sync(health_.is_reachable(replica.broker));
  });
  if (is_under_replicated(static_cast<size_t>(in_sync), partition.replicas.size(),
                          partition.copies))
    ++survey.under_replicated;
  if (!partition.move || partition.move->cancelled || partition.move->to.uid == Uid{}) return;
  const auto described = admin_.describe({leader.spec.topic, leader.spec.partition});
  for (const auto& replica : described.replicas) {
    if (partition.move->learner(replica.uid) == nullptr) continue;
    survey.move_bytes += described.bytes;
    survey.move_bytes_left += described.bytes - std::min(described.bytes, replica.bytes);
  }
}

}  // namespace strandlog::broker
