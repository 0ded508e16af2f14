// DescribeAcls, CreateAcls and DeleteAcls.
#include "broker/common/kafka_acls.h"
#include "broker/kafka/admin/access_errors.h"
#include "broker/kafka/apis.h"

namespace strandlog::broker {
namespace {

using KafkaAcl = kafka::DeleteAclsResponse::Acl;

KafkaAcl kafka_acl(const security::Acl& acl) {
  return {.resource_type = static_cast<int8_t>(acl.resource),
          .resource_name = translate_resource_name(acl),
          .pattern_type = acl.is_prefix ? kPrefixedPattern : kLiteralPattern,
          .principal = std::string(kUserType) + acl.user,
          .host = acl.host,
          .operation = static_cast<int8_t>(acl.operation),
          .permission = acl.is_deny ? kDenyPermission : kAllowPermission};
}

template <class Filter>
bool matches_filter(const Filter& filter, const KafkaAcl& acl) {
  const auto fits = [](int8_t wanted, int8_t value) {
    return wanted == kAnyValue || wanted == value;
  };
  if (!fits(filter.resource_type, acl.resource_type) || !fits(filter.operation, acl.operation) ||
      !fits(filter.permission, acl.permission) ||
      (filter.principal && *filter.principal != acl.principal) ||
      (filter.host && *filter.host != acl.host))
    return false;
  const std::optional<std::string>& name = filter.resource_name;
  if (filter.pattern_type != kMatchPattern)
    return fits(filter.pattern_type, acl.pattern_type) && (!name || *name == acl.resource_name);
  if (!name) return true;
  if (acl.pattern_type == kPrefixedPattern) return name->starts_with(acl.resource_name);
  return acl.resource_name == *name || acl.resource_name == security::kWildcard;
}

}  // namespace

Task<kafka::DescribeAclsResponse> serve(const KafkaCall& call, kafka::DescribeAclsRequest request) {
  auto task = read_access(call.backend, wire::DescribeAccessRequest::Part::kAcls);
  const auto outcome = co_await task;
  kafka::DescribeAclsResponse response;
  access_error(outcome.error).copy_to(response);
  std::map<std::tuple<int8_t, std::string, int8_t>, std::vector<kafka::DescribeAclsResponse::Acl>>
      resources;
  for (const security::Acl& stored : outcome.answer.acls) {
    const KafkaAcl acl = kafka_acl(stored);
    if (matches_filter(request, acl))
      resources[{acl.resource_type, acl.resource_name, acl.pattern_type}].push_back(
          {acl.principal, acl.host, acl.operation, acl.permission});
  }
  for (auto& [key, acls] : resources)
    response.resources.push_back(
        {std::get<0>(key), std::get<1>(key), std::get<2>(key), std::move(acls)});
  co_return response;
}

Task<kafka::CreateAclsResponse> serve(const KafkaCall& call, kafka::CreateAclsRequest request) {
  kafka::CreateAclsResponse response;
  wire::ChangeAccess change;
  for (const auto& asked : request.creations) {
    const auto acl = native_acl(asked);
    auto& result = response.results.emplace_back();
    if (!call.backend.config().security.is_on()) {
      KafkaError{kafka::ErrorCode::kSecurityDisabled,
                 "security is off: see `strandlog help security init`"}
          .copy_to(result);
    } else if (acl.ok()) {
      change.added_acls.push_back(*acl);
    } else {
      KafkaError{kafka::ErrorCode::kInvalidRequest, acl.error().text}.copy_to(result);
    }
  }
  if (change.added_acls.empty()) co_return response;
  auto task = call.backend.alter_access(std::move(change));
  const KafkaError error = access_error(co_await task);
  for (auto& result : response.results) {
    if (result.error == kafka::ErrorCode::kNone) error.copy_to(result);
  }
  co_return response;
}

// A filter must see every ACL that was created before, also through another broker.
Task<kafka::DeleteAclsResponse> serve(const KafkaCall& call, kafka::DeleteAclsRequest request) {
  const Time deadline = call.backend.deadline_after(0);
  const Router router = call.broker.router();
  auto asking = router.read_catalog_index(call.backend.limits_until(deadline));
  const Result<Index> current = co_await asking;
  bool is_current = current.ok();
  if (is_current) is_current = co_await call.backend.wait_for_catalog(current->value, deadline);
  auto reading = read_access(call.broker, wire::DescribeAccessRequest::Part::kAcls);
  const auto outcome = co_await reading;
  KafkaError error = access_error(outcome.error);
  if (!is_current && !error.is_error())
    error = {kafka::ErrorCode::kRequestTimedOut,
             current.ok() ? "this broker's catalog is lagging" : current.error().text};
  kafka::DeleteAclsResponse response;
  response.results.resize(request.filters.size());
  wire::ChangeAccess change;
  for (const security::Acl& stored : outcome.answer.acls) {
    const KafkaAcl acl = kafka_acl(stored);
    const auto filter = std::ranges::find_if(
        request.filters, [&](const auto& one) { return matches_filter(one, acl); });
    if (filter == request.filters.end()) continue;
    response.results[static_cast<size_t>(filter - request.filters.begin())].acls.push_back(acl);
    change.removed_acls.push_back(stored);
  }
  if (!error.is_error() && !change.removed_acls.empty()) {
    auto altering = call.backend.alter_access(std::move(change));
    error = access_error(co_await altering);
  }
  if (error.is_error())
    response.results.assign(request.filters.size(), {error.code, error.message});
  co_return response;
}

}  // namespace strandlog::broker
