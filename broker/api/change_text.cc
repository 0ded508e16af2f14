#include "broker/api/change_text.h"

#include <array>

#include "broker/api/request_traits.h"
#include "broker/common/dynamic_config_table.h"
#include "broker/common/topic_config_table.h"

namespace strandlog::broker {
namespace {

using Texts = std::vector<std::string>;

constexpr size_t kMaxChangeText = 1000;

std::string user_change_text(const wire::UserChange& change) {
  constexpr std::array kVerbs = {"create", "alter", "alter", "delete"};
  std::string text = kVerbs.at(static_cast<size_t>(change.action)) + (" user " + change.added.name);
  for (const auto& password : change.added.passwords)
    text.append(", set ").append(security::mechanism_name(password.hash));
  for (const auto hash : change.removed_passwords)
    text.append(", revoke ").append(security::mechanism_name(hash));
  for (const auto& key : change.added.keys) text += ", add key " + key.text();
  for (const auto& key : change.removed_keys) text += ", revoke key " + key.text();
  if (change.added.accepts_certificate) text += ", accept certificates";
  if (change.revokes_certificate) text += ", revoke certificates";
  return text;
}

std::string quota_change_text(const security::Quota& quota) {
  std::string text =
      quota.user.empty() ? "set the default quota" : "set the quota of user " + quota.user;
  for (const auto& [name, limit] : {std::pair(", produce ", quota.produce_bytes_per_second),
                                    std::pair(", fetch ", quota.fetch_bytes_per_second),
                                    std::pair(", connections ", quota.connections)}) {
    if (limit) text += name + (*limit == 0 ? "unset" : std::to_string(*limit));
  }
  return text;
}

struct ChangeTexts {
  const Catalog& catalog;

  template <class Item>
  Texts on_partitions(const std::string& verb, const std::vector<Item>& items) const {
    std::string text = verb;
    for (size_t i = 0; i < items.size() && text.size() < kMaxChangeText; ++i)
      text += " " + name_of(catalog, items[i].where);
    return items.empty() ? Texts() : Texts{text};
  }

