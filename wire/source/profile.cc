#include "wire/source/profile.h"

#include <algorithm>
#include <charconv>
#include <map>

#include "base/option_types.h"
#include "base/text_file.h"

namespace strandlog::wire {
namespace {

Error bad_profile(std::string why) { return {Code::kInvalidArgument, std::move(why)}; }

std::string_view take_profile_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(text.size(), line.size() + 1));
  return trimmed(line);
}

/// Takes the \uXXXX sequences at the start of the text, and returns them as UTF-8.
Result<std::string> take_unicode_escapes(std::string_view& text) {
  constexpr size_t kEscapeBytes = 6;
  std::string units = "\xfe\xff", decoded;
  for (; text.starts_with("\\u"); text.remove_prefix(kEscapeBytes)) {
    uint16_t unit = 0;
    if (text.size() < kEscapeBytes ||
        std::from_chars(&text[2], text.data() + kEscapeBytes, unit, 16).ptr !=
            text.data() + kEscapeBytes)
      return bad_profile("\\u needs four hexadecimal digits");
    units += {static_cast<char>(unit >> 8), static_cast<char>(unit)};
  }
  if (!TextDecoder().decode(units, true, decoded).ok())
    return bad_profile("\\u has half of a surrogate pair");
  return decoded;
}

Result<std::string> without_escapes(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    if (text.starts_with("\\u")) {
      ASSIGN(const std::string decoded, take_unicode_escapes(text));
      plain += decoded;
      continue;
    }
    const bool is_escape = text.front() == '\\' && text.size() > 1;
    const char byte = text[is_escape ? 1 : 0];
    const size_t control = is_escape ? std::string_view("tnrf").find(byte) : std::string_view::npos;
    plain += control == std::string_view::npos ? byte : "\t\n\r\f"[control];
    text.remove_prefix(is_escape ? 2 : 1);
  }
  return plain;
}

class ProfileSettings {
 public:
  // librdkafka's files have no escapes, and its passwords may contain a backslash.
  Result<void> read(std::string_view text) {
    const bool has_native_key = text.find("ssl.key.location") != std::string_view::npos;
    while (!text.empty()) {
      std::string_view line = take_profile_line(text);
      if (line.empty() || line.front() == '#' || line.front() == '!') continue;
      const std::string name(line.substr(0, line.find_first_of("=: \t")));
      line = trimmed(line.substr(name.size()));
      std::string& value = values_[name] =
          trimmed(line.substr(line.starts_with('=') || line.starts_with(':') ? 1 : 0));
      if (name == "sasl.username" || name == "sasl.password" ||
          (name == "ssl.key.password" && has_native_key))
        continue;
      while ((value.size() - 1 - value.find_last_not_of('\\')) % 2 == 1) {
        value.pop_back();
        value += take_profile_line(text);
      }
      ASSIGN(value, without_escapes(value));
    }
    return {};
  }

  bool has(const char* name) const { return values_.contains(name); }
  bool has_any(const char* prefix) const {
    const auto first = values_.lower_bound(prefix);
    return first != values_.end() && first->first.starts_with(prefix);
  }
  /// Empty if neither name is set.
  std::string get(const char* name, const char* synonym = nullptr) const {
    if (!has(name) && synonym != nullptr) name = synonym;
    return has(name) ? values_.at(name) : "";
  }

 private:
  std::map<std::string, std::string> values_;
};

/// The options of a line such as: Module required username="a" password="b";
Result<std::map<std::string, std::string>> jaas_options(std::string_view text) {
  std::map<std::string, std::string> options;
  for (size_t equals = text.find('='); equals != std::string_view::npos; equals = text.find('=')) {
    const std::string_view before = trimmed(text.substr(0, equals));
    text = trimmed(text.substr(equals + 1));
    const size_t quotes = text.starts_with('"') || text.starts_with('\'') ? 1 : 0;
    const std::string_view stops = quotes > 0 ? text.substr(0, 1) : " \t;";
    std::string value;
    size_t at = quotes;
    for (; at < text.size() && stops.find(text[at]) == std::string_view::npos; ++at) {
      if (text[at] == '\\' && at + 1 < text.size()) ++at;
      value += text[at];
    }
    if (at + quotes > text.size())
      return bad_profile("sasl.jaas.config has a quote that does not end");
    options[std::string(before.substr(before.find_last_of(" \t\n") + 1))] = value;
    text.remove_prefix(at + quotes);
  }
  return options;
}

