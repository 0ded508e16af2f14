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

wire::ConfigEntity link_entity(const std::string& link, const char* part = "") {
  return {wire::ConfigEntity::Kind::kLink, link + part};
}

std::string joined_lines(const std::vector<std::string>& lines) {
  std::string text;
  for (const std::string& line : lines) text += line + "\n";
  return text;
}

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

bool follows_source(std::string_view config) {
  const TopicConfig* row = find_topic_config(config);
  const bool is_local = config == kMinInSyncReplicas || config.starts_with("local.") ||
                        config.starts_with("remote.") || config.ends_with(".throttled.replicas") ||
                        config == "archive.enable" || config == "deletion.protection" ||
                        config == "restore.id" || config == "accepted.corruption" ||
                        is_link_config(config);
  return row != nullptr && row->has_effect && !is_local;
}

std::string digest_of_ends(std::string topic_id, const std::vector<Offset>& ends) {
  std::string text = std::move(topic_id);
  for (const Offset end : ends) text += "," + std::to_string(end.value);
  return std::to_string(wire::queue_hash(text));
}

wire::ChangeConfigs LinkRow::change() const {
  wire::ChangeConfigs row{link_entity(name),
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
  if (copies_quotas) row.set["quotas"] = "1";
  if (copies_users) row.set["users"] = "1";
  if (copies_certificates) row.set["certificates"] = "1";
  if (accepts_empty_tails) row.set["empty.tails"] = "1";
  return row;
}

Result<void> check_link_rows(const Catalog& catalog) {
  return catalog.configs().tables().check(wire::ConfigEntity::Kind::kLink);
}

const LinkProgress& progress_of_link(const Catalog& catalog, const std::string& link) {
  static const LinkProgress kNoProgress;
  const auto& all = catalog.configs().tables().link_progress;
  const auto found = all.find(link);
  return found == all.end() ? kNoProgress : found->second;
}

wire::ChangeConfigs plan_claims(const std::string& link, ClaimsOfLink kind, const Claims& set,
                                const std::set<uint64_t>& removed) {
  const char* part = kind == &LinkProgress::users ? "/users" : "/quotas";
  wire::ChangeConfigs change{link_entity(link, kind == &LinkProgress::acls ? "/acls" : part)};
  for (const auto& [hash, claim] : set) {
    change.set[std::to_string(hash)] =
        claim == Claim{} ? "" : std::to_string(claim.applied) + "," + std::to_string(claim.pending);
  }
  for (const uint64_t hash : removed) change.unset.push_back(std::to_string(hash));
  return change;
}

wire::ChangeConfigs plan_promoted_topics(const std::string& link,
                                         const std::map<std::string, PromotedTopic>& set,
                                         std::vector<std::string> removed) {
  wire::ChangeConfigs change{link_entity(link, "/topics"), {}, std::move(removed)};
  for (const auto& [name, topic] : set) {
    std::string& text = change.set[name] = topic.id.text() + "," + std::to_string(topic.since_ms);
    for (const Offset end : topic.ends) text += "," + std::to_string(end.value);
  }
  return change;
}

wire::ChangeConfigs plan_moved_groups(const std::string& link,
                                      const std::map<std::string, MovedGroup>& set,
                                      std::vector<std::string> removed) {
  wire::ChangeConfigs change{link_entity(link, "/groups"), {}, std::move(removed)};
  for (const auto& [name, group] : set) {
    std::string& text = change.set[name] = std::to_string(static_cast<int>(group.reason));
    for (const uint64_t hash : group.digest) text += "," + std::to_string(hash);
  }
  return change;
}

wire::ChangeConfigs plan_link_findings(const std::string& link, const LinkFindings& findings) {
  return {link_entity(link, "/findings"),
          {{"gaps", joined_lines(findings.gaps)},
           {"notes", joined_lines(findings.notes)},
           {"groups", std::to_string(findings.groups)}}};
}

wire::ChangeConfigs plan_queue_digest(const Catalog& catalog, const std::string& link,
                                      const std::string& queue, std::string digest) {
  wire::ChangeConfigs change{link_entity(link, "/queues"), {{queue, std::move(digest)}}};
  for (const auto& [known, stored] : progress_of_link(catalog, link).queues) {
    if (!is_queue(catalog, known)) change.unset.push_back(known);
  }
  return change;
}

wire::ChangeConfigs plan_forgotten_queues(const std::string& link,
                                          std::vector<std::string> queues) {
  return {link_entity(link, "/queues"), {}, std::move(queues)};
}

wire::ChangeConfigs plan_promoted_ends(const std::string& link,
                                       const std::map<TopicId, uint64_t>& ends) {
  wire::ChangeConfigs change{link_entity(link, "/ends")};
  for (const auto& [topic, sum] : ends) change.set[topic.text()] = std::to_string(sum);
  return change;
}

wire::ChangeConfigs plan_link_barrier(const std::string& link) { return {link_entity(link)}; }

std::vector<wire::ChangeConfigs> plan_link_reset(const Catalog& catalog, const std::string& link) {
  std::vector<wire::ChangeConfigs> changes;
  for (const char* part :
       {"/acls", "/queues", "/ends", "/users", "/quotas", "/topics", "/groups", "/findings"}) {
    if (!catalog.configs().of(link_entity(link, part)).empty())
      changes.push_back({link_entity(link, part), {}, {}, true});
  }
  return changes;
}

std::vector<wire::ChangeConfigs> plan_link_removal(const Catalog& catalog,
                                                   const std::string& link) {
  std::vector<wire::ChangeConfigs> changes = plan_link_reset(catalog, link);
  if (find_link(catalog, link) != nullptr) changes.push_back({link_entity(link), {}, {}, true});
  return changes;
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
  return found == promoted.end() ? is_linked_by(topic, link) : found->second.id == topic->id;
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

}  // namespace strandlog::broker
