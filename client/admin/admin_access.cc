#include "client/admin/admin_access.h"

#include <algorithm>

#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

using AccessPart = wire::DescribeAccessRequest::Part;

strandlog::Result<wire::UserChange> wire_change(wire::UserChange::Action action,
                                                const UserChange& change) {
  wire::UserChange out{action, {change.name}};
  TRY(security::check_user_name(change.name));
  if (change.password) TRY(security::check_password(*change.password));
  for (const auto hash : {security::Hash::kSha256, security::Hash::kSha512}) {
    if (change.password)
      out.added.passwords.push_back(security::ScramCredential::of_password(hash, *change.password));
    if (change.revoke_password) out.removed_passwords.push_back(hash);
  }
  for (const std::string& text : change.add_keys) {
    ASSIGN(out.added.keys.emplace_back(), security::PublicKey::parse(text));
  }
  for (const std::string& text : change.revoke_keys) {
    ASSIGN(out.removed_keys.emplace_back(), security::PublicKey::parse(text));
  }
  out.added.accepts_certificate = change.accept_certificate == true;
  out.revokes_certificate = change.accept_certificate == false;
  return out;
}

Result<std::vector<security::Acl>> wire_acls(const std::vector<Acl>& acls) {
  std::vector<security::Acl> out;
  for (const Acl& acl : acls) {
    const bool is_cluster = acl.resource == AclResource::kCluster && acl.name.empty();
    out.push_back({acl.user, static_cast<security::Resource>(acl.resource), acl.is_prefix,
                   is_cluster ? security::kClusterName : acl.name,
                   static_cast<security::Operation>(acl.operation), acl.host, acl.is_deny});
    if (const auto valid = out.back().check(); !valid.ok()) return public_error(valid.error());
  }
  return out;
}

UserDescription description_of(const security::User& user, bool is_admin) {
  UserDescription out{user.name, is_admin, {}, {}, user.accepts_certificate};
  for (const auto& password : user.passwords)
    out.mechanisms.emplace_back(security::mechanism_name(password.hash));
  for (const auto& key : user.keys) out.keys.push_back(key.text());
  return out;
}

}  // namespace

Result<void> AccessAdmin::alter(wire::ChangeAccess change) {
  const bool deletes =
      !change.users.empty() && change.users.front().action == wire::UserChange::Action::kDelete;
  AnyReply reply =
      port_.ask_any(wire::AlterAccessRequest{std::move(change)}, timeout_ms_, timeout_ms_);
  // An attempt without a response may have deleted the user.
  if (deletes && reply.repeated && reply.failure && reply.failure->code == Code::kNotFound)
    return {};
  const auto done = body_of<wire::DoneAnswer>(std::move(reply));
  if (!done.ok()) return done.error();
  wait_for_brokers(port_, done->catalog_index, timeout_ms_);
  return {};
}

// The change is committed whatever happens here. The caller may even have revoked its own key.
void wait_for_brokers(Port& port, uint64_t catalog_index, int64_t timeout_ms) {
  constexpr int64_t kSpreadMs = 2000;
  constexpr int64_t kAskAgainMs = 10;
  const Time deadline = port.now().plus_ms(std::min(kSpreadMs, timeout_ms));
  const auto cluster =
      body_of<wire::MetadataAnswer>(port.ask_any(wire::MetadataRequest{}, kSpreadMs, 0));
  if (!cluster.ok()) return;
  for (const auto& broker : cluster->brokers) {
    const std::string& address = broker.address.client_address;
    while (broker.alive && port.now() < deadline) {
      const auto known = body_of<wire::MetadataAnswer>(
          port.call(address, wire::MetadataRequest{}, kSpreadMs / 4), address);
      if (!known.ok() || known->catalog_index >= catalog_index) break;
      port.pause(kAskAgainMs);
    }
  }
}

Result<wire::DescribeAccessAnswer> AccessAdmin::describe(AccessPart part, const std::string& user) {
  return body_of<wire::DescribeAccessAnswer>(
      port_.ask_any(wire::DescribeAccessRequest{part, user}, timeout_ms_, 0));
}

Result<void> AccessAdmin::change_user(wire::UserChange::Action action, const UserChange& change) {
  auto planned = wire_change(action, change);
  if (!planned.ok()) return public_error(planned.error());
  return alter({.users = {std::move(*planned)}});
}

Result<void> AccessAdmin::create_user(const UserChange& user) {
  return change_user(wire::UserChange::Action::kCreate, user);
}
Result<void> AccessAdmin::alter_user(const UserChange& change) {
  return change_user(wire::UserChange::Action::kAlter, change);
}
Result<void> AccessAdmin::delete_user(const std::string& name) {
  return change_user(wire::UserChange::Action::kDelete, {name});
}

Result<UserList> AccessAdmin::list_users(const std::string& name) {
  const auto answer = describe(AccessPart::kUsers, name);
  if (!answer.ok()) return answer.error();
  UserList list;
  for (const auto& admin : answer->admins) list.users.push_back(description_of(admin, true));
  for (const auto& user : answer->users) list.users.push_back(description_of(user, false));
  for (const auto& key : answer->cluster_keys) list.cluster_keys.push_back(key.text());
  return list;
}

Result<void> AccessAdmin::create_acls(const std::vector<Acl>& acls) {
  auto added = wire_acls(acls);
  if (!added.ok()) return added.error();
  return alter({.added_acls = std::move(*added)});
}

Result<void> AccessAdmin::delete_acls(const std::vector<Acl>& acls) {
  auto removed = wire_acls(acls);
  if (!removed.ok()) return removed.error();
  return alter({.removed_acls = std::move(*removed)});
}

Result<std::vector<Acl>> AccessAdmin::list_acls(const std::string& user) {
  const auto answer = describe(AccessPart::kAcls, user);
  if (!answer.ok()) return answer.error();
  std::vector<Acl> acls;
  for (const security::Acl& acl : answer->acls) {
    acls.push_back({acl.user, static_cast<AclResource>(acl.resource),
                    acl.resource == security::Resource::kCluster ? "" : acl.name,
                    static_cast<AclOperation>(acl.operation), acl.is_prefix, acl.is_deny,
                    acl.host});
  }
  return acls;
}

Result<void> AccessAdmin::set_quota(const Quota& quota) {
  return alter({.quotas = {{quota.user, quota.produce_bytes_per_second,
                            quota.fetch_bytes_per_second, quota.connections}}});
}

Result<std::vector<Quota>> AccessAdmin::list_quotas() {
  const auto answer = describe(AccessPart::kQuotas, {});
  if (!answer.ok()) return answer.error();
  std::vector<Quota> quotas;
  for (const security::Quota& quota : answer->quotas)
    quotas.push_back({quota.user, quota.produce_bytes_per_second, quota.fetch_bytes_per_second,
                      quota.connections});
  return quotas;
}

}  // namespace strandlog::client
