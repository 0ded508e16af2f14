#include "broker/catalog/link_rows.h"

#include "base/decimal.h"
#include "broker/catalog/queue_registry.h"
#include "broker/common/topic_config_table.h"

namespace strandlog::broker {
namespace {

constexpr const char* kLinkSourceTopicId = "link.source.topic.id";
constexpr const char* kLinkStopped = "link.stopped";
constexpr const char* kLinkUnverified = "link.unverified";
constexpr const char* kLinkAdoptedMs = "link.adopted.ms";
constexpr const char* kLinkAgesFromCopy = "link.ages.from.copy";

}  // namespace

CopyState CopyState::of(const CatalogTopic& topic) {
  CopyState state;
  for (const auto& [name, value] : topic.settings) {
    if (!is_link_config(name)) continue;
    if (name == kLinkId) state.link_id = value;
    if (name == kLinkSourceTopicId) state.source_topic_id = value;
    if (name == kLinkStopped) state.stopped_at = value;
    if (name == kLinkUnverified) state.is_unverified = true;
    if (name == kLinkAdoptedMs) state.adopted_ms = parse_decimal<int64_t>(value);
    if (name == kLinkAgesFromCopy) state.ages_from_copy = true;
  }
  return state;
}

SettingMap CopyState::configs() const {
  SettingMap set;
  if (!link_id.empty()) set[kLinkId] = link_id;
  if (!source_topic_id.empty()) set[kLinkSourceTopicId] = source_topic_id;
  if (stopped_at) set[kLinkStopped] = *stopped_at;
  if (is_unverified) set[kLinkUnverified] = "true";
  if (adopted_ms) set[kLinkAdoptedMs] = std::to_string(*adopted_ms);
  if (ages_from_copy) set[kLinkAgesFromCopy] = "true";
  return set;
}

wire::AlterTopicRequest plan_verified_topic(const CatalogTopic& topic) {
  return {topic.name, {}, {kLinkUnverified}};
}

wire::AlterTopicRequest plan_resumed_topic(const CatalogTopic& topic) {
  return {topic.name, {}, {kLinkStopped}};
}

wire::AlterTopicRequest plan_released_topic(const CatalogTopic& topic) {
  wire::AlterTopicRequest request{topic.name, {}, {}};
  for (const auto& [name, value] : topic.settings) {
    if (is_link_config(name)) request.unset.push_back(name);
  }
  return request;
}

bool is_local_choice(std::string_view config) {
  return config == kMinInSyncReplicas || config.starts_with("local.") ||
         config.starts_with("remote.") || config == "archive.enable" ||
         config == "deletion.protection";
}

bool follows_source(std::string_view config) {
  const TopicConfig* row = find_topic_config(config);
  const bool is_local = is_local_choice(config) || config.ends_with(".throttled.replicas") ||
                        config == "restore.id" || config == "accepted.corruption" ||
                        is_link_config(config);
  return row != nullptr && row->has_effect && !is_local;
}

bool lists_inherited(const std::string& configs, const std::string& name,
                     const std::string& value) {
  return (";" + configs).contains(";" + inherited_entry(name, value));
}

std::string digest_of_ends(std::string topic_id, const std::vector<Offset>& ends) {
  std::string text = std::move(topic_id);
  for (const Offset end : ends) text += "," + std::to_string(end.value);
  return std::to_string(wire::queue_hash(text));
}

Result<void> check_link_rows(const Catalog& catalog) {
  if (catalog.links().malformed.empty()) return {};
  return Error{Code::kCorruption, catalog.links().malformed};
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

const LinkRow* copying_link_of(const Catalog& catalog, const CatalogTopic& topic) {
  const LinkRow* link = link_of(catalog, topic);
  const bool copies = link != nullptr && link->is_copying() &&
                      !progress_of_link(catalog, link->name).topics.contains(topic.name);
  return copies ? link : nullptr;
}

bool is_link_target(const Catalog& catalog, const CatalogTopic* topic, const LinkRow& link) {
  if (topic == nullptr) return false;
  const auto& promoted = progress_of_link(catalog, link.name).topics;
  const auto found = promoted.find(topic->name);
  if (found == promoted.end()) return is_linked_by(topic, link);
  return found->second.id == topic->id && !found->second.has_failed_over;
}

bool is_group_promoted(const Catalog& catalog, const LinkRow& link, const std::string& group) {
  const auto& groups = progress_of_link(catalog, link.name).groups;
  const auto found = groups.find(group);
  return found != groups.end() &&
         (found->second.reason == MovedGroup::Reason::kPromoted || !link.is_copying());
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
  const LinkRow* link = copying_link_of(catalog, topic);
  if (link == nullptr)
    return Error{Code::kBusy, "topic \"" + topic.name + "\" is about to become writable: retry"};
  return Error{
      Code::kDenied,
      "topic \"" + topic.name +
          "\" is a read-only copy: change it at the source, or see `strandlog link status " +
          link->name + "`"};
}

Result<void> check_queue_not_linked(const Catalog& catalog, const std::string& queue) {
  for (const auto& [name, link] : links_of(catalog)) {
    const LinkProgress& progress = progress_of_link(catalog, name);
    if (!link.is_copying() || !progress.queues.contains(queue) || progress.groups.contains(queue))
      continue;
    for (const std::string& topic : topics_of_queue(catalog, queue)) {
      if (is_link_target(catalog, catalog.topic_named(topic), link))
        return Error{
            Code::kConflict,
            std::string("queue \"")
                .append(queue)
                .append(
                    "\" is a copy: change it at the source, or first run `strandlog link promote ")
                .append(name)
                .append(" --groups` with its name")};
    }
  }
  return {};
}

}  // namespace strandlog::broker
