// DescribeClientQuotas and AlterClientQuotas, for the entity type "user".
#include <array>

#include "broker/kafka/admin/access_errors.h"
#include "broker/kafka/apis.h"

namespace strandlog::broker {
namespace {

constexpr const char* kUserEntity = "user";

struct QuotaKey {
  const char* name;
  std::optional<uint64_t> security::Quota::*limit;
};
constexpr std::array<QuotaKey, 2> kQuotaKeys = {
    {{"producer_byte_rate", &security::Quota::produce_bytes_per_second},
     {"consumer_byte_rate", &security::Quota::fetch_bytes_per_second}}};

bool is_selected(const kafka::DescribeClientQuotasRequest& request, const std::string& user) {
  constexpr int8_t kExactName = 0, kDefaultName = 1;
  if (request.is_strict && request.components.empty()) return false;
  return std::ranges::all_of(request.components, [&](const auto& component) {
    if (component.type != kUserEntity) return false;
    if (component.match_type == kExactName) return !user.empty() && component.name == user;
    return component.match_type != kDefaultName || user.empty();
  });
}

kafka::DescribeClientQuotasResponse::Entry described_quota(const security::Quota& quota) {
  kafka::DescribeClientQuotasResponse::Entry entry;
  entry.entity.push_back(
      {kUserEntity, quota.user.empty() ? std::nullopt : std::optional(quota.user)});
  for (const auto& [key, limit] : kQuotaKeys) {
    if (quota.*limit) entry.values.push_back({key, static_cast<double>(*(quota.*limit))});
  }
  return entry;
}

Result<security::Quota> plan_quota(const kafka::AlterClientQuotasRequest::Entry& asked) {
  constexpr double kLargestRate = 1e18;
  if (asked.entity.size() != 1 || asked.entity.front().type != kUserEntity)
    return Error{Code::kInvalidArgument,
                 "quotas are for users; client IDs and IP addresses are not supported"};
  const std::optional<std::string>& name = asked.entity.front().name;
  if (name) TRY(security::check_user_name(*name));
  security::Quota quota{name.value_or("")};
  for (const auto& change : asked.changes) {
    const auto* key = std::ranges::find_if(
        kQuotaKeys, [&](const QuotaKey& one) { return change.key == one.name; });
    if (key == kQuotaKeys.end())
      return Error{Code::kInvalidArgument,
                   "the quotas are producer_byte_rate and consumer_byte_rate"};
    const bool is_in_range = change.value >= 1 && change.value <= kLargestRate;
    if (!change.removes && !is_in_range)
      return Error{Code::kInvalidArgument, "a rate must be 1 to 1e18 bytes per second"};
    quota.*key->limit = change.removes ? 0 : static_cast<uint64_t>(change.value);
  }
  return quota;
}

}  // namespace

// Without security there are no quotas. kafka-configs asks for them whenever it lists users.
Task<kafka::DescribeClientQuotasResponse> serve(const KafkaCall& call,
                                                kafka::DescribeClientQuotasRequest request) {
  auto task = read_access(call.backend, wire::DescribeAccessRequest::Part::kQuotas);
  const auto outcome = co_await task;
  kafka::DescribeClientQuotasResponse response;
  if (call.backend.config().security.is_on()) access_error(outcome.error).copy_to(response);
  auto& entries = response.entries.emplace();
  for (const security::Quota& quota : outcome.answer.quotas) {
    auto entry = described_quota(quota);
    if (!entry.values.empty() && is_selected(request, quota.user))
      entries.push_back(std::move(entry));
  }
  co_return response;
}

Task<kafka::AlterClientQuotasResponse> serve(const KafkaCall& call,
                                             kafka::AlterClientQuotasRequest request) {
  kafka::AlterClientQuotasResponse response;
  wire::ChangeAccess change;
  for (const auto& asked : request.entries) {
    auto& answered = response.entries.emplace_back();
    for (const auto& [type, name] : asked.entity) answered.entity.push_back({type, name});
    const auto quota = plan_quota(asked);
    if (quota.ok()) {
      change.quotas.push_back(*quota);
    } else {
      KafkaError{kafka::ErrorCode::kInvalidRequest, quota.error().text}.copy_to(answered);
    }
  }
  if (request.validate_only || change.quotas.empty()) co_return response;
  auto task = call.backend.alter_access(std::move(change));
  const KafkaError error = access_error(co_await task);
  for (auto& answered : response.entries) {
    if (answered.error == kafka::ErrorCode::kNone) error.copy_to(answered);
  }
  co_return response;
}

}  // namespace strandlog::broker
