#include "broker/api/describe_access.h"

namespace strandlog::broker {
namespace {

std::vector<security::User> without_secrets(const std::map<std::string, security::User>& users,
                                            const std::string& only) {
  std::vector<security::User> shown;
  for (const auto& [name, user] : users) {
    if (!only.empty() && name != only) continue;
    for (auto& password : shown.emplace_back(user).passwords)
      password = {password.hash, password.iterations, {}, {}, {}};
  }
  return shown;
}

}  // namespace

wire::DescribeAccessAnswer describe_access(const AccessTables& tables,
                                           const security::KeyFile& keys,
                                           const wire::DescribeAccessRequest& request) {
  const auto is_wanted = [&](const std::string& user) {
    return request.user.empty() || user == request.user;
  };
  wire::DescribeAccessAnswer answer;
  switch (request.part) {
    case wire::DescribeAccessRequest::Part::kUsers:
      answer.users = without_secrets(tables.users(), request.user);
      answer.admins = without_secrets(keys.admins, request.user);
      answer.cluster_keys = keys.cluster_keys;
      break;
    case wire::DescribeAccessRequest::Part::kAcls:
      for (const security::Acl& acl : tables.acls()) {
        if (is_wanted(acl.user)) answer.acls.push_back(acl);
      }
      break;
    case wire::DescribeAccessRequest::Part::kQuotas:
      for (const auto& [user, quota] : tables.quotas()) {
        if (is_wanted(user)) answer.quotas.push_back(quota);
      }
      break;
  }
  return answer;
}

}  // namespace strandlog::broker