Result<SourceProfile::Login> read_login(const ProfileSettings& settings) {
  SourceProfile::Login login{{}, settings.get("sasl.username"), settings.get("sasl.password")};
  for (const char* known : {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}) {
    if (lowercase(known) == lowercase(settings.get("sasl.mechanism", "sasl.mechanisms")))
      login.mechanism = known;
  }
  if (login.mechanism.empty())
    return bad_profile("sasl.mechanism must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512");
  if (login.user.empty()) {
    ASSIGN(auto options, jaas_options(settings.get("sasl.jaas.config")));
    login.user = options["username"];
    login.password = options["password"];
  }
  if (login.user.empty() || login.password.empty())
    return bad_profile("set sasl.username and sasl.password, or sasl.jaas.config with both");
  return login;
}

Result<SourceProfile::Tls> read_tls(const ProfileSettings& settings, const std::string& directory) {
  const auto path = [&](const char* name, const char* synonym) {
    const std::string given = settings.get(name, synonym);
    return given.empty() || given.starts_with('/') ? given : directory + "/" + given;
  };
  const std::string password = settings.get("ssl.keystore.password", "ssl.key.password");
  SourceProfile::Tls tls{
      {path("ssl.ca.location", "ssl.truststore.location"),
       settings.get("ssl.ca.pem", "ssl.truststore.certificates"),
       settings.get("ssl.truststore.password")},
      {path("ssl.certificate.location", "ssl.keystore.location"),
       settings.get("ssl.certificate.pem", "ssl.keystore.certificate.chain"), password},
      {path("ssl.key.location", "ssl.keystore.location"),
       settings.get("ssl.key.pem", "ssl.keystore.key"), password}};
  if (settings.get("ssl.ca.location") == "probe") tls.authorities = {};
  constexpr const char* kHostCheck = "ssl.endpoint.identification.algorithm";
  tls.checks_host = !settings.has(kHostCheck) || !(settings.get(kHostCheck).empty() ||
                                                   lowercase(settings.get(kHostCheck)) == "none");
  if (lowercase(settings.get("enable.ssl.certificate.verification")) == "false" ||
      (!tls.checks_host && tls.authorities.empty()))
    return bad_profile(
        "a link always verifies the source's certificate: name its authority in ssl.ca.location, "
        "and leave verification on");
  if (tls.certificate.empty() != tls.key.empty())
    return bad_profile("a client certificate needs both the certificate and its key");
  return tls;
}

Result<std::vector<HostPort>> read_servers(const ProfileSettings& settings) {
  std::vector<HostPort> servers;
  for (std::string address :
       split_list(settings.get("bootstrap.servers", "metadata.broker.list"))) {
    if (const size_t scheme = address.find("://"); scheme != std::string::npos)
      address.erase(0, scheme + 3);
    if (address.find(':') == std::string::npos || address.ends_with(']')) address += ":9092";
    const auto server = parse_host_port(address);
    if (!server.ok()) return bad_profile("bootstrap.servers must be a list of HOST:PORT");
    servers.push_back(*server);
  }
  if (servers.empty()) return bad_profile("bootstrap.servers is not set");
  return servers;
}

}  // namespace

Result<SourceProfile> SourceProfile::parse(std::string_view text, const std::string& directory) {
  ProfileSettings settings;
  TRY(settings.read(text));
  SourceProfile profile;
  ASSIGN(profile.servers, read_servers(settings));
  const std::string protocol = lowercase(settings.get("security.protocol"));
  // A misspelled name must not turn security off.
  if (protocol.empty() && !settings.has_any("ssl.") && !settings.has_any("sasl.")) return profile;
  if (protocol != "plaintext" && protocol != "ssl" && protocol != "sasl_plaintext" &&
      protocol != "sasl_ssl")
    return bad_profile("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
  if (protocol.ends_with("ssl")) {
    ASSIGN(profile.tls, read_tls(settings, directory));
  }
  if (protocol.starts_with("sasl")) {
    ASSIGN(profile.login, read_login(settings));
  }
  return profile;
}

}  // namespace strandlog::wire
