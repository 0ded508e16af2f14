// AccessTables: the catalog's users, ACLs and quotas.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>

#include "wire/security/messages.h"

namespace strandlog::broker {

/// The rows that commands may have changed. A row that is not in the tables is gone.
struct AccessChanges {
  std::set<std::string> users;
  std::set<security::Acl> acls;
  std::set<std::string> quotas;
};

/// Finds the ACLs of one user and one resource name.
struct AclOrder {
  using is_transparent = void;
  using Key = std::tuple<std::string_view, security::Resource, bool, std::string_view>;

  static Key key_of(const security::Acl& acl) {
    return {acl.user, acl.resource, acl.is_prefix, acl.name};
  }
  bool operator()(const security::Acl& a, const security::Acl& b) const { return a < b; }
  bool operator()(const security::Acl& a, const Key& b) const { return key_of(a) < b; }
  bool operator()(const Key& a, const security::Acl& b) const { return a < key_of(b); }
};

class AccessTables {
 public:
  using Acls = std::set<security::Acl, AclOrder>;

  /// A change of a user that no longer fits is skipped. Removals always take effect.
  void apply(const wire::ChangeAccess& command, AccessChanges& changes);
  /// The tables show the result of this change.
  bool reflects(const wire::UserChange& change) const;

  // For rows that were stored.
  void add(security::User user);
  void add(security::Acl acl) { acls_.insert(std::move(acl)); }
  void add(const security::Quota& quota) { quotas_[quota.user] = quota; }
  AccessChanges everything() const;

  const std::map<std::string, security::User>& users() const { return users_; }
  const Acls& acls() const { return acls_; }
  const std::map<std::string, security::Quota>& quotas() const { return quotas_; }
  /// Null if there is none.
  const security::User* user(const std::string& name) const;
  const security::User* owner_of(const security::PublicKey& key) const;
  const security::Quota* quota(const std::string& user) const;

 private:
  void change_user(const wire::UserChange& change, AccessChanges& changes);
  void change_quota(const security::Quota& change);
  void remove_user(const std::string& name);
  void remove_rights_of(const std::string& user, AccessChanges& changes);

  std::map<std::string, security::User> users_;
  std::map<security::PublicKey, std::string> owners_;
  Acls acls_;
  std::map<std::string, security::Quota> quotas_;
};

}  // namespace strandlog::broker
