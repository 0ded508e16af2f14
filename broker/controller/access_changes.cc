#include "broker/controller/access_changes.h"

#include <algorithm>

#include "base/version.h"

namespace strandlog::broker {
namespace {

using UserAction = wire::UserChange::Action;

Result<void> check_new_credentials(const AccessTables& tables, const security::KeyFile& keys,
                                   const security::User& added) {
  for (const security::ScramCredential& password : added.passwords) {
    TRY(password.check());
    if (added.name.find(':') != std::string::npos)  // HTTP Basic ends the name at the first colon
      return Error{Code::kInvalidArgument, "a user with a password cannot have \":\" in its name"};
    if (added.password(password.hash) != &password)
      return Error{Code::kInvalidArgument, "a user has one password for each mechanism"};
  }
  for (const security::PublicKey& key : added.keys) {
    const security::User* owner = tables.owner_of(key);
    const auto is_admins = [&](const auto& admin) { return admin.second.has_key(key); };
    if ((owner && owner->name != added.name) || keys.brokers.contains(key) ||
        std::ranges::any_of(keys.admins, is_admins))
      return Error{Code::kConflict,
                   "the key " + key.text() + " belongs to another user or to a broker"};
  }
  return {};
}

Result<void> check_user_change(const AccessTables& tables, const security::KeyFile& keys,
                               const wire::UserChange& change) {
  const std::string& name = change.added.name;
  TRY(security::check_user_name(name));
  const security::User* existing = tables.user(name);
  // A key file may have gained the name later. The hidden user can still be deleted.
  if (keys.admins.contains(name) && !(existing && change.action == UserAction::kDelete)) {
    return Error{
        Code::kConflict,
        "user " + name + " is defined in the brokers' key files: see `strandlog help security`"};
  }
  if (change.action == UserAction::kCreate && existing && *existing != change.added)
    return Error{Code::kConflict, "user " + name + " already exists"};
  if ((change.action == UserAction::kAlter || change.action == UserAction::kDelete) && !existing)
    return Error{Code::kNotFound, "user " + name + " does not exist"};
  TRY(check_new_credentials(tables, keys, change.added));
  std::set<security::PublicKey> kept;
  if (existing) kept.insert(existing->keys.begin(), existing->keys.end());
  for (const security::PublicKey& key : change.removed_keys) kept.erase(key);
  kept.insert(change.added.keys.begin(), change.added.keys.end());
  if (kept.size() > security::kMaxKeysPerUser)
    return Error{Code::kTooLarge, "a user can have at most 8 keys: revoke one first"};
  return {};
}

template <class Items, class IsNew>
Result<void> check_table_room(size_t rows, const Items& items, const IsNew& is_new, size_t limit,
                              const char* what) {
  const auto added = static_cast<size_t>(std::ranges::count_if(items, is_new));
  if (added == 0 || rows + added <= limit) return {};
  return Error{Code::kTooLarge, "a cluster can have at most " + std::to_string(limit) + " " + what};
}

}  // namespace

Result<void> check_access_change(const AccessTables& tables, const security::KeyFile& keys,
                                 const wire::ChangeAccess& change) {
  std::set<std::string> names;
  for (const wire::UserChange& one : change.users) {
    TRY(check_user_change(tables, keys, one));
    if (!names.insert(one.added.name).second)
      return Error{Code::kInvalidArgument,
                   "a request can change user " + one.added.name + " only once"};
  }
  for (const security::Acl& acl : change.added_acls) TRY(acl.check());
  for (const security::Acl& acl : change.removed_acls) TRY(acl.check());
  for (const security::Quota& quota : change.quotas) {
    if (!quota.user.empty()) TRY(security::check_external_name(quota.user));
  }
  TRY(check_table_room(
      tables.users().size(), change.users,
      [&](const auto& one) { return !tables.user(one.added.name); }, kMaxUsers, "users"));
  TRY(check_table_room(
      tables.quotas().size(), change.quotas,
      [&](const auto& one) { return !tables.quota(one.user); }, kMaxUsers, "quotas"));
  return check_table_room(
      tables.acls().size(), change.added_acls,
      [&](const auto& one) { return !tables.acls().contains(one); }, kMaxAcls, "ACLs");
}

}  // namespace strandlog::broker
