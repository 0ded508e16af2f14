// The daemon's settings for keys, certificates and logins.
#include "broker/daemon/kafka_listeners.h"
#include "broker/daemon/runtime_settings.h"
#include "broker/daemon/settings.h"
#include "wire/host_address.h"

namespace strandlog::broker {
namespace {

std::string text_or(const OptionValues& values, const char* name, const std::string& fallback) {
  return values.has(name) ? values.text(name) : fallback;
}

Result<wire::PrincipalMapping> read_principal_mapping(const OptionValues& values) {
  using enum wire::PrincipalMapping::Source;
  const auto rules =
      wire::PrincipalRules::parse(text_or(values, "ssl.principal.mapping.rules", ""));
  if (!rules.ok()) return located(values, "ssl.principal.mapping.rules", rules.error().text);
  const std::map<std::string, wire::PrincipalMapping::Source> sources = {
      {"subject", kSubject}, {"dns", kDns}, {"email", kEmail}, {"uri", kUri}};
  return wire::PrincipalMapping{sources.at(values.text("ssl.principal.source")), *rules};
}

/// Whoever can change the keys on their way can log in as anybody.
bool is_safe_for_keys(const std::string& url) {
  const auto has_host = [&](const std::string& host) {
    return url.starts_with("http://" + host + ":") || url.starts_with("http://" + host + "/");
  };
  return url.starts_with("https://") ||
         (url.find('@') == std::string::npos &&
          (has_host("127.0.0.1") || has_host("localhost") || has_host("[::1]")));
}

Result<OAuthSettings> read_oauth_settings(const OptionValues& values) {
  constexpr const char* kUrl = "sasl.oauthbearer.jwks.endpoint.url";
  OAuthSettings oauth;
  oauth.location = text_or(values, kUrl, "");
  oauth.authorities = text_or(values, "sasl.oauthbearer.jwks.ca.location", "");
  oauth.refresh_ms = values.duration("sasl.oauthbearer.jwks.endpoint.refresh.ms").count();
  oauth.rule = {text_or(values, "sasl.oauthbearer.expected.issuer", ""),
                values.list("sasl.oauthbearer.expected.audience"),
                values.text("sasl.oauthbearer.sub.claim.name"),
                text_or(values, "sasl.oauthbearer.audience.claim.name", ""),
                values.list("sasl.oauthbearer.required.claims"),
                values.duration("sasl.oauthbearer.clock.skew.seconds").count()};
  oauth.token_file = text_or(values, "sasl.oauthbearer.jwks.token.location", "");
  for (const std::string_view scheme : {"file://", "file:"}) {
    if (oauth.location.starts_with(scheme)) oauth.location.erase(0, scheme.size());
  }
  if (oauth.location.empty() != oauth.rule.issuer.empty() ||
      oauth.location.empty() != oauth.rule.audiences.empty())
    return located(values, kUrl,
                   "set it together with sasl.oauthbearer.expected.issuer and "
                   "sasl.oauthbearer.expected.audience");
  oauth.is_url = oauth.location.find("://") != std::string::npos;
  const bool is_allowed =
      oauth.location.starts_with("http://") && values.flag("security.allow.plaintext");
  if (oauth.is_url && !is_safe_for_keys(oauth.location) && !is_allowed)
    return located(
        values, kUrl,
        "use https:// or a file; beyond loopback, http:// needs security.allow.plaintext=true");
  return oauth;
}

/// A listener with a file of its own gets a set of its own, with the broker's other files.
Result<void> read_listener_files(const OptionValues& values, Settings& settings) {
  using wire::TlsFiles;
  std::vector<TlsFiles>& sets = settings.security_paths.tls;
  std::vector<KafkaEndpoint>& listeners = settings.broker.kafka.listeners;
  for (const auto& [setting, file] :
       {std::pair("listener.ssl.certificate.location", &TlsFiles::certificate),
        std::pair("listener.ssl.key.location", &TlsFiles::key),
        std::pair("listener.ssl.key.password.location", &TlsFiles::key_password),
        std::pair("listener.ssl.ca.location", &TlsFiles::authorities)}) {
    ASSIGN(const auto paths, values_by_listener(values, setting, listeners));
    for (KafkaEndpoint& listener : listeners) {
      if (!paths.contains(listener.name)) continue;
      if (!listener.offers_tls())
        return located(values, setting, "the listener " + listener.name + " does not use TLS");
      if (listener.tls_files == 0) {
        listener.tls_files = sets.size();
        sets.push_back(sets.front());
      }
      sets[listener.tls_files].*file = paths.at(listener.name);
    }
  }
  for (const KafkaEndpoint& listener : listeners) {
    if (listener.offers_tls() && !settings.is_kafka_optional)
      sets[listener.tls_files].hosts.push_back(wire::parse_host_port(listener.advertise)->host);
  }
  return {};
}

}  // namespace

Result<void> read_security_settings(const OptionValues& values, Settings& settings) {
  settings.has_open_metrics = values.flag("http.metrics.open");
  settings.broker.security.allows_downgrade = values.flag("security.allow.downgrade");
  settings.is_private = !values.flag("security.allow.plaintext");
  if (!values.has("security.dir")) {
    // A broker must not run in plaintext while its operator believes otherwise.
    for (const Option& option : daemon_options()) {
      const std::string& name = option.name;
      const bool needs_security = name == "security.mode" || name.starts_with("sasl.") ||
                                  name.find("ssl.") != std::string::npos;
      if (needs_security && values.has(name) && values.origin(name) != Origin::kDefault)
        return located(values, name, "set security.dir too");
    }
    return {};
  }
  const std::string& directory = values.text("security.dir");
  if (directory.empty()) return located(values, "security.dir", "the path is empty");
  SecurityPaths& paths = settings.security_paths;
  paths.keys = directory + "/broker.key";
  paths.tls.push_back({text_or(values, "ssl.certificate.location", directory + "/tls.pem"),
                       text_or(values, "ssl.key.location", directory + "/tls.key"),
                       text_or(values, "ssl.ca.location", directory + "/ca.pem"),
                       text_or(values, "ssl.key.password.location", "")});
  ASSIGN(settings.oauth, read_oauth_settings(values));
  TRY(read_listener_files(values, settings));
  ASSIGN(paths.principals, read_principal_mapping(values));
  if (paths.principals.source == wire::PrincipalMapping::Source::kSubject) {
    settings.broker.security.user_of_subject =
        [rules = paths.principals.rules](const std::string& subject) {
          return rules.user_of_subject(subject);
        };
  }
  const std::string& mode = values.text("security.mode");
  settings.broker.security.mode = mode == "prepare"  ? SecurityMode::kPrepare
                                  : mode == "switch" ? SecurityMode::kSwitch
                                                     : SecurityMode::kRequired;
  settings.is_private &= settings.broker.security.admits_anonymous();
  for (const std::string& user : super_users_in(values)) {
    if (const auto valid = security::check_external_name(user); !valid.ok())
      return located(values, "super.users", valid.error().text);
    // "CN=ops,OU=eng" must not give all rights to two other names.
    if (values.list("super.users").size() > 1 && !security::check_user_name(user).ok())
      return located(values, "super.users",
                     "separate such names with semicolons; a name with a comma can only have ACLs");
  }
  return {};
}

}  // namespace strandlog::broker
