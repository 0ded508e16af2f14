#include "broker/catalog/queue_registry.h"

#include <algorithm>

#include "base/endian.h"
#include "broker/catalog/key_checks.h"

namespace strandlog::broker {
namespace {
constexpr const char* kQueueExists = "/";

std::string topic_name_in(const std::string& value) { return value.substr(0, value.find(',')); }

/// No topic has this ID, so the row treats the name like that of a purged topic.
TopicId id_of_awaited_topic(const std::string& name) {
  TopicId id;
  store_le<uint64_t>(id.bytes.data(), wire::queue_hash(name) | 1U);
  return id;
}
}  // namespace

bool is_queue(const Catalog& catalog, const std::string& name) {
  return !catalog.configs().of(queue_entity(name)).empty();
}

bool is_redrive_group(const Catalog& catalog, const std::string& group) {
  constexpr std::string_view kSuffix = ".redrive";
  return group.ends_with(kSuffix) &&
         is_queue(catalog, group.substr(0, group.size() - kSuffix.size()));
}

std::vector<std::string> queue_names(const Catalog& catalog) {
  const DynamicConfigs::Rows& rows = catalog.configs().rows();
  std::vector<std::string> names;
  for (auto row = rows.lower_bound(queue_entity(""));
       row != rows.end() && row->first.kind == wire::ConfigEntity::Kind::kQueue; ++row)
    names.push_back(row->first.name);
  return names;
}

std::vector<std::string> topics_of_queue(const Catalog& catalog, const std::string& queue) {
  std::set<std::string> topics;
  for (const auto& [id, value] : catalog.configs().of(queue_entity(queue))) {
    if (id != kQueueExists) topics.insert(topic_name_in(value));
  }
  return {topics.begin(), topics.end()};
}

std::optional<QueueSubscription> find_subscription(const Catalog& catalog, const std::string& queue,
                                                   const TopicId& id) {
  const auto& queues = catalog.configs().tables().subscriptions;
  const auto topics = queues.find(queue);
  if (topics == queues.end()) return std::nullopt;
  const auto found = topics->second.find(id);
  return found == topics->second.end() ? std::nullopt : std::optional(found->second);
}

QueueRule queue_rule_of(const Catalog& catalog, const std::string& queue) {
  return queue_rule_of(catalog.configs().of({wire::ConfigEntity::Kind::kGroup, queue}));
}

// A forced recovery appends a second index.
std::string queue_id_of(const ClusterId& cluster, const Catalog& catalog,
                        const std::string& queue) {
  const SettingMap& row = catalog.configs().of(queue_entity(queue));
  const auto marker = row.find(kQueueExists);
  if (marker == row.end()) return {};
  const std::string indexes = marker->second.substr(marker->second.find(',') + 1);
  return cluster.text() + "/" + indexes.substr(0, indexes.find(','));
}

std::vector<std::string> queues_of_topic(const Catalog& catalog, const TopicId& topic) {
  std::vector<std::string> names;
  for (const auto& [queue, topics] : catalog.configs().tables().subscriptions) {
    if (topics.contains(topic)) names.push_back(queue);
  }
  return names;
}

Result<void> check_may_replace_by_key(const Catalog& catalog,
                                      const std::vector<std::string>& topics) {
  for (const std::string& name : topics) {
    const CatalogTopic* topic = catalog.topic_named(name);
    if (topic != nullptr && !topic->keys)
      return Error{Code::kInvalidArgument, std::string(wire::kQueueReplacesByKey) +
                                               " needs key.index=true on topic " + name};
    if (topic != nullptr) TRY(check_keys_are_placed(*topic));
  }
  return {};
}

std::vector<wire::FormerSubscription> former_subscriptions(const Catalog& catalog,
                                                           const CatalogTopic& topic) {
  std::vector<wire::FormerSubscription> all = topic.former;
  std::erase_if(all, [&](const wire::FormerSubscription& one) {
    const auto current = find_subscription(catalog, one.queue, topic.id);
    return !current || current->id != one.id;
  });
  return all;
}

std::vector<std::string> former_ids_of(const Catalog& catalog, const std::string& queue,
                                       const TopicId& topic) {
  std::vector<std::string> names;
  const CatalogTopic* found = catalog.topic(topic);
  if (found == nullptr) return names;
  for (const wire::FormerSubscription& one : former_subscriptions(catalog, *found)) {
    if (one.queue == queue) names.push_back(subscription_name(one.former_topic, one.former_id));
  }
  return names;
}

std::optional<wire::ChangeConfigs> plan_subscriptions(const Catalog& catalog,
                                                      const std::string& queue,
                                                      const std::vector<std::string>& topics) {
  wire::ChangeConfigs change{queue_entity(queue)};
  const SettingMap& row = catalog.configs().of(change.entity);
  const std::vector<std::string> known = topics_of_queue(catalog, queue);
  std::vector<std::string> added;
  for (const std::string& name : topics) {
    const CatalogTopic* topic = catalog.topic_named(name);
    const bool is_known = std::ranges::binary_search(known, name);
    if (is_internal_topic(name)) continue;
    if (!topic && !is_known && check_topic_name(name).ok() &&
        row.size() + change.set.size() < wire::kMaxQueueTopics / 2)
      change.set[id_of_awaited_topic(name).text()] = name + ",0";
    if (!topic || find_subscription(catalog, queue, topic->id)) continue;
    // All records of a topic that was created after its name was listed are newer than the queue.
    const size_t partitions = is_known ? 0 : topic->partitions.size();
    change.set[topic->id.text()] = name + "," + std::to_string(partitions);
    added.push_back(name);
  }
  if (!row.empty() && change.set.empty()) return std::nullopt;
  // An earlier topic of the same name keeps its progress for as long as it can be undeleted.
  change.unset = plan_removal(catalog, queue, added).unset;
  for (const auto& [id, topic] : catalog.deleted_topics()) std::erase(change.unset, id.text());
  // A purged topic keeps its place in case its name returns, until a live topic needs that place.
  if (row.size() + change.set.size() > wire::kMaxQueueTopics) {
    SettingMap purged = row;
    purged.erase(kQueueExists);
    for (const auto* stored : {&catalog.topics(), &catalog.deleted_topics()}) {
      for (const auto& [id, topic] : *stored) purged.erase(id.text());
    }
    change.unset.clear();
    for (const auto& [id, value] : purged) {
      if (change.set.size() + change.unset.size() + 1 < wire::kMaxQueueTopics)
        change.unset.push_back(id);
    }
  }
  change.set[kQueueExists];
  return change;
}

wire::ChangeConfigs plan_removal(const Catalog& catalog, const std::string& queue,
                                 const std::vector<std::string>& topics) {
  wire::ChangeConfigs change{queue_entity(queue)};
  const std::set<std::string> names(topics.begin(), topics.end());
  for (const auto& [id, value] : catalog.configs().of(change.entity)) {
    if (names.contains(topic_name_in(value))) change.unset.push_back(id);
  }
  return change;
}

Result<void> check_subscriptions(const Catalog& catalog, const wire::ChangeConfigs& change) {
  if (change.set.empty()) return {};
  SettingMap row = catalog.configs().of(change.entity);
  const std::vector<std::string> queues = queue_names(catalog);
  if (row.empty() && queues.size() >= kMaxQueues)
    return Error{Code::kTooLarge, "a cluster can have at most 4000 queues: delete unused ones"};
  for (const std::string& id : change.unset) row.erase(id);
  row.insert(change.set.begin(), change.set.end());
  if (row.size() > wire::kMaxQueueTopics)
    return Error{Code::kTooLarge, "a queue must have fewer than 1000 topics"};
  std::map<std::string, size_t> others;
  for (const std::string& queue : queues) {
    if (queue == change.entity.name) continue;
    for (const auto& [id, value] : catalog.configs().of(queue_entity(queue))) {
      if (id != kQueueExists && change.set.contains(id) && ++others[id] >= kMaxQueuesPerTopic)
        return Error{Code::kTooLarge,
                     "topic " + topic_name_in(value) + " has 100 queues: delete unused ones"};
    }
  }
  return {};
}

wire::ChangeConfigs with_subscription_ids(wire::ChangeConfigs change, const SettingMap& row,
                                          Index index) {
  for (auto& [topic, value] : change.set) {
    const auto old = row.find(topic);
    if (std::ranges::count(value, ',') == 2) continue;
    if (old != row.end()) {
      value = old->second;
    } else {
      value += "," + std::to_string(index.value);
    }
  }
  return change;
}

wire::ChangeConfigs copy_subscriptions(const Catalog& catalog, const std::string& queue,
                                       const std::function<bool(const CatalogTopic&)>& choose) {
  wire::ChangeConfigs copy{queue_entity(queue)};
  for (const auto& [key, value] : catalog.configs().of(copy.entity)) {
    const auto id = StateTables::topic_of_key(key);
    const CatalogTopic* topic = id ? catalog.topic(*id) : nullptr;
    if (topic != nullptr && choose(*topic)) copy.set[key] = value;
  }
  return copy;
}

wire::ChangeConfigs with_topic_ids(wire::ChangeConfigs row,
                                   const std::map<TopicId, TopicId>& new_ids) {
  for (auto& [topic, value] : row.set) value = value.substr(0, value.rfind(','));
  for (const auto& [old_id, new_id] : new_ids) {
    if (auto entry = row.set.extract(old_id.text())) row.set[new_id.text()] = entry.mapped();
  }
  return row;
}

}  // namespace strandlog::broker
