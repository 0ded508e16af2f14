#include "broker/catalog/access_tables.h"

#include <algorithm>

#include "base/mutant.h"

namespace strandlog::broker {

const security::User* AccessTables::user(const std::string& name) const {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : &found->second;
}

const security::User* AccessTables::owner_of(const security::PublicKey& key) const {
  const auto found = owners_.find(key);
  return found == owners_.end() ? nullptr : user(found->second);
}

const security::Quota* AccessTables::quota(const std::string& user) const {
  const auto found = quotas_.find(user);
  return found == quotas_.end() ? nullptr : &found->second;
}

void AccessTables::add(security::User user) {
  for (const security::PublicKey& key : user.keys) owners_[key] = user.name;
  const std::string name = user.name;
  users_[name] = std::move(user);
}

void AccessTables::remove_user(const std::string& name) {
  const auto node = users_.extract(name);
  if (node.empty()) return;
  for (const security::PublicKey& key : node.mapped().keys) owners_.erase(key);
}

void AccessTables::remove_rights_of(const std::string& user, AccessChanges& changes) {
  for (auto acl = acls_.lower_bound(AclOrder::Key{user, {}, false, {}});
       acl != acls_.end() && acl->user == user;)
    changes.acls.insert(acls_.extract(acl++).value());
  if (quotas_.erase(user) > 0) changes.quotas.insert(user);
}

void AccessTables::change_user(const wire::UserChange& change, AccessChanges& changes) {
  using Action = wire::UserChange::Action;
  const std::string& name = change.added.name;
  const security::User* before = user(name);
  if (change.action == (before ? Action::kCreate : Action::kAlter)) return;
  security::User after = before ? *before : security::User{name};
  remove_user(name);
  changes.users.insert(name);
  if (change.action == Action::kDelete) return remove_rights_of(name, changes);
  std::erase_if(after.passwords, [&](const security::ScramCredential& password) {
    return change.added.password(password.hash) ||
           std::ranges::count(change.removed_passwords, password.hash) > 0;
  });
  after.passwords.insert(after.passwords.end(), change.added.passwords.begin(),
                         change.added.passwords.end());
  for (const security::PublicKey& key : change.removed_keys) std::erase(after.keys, key);
  for (const security::PublicKey& key : change.added.keys) {
    if (!owners_.contains(key) && !after.has_key(key) &&
        after.keys.size() < security::kMaxKeysPerUser)
      after.keys.push_back(key);
  }
  after.accepts_certificate = change.added.accepts_certificate ||
                              (after.accepts_certificate && !change.revokes_certificate);
  if (change.action != Action::kUpsert || after.has_credentials()) add(std::move(after));
}

bool AccessTables::reflects(const wire::UserChange& change) const {
  using Action = wire::UserChange::Action;
  const security::User* now = user(change.added.name);
  if (change.action == Action::kDelete) return now == nullptr;
  if (!now) return change.action == Action::kUpsert && !change.added.has_credentials();
  const auto has_password = [&](const auto& password) {
    return std::ranges::count(now->passwords, password) > 0;
  };
  return std::ranges::all_of(change.added.passwords, has_password) &&
         std::ranges::all_of(change.added.keys,
                             [&](const auto& key) { return now->has_key(key); }) &&
         (now->accepts_certificate || !change.added.accepts_certificate);
}

void AccessTables::change_quota(const security::Quota& change) {
  using security::Quota;
  Quota& quota = quotas_.try_emplace(change.user, Quota{change.user}).first->second;
  for (const auto limit :
       {&Quota::produce_bytes_per_second, &Quota::fetch_bytes_per_second, &Quota::connections}) {
    if (change.*limit) quota.*limit = change.*limit;
    if (quota.*limit == 0) (quota.*limit).reset();
  }
  if (quota == Quota{change.user}) quotas_.erase(change.user);
}

void AccessTables::apply(const wire::ChangeAccess& command, AccessChanges& changes) {
  for (const wire::UserChange& change : command.users) change_user(change, changes);
  for (const security::Acl& acl : command.removed_acls) {
    acls_.erase(acl);
    if (!is_mutant(Mutant::kRevocationNotSaved)) changes.acls.insert(acl);
  }
  for (const security::Acl& acl : command.added_acls) {
    acls_.insert(acl);
    changes.acls.insert(acl);
  }
  for (const security::Quota& change : command.quotas) {
    change_quota(change);
    changes.quotas.insert(change.user);
  }
}

AccessChanges AccessTables::everything() const {
  AccessChanges all;
  for (const auto& [name, one] : users_) all.users.insert(name);
  all.acls.insert(acls_.begin(), acls_.end());
  for (const auto& [name, one] : quotas_) all.quotas.insert(name);
  return all;
}

}  // namespace strandlog::broker
