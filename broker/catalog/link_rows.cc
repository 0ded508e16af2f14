#include "broker/catalog/link_rows.h"

#include "broker/common/topic_config_table.h"

namespace strandlog::broker {

bool follows_source(std::string_view config) {
  const TopicConfig* row = find_topic_config(config);
  const bool is_local = config == kMinInSyncReplicas || config.starts_with("local.") ||
                        config.starts_with("remote.") || config.ends_with(".throttled.replicas") ||
                        config == "archive.enable" || config == "deletion.protection" ||
                        config == "restore.id" || is_link_config(config);
  return row != nullptr && row->has_effect && !is_local;
}

std::string digest_of_ends(std::string topic_id, const std::vector<Offset>& ends) {
  std::string text = std::move(topic_id);
  for (const Offset end : ends) text += "," + std::to_string(end.value);
  return std::to_string(wire::queue_hash(text));
}

wire::ChangeConfigs LinkRow::change() const {
  return {link_entity(name),
          {{"id", id},
           {"state", std::to_string(static_cast<int>(state))},
           {"since.ms", std::to_string(since_ms)},
           {"source", source},
           {"cluster", cluster},
           {"topics", topics},
           {"excluded", excluded},
           {"acls", copies_acls ? "1" : "0"},
           {"replication", std::to_string(replication)},
           {"unseen.ms", std::to_string(unseen_ms)},
           {"max.lag", std::to_string(max_lag)},
           {"missing", missing}}};
}

const LinkRow* find_link(const Catalog& catalog, const std::string& name) {
  const auto found = links_of(catalog).find(name);
  return found == links_of(catalog).end() ? nullptr : &found->second;
}

const LinkRow* link_of(const Catalog& catalog, const CatalogTopic& topic) {
  for (const auto& [name, link] : links_of(catalog)) {
    if (is_linked_by(&topic, link)) return &link;
  }
  return nullptr;
}

bool is_linked_by(const CatalogTopic* topic, const LinkRow& link) {
  return topic != nullptr && is_linked(*topic) && topic->settings.at(kLinkId) == link.id;
}

std::vector<wire::TopicPartition> linked_partitions(const Catalog& catalog, const LinkRow& link) {
  std::vector<wire::TopicPartition> partitions;
  for (const auto& [name, id] : catalog.topic_names()) {
    const CatalogTopic* topic = catalog.topic(id);
    if (!is_linked_by(topic, link)) continue;
    for (uint32_t i = 0; i < topic->partitions.size(); ++i) partitions.push_back({id, i});
  }
  return partitions;
}

Result<void> check_not_linked(const Catalog& catalog, const CatalogTopic& topic) {
  if (!is_linked(topic)) return {};
  const LinkRow* link = link_of(catalog, topic);
  if (link == nullptr || !link->is_copying())
    return Error{Code::kBusy, "topic \"" + topic.name + "\" is about to become writable: retry"};
  return Error{
      Code::kDenied,
      "topic \"" + topic.name +
          "\" is a read-only copy: change it at the source, or see `strandlog link status " +
          link->name + "`"};
}

}  // namespace strandlog::broker
