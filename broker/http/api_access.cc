// The endpoints about users and ACLs.
#include "broker/http/api.h"

namespace strandlog::http {

Result<Json> get_users(ClusterReader& cluster) {
  ASSIGN(const auto described,
         cluster.call<wire::DescribeAccessAnswer>(wire::DescribeAccessRequest{}));
  Json list = Json::array();
  for (const auto* users : {&described.admins, &described.users}) {
    for (const security::User& user : *users) {
      Json mechanisms = Json::array();
      for (const auto& password : user.passwords)
        mechanisms.push_back(security::mechanism_name(password.hash));
      list.push_back({{"user", user.name},
                      {"administrator", users == &described.admins},
                      {"mechanisms", std::move(mechanisms)},
                      {"key_count", user.keys.size()},
                      {"certificate", user.accepts_certificate}});
    }
  }
  return Json{{"users", std::move(list)}};
}

Result<Json> get_acls(ClusterReader& cluster) {
  const wire::DescribeAccessRequest request{wire::DescribeAccessRequest::Part::kAcls};
  ASSIGN(const auto described, cluster.call<wire::DescribeAccessAnswer>(request));
  Json list = Json::array();
  for (const security::Acl& acl : described.acls) {
    list.push_back({{"user", acl.user},
                    {"permission", acl.is_deny ? "deny" : "allow"},
                    {"operation", security::name_of(acl.operation)},
                    {"resource", security::name_of(acl.resource)},
                    {"pattern", acl.is_prefix ? "prefix" : "literal"},
                    {"name", acl.name},
                    {"host", acl.host}});
  }
  return Json{{"acls", std::move(list)}};
}

}  // namespace strandlog::http
