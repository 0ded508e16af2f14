// MovedAccess: the access that the topics and groups of this cluster keep, whatever a link's source
// does with it. Pure.
#pragma once

#include "broker/catalog/link_rows.h"

namespace strandlog::broker {

/// By group or queue, the topics that it reads.
using GroupTopics = std::map<std::string, std::set<std::string>>;

bool covers_any_of(const security::Acl& acl, const std::set<std::string>& names);

/// Who owns the topics and the groups.
struct LinkOwners {
  std::set<std::string> followed_topics = {}, own_topics = {};
  std::set<std::string> followed_groups = {};
  GroupTopics own_groups = {};
  /// Those of the own ones that a link has brought here. The others have always been this
  /// cluster's.
  std::set<std::string> moved_topics = {}, moved_groups = {};

  /// Adds what the catalog knows to the names that a round has found.
  LinkOwners completed(const Catalog& catalog) &&;
};

class MovedAccess {
 public:
  /// `is_copy` tells the ACLs that have come from the source.
  MovedAccess(LinkOwners owners, const AccessTables& here,
              const std::function<bool(const security::Acl&)>& is_copy);

  /// It covers topics or groups of this cluster, and none that follows.
  bool is_of_own_resource(const security::Acl& acl) const;
  /// It decides whether a client that has moved can read its group's topics, or use transactions.
  bool concerns_moved_client(const security::Acl& acl) const;
  bool has_moved(const std::string& user) const { return users_.contains(user); }

 private:
  const LinkOwners owners_;
  std::set<std::string> groups_;  ///< the names of the own ones
  /// Those with a grant on a moved topic or group, and the topics of these groups.
  std::map<std::string, std::set<std::string>> users_;
};

}  // namespace strandlog::broker
