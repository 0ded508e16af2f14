#include "broker/state/queue_state.h"

#include <algorithm>

#include "broker/catalog/queue_registry.h"
#include "broker/catalog/row_classes.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxFormerSubscriptions = 8;  // of one queue and topic

bool reads_name(const Catalog& catalog, const std::string& queue, const std::string& topic) {
  return std::ranges::binary_search(topics_of_queue(catalog, queue), topic);
}

void subscribe(const StateMove& move, const std::string& queue, std::vector<std::string> topics,
               StateChanges& changes) {
  topics.push_back(move.restore.new_name);
  const auto command = plan_subscriptions(move.catalog, queue, topics);
  if (command && check_subscriptions(move.catalog, *command).ok())
    changes.commands.emplace_back(*command);
}

/// A recreated queue lists them too, so that their own restores find it.
std::vector<std::string> absent_topics_of(const StateMove& move, const std::string& queue) {
  const auto& subscriptions = move.image.configs.tables().subscriptions.at(queue);
  std::vector<std::string> names;
  for (const store::TopicPoint& topic : move.image.topics) {
    if (subscriptions.contains(topic.id) && move.catalog.topic_named(topic.name) == nullptr)
      names.push_back(topic.name);
  }
  return names;
}

// A queue's coordinator would subscribe only when a worker connects. LogReplay must find the
// subscription, or the queue would start over and repeat its accepted jobs.
void restore_queues_of_topic(const StateMove& move, const store::TopicPoint& source,
                             StateChanges& changes) {
  const std::string& name = move.restore.new_name;
  for (const std::string& queue : queue_names(move.catalog)) {
    if (reads_name(move.catalog, queue, name)) subscribe(move, queue, {}, changes);
  }
  QueuesByTopic queues = queues_by_topic(move.image.configs);
  for (const auto& [queue, id] : queues[source.id]) {
    if (reads_name(move.catalog, queue, name)) continue;
    if (name != source.name || is_queue(move.catalog, queue)) {
      changes.note(
          effects::kDropped, "queue", queue,
          "it does not read topic " + name + " here, so the state of those jobs is dropped");
      continue;
    }
    changes.note(effects::kChanged, "queue", queue,
                 "it is created again, with its configs and jobs");
    changes.add_all(plan_row_changes(move.image.configs, move.catalog.configs(),
                                     configs_of_group(queue), false));
    subscribe(move, queue, absent_topics_of(move, queue), changes);
  }
}

/// The newest ones, with the source's own subscription as the last unless it goes on.
std::vector<wire::FormerSubscription> lineage_of(const store::TopicPoint& source,
                                                 const std::string& queue, Index source_id,
                                                 const TopicId& topic, Index id) {
  std::vector<wire::FormerSubscription> all;
  for (const store::TopicPoint::FormerQueue& one : source.former_queues) {
    if (one.queue == queue) all.push_back({queue, id, one.topic, one.subscription});
  }
  if (topic != source.id) all.push_back({queue, id, source.id, source_id});
  if (all.size() > kMaxFormerSubscriptions)
    all.erase(all.begin(), all.end() - kMaxFormerSubscriptions);
  return all;
}

void add_lineages(const StateMove& move, QueuesByTopic queues, StateChanges& changes) {
  for (const store::TopicPoint* source : move.topics()) {
    const CatalogTopic* target = move.target_of(*source);
    if (target == nullptr) continue;
    wire::RestoreState::Topic item{target->id};
    for (const auto& [queue, source_id] : queues[source->id]) {
      const auto present = find_subscription(move.catalog, queue, target->id);
      if (!present) continue;
      for (auto& one : lineage_of(*source, queue, source_id, target->id, present->id)) {
        if (std::ranges::count(target->former, one) == 0) item.former.push_back(std::move(one));
      }
    }
    if (!item.former.empty()) changes.commands.emplace_back(wire::RestoreState{{std::move(item)}});
  }
}

}  // namespace

