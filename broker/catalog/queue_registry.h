// The catalog's queues and their topics. Each queue is a row of DynamicConfigs.
//
// The row maps each topic's ID to "NAME,PARTITIONS,INDEX". A command has the first two parts,
// and applying it adds its index. The key "/" keeps a queue without topics in existence.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/catalog/catalog.h"
#include "broker/common/queue_settings.h"

namespace strandlog::broker {

constexpr size_t kMaxQueues = 4000;
constexpr size_t kMaxQueuesPerTopic = 100;

inline wire::ConfigEntity queue_entity(const std::string& queue) {
  return {wire::ConfigEntity::Kind::kQueue, queue};
}
inline bool is_queue_row(const wire::ChangeConfigs& change) {
  return change.entity.kind == wire::ConfigEntity::Kind::kQueue;
}
bool is_queue(const Catalog& catalog, const std::string& name);
/// Whether `queue redrive` keeps its position for an existing queue in this consumer group.
bool is_redrive_group(const Catalog& catalog, const std::string& group);
std::vector<std::string> queue_names(const Catalog& catalog);
/// Sorted, and including those that have been deleted.
std::vector<std::string> topics_of_queue(const Catalog& catalog, const std::string& queue);
std::optional<QueueSubscription> find_subscription(const Catalog& catalog, const std::string& queue,
                                                   const TopicId& id);
QueueRule queue_rule_of(const Catalog& catalog, const std::string& queue);
/// "CLUSTER/NUMBER". A queue that is created again, restored or linked gets another one.
std::string queue_id_of(const ClusterId& cluster, const Catalog& catalog, const std::string& queue);
/// The queues that read the topic.
std::vector<std::string> queues_of_topic(const Catalog& catalog, const TopicId& topic);
/// Each of these topics that exists needs an index of keys, and must pass check_keys_are_placed().
Result<void> check_may_replace_by_key(const Catalog& catalog,
                                      const std::vector<std::string>& topics);
/// As a dead letter names the subscription that keeps its job.
inline std::string subscription_name(const TopicId& topic, Index id) {
  return topic.text() + "/" + std::to_string(id.value);
}
/// Those whose state the queue's current subscription has taken over in restores.
std::vector<wire::FormerSubscription> former_subscriptions(const Catalog& catalog,
                                                           const CatalogTopic& topic);
/// The same for one queue, as names.
std::vector<std::string> former_ids_of(const Catalog& catalog, const std::string& queue,
                                       const TopicId& topic);

/// The command that creates the queue and adds `topics`. Of those that do not exist yet, it lists
/// only the names. Nothing if it would change nothing.
std::optional<wire::ChangeConfigs> plan_subscriptions(const Catalog& catalog,
                                                      const std::string& queue,
                                                      const std::vector<std::string>& topics);
wire::ChangeConfigs plan_removal(const Catalog& catalog, const std::string& queue,
                                 const std::vector<std::string>& topics);
/// kTooLarge if the command would exceed a limit.
Result<void> check_subscriptions(const Catalog& catalog, const wire::ChangeConfigs& change);
/// What the command at `index` changes. A repeated command leaves the IDs as they are, and a
/// forced recovery's command brings its own.
wire::ChangeConfigs with_subscription_ids(wire::ChangeConfigs change, const SettingMap& row,
                                          Index index);

/// The command that creates the queue's row with its subscriptions to the chosen topics.
wire::ChangeConfigs copy_subscriptions(const Catalog& catalog, const std::string& queue,
                                       const std::function<bool(const CatalogTopic&)>& choose);
/// The command that recreates a stored row after a restore has given its topics new IDs.
wire::ChangeConfigs with_topic_ids(wire::ChangeConfigs row,
                                   const std::map<TopicId, TopicId>& new_ids);

}  // namespace strandlog::broker
