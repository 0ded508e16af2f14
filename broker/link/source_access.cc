#include "broker/link/source_access.h"

#include "broker/common/kafka_acls.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxLinkedAcls = 10'000;

}  // namespace

Async<kafka::DescribeAclsResponse> describe_source_acls(SourceClient& client) {
  return client.call(client.any_broker(), kafka::DescribeAclsRequest{.resource_type = kAnyValue,
                                                                     .pattern_type = kAnyValue,
                                                                     .operation = kAnyValue,
                                                                     .permission = kAnyValue});
}

Result<void> add_source_acls(SyncRound& round, const kafka::DescribeAclsResponse& listed,
                             SourceAccess& access) {
  TRY(check_source(listed.error));
  Result<void> refusal;
  std::vector<security::Acl> acls;
  for (const auto& resource : listed.resources) {
    for (const auto& one : resource.acls) {
      const auto acl = native_acl({resource.type, resource.name, resource.pattern_type,
                                   one.principal, one.host, one.operation, one.permission});
      if (acl.ok()) {
        acls.push_back(*acl);
        continue;
      }
      const std::string what = one.principal + " on " + resource.name + ": " + acl.error().text;
      round.note("not copied: the ACL of " + what);
      if (one.permission != kAllowPermission)
        refusal = Error{Code::kUnsupported, "none is added, because of the denial for " + what};
    }
  }
  if (acls.size() > kMaxLinkedAcls)
    refusal = Error{Code::kTooLarge, "a link can copy at most 10000"};
  for (security::Acl& acl : acls) access.image.access.add(std::move(acl));
  access.scope.has_acls = true;
  access.scope.may_add_acls = refusal.ok();
  return refusal;
}

}  // namespace strandlog::broker
