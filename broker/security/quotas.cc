#include "broker/security/quotas.h"

#include <algorithm>

#include "broker/common/counters.h"
#include "broker/common/dynamic_config_table.h"

namespace strandlog::broker {
namespace {

TokenBucket::Rate rate_of(uint64_t bytes_per_second) {
  return {static_cast<double>(bytes_per_second), static_cast<double>(bytes_per_second)};
}

}  // namespace

std::optional<uint64_t> Quotas::limit_of(const Principal& principal,
                                         std::optional<uint64_t> security::Quota::*limit) const {
  if (principal.kind != Principal::Kind::kUser) return std::nullopt;
  const security::Quota* own = catalog_.access().quota(principal.name);
  if (own && own->*limit) return own->*limit;
  const security::Quota* fallback = catalog_.access().quota("");
  return fallback && !config_.security.keys->admins.contains(principal.name) ? fallback->*limit
                                                                             : std::nullopt;
}

std::optional<Quotas::Allowance> Quotas::allowance_of(const Principal& principal,
                                                      Traffic traffic) const {
  using Kind = wire::ConfigEntity::Kind;
  const bool is_produce = traffic == Traffic::kProduce;
  const auto field = is_produce ? &security::Quota::produce_bytes_per_second
                                : &security::Quota::fetch_bytes_per_second;
  const auto of_user = limit_of(principal, field);
  if (!principal.client_id || !catalog_.configs().has_client_quotas())
    return of_user ? std::optional(Allowance{*of_user}) : std::nullopt;
  static const std::string kKafkasAnonymous = "ANONYMOUS";
  const std::string& name =
      principal.kind == Principal::Kind::kAnonymous ? kKafkasAnonymous : principal.name;
  const auto of_client = [&](Kind kind, const std::string& user) -> std::optional<Allowance> {
    for (const std::string& id : {*principal.client_id, std::string()}) {
      const auto rate = setting_of(catalog_.configs().of({kind, id, user}),
                                   is_produce ? kProducerByteRate : kConsumerByteRate);
      if (!rate) continue;
      wire::ConfigEntity client{kind, *principal.client_id,
                                kind == Kind::kUserClient ? principal.name : ""};
      if (clients_.size() >= kMaxClients && !clients_.contains(client)) client = {};
      return Allowance{static_cast<uint64_t>(*rate), std::move(client)};
    }
    return std::nullopt;
  };
  if (auto found = of_client(Kind::kUserClient, name)) return found;
  const security::Quota* own = catalog_.access().quota(principal.name);
  if (of_user && own && own->*field) return Allowance{*of_user};
  const bool is_admin = principal.kind == Principal::Kind::kUser &&
                        config_.security.keys->admins.contains(principal.name);
  if (auto found = of_client(Kind::kUserClient, ""); found && !is_admin) return found;
  return of_user ? std::optional(Allowance{*of_user}) : of_client(Kind::kClient, "");
}

std::optional<uint64_t> Quotas::bytes_per_second(const Principal& principal,
                                                 Traffic traffic) const {
  const auto allowance = allowance_of(principal, traffic);
  return allowance ? std::optional(allowance->bytes_per_second) : std::nullopt;
}

void Quotas::forget_idle_clients() {
  constexpr size_t kFewClients = 1000;
  if (clients_.size() < forget_clients_at_ && turn_.now < next_forgetting_) return;
  std::erase_if(clients_, [this](const auto& one) { return one.second.full_at <= turn_.now; });
  forget_clients_at_ = 2 * clients_.size() + kFewClients;
  next_forgetting_ = turn_.now.plus_ms(10'000);
}

Quotas::Usage& Quotas::usage_of(const Principal& principal) {
  constexpr size_t kFewUsers = 1000;
  if (usage_.size() >= forget_users_at_) {
    // The catalog cannot decide this: it lacks the users of an identity provider.
    const auto is_connected = [this](LinkId link) { return transport_.is_connected(link); };
    std::erase_if(usage_, [&](const auto& entry) {
      const Usage& usage = entry.second;
      return usage.full_at <= turn_.now && usage.slots.use_count() == 1 &&
             std::ranges::none_of(usage.links, is_connected);
    });
    forget_users_at_ = 2 * usage_.size() + kFewUsers;
  }
  return usage_[principal.name];
}

void Quotas::charge(const Principal& principal, Traffic traffic, size_t bytes) {
  const auto allowance = allowance_of(principal, traffic);
  if (!allowance) return;
  forget_idle_clients();
  ClientUsage* client = allowance->client ? &clients_[*allowance->client] : nullptr;
  Usage* user = client ? nullptr : &usage_of(principal);
  TokenBucket& bucket = (client ? client->buckets : user->buckets).at(static_cast<size_t>(traffic));
  const TokenBucket::Rate rate = rate_of(allowance->bytes_per_second);
  bucket.take(turn_.now, rate, static_cast<double>(bytes));
  const int64_t wait_ms = bucket.wait_ms(turn_.now, rate);
  Time& full_at = client ? client->full_at : user->full_at;
  full_at = std::max(full_at, turn_.now.plus_ms(wait_ms + 1000));
  if (wait_ms > 0) ++metrics_.counters[counter_name("requests_throttled_total")];
}

Time Quotas::paid_at(const Principal& principal, Traffic traffic) const {
  const auto allowance = allowance_of(principal, traffic);
  if (!allowance) return turn_.now;
  const auto paid_in = [&](const auto& usages, const auto& key) {
    const auto usage = usages.find(key);
    if (usage == usages.end()) return turn_.now;
    const TokenBucket& bucket = usage->second.buckets.at(static_cast<size_t>(traffic));
    return turn_.now.plus_ms(bucket.wait_ms(turn_.now, rate_of(allowance->bytes_per_second)));
  };
  return allowance->client ? paid_in(clients_, *allowance->client)
                           : paid_in(usage_, principal.name);
}

uint32_t Quotas::throttle_ms(const Principal& principal, Traffic traffic) const {
  // Clients pause for this long without looking at a changed quota. They then wait again.
  constexpr int64_t kLongestThrottleMs = 10'000;
  const int64_t wait_ms = (paid_at(principal, traffic).us - turn_.now.us) / 1000;
  return static_cast<uint32_t>(std::min(wait_ms, kLongestThrottleMs));
}

bool Quotas::admit(const Principal& principal, Traffic traffic, LinkId link) {
  constexpr int64_t kToleratedDebtMs = 1000;  // for requests that were in flight already
  constexpr int64_t kKeepTurnMs = 30'000;
  auto& turns = usage_of(principal).turns;
  const auto own = turns.find({link, traffic});
  const Time paid = paid_at(principal, traffic);
  if (paid <= turn_.now.plus_ms(kToleratedDebtMs) ||
      (own != turns.end() && own->second <= turn_.now)) {
    turns.erase({link, traffic});
    return true;
  }
  if (own != turns.end()) return false;
  const Time oldest = turn_.now.plus_ms(-kKeepTurnMs);
  std::erase_if(turns, [oldest](const auto& entry) { return entry.second < oldest; });
  turns[{link, traffic}] = paid;
  return false;
}

Result<void> Quotas::check_room(const Principal& principal, Usage& usage) {
  const auto limit = limit_of(principal, &security::Quota::connections);
  if (!limit) return {};
  std::erase_if(usage.links, [this](LinkId link) { return !transport_.is_connected(link); });
  if (static_cast<uint64_t>(usage.slots.use_count() - 1) + usage.links.size() < *limit) return {};
  ++metrics_.counters[counter_name("connections_over_quota_total")];
  return Error{Code::kBusy, "user " + principal.name + " has reached its quota of " +
                                std::to_string(*limit) + " connections to this broker"};
}

Result<Quotas::Slot> Quotas::open_connection(const Principal& principal) {
  Usage& usage = usage_of(principal);
  TRY(check_room(principal, usage));
  return usage.slots;
}

Result<void> Quotas::use_link(const Principal& principal, LinkId link) {
  if (!limit_of(principal, &security::Quota::connections)) return {};
  Usage& usage = usage_of(principal);
  if (usage.links.contains(link)) return {};
  TRY(check_room(principal, usage));
  usage.links.insert(link);
  return {};
}

}  // namespace strandlog::broker
