// What the catalog says about links, and the configs of the linked topics.
#pragma once

#include "broker/catalog/catalog.h"
#include "wire/client_messages.h"

namespace strandlog::broker {

/// While a topic has it, only its link appends records or deletes them.
constexpr const char* kLinkId = "link.id";
/// Only brokers can change these topic configs.
inline bool is_link_config(std::string_view name) { return name.starts_with("link."); }

/// What the configs of a linked topic say about its copy.
struct CopyState {
  std::string link_id = {};
  std::string source_topic_id = {};            ///< empty: the source has no topic IDs
  std::optional<std::string> stopped_at = {};  ///< where the copy has diverged from its source
  /// The copy may have missed tombstones, or has failed a verification.
  bool is_unverified = false;
  // From feature level 21:
  std::optional<int64_t> adopted_ms = {};  ///< it was an empty topic of this cluster until then
  bool ages_from_copy = false;             ///< the source's retention ignores the timestamps

  bool may_differ() const { return stopped_at || is_unverified; }
  static CopyState of(const CatalogTopic& topic);
  /// Of the members that are set.
  SettingMap configs() const;
};
wire::AlterTopicRequest plan_verified_topic(const CatalogTopic& topic);
wire::AlterTopicRequest plan_resumed_topic(const CatalogTopic& topic);
/// Removes the link's configs, which makes the topic writable.
wire::AlterTopicRequest plan_released_topic(const CatalogTopic& topic);

/// DescribeConfigs returns a topic's `copied_digest` under this name, but only if asked for it.
constexpr const char* kLinkCopied = "link.copied";
/// The value begins with this, and the link's ID follows, if a failover has aborted transactions.
constexpr const char* kAbortedByFailover = "aborted by ";
/// It returns a topic's `inherited_configs` in the same way.
constexpr const char* kLinkInherited = "link.inherited";
/// Likewise. It is "true" if the cluster serves Kafka's private request LinkState.
constexpr const char* kLinkServesState = "link.serves.state";
/// Likewise. It is "true" if LinkState gives the asking user a cut.
constexpr const char* kLinkServesCuts = "link.serves.cuts";
/// Of a source topic's ID and its partitions' ends. It is stored, and compared between clusters.
std::string digest_of_ends(std::string topic_id, const std::vector<Offset>& ends);

/// Whether a linked topic takes this config from its source.
bool follows_source(std::string_view config);
/// Whether an operator chooses this config for each cluster.
bool is_local_choice(std::string_view config);
/// inherited_configs() returns a text of these.
inline std::string inherited_entry(const std::string& name, const std::string& value) {
  return name + "=" + value + ";";
}
bool lists_inherited(const std::string& configs, const std::string& name, const std::string& value);

/// kCorruption if a row about links is malformed.
Result<void> check_link_rows(const Catalog& catalog);
/// Valid until the catalog changes.
inline const LinkProgress& progress_of_link(const Catalog& catalog, const std::string& link) {
  return catalog.links().progress_of(link);
}
inline const std::map<std::string, LinkRow>& links_of(const Catalog& catalog) {
  return catalog.links().rows;
}
/// Null if there is none. Valid until the catalog changes.
const LinkRow* find_link(const Catalog& catalog, const std::string& name);
const LinkRow* link_of(const Catalog& catalog, const CatalogTopic& topic);

inline bool is_linked(const CatalogTopic& topic) {
  return !topic.settings.empty() && topic.settings.contains(kLinkId);
}
bool is_linked_by(const CatalogTopic* topic, const LinkRow& link);
/// The link that still copies the topic. Null once that link or the topic was promoted.
const LinkRow* copying_link_of(const Catalog& catalog, const CatalogTopic& topic);
/// The link copies it, or has promoted it by name. The groups that are left still follow in it.
bool is_link_target(const Catalog& catalog, const CatalogTopic* topic, const LinkRow& link);
/// By name, or with its link. Such a group or queue no longer follows that link's source.
bool is_group_promoted(const Catalog& catalog, const LinkRow& link, const std::string& group);
/// Of all topics that the link has not released, in the order of their names.
std::vector<wire::TopicPartition> linked_partitions(const Catalog& catalog, const LinkRow& link);

/// kDenied while a link copies the topic, and kBusy between the link's end and the topic's release.
Result<void> check_not_linked(const Catalog& catalog, const CatalogTopic& topic);
/// kConflict while a link's source owns the queue, because the link would undo a change.
Result<void> check_queue_not_linked(const Catalog& catalog, const std::string& queue);

}  // namespace strandlog::broker
