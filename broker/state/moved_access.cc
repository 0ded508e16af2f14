#include "broker/state/moved_access.h"

#include "broker/catalog/backup_rows.h"

namespace strandlog::broker {
namespace {

bool lets_read(const security::Acl& acl) {
  return acl.operation == security::Operation::kRead || acl.operation == security::Operation::kAll;
}

}  // namespace

bool covers_any_of(const security::Acl& acl, const std::set<std::string>& names) {
  if (!acl.is_prefix && acl.name != security::kWildcard) return names.contains(acl.name);
  const std::string prefix = acl.is_prefix ? acl.name : "";
  const auto next = names.lower_bound(prefix);
  return next != names.end() && next->starts_with(prefix);
}

LinkOwners LinkOwners::completed(const Catalog& catalog) && {
  for (const auto& [id, topic] : catalog.topics()) {
    if (is_internal_topic(topic.name) || own_topics.contains(topic.name)) continue;
    (copying_link_of(catalog, topic) ? followed_topics : own_topics).insert(topic.name);
    if (is_linked(topic) || !copied_digest(catalog, id).empty()) moved_topics.insert(topic.name);
  }
  for (const auto& [name, link] : links_of(catalog)) {
    const LinkProgress& progress = progress_of_link(catalog, name);
    for (const auto& [topic, promoted] : progress.topics) {
      own_topics.insert(topic);
      moved_topics.insert(topic);
    }
    for (const auto& [group, moved] : progress.groups) {
      if (!is_group_promoted(catalog, link, group)) continue;
      own_groups.try_emplace(group);
      moved_groups.insert(group);
    }
  }
  for (const std::string& name : followed_topics) own_topics.erase(name);
  std::erase_if(moved_topics, [&](const std::string& name) { return !own_topics.contains(name); });
  for (const auto& [group, topics] : own_groups) {
    followed_groups.erase(group);
    if (std::ranges::any_of(topics, [&](const auto& one) { return moved_topics.contains(one); }))
      moved_groups.insert(group);
  }
  return std::move(*this);
}

// A grant on all names says nothing about what its user does.
MovedAccess::MovedAccess(LinkOwners owners, const AccessTables& here,
                         const std::function<bool(const security::Acl&)>& is_copy)
    : owners_(std::move(owners)) {
  for (const auto& [group, topics] : owners_.own_groups) groups_.insert(group);
  for (const security::Acl& acl : here.acls()) {
    if (acl.is_deny || acl.name == security::kWildcard || !is_of_own_resource(acl) || !is_copy(acl))
      continue;
    if (acl.resource == security::Resource::kTopic && covers_any_of(acl, owners_.moved_topics))
      users_.try_emplace(acl.user);
    if (acl.resource != security::Resource::kGroup || !lets_read(acl)) continue;
    for (auto group = owners_.moved_groups.lower_bound(acl.name);
         group != owners_.moved_groups.end() && covers_any_of(acl, {*group}); ++group)
      users_[acl.user].merge(std::set<std::string>(owners_.own_groups.at(*group)));
  }
}

bool MovedAccess::is_of_own_resource(const security::Acl& acl) const {
  if (acl.resource == security::Resource::kGroup)
    return !covers_any_of(acl, owners_.followed_groups) && covers_any_of(acl, groups_);
  return acl.resource == security::Resource::kTopic &&
         !covers_any_of(acl, owners_.followed_topics) && covers_any_of(acl, owners_.own_topics);
}

bool MovedAccess::concerns_moved_client(const security::Acl& acl) const {
  const auto user = users_.find(acl.user);
  if (user == users_.end()) return false;
  if (acl.resource == security::Resource::kTransactionalId) return true;
  return acl.resource == security::Resource::kTopic && covers_any_of(acl, user->second) &&
         (lets_read(acl) || acl.operation == security::Operation::kDescribe);
}

}  // namespace strandlog::broker