  template <class Other>
  requires(kRequestTraits<Other>.audit == RequestTraits::Audit::kNone) Texts operator()(
      const Other&) const {
    return {};
  }
  Texts operator()(const wire::CreateTopicRequest& request) const {
    // Every member of a group may send this one.
    if (request.name == wire::kGroupsTopic && catalog.topic_named(request.name)) return {};
    return {"create topic " + request.name};
  }
  Texts operator()(const wire::DeleteTopicRequest& request) const {
    return {"delete topic " + request.name};
  }
  Texts operator()(const wire::UndeleteTopicRequest& request) const {
    return {"undelete topic " + request.name};
  }
  Texts operator()(const wire::AlterTopicRequest& request) const {
    std::string text = "alter topic " + request.name;
    if (request.partitions != 0) text += ", partitions " + std::to_string(request.partitions);
    for (const auto& [name, value] : request.set)
      text.append(", set ").append(name).append("=").append(value);
    for (const std::string& name : request.unset) text += ", unset " + name;
    return {text};
  }
  Texts operator()(const wire::TrimRequest& request) const {
    return request.only_plan ? Texts() : on_partitions("trim", request.items);
  }
  Texts operator()(const wire::TransactionRequest& request) const {
    if (request.action != wire::TransactionRequest::Action::kTerminate) return {};
    return {"abort the transaction of " + request.id};
  }
  Texts operator()(const wire::WriteMarkersRequest& request) const {
    Texts texts;
    for (size_t i = 0; i < std::min<size_t>(request.partitions.size(), 10); ++i) {
      texts.push_back("abort the transaction of producer " + std::to_string(request.producer) +
                      " in " + name_of(catalog, request.partitions[i]));
    }
    return texts;
  }
  Texts operator()(const wire::SetLogStartRequest& request) const {
    return on_partitions("delete records of", request.items);
  }
  Texts operator()(const wire::ReassignRequest& request) const {
    return on_partitions("reassign", request.items);
  }
  Texts operator()(const wire::DeleteGroupRequest& request) const {
    return {"delete group " + request.group};
  }
  Texts operator()(const wire::CommitOffsetsRequest& request) const {
    const wire::groups::Commit& commit = request.commit;
    return commit.removes && commit.member.empty()
               ? on_partitions("delete offsets of group " + commit.group + " in", commit.items)
               : Texts();
  }
  Texts operator()(const wire::FoundRequest& request) const {
    if (request.step == wire::FoundRequest::Step::kJoin) return {"take in an empty broker"};
    return request.step == wire::FoundRequest::Step::kCommit ? Texts{"initialize the cluster"}
                                                             : Texts();
  }
  Texts operator()(const wire::WantBrokerRequest& request) const {
    constexpr std::array kVerbs = {"undrain ", "drain ", "remove "};
    return {kVerbs.at(static_cast<size_t>(request.wanted)) + name_of(request.broker)};
  }
  Texts operator()(const wire::MoveReplicaRequest& request) const {
    if (request.dry_run) return {};
    return {"move " + name_of(catalog, request.where) + " from " + name_of(request.from) + " to " +
            name_of(request.to)};
  }
  Texts operator()(const wire::CancelMoveRequest& request) const {
    return {"cancel the move of " + name_of(catalog, request.where)};
  }
  Texts operator()(const wire::TransferLeaderRequest& request) const {
    return {"transfer the leadership of " + name_of(catalog, request.where) + " to " +
            name_of(request.to)};
  }
  Texts operator()(const wire::WriteOffRequest& request) const {
    return request.dry_run ? Texts()
                           : Texts{"force the recovery of " + name_of(catalog, request.where)};
  }
  Texts operator()(const wire::BackupRequest& request) const {
    using enum wire::BackupRequest::Action;
    if (request.action == kCreate && request.number == 0) return {"create a restore point"};
    if (request.action == kCancelRestore) return {"cancel the restore"};
    if (request.action == kStartArchive) return {"start a new archive"};
    if (request.action == kAdopt && !request.dry_run) return {"adopt archive " + request.archive};
    if (request.action == kDisown && !request.dry_run) return {"disown archive " + request.archive};
    if (request.action == kDiscardReplicas && !request.dry_run)
      return {"discard the unknown replicas" +
              (request.topic.empty() ? "" : " of " + request.topic)};
    if (request.action == kForce) return {"start a forced recovery"};
    if (request.action == kFollowRecovery && request.archive_use == wire::ArchiveUse::kIgnored)
      return {"finish the forced recovery without the archive"};
    if (request.action != kRestore) return {};
    return {request.topic.empty() ? "restore the cluster"
                                  : "restore topic " + request.topic + " as " + request.new_name};
  }
  Texts operator()(const wire::LinkRequest& request) const {
    constexpr std::array kVerbs = {"",        "create",    "reverse", "",
                                   "promote", "fail over", "delete",  "fail over"};
    const std::string verb = kVerbs.at(static_cast<size_t>(request.action));
    if (verb.empty() || request.dry_run) return {};
    Texts texts;
    for (const std::string& topic : request.promoted_topics)
      texts.push_back(std::string(verb).append(" topic " + topic + " of link " + request.name));
    for (const std::string& group : request.promoted_groups)
      texts.push_back("promote group " + group + " of link " + request.name);
    return texts.empty() ? Texts{verb + " link " + request.name} : texts;
  }
  Texts operator()(const wire::RepairRequest& request) const {
    using Action = wire::RepairRequest::Action;
    if (request.action == Action::kInvite) return {"invite " + name_of(BrokerId{request.number})};
    if (request.action == Action::kSetBrokerCount)
      return {"set the broker count to " + std::to_string(request.number)};
    return {request.action == Action::kPause ? "pause repairs" : "resume repairs"};
  }
  Texts operator()(const wire::AcceptTimeRequest&) const { return {"accept the time for expiry"}; }
  Texts operator()(const wire::BalanceRequest& request) const {
    using Action = wire::BalanceRequest::Action;
    if (request.action == Action::kDescribe) return {};
    return {request.action == Action::kPause ? "pause balancing" : "resume balancing"};
  }
  Texts operator()(const wire::ChangeConfigs& request) const {
    constexpr std::array kKinds = {"broker ",      "group ", "client ID ", "client ID ",
                                   "sessions of ", "queue ", "backup ",    "link "};
    const auto named = [](const std::string& name) { return name.empty() ? "<default>" : name; };
    const auto& [kind, entity, user] = request.entity;
    std::string text = request.replaces_all ? "replace the configs of " : "alter the configs of ";
    text += kKinds.at(static_cast<size_t>(kind)) + named(entity);
    if (kind == wire::ConfigEntity::Kind::kUserClient) text += " of user " + named(user);
    // A refused request may have a password of Kafka's among its values.
    for (const auto& [name, value] : request.set) {
      const bool is_known = find_dynamic_config(kind, name) || find_topic_config_by_synonym(name);
      text.append(", set ").append(name).append(is_known ? "=" + value : "");
    }
    for (const std::string& name : request.unset) text += ", unset " + name;
    return {text};
  }
  Texts operator()(const wire::QueueOffsetsRequest& request) const {
    constexpr std::array kVerbs = {"",
                                   "",
                                   "redrive",
                                   "forget the expired dead jobs of",
                                   "purge the dead jobs of",
                                   "purge",
                                   "cancel a job of",
                                   "make due a job of"};
    const std::string verb =
        request.resets ? "reset" : kVerbs.at(static_cast<size_t>(request.action));
    if (verb.empty()) return {};
    return on_partitions(verb + " queue " + request.queue + " in", request.items);
  }
  Texts operator()(const wire::AlterQueueRequest& request) const {
    constexpr std::array kVerbs = {"create", "add topics to", "remove topics from", "delete",
                                   "delete"};
    std::string text = kVerbs.at(static_cast<size_t>(request.action)) + (" queue " + request.queue);
    for (const std::string& topic : request.topics) text += ", topic " + topic;
    if (request.configs.empty()) return {text};
    const wire::ChangeConfigs configs{{wire::ConfigEntity::Kind::kGroup, request.queue},
                                      request.configs};
    return {text, (*this)(configs).front()};
  }
  Texts operator()(const wire::AlterAccessRequest& request) const {
    Texts texts;
    for (const auto& user : request.change.users) texts.push_back(user_change_text(user));
    for (const auto& acl : request.change.removed_acls)
      texts.push_back("delete ACL: " + acl.text());
    for (const auto& acl : request.change.added_acls) texts.push_back("create ACL: " + acl.text());
    for (const auto& quota : request.change.quotas) texts.push_back(quota_change_text(quota));
    return texts;
  }
};

}  // namespace

std::vector<std::string> describe_changes(const Catalog& catalog, const wire::RequestBody& body) {
  Texts texts = std::visit(ChangeTexts{catalog}, body);
  for (std::string& text : texts) text = text.substr(0, kMaxChangeText);
  return texts;
}

}  // namespace strandlog::broker
