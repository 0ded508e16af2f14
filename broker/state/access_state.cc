#include "broker/state/access_state.h"

#include <algorithm>

#include "broker/state/row_state.h"

namespace strandlog::broker {
namespace {

constexpr size_t kAclsPerRequest = 500;

using AccessCommands = std::vector<wire::ChangeAccess>;
using AclList = std::vector<security::Acl> wire::ChangeAccess::*;

/// Puts the denials or the grants that only `has` has into that list of new commands.
void add_acl_commands(const AccessTables& has, const AccessTables& lacks, bool denials,
                      AclList list, AccessCommands& commands) {
  size_t count = 0;
  for (const security::Acl& acl : has.acls()) {
    if (acl.is_deny != denials || lacks.acls().contains(acl)) continue;
    if (count++ % kAclsPerRequest == 0) commands.emplace_back();
    (commands.back().*list).push_back(acl);
  }
}

/// Nothing if the user has no credential beyond those of `wanted`.
std::optional<wire::UserChange> revocation_of(const security::User& user,
                                              const security::User* wanted) {
  if (wanted == nullptr) return wire::UserChange{wire::UserChange::Action::kDelete, {user.name}};
  const wire::UserChange none{wire::UserChange::Action::kAlter, {user.name}};
  wire::UserChange change = none;
  for (const security::ScramCredential& password : user.passwords) {
    if (std::ranges::count(wanted->passwords, password) == 0)
      change.removed_passwords.push_back(password.hash);
  }
  for (const security::PublicKey& key : user.keys) {
    if (!wanted->has_key(key)) change.removed_keys.push_back(key);
  }
  change.revokes_certificate = user.accepts_certificate && !wanted->accepts_certificate;
  return change == none ? std::nullopt : std::optional(change);
}

/// In a command, 0 removes a limit.
security::Quota with_all_limits(security::Quota quota) {
  for (auto* limit :
       {&quota.produce_bytes_per_second, &quota.fetch_bytes_per_second, &quota.connections})
    *limit = limit->value_or(0);
  return quota;
}

/// The claims stay with the access that they are about, although only the `kept` links remain.
void add_access(const StateMove& move, AccessCommands commands, const std::set<std::string>& kept,
                StateChanges& changes) {
  if (!move.config.security.is_on()) {
    if (commands.empty()) return;
    return changes.note(effects::kOmitted, "access", "",
                        "users, ACLs and their quotas: this cluster has no security, so anyone who "
                        "reaches it can read all topics");
  }
  for (wire::ChangeAccess& command : commands)
    changes.commands.emplace_back(wire::AlterAccessRequest{std::move(command)});
  for (auto [cluster, claims] : move.image.links.claims) {
    const bool has_link =
        std::ranges::any_of(kept, [&, &source = cluster](const std::string& name) {
          return move.image.links.rows.at(name).cluster == source;
        });
    for (const ClaimsOfKind kind : kClaimKinds) {
      for (auto& [subject, claim] : claims.*kind) claim.is_inherited |= !has_link;
    }
    changes.add_all(plan_claims(claims, move.catalog.links().claims_of(cluster)));
  }
}

}  // namespace

// Denials come first, and logins last.
AccessCommands plan_added_access(const AccessTables& from, const AccessTables& to) {
  AccessCommands commands;
  for (const bool denials : {true, false})
    add_acl_commands(from, to, denials, &wire::ChangeAccess::added_acls, commands);
  for (const auto& [name, quota] : from.quotas()) {
    if (to.quota(name) == nullptr || *to.quota(name) != quota)
      commands.push_back({.quotas = {quota}});
  }
  for (const auto& [name, user] : from.users()) {
    if (to.user(name) == nullptr || *to.user(name) != user)
      commands.push_back({.users = {{wire::UserChange::Action::kCreate, user}}});
  }
  return commands;
}

AccessCommands plan_equal_access(const AccessTables& from, AccessTables to) {
  AccessCommands commands;
  add_acl_commands(to, from, false, &wire::ChangeAccess::removed_acls, commands);
  for (const auto& [name, user] : to.users()) {
    if (const auto change = revocation_of(user, from.user(name)))
      commands.push_back({.users = {*change}});
  }
  AccessChanges unused;
  for (const wire::ChangeAccess& command : commands) to.apply(command, unused);

  for (const bool denials : {true, false})
    add_acl_commands(from, to, denials, &wire::ChangeAccess::added_acls, commands);
  add_acl_commands(to, from, true, &wire::ChangeAccess::removed_acls, commands);
  for (const auto& [name, quota] : to.quotas()) {
    if (from.quota(name) == nullptr) commands.push_back({.quotas = {with_all_limits({name})}});
  }
  for (const auto& [name, quota] : from.quotas()) {
    if (to.quota(name) == nullptr || *to.quota(name) != quota)
      commands.push_back({.quotas = {with_all_limits(quota)}});
  }
  for (const auto& [name, user] : from.users()) {
    const security::User* present = to.user(name);
    if (present == nullptr) {
      commands.push_back({.users = {{wire::UserChange::Action::kCreate, user}}});
    } else if (revocation_of(user, present)) {  // it lacks a credential
      commands.push_back({.users = {{wire::UserChange::Action::kAlter, user}}});
    }
  }
  return commands;
}

void capture_access(const StateSource& source, StateImage& image) {
  image.access = source.catalog.access();
}

void restore_access(const StateMove& move, StateChanges& changes) {
  add_access(move, plan_added_access(move.image.access, move.catalog.access()), {}, changes);
}

void recover_access(const StateMove& move, StateChanges& changes) {
  add_access(move, plan_equal_access(move.image.access, move.catalog.access()),
             surviving_links(move), changes);
}

}  // namespace strandlog::broker
