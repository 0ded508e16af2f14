#include "broker/state/followed_access.h"

#include "broker/catalog/row_classes.h"
#include "broker/state/access_state.h"
#include "broker/state/claim_plan.h"

namespace strandlog::broker {
namespace {

using ClaimVerdict = ClaimPlan::Verdict;

uint64_t key_of_acl(const security::Acl& acl) { return wire::queue_hash(acl.text()); }

/// The topics or the groups, by who owns them.
struct ResourceOwners {
  std::set<std::string> followed, local;

  /// A pattern follows while it covers any resource that follows.
  bool is_local(const security::Acl& acl) const {
    if (!acl.is_prefix && acl.name != security::kWildcard) return local.contains(acl.name);
    const std::string prefix = acl.is_prefix ? acl.name : "";
    const auto covers = [&](const std::set<std::string>& names) {
      const auto next = names.lower_bound(prefix);
      return next != names.end() && next->starts_with(prefix);
    };
    return !covers(followed) && covers(local);
  }
};

ResourceOwners topic_owners(const StateMove& move) {
  ResourceOwners owners{move.link.topics, {}};
  for (const auto& [id, topic] : move.catalog.topics()) {
    if (is_internal_topic(topic.name)) continue;
    (copying_link_of(move.catalog, topic) ? owners.followed : owners.local).insert(topic.name);
  }
  for (const auto& [name, link] : links_of(move.catalog)) {
    for (const auto& [topic, promoted] : progress_of_link(move.catalog, name).topics)
      owners.local.insert(topic);
  }
  for (const std::string& name : owners.followed) owners.local.erase(name);
  return owners;
}

ResourceOwners group_owners(const StateMove& move) {
  ResourceOwners owners{move.link.groups, {}};
  for (const auto& [name, link] : links_of(move.catalog)) {
    for (const auto& [group, moved] : progress_of_link(move.catalog, name).groups) {
      if (!is_group_promoted(move.catalog, link, group)) continue;
      owners.local.insert(group);
      owners.followed.erase(group);
    }
  }
  return owners;
}

class AccessFollower {
 public:
  AccessFollower(const StateMove& move, StateChanges& changes) : move_(move), changes_(changes) {}

  void run() {
    std::vector<const ClaimPlan*> plans;
    if (move_.link.has_acls) plans.push_back(&follow_acls());
    for (const ClaimPlan* plan : plans) changes_.add_all(plan->announcements());
    add_commands(plan_equal_access(wanted_, present_));
    for (const ClaimPlan* plan : plans) changes_.add_all(plan->confirmations());
  }

 private:
  void add_commands(std::vector<wire::ChangeAccess> all) {
    for (wire::ChangeAccess& one : all)
      changes_.commands.emplace_back(wire::AlterAccessRequest{std::move(one)});
  }

  const ClaimPlan& follow_acls() {
    const ResourceOwners topics = topic_owners(move_), groups = group_owners(move_);
    const auto follow = [&](const security::Acl& acl) {
      const bool is_of_group = acl.resource == security::Resource::kGroup;
      follow_acl(acl, is_of_group
                          ? groups.is_local(acl)
                          : acl.resource == security::Resource::kTopic && topics.is_local(acl));
    };
    for (const security::Acl& acl : source_.acls()) follow(acl);
    for (const security::Acl& acl : local_.acls()) {
      if (!source_.acls().contains(acl)) follow(acl);
    }
    return acls_;
  }

  void follow_acl(const security::Acl& acl, bool is_of_local_resource) {
    const uint64_t key = key_of_acl(acl);
    const bool is_at_source = source_.acls().contains(acl), is_here = local_.acls().contains(acl);
    if (is_of_local_resource) {
      // Only its link's row says that a group was promoted, and that link can be deleted.
      if (acl.resource == security::Resource::kGroup && !acl.is_prefix &&
          acl.name != security::kWildcard &&
          (is_at_source || acls_.is_claimed(key, Claim::kPresent)))
        return acls_.release(key);
      if (is_at_source && !is_here)
        changes_.note(effects::kDropped, "access", acl.text(),
                      "not copied, because this cluster owns what they cover");
      return acls_.skip(key);
    }
    const bool only_revokes = !is_at_source && !acl.is_deny;
    if (move_.link.undecided.contains(acl) || (!move_.link.may_add_acls && !only_revokes))
      return acls_.skip(key);
    const ClaimVerdict verdict =
        acls_.decide(key, is_at_source ? Claim::kPresent : 0, is_here ? Claim::kPresent : 0);
    if (verdict == ClaimVerdict::kChange) (is_at_source ? wanted_ : present_).add(acl);
    if (verdict == ClaimVerdict::kLocal && is_at_source)
      changes_.note(effects::kDropped, "access", acl.text(),
                    "not copied, because they were deleted here");
  }

  const StateMove& move_;
  StateChanges& changes_;
  const AccessTables& source_ = move_.image.access;
  const AccessTables& local_ = move_.catalog.access();
  AccessTables wanted_, present_;  ///< only what the link changes
  ClaimPlan acls_{move_.catalog, *move_.link.row, &LinkProgress::acls};
};

}  // namespace

void follow_access(const StateMove& move, StateChanges& changes) {
  AccessFollower(move, changes).run();
}

std::vector<wire::ChangeConfigs> plan_reversed_claims(const StateImage& image,
                                                      const Catalog& catalog, const LinkRow& link) {
  const auto copied = [&](ClaimsOfLink kind) {
    Claims all;
    for (const auto& [name, progress] : image.configs.tables().link_progress) {
      for (const auto& [key, claim] : progress.*kind) {
        if (claim.applied != Claim::kLocal && claim.applied != 0) all[key] = {claim.applied};
      }
    }
    return all;
  };
  std::vector<wire::ChangeConfigs> changes;
  if (link.copies_acls) {
    Claims acls = copied(&LinkProgress::acls);
    for (const security::Acl& acl : image.access.acls()) {
      if (catalog.access().acls().contains(acl)) acls[key_of_acl(acl)] = {};
    }
    changes.push_back(plan_claims(link.name, &LinkProgress::acls, acls, {}));
  }
  return changes;
}

}  // namespace strandlog::broker
