#include "wire/oauth/claims.h"

#include <algorithm>

#include "base/option_types.h"
#include "base/quantity_text.h"
#include "base/security/user.h"
#include "wire/detail/json_members.h"

namespace strandlog::wire {
namespace {
using nlohmann::json;

int64_t milliseconds_of(const json& seconds) {
  constexpr double kYear9999 = 253'402'300'799;
  return static_cast<int64_t>(std::clamp(seconds.get<double>(), 0.0, kYear9999) * 1000);
}

/// A name with dots leads into objects, whose own names may have dots too.
const json& find_claim(const json& claims, std::string_view name) {
  if (claims.contains(name)) return member_of(claims, name);
  for (size_t dot = name.find('.'); dot != std::string_view::npos; dot = name.find('.', dot + 1)) {
    const json& outer = member_of(claims, name.substr(0, dot));
    if (outer.is_object()) return find_claim(outer, name.substr(dot + 1));
  }
  return member_of(claims, name);
}

/// The claim is that value, or a list with it.
bool has_value(const json& claim, const std::string& value) {
  const auto equals = [&](const json& one) {
    return one.is_boolean() || one.is_number() ? one.dump() == value : one == value;
  };
  return claim.is_array() ? std::any_of(claim.begin(), claim.end(), equals) : equals(claim);
}

bool meets(const json& claims, const std::string& requirement) {
  const size_t equals = requirement.find('=');
  const std::string name(trimmed(requirement.substr(0, equals)));
  const json& claim = find_claim(claims, name);
  if (equals == std::string::npos)
    return claim.is_string() ? !claim.get_ref<const std::string&>().empty()
                             : !claim.empty() && claim != false;
  const std::string value(trimmed(requirement.substr(equals + 1)));
  if ((name == "scope" || name == "scp") && claim.is_string())  // these are lists of words
    return (" " + claim.get<std::string>() + " ").find(" " + value + " ") != std::string::npos;
  return has_value(claim, value);
}

const json& audience_of(const json& claims, const TokenRule& rule) {
  if (!rule.audience_claim.empty()) return find_claim(claims, rule.audience_claim);
  const bool names_client = !claims.contains("aud") && text_in(claims, "token_use") == "access";
  return member_of(claims, names_client ? "client_id" : "aud");
}

Result<void> check_purpose(const json& claims) {
  // Cognito and Keycloak state the purpose in a claim.
  for (const char* name : {"token_use", "typ"}) TRY(check_token_type(text_in(claims, name)));
  if (member_of(claims, "events").contains("http://schemas.openid.net/event/backchannel-logout"))
    return check_token_type("logout");
  return {};
}

}  // namespace

Result<void> check_token_type(std::string_view type) {
  std::string name = lowercase(type);
  name.erase(0, name.rfind('/') + 1);  // "application/" is optional
  for (const char* other : {"id", "refresh", "offline", "logout"}) {
    if (name == other) return bad_token("is not an access token: its type is " + name);
  }
  if (name.ends_with("+jwt") && name != "at+jwt")
    return bad_token("is not an access token: its type is neither JWT nor at+jwt");
  return {};
}

Result<TokenClaims> check_claims(std::string_view payload, const TokenRule& rule, int64_t now_ms) {
  const json claims = json::parse(payload, nullptr, false);
  if (text_in(claims, "iss") != rule.issuer)
    return bad_token("is from another issuer than " + rule.issuer);
  TRY(check_purpose(claims));
  const json& audience = audience_of(claims, rule);
  if (std::ranges::none_of(rule.audiences,
                           [&](const auto& ours) { return has_value(audience, ours); }))
    return bad_token("is for another audience");
  if (!member_of(claims, "exp").is_number()) return bad_token("has no expiry");
  const int64_t expiry = milliseconds_of(member_of(claims, "exp"));
  if (expiry + rule.leeway_ms <= now_ms) return bad_token("expired on " + utc_text(expiry / 1000));
  const json& begin = member_of(claims, "nbf");
  if (!begin.is_null() && (!begin.is_number() || milliseconds_of(begin) > now_ms + rule.leeway_ms))
    return bad_token("is not valid yet");
  for (const std::string& requirement : rule.required_claims) {
    if (!meets(claims, requirement)) return bad_token("lacks the required claim " + requirement);
  }
  const json& subject = find_claim(claims, rule.user_claim);
  const std::string user = subject.is_string() ? subject.get<std::string>() : "";
  if (const auto valid = security::check_external_name(user); !valid.ok())
    return bad_token("has no user in its claim " + rule.user_claim + ": " + valid.error().text);
  if (user == security::kPlaintextUser) return bad_token("names a reserved user");
  return TokenClaims{user, expiry > now_ms ? expiry : expiry + rule.leeway_ms};
}

}  // namespace strandlog::wire
