#include "broker/link/source_access.h"

#include "broker/common/dynamic_config_table.h"
#include "broker/common/kafka_acls.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxQuotaClientId = 255;
constexpr size_t kMaxLinkedAcls = 10'000;

bool is_certificate_subject(const std::string& name) {
  constexpr std::array kAttributes = {
      "CN", "OU", "O", "C", "L", "ST", "DC", "UID", "E", "EMAILADDRESS", "STREET", "SERIALNUMBER"};
  const std::string first = name.substr(0, name.find('='));
  const bool is_oid =
      first.find('.') != first.npos && first.find_first_not_of("0123456789.") == first.npos;
  return first != name && (is_oid || std::ranges::count(kAttributes, first) > 0);
}

/// Kafka names a certificate's user by its subject. Here, the mapping rules name it.
class LocalUsers {
 public:
  LocalUsers(SyncRound& round, const std::set<std::string>& principals) {
    const auto& map = round.context.config.security.user_of_subject;
    std::set<std::string> renamed, unmapped;
    for (const std::string& principal : principals) {
      std::string& user = users_[principal] = principal;
      if (is_certificate_subject(principal)) {
        const auto mapped = map ? map(principal) : std::nullopt;
        const bool is_usable = mapped && *mapped != security::kPlaintextUser &&
                               security::check_external_name(*mapped).ok();
        if (is_usable) user = *mapped;
        if (!is_usable) unmapped.insert(principal);
        if (user != principal) renamed.insert(std::string(principal).append(" as ").append(user));
      }
      principals_[user].insert(principal);
    }
    add_link_names(round.findings.notes, "these principals are copied under their names here",
                   renamed, "; ");
    add_link_names(round.findings.gaps,
                   "no login can match these principals, so their grants and denials have no "
                   "effect: set ssl.principal.mapping.rules",
                   unmapped, "; ");
    for (const auto& [user, all] : principals_) {
      if (all.size() > 1)
        add_link_names(
            round.findings.gaps,
            "no grant or quota is copied for user " + user + ", to whom several principals map",
            all, "; ");
    }
  }

  const std::string& of(const std::string& principal) const { return users_.at(principal); }
  bool is_shared(const std::string& user) const { return principals_.at(user).size() > 1; }

 private:
  std::map<std::string, std::string> users_;
  std::map<std::string, std::set<std::string>> principals_;
};

void add_mapped_acls(SyncRound& round, std::vector<security::Acl> acls, SourceAccess& access) {
  std::set<std::string> principals;
  for (const security::Acl& acl : acls) principals.insert(acl.user);
  const LocalUsers users(round, principals);
  for (security::Acl& acl : acls) {
    acl.user = users.of(acl.user);
    if (!acl.is_deny && users.is_shared(acl.user)) access.scope.undecided.insert(acl);
    access.image.access.add(std::move(acl));
  }
}

/// Its limits that this cluster has too. `omitted` gets the names of the others.
SettingMap supported_rates(const kafka::DescribeClientQuotasResponse::Entry& entry,
                           std::set<std::string>& omitted) {
  constexpr double kLargestRate = 1e18;
  SettingMap rates;
  for (const auto& [key, value] : entry.values) {
    if ((key == kProducerByteRate || key == kConsumerByteRate) && value >= 1) {
      rates[key] = std::to_string(static_cast<uint64_t>(std::min(value, kLargestRate)));
    } else {
      omitted.insert(key);
    }
  }
  return rates;
}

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
  add_mapped_acls(round, std::move(acls), access);
  access.scope.has_acls = true;
  access.scope.may_add_acls = refusal.ok();
  return refusal;
}

Result<void> add_source_quotas(SyncRound& round, const kafka::DescribeClientQuotasResponse& listed,
                               SourceAccess& access) {
  using Kind = wire::ConfigEntity::Kind;
  TRY(check_source(listed.error));
  std::set<std::string> principals{""}, omitted, invalid;
  std::vector<std::pair<std::map<std::string, std::string>, SettingMap>> quotas;
  for (size_t i = 0; listed.entries && i < listed.entries->size(); ++i) {
    auto& [names, rates] = quotas.emplace_back();
    for (const auto& [type, name] : (*listed.entries)[i].entity) names[type] = name.value_or("");
    rates = supported_rates((*listed.entries)[i], omitted);
    if (names.contains("user")) principals.insert(names["user"]);
  }
  const LocalUsers users(round, principals);
  for (auto& [names, rates] : quotas) {
    const bool has_user = names.contains("user"), has_client = names.contains("client-id");
    const std::string& user = users.of(names["user"]);
    if (rates.empty() || users.is_shared(user)) continue;
    if (names["client-id"].size() > kMaxQuotaClientId ||
        (!user.empty() && !security::check_user_name(user).ok())) {
      invalid.insert(names["user"] + "/" + names["client-id"].substr(0, kMaxQuotaClientId));
    } else if (has_client) {
      access.image.configs.apply(
          {{has_user ? Kind::kUserClient : Kind::kClient, names["client-id"], user}, rates});
    } else if (has_user) {
      access.image.access.add(security::Quota{user, setting_of(rates, kProducerByteRate),
                                              setting_of(rates, kConsumerByteRate)});
    }
  }
  add_link_names(round.findings.notes, "not copied: the quotas of these kinds", omitted);
  add_link_names(round.findings.gaps,
                 "these quotas are not copied, because their names are invalid here", invalid);
  access.scope.has_quotas = true;
  return {};
}

}  // namespace strandlog::broker
