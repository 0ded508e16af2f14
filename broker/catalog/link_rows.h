// The catalog's state of links: rows of DynamicConfigs, and configs of the linked topics.
#pragma once

#include "broker/catalog/catalog.h"

namespace strandlog::broker {

// Only brokers can change these topic configs.
/// While a topic has it, only its link appends records or deletes them.
constexpr const char* kLinkId = "link.id";
constexpr const char* kLinkSourceTopicId = "link.source.topic.id";
/// Where the copy has diverged from its source.
constexpr const char* kLinkStopped = "link.stopped";
/// The copy may have missed tombstones, or has failed a verification.
constexpr const char* kLinkUnverified = "link.unverified";
inline bool is_link_config(std::string_view name) { return name.starts_with("link."); }

/// DescribeConfigs returns a topic's `copied_digest` under this name, but only if asked for it.
constexpr const char* kLinkCopied = "link.copied";
/// Of a source topic's ID and its partitions' ends. It is stored, and compared between clusters.
std::string digest_of_ends(std::string topic_id, const std::vector<Offset>& ends);

/// Whether a linked topic takes this config from its source.
bool follows_source(std::string_view config);

inline wire::ConfigEntity link_entity(std::string name) {
  return {wire::ConfigEntity::Kind::kLink, std::move(name)};
}
/// Its keys are the hashes of the ACLs that the link has created.
inline wire::ConfigEntity link_acls_entity(const std::string& link) {
  return link_entity(link + "/acls");
}
/// By queue, a digest of the subscriptions and partitions whose start the link has set.
inline wire::ConfigEntity link_queues_entity(const std::string& link) {
  return link_entity(link + "/queues");
}
/// By the ID of each promoted topic, the sum of its end offsets at that time.
inline wire::ConfigEntity link_ends_entity(const std::string& link) {
  return link_entity(link + "/ends");
}

inline const std::map<std::string, LinkRow>& links_of(const Catalog& catalog) {
  return catalog.configs().tables().links;
}
/// Null if there is none. Valid until the catalog changes.
const LinkRow* find_link(const Catalog& catalog, const std::string& name);
const LinkRow* link_of(const Catalog& catalog, const CatalogTopic& topic);

inline bool is_linked(const CatalogTopic& topic) {
  return !topic.settings.empty() && topic.settings.contains(kLinkId);
}
bool is_linked_by(const CatalogTopic* topic, const LinkRow& link);
/// Of all topics that the link has not released, in the order of their names.
std::vector<wire::TopicPartition> linked_partitions(const Catalog& catalog, const LinkRow& link);

/// kDenied while a link copies the topic, and kBusy between the link's end and the topic's release.
Result<void> check_not_linked(const Catalog& catalog, const CatalogTopic& topic);

}  // namespace strandlog::broker
