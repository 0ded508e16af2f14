#include "broker/link/acl_sync.h"

#include "base/quantity_text.h"
#include "broker/common/kafka_acls.h"

namespace strandlog::broker {
namespace {

constexpr size_t kAclsPerLinkChange = 500, kMaxLinkedAcls = 10'000;

Async<kafka::DescribeAclsResponse> describe_source_acls(SourceClient& client) {
  return client.call(client.any_broker(), kafka::DescribeAclsRequest{.resource_type = kAnyValue,
                                                                     .pattern_type = kAnyValue,
                                                                     .operation = kAnyValue,
                                                                     .permission = kAnyValue});
}

/// The ACLs that can be copied. `refusal` says why none may be added.
std::set<security::Acl> translate_acls(SyncRound& round, const kafka::DescribeAclsResponse& listed,
                                       Result<void>& refusal) {
  std::set<security::Acl> acls;
  for (const auto& resource : listed.resources) {
    for (const auto& one : resource.acls) {
      const auto acl = native_acl({resource.type, resource.name, resource.pattern_type,
                                   one.principal, one.host, one.operation, one.permission});
      if (acl.ok()) {
        acls.insert(*acl);
        continue;
      }
      const std::string what = one.principal + " on " + resource.name + ": " + acl.error().text;
      round.gap("not copied: the ACL of " + what);
      if (one.permission != kAllowPermission)
        refusal = Error{Code::kUnsupported, "none is added, because of the denial for " + what};
    }
  }
  if (acls.size() > kMaxLinkedAcls)
    refusal = Error{Code::kTooLarge, "a link can copy at most 10000"};
  return acls;
}

/// Short, so that the row of all keys fits one message.
uint64_t claim_of_acl(const security::Acl& acl) { return wire::queue_hash(acl.text()); }

Async<> change_acls(SyncRound& round, std::vector<security::Acl> acls, bool adds, bool denials) {
  std::erase_if(acls, [&](const security::Acl& acl) { return acl.is_deny != denials; });
  while (!acls.empty() && round.is_current()) {
    wire::AlterAccessRequest request;
    auto& some = adds ? request.change.added_acls : request.change.removed_acls;
    for (; !acls.empty() && some.size() < kAclsPerLinkChange; acls.pop_back())
      some.push_back(acls.back());
    AWAIT_TRY(round.context.call(std::move(request)));
  }
  co_return {};
}

}  // namespace

Async<> follow_acls(SyncRound& round) {
  const Catalog& catalog = round.context.catalog;
  if (!round.context.config.security.is_on())
    co_return Error{Code::kConflict, "this cluster has no security"};
  AWAIT_ASSIGN(const auto listed, describe_source_acls(round.client));
  CO_TRY(check_source(listed.error));
  Result<void> refusal;
  const std::set<security::Acl> wanted = translate_acls(round, listed, refusal);
  if (round.is_plan || !round.is_current()) co_return refusal;
  Claims claims;
  std::set<uint64_t> unwanted;
  for (const auto& [hash, claim] : progress_of_link(catalog, round.link.name).acls)
    unwanted.insert(hash);
  std::vector<security::Acl> added, removed;
  for (const security::Acl& acl : wanted) {
    const bool is_claimed = unwanted.erase(claim_of_acl(acl)) > 0;
    if (catalog.access().acls().contains(acl)) continue;
    added.push_back(acl);
    if (!is_claimed) claims[claim_of_acl(acl)] = {};
  }
  for (const security::Acl& acl : catalog.access().acls()) {
    if (!unwanted.empty() && unwanted.contains(claim_of_acl(acl))) removed.push_back(acl);
  }
  // In this order, nobody has more rights in between than before or after.
  AWAIT_TRY(change_acls(round, removed, /*adds=*/false, /*denials=*/false));
  CO_TRY(refusal);
  AWAIT_TRY(
      round.context.change_row(plan_claims(round.link.name, &LinkProgress::acls, claims, {})));
  AWAIT_TRY(change_acls(round, added, /*adds=*/true, /*denials=*/true));
  AWAIT_TRY(change_acls(round, removed, /*adds=*/false, /*denials=*/true));
  AWAIT_TRY(change_acls(round, added, /*adds=*/true, /*denials=*/false));
  if (round.is_current())
    AWAIT_TRY(
        round.context.change_row(plan_claims(round.link.name, &LinkProgress::acls, {}, unwanted)));
  co_return {};
}

// Listing all groups needs the same right as listing ACLs, but its lack causes no error.
Async<> note_hidden_groups(SyncRound& round) {
  auto asking = describe_source_acls(round.client);
  const auto acls = co_await asking;
  if (acls.ok() && acls->error == kafka::ErrorCode::kClusterAuthorizationFailed)
    round.doubt_group(
        "", std::string("the source may hide groups: its user needs Describe on the cluster") +
                kSourceRightsAdvice);
  co_return {};
}

Async<> note_users_and_quotas(SyncRound& round) {
  SourceClient& client = round.client;
  auto asking_acls = describe_source_acls(client);
  auto asking_users =
      client.call(client.any_broker(), kafka::DescribeUserScramCredentialsRequest{});
  auto asking_quotas = client.call(client.any_broker(), kafka::DescribeClientQuotasRequest{});
  const auto acls = co_await asking_acls;
  const auto users = co_await asking_users;
  const auto quotas = co_await asking_quotas;
  if (acls.ok() && acls->error == kafka::ErrorCode::kClusterAuthorizationFailed)
    round.note(std::string("the source's user may not describe the cluster, so groups, users, ACLs "
                           "and quotas may be "
                           "hidden from this plan") +
               kSourceRightsAdvice);
  if (acls.ok() && !acls->resources.empty() && !round.link.copies_acls)
    round.note(
        "not copied: the ACLs of " + counted(acls->resources.size(), "resource") +
        (round.context.config.security.is_on()
             ? "; add --acls"
             : "; this cluster has no security, so anyone who reaches it can read the copy"));
  std::string missing;
  for (size_t i = 0; users.ok() && i < users->users.size(); ++i) {
    if (!round.context.catalog.access().user(users->users[i].name))
      missing += " " + users->users[i].name;
  }
  if (!missing.empty()) round.note("not copied: passwords; create these users here:" + missing);
  if (quotas.ok() && quotas->entries && !quotas->entries->empty())
    round.note("not copied: " + counted(quotas->entries->size(), "quota"));
  co_return {};
}

Async<> claim_common_acls(SyncRound& round) {
  AWAIT_ASSIGN(const auto listed, describe_source_acls(round.client));
  Result<void> refusal = check_source(listed.error);
  Claims claims;
  for (const security::Acl& acl : translate_acls(round, listed, refusal))
    claims[claim_of_acl(acl)] = {};
  CO_TRY(refusal);
  AWAIT_TRY(
      round.context.change_row(plan_claims(round.link.name, &LinkProgress::acls, claims, {})));
  co_return {};
}

}  // namespace strandlog::broker
