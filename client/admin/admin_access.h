// AccessAdmin: users, ACLs and quotas, as sequences of requests. See strandlog/admin.h.
#pragma once

#include "client/rpc/port.h"
#include "strandlog/access.h"

namespace strandlog::client {

class AccessAdmin {
 public:
  AccessAdmin(Port& port, int64_t timeout_ms) : port_(port), timeout_ms_(timeout_ms) {}

  Result<void> create_user(const UserChange& user);
  Result<void> alter_user(const UserChange& change);
  Result<void> delete_user(const std::string& name);
  Result<UserList> list_users(const std::string& name);
  Result<void> create_acls(const std::vector<Acl>& acls);
  Result<void> delete_acls(const std::vector<Acl>& acls);
  Result<std::vector<Acl>> list_acls(const std::string& user);
  Result<void> set_quota(const Quota& quota);
  Result<std::vector<Quota>> list_quotas();

 private:
  Result<void> change_user(wire::UserChange::Action action, const UserChange& change);
  Result<void> alter(wire::ChangeAccess change);
  Result<wire::DescribeAccessAnswer> describe(wire::DescribeAccessRequest::Part part,
                                              const std::string& user);

  Port& port_;
  int64_t timeout_ms_;
};

/// Waits for up to 2 s until the reachable brokers have applied this catalog entry.
void wait_for_brokers(Port& port, uint64_t catalog_index, int64_t timeout_ms);

}  // namespace strandlog::client
