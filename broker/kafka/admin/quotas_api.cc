// DescribeClientQuotas and AlterClientQuotas, for users, client IDs, and pairs of both.
#include <array>
#include <cmath>

#include "broker/common/dynamic_config_table.h"
#include "broker/controller/config_changes.h"
#include "broker/kafka/admin/access_errors.h"
#include "broker/kafka/apis.h"

namespace strandlog::broker {
namespace {

using QuotaEntry = kafka::DescribeClientQuotasResponse::Entry;
using QuotaFilter = kafka::DescribeClientQuotasRequest::Component;

constexpr const char* kUserEntity = "user";
constexpr const char* kClientEntity = "client-id";
constexpr int8_t kExactName = 0, kDefaultName = 1, kAnyName = 2;

struct QuotaKey {
  const char* name;
  std::optional<uint64_t> security::Quota::*limit;
};
constexpr std::array<QuotaKey, 2> kQuotaKeys = {
    {{kProducerByteRate, &security::Quota::produce_bytes_per_second},
     {kConsumerByteRate, &security::Quota::fetch_bytes_per_second}}};

KafkaError check_filters(const std::vector<QuotaFilter>& filters) {
  std::set<std::string> types;
  for (const auto& [type, match, name] : filters) {
    if (type.empty() || !types.insert(type).second || match < kExactName || match > kAnyName ||
        (match == kExactName) != name.has_value())
      return {kafka::ErrorCode::kInvalidRequest, "a filter is malformed or repeated"};
    if (type != kUserEntity && type != kClientEntity && type != "ip")
      return {kafka::ErrorCode::kUnsupportedVersion, "the entity types are user and client-id"};
  }
  if (types.contains("ip") && types.size() > 1)
    return {kafka::ErrorCode::kInvalidRequest, "an IP filter cannot be combined with another"};
  return {};
}

bool is_selected(const kafka::DescribeClientQuotasRequest& request, const QuotaEntry& entry) {
  if (request.is_strict && request.components.size() != entry.entity.size()) return false;
  return std::ranges::all_of(request.components, [&](const QuotaFilter& filter) {
    return std::ranges::any_of(entry.entity, [&](const auto& part) {
      return part.type == filter.type &&
             (filter.match_type == kAnyName || part.name == filter.name);
    });
  });
}

std::optional<std::string> null_for_default(const std::string& name) {
  return name.empty() ? std::nullopt : std::optional(name);
}

std::vector<QuotaEntry> described_quotas(const std::vector<security::Quota>& of_users,
                                         const DynamicConfigs& configs) {
  using Kind = wire::ConfigEntity::Kind;
  std::vector<QuotaEntry> entries;
  for (const security::Quota& quota : of_users) {
    QuotaEntry& entry = entries.emplace_back();
    entry.entity.push_back({kUserEntity, null_for_default(quota.user)});
    for (const auto& [key, limit] : kQuotaKeys) {
      if (const auto& rate = quota.*limit)
        entry.values.push_back({key, static_cast<double>(*rate)});
    }
  }
  for (const auto& [entity, values] : configs.rows()) {
    if (entity.kind != Kind::kClient && entity.kind != Kind::kUserClient) continue;
    QuotaEntry& entry = entries.emplace_back();
    if (entity.kind == Kind::kUserClient)
      entry.entity.push_back({kUserEntity, null_for_default(entity.user)});
    entry.entity.push_back({kClientEntity, null_for_default(entity.name)});
    for (const auto& [key, text] : values)
      entry.values.push_back({key, static_cast<double>(setting_of(values, key).value_or(0))});
  }
  return entries;
}

/// A user's quota is a row of the access tables. One with a client ID is a dynamic config.
using QuotaChange = std::variant<security::Quota, wire::ChangeConfigs>;

Result<QuotaChange> plan_quota(const Catalog& catalog,
                               const kafka::AlterClientQuotasRequest::Entry& asked) {
  constexpr double kLargestRate = 1e18;
  std::map<std::string, std::string> names;
  for (const auto& [type, name] : asked.entity) {
    if ((type != kUserEntity && type != kClientEntity) || name == "" ||
        !names.emplace(type, name.value_or("")).second)
      return Error{Code::kInvalidArgument, "a quota is for a user, a client ID, or one of each"};
  }
  if (names.empty()) return Error{Code::kInvalidArgument, "the quota has no entity"};
  using Kind = wire::ConfigEntity::Kind;
  const bool has_client = names.contains(kClientEntity);
  const Kind kind = names.contains(kUserEntity) ? Kind::kUserClient : Kind::kClient;
  security::Quota quota{names[kUserEntity]};
  wire::ChangeConfigs configs{{kind, names[kClientEntity], quota.user}};
  if (!quota.user.empty()) TRY(security::check_external_name(quota.user));
  for (const auto& change : asked.changes) {
    const auto* key = std::ranges::find_if(
        kQuotaKeys, [&](const QuotaKey& one) { return change.key == one.name; });
    if (key == kQuotaKeys.end())
      return Error{Code::kInvalidArgument,
                   "the quotas are producer_byte_rate and consumer_byte_rate"};
    if (quota.*key->limit) return Error{Code::kInvalidArgument, "a quota is named twice"};
    const bool is_rate = change.value >= 1 && change.value <= kLargestRate &&
                         change.value == std::floor(change.value);
    if (!change.removes && !is_rate)
      return Error{Code::kInvalidArgument, "a rate must be a whole number from 1 to 1e18"};
    const uint64_t rate = change.removes ? 0 : static_cast<uint64_t>(change.value);
    quota.*key->limit = rate;
    if (change.removes) {
      configs.unset.push_back(change.key);
    } else {
      configs.set[change.key] = std::to_string(rate);
    }
  }
  if (!has_client) return {std::move(quota)};
  if (const auto fit = check_config_change(catalog, configs);
      !fit.ok() && fit.error().code != Code::kBusy)
    return fit.error();
  return {std::move(configs)};
}

}  // namespace

// Without security, no user has a quota. kafka-configs asks for them whenever it lists users.
Task<kafka::DescribeClientQuotasResponse> serve(const KafkaCall& call,
                                                kafka::DescribeClientQuotasRequest request) {
  kafka::DescribeClientQuotasResponse response;
  if (const KafkaError error = check_filters(request.components); error.is_error()) {
    error.copy_to(response);
    co_return response;
  }
  auto task = read_access(call.backend, wire::DescribeAccessRequest::Part::kQuotas);
  const auto outcome = co_await task;
  if (call.backend.config().security.is_on()) access_error(outcome.error).copy_to(response);
  response.entries = described_quotas(outcome.answer.quotas, call.backend.catalog().configs());
  std::erase_if(*response.entries, [&](const QuotaEntry& entry) {
    return entry.values.empty() || !is_selected(request, entry);
  });
  co_return response;
}

Task<kafka::AlterClientQuotasResponse> serve(const KafkaCall& call,
                                             kafka::AlterClientQuotasRequest request) {
  constexpr int32_t kAlterQuotasMs = 25'000;  // the request has no timeout, and clients wait 30 s
  const Time deadline = call.backend.deadline_after(kAlterQuotasMs);
  kafka::AlterClientQuotasResponse response;
  wire::ChangeAccess of_users;
  std::vector<size_t> user_entries;
  for (const auto& asked : request.entries) {
    auto& answered = response.entries.emplace_back();
    for (const auto& [type, name] : asked.entity) answered.entity.push_back({type, name});
    auto change = plan_quota(call.backend.catalog(), asked);
    if (!change.ok()) {
      KafkaError{kafka::ErrorCode::kInvalidRequest, change.error().text}.copy_to(answered);
    } else if (const auto* quota = std::get_if<security::Quota>(&*change)) {
      of_users.quotas.push_back(*quota);
      user_entries.push_back(response.entries.size() - 1);
    } else if (call.backend.now() >= deadline) {
      answered.error = kafka::ErrorCode::kRequestTimedOut;
    } else if (!request.validate_only) {
      auto task = call.backend.alter_everywhere(std::get<wire::ChangeConfigs>(std::move(*change)));
      access_error(co_await task).copy_to(answered);
    }
  }
  if (request.validate_only || of_users.quotas.empty()) co_return response;
  auto task = call.backend.alter_access(std::move(of_users));
  const KafkaError error = access_error(co_await task);
  for (const size_t entry : user_entries) error.copy_to(response.entries[entry]);
  co_return response;
}

}  // namespace strandlog::broker