QueuesByTopic queues_by_topic(const DynamicConfigs& configs) {
  QueuesByTopic queues;
  for (const auto& [queue, topics] : configs.tables().subscriptions) {
    for (const auto& [topic, subscription] : topics) queues[topic][queue] = subscription.id;
  }
  return queues;
}

void capture_queues(const StateSource& source, StateImage& image) {
  for (const auto& row : plan_whole_rows(source.catalog.configs(), rows_of(RowClass::kQueues)))
    image.configs.apply(row);
}

void restore_all_queues(const StateMove& move, StateChanges& changes) {
  const std::map<TopicId, TopicId> ids = move.target_ids();
  for (wire::ChangeConfigs& row : plan_whole_rows(move.image.configs, rows_of(RowClass::kQueues)))
    changes.commands.emplace_back(with_topic_ids(std::move(row), ids));
}

void restore_topic_queues(const StateMove& move, StateChanges& changes) {
  for (const store::TopicPoint* source : move.topics())
    restore_queues_of_topic(move, *source, changes);
}

// The logs know the subscriptions by their IDs.
void recover_queues(const StateMove& move, StateChanges& changes) {
  changes.add_all(plan_row_changes(move.image.configs, move.catalog.configs(),
                                   rows_of(RowClass::kQueues), true));
}

// Only its coordinator can create a queue, because a consumer group may have the name. The configs
// come first, because they decide how the queue reads.
void follow_queues(const StateMove& move, StateChanges& changes) {
  std::map<TopicId, const CatalogTopic*> targets;
  for (const store::TopicPoint* source : move.topics())
    targets[source->id] = move.target_of(*source);
  for (const auto& [queue, subscriptions] : move.image.configs.tables().subscriptions) {
    if (!move.link.groups.contains(queue)) continue;
    const wire::ConfigEntity group{wire::ConfigEntity::Kind::kGroup, queue};
    const SettingMap& present = move.catalog.configs().of(group);
    const SettingMap& configs =
        move.link.queue_configs.contains(queue) ? move.image.configs.of(group) : present;
    std::vector<std::string> topics;
    for (const auto& [id, subscription] : subscriptions) {
      if (targets[id] != nullptr) topics.push_back(targets[id]->name);
    }
    if (topics.empty()) continue;
    if (!is_queue(move.catalog, queue)) {
      changes.commands.emplace_back(wire::AlterQueueRequest{
          queue, wire::AlterQueueRequest::Action::kAddTopics, std::move(topics), configs});
      continue;
    }
    if (configs != present)
      changes.commands.emplace_back(wire::ChangeConfigs{group, configs, {}, true});
    if (auto command = plan_subscriptions(move.catalog, queue, topics))
      changes.commands.emplace_back(std::move(*command));
  }
}

void capture_jobs(const StateSource& source, StateImage& image) {
  QueuesByTopic queues = queues_by_topic(source.catalog.configs());
  for (store::TopicPoint& point : image.topics) {
    for (const auto& [queue, id] : queues[point.id]) {
      for (store::PartitionPoint& partition : point.partitions)
        partition.subscriptions.push_back(id);
    }
    for (const wire::FormerSubscription& one :
         former_subscriptions(source.catalog, *source.catalog.stored_topic(point.id)))
      point.former_queues.push_back({one.queue, one.former_topic, one.former_id});
  }
}

void carry_jobs(const StateMove& move, StateChanges& changes) {
  add_lineages(move, queues_by_topic(move.image.configs), changes);
}

void follow_jobs(const StateMove& move, StateChanges& changes) {
  QueuesByTopic queues = queues_by_topic(move.image.configs);
  for (auto& [topic, readers] : queues)
    std::erase_if(readers, [&](const auto& one) { return !move.link.groups.contains(one.first); });
  add_lineages(move, std::move(queues), changes);
}

}  // namespace strandlog::broker
