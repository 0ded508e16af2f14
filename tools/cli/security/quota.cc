// quota: sets and lists the users' limits.
#include "base/security/user.h"
#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

/// Empty for the default quota.
Result<std::string> quota_user(const Invocation& invocation) {
  if (invocation.positionals.empty() != invocation.values.flag("default"))
    return Error{Code::kInvalidArgument, "give either a user or --default"};
  if (invocation.positionals.empty()) return std::string();
  const std::string user = security::without_principal_type(invocation.positionals[0]);
  TRY(security::check_external_name(user));
  return user;
}

Result<Exit> print_quotas(const Invocation& invocation, client::Admin& admin,
                          const std::optional<std::string>& only) {
  const auto quotas = lift(admin.list_quotas());
  if (!quotas.ok()) return explained(invocation, quotas.error());
  const auto json = [](const std::optional<uint64_t>& limit) {
    return limit ? Json(*limit) : Json();
  };
  const auto rate = [](const std::optional<uint64_t>& limit) {
    return limit ? human_bytes(*limit) + "/s" : "-";
  };
  Report report{.document = Json::array()};
  Table table({"USER", "PRODUCE", "FETCH", "CONNECTIONS"});
  for (const client::Quota& quota : *quotas) {
    if (only && quota.user != *only) continue;
    report.document.push_back({{"user", quota.user.empty() ? Json() : Json(quota.user)},
                               {"produce_bytes_per_second", json(quota.produce_bytes_per_second)},
                               {"fetch_bytes_per_second", json(quota.fetch_bytes_per_second)},
                               {"connections", json(quota.connections)}});
    report.names.push_back(quota.user.empty() ? "(default)" : quota.user);
    table.add({report.names.back(), rate(quota.produce_bytes_per_second),
               rate(quota.fetch_bytes_per_second),
               quota.connections ? std::to_string(*quota.connections) : "-"});
  }
  report.table = table.text();
  invocation.print(report);
  return Exit::kDone;
}

Result<Exit> change_quota(const Invocation& invocation, const client::Quota& quota) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  if (const auto changed = lift(admin.set_quota(quota)); !changed.ok())
    return explained(invocation, changed.error());
  return print_quotas(invocation, admin, quota.user);
}

Result<Exit> quota_set(Invocation& invocation) {
  const auto limit = [&](const char* name) -> std::optional<uint64_t> {
    if (!invocation.values.has(name)) return std::nullopt;
    return static_cast<uint64_t>(invocation.values.find(name)->number);
  };
  ASSIGN(const std::string user, quota_user(invocation));
  const client::Quota quota{user, limit("produce"), limit("fetch"), limit("connections")};
  if (!quota.produce_bytes_per_second && !quota.fetch_bytes_per_second && !quota.connections)
    return Error{Code::kInvalidArgument, "give --produce, --fetch or --connections"};
  return change_quota(invocation, quota);
}

Result<Exit> quota_delete(Invocation& invocation) {
  ASSIGN(const std::string user, quota_user(invocation));
  return change_quota(invocation, {user, 0, 0, 0});
}

Result<Exit> quota_list(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  return print_quotas(invocation, admin, std::nullopt);
}

}  // namespace

std::vector<Command> quota_commands() {
  const Positional user{.name = "USER", .help = "the user's name", .required = false};
  const Option fallback{.name = "default",
                        .type = OptionType::kBool,
                        .help = "the quota of each user who has no limit of its own"};
  const std::string json =
      R"([{"user":"…"|null,"produce_bytes_per_second","fetch_bytes_per_second","connections"},…])";
  return {
      {.path = "quota set",
       .summary = "limit a user on each broker; 0 removes a limit, and limits not given stay",
       .options = {{.name = "produce",
                    .type = OptionType::kBytes,
                    .unit = "BYTES",
                    .min = 0,
                    .help = "bytes produced per second"},
                   {.name = "fetch",
                    .type = OptionType::kBytes,
                    .unit = "BYTES",
                    .min = 0,
                    .help = "bytes fetched per second"},
                   {.name = "connections",
                    .type = OptionType::kInteger,
                    .unit = "N",
                    .min = 0,
                    .help = "connections to the native and Kafka ports together"},
                   fallback},
       .positionals = {user},
       .examples = {"strandlog quota set alice --produce 10MiB --connections 100"},
       .json = json,
       .exits = asking({}),
       .handler = quota_set},
      {.path = "quota delete",
       .summary = "remove all limits of a user",
       .options = {fallback},
       .positionals = {user},
       .examples = {"strandlog quota delete alice"},
       .json = "[]",
       .exits = asking({}),
       .handler = quota_delete},
      {.path = "quota list",
       .summary = "list the quotas",
       .examples = {"strandlog quota list"},
       .json = json,
       .exits = asking({}),
       .handler = quota_list},
  };
}

}  // namespace strandlog::tools
