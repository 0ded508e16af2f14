#include "wire/oauth/key_set.h"

#include <cjose/cjose.h>
#include <openssl/err.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/quantity_text.h"
#include "base/security/user.h"

namespace strandlog::wire {
namespace {

using nlohmann::json;

constexpr size_t kMaxSigningKeys = 100;
constexpr size_t kMaxKeysPerToken = 4;  // a stranger's token must not cost many signature checks
constexpr size_t kMinRsaBits = 2048;
constexpr int64_t kNotBeforeSkewMs = 30'000;

Error bad_token(const std::string& why) { return {Code::kInvalidArgument, "the token " + why}; }

/// Null if it is missing.
const json& member_of(const json& object, std::string_view name) {
  static const json kNull;
  const auto found = object.find(name);
  return found == object.end() ? kNull : *found;
}

/// Empty if it is missing or no string.
std::string text_in(const json& object, const std::string& name) {
  const json& value = member_of(object, name);
  return value.is_string() ? value.get<std::string>() : "";
}

int64_t milliseconds_of(const json& seconds) {
  constexpr double kYear9999 = 253'402'300'799;
  return static_cast<int64_t>(std::clamp(seconds.get<double>(), 0.0, kYear9999) * 1000);
}

/// Empty for "none" and for HMAC, with which a public key would serve as the secret.
std::string key_type_for(const std::string& algorithm) {
  for (const char* bits : {"256", "384", "512"}) {
    if (algorithm.size() != 5 || !algorithm.ends_with(bits)) continue;
    if (algorithm.starts_with("RS") || algorithm.starts_with("PS")) return "RSA";
    if (algorithm.starts_with("ES")) return "EC";
  }
  return {};
}

/// Without padding. cjose's decoder aborts the process on a misplaced "=", so it gets nothing else.
bool is_base64url(std::string_view text) {
  constexpr std::string_view kAlphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  return text.size() % 4 != 1 && text.find_first_not_of(kAlphabet) == std::string_view::npos;
}

bool has_jwt_form(std::string_view token) {
  const size_t first = token.find('.'), last = token.rfind('.');
  return first != last && first > 0 && last > first + 1 && is_base64url(token.substr(0, first)) &&
         is_base64url(token.substr(first + 1, last - first - 1)) &&
         is_base64url(token.substr(last + 1));
}

/// Null if it is unusable. cjose gets only the public members.
std::shared_ptr<cjose_jwk_t> import_public_key(const json& key) {
  const bool is_rsa = text_in(key, "kty") == "RSA";
  if (!is_rsa && text_in(key, "kty") != "EC") return nullptr;
  json members = {{"kty", text_in(key, "kty")}};
  if (!is_rsa) members["crv"] = text_in(key, "crv");
  for (const char* name : {is_rsa ? "n" : "x", is_rsa ? "e" : "y"}) {
    std::string number = text_in(key, name);
    while (number.ends_with('=')) number.pop_back();
    if (number.empty() || !is_base64url(number)) return nullptr;
    members[name] = number;
  }
  const std::string text = members.dump();
  cjose_jwk_t* imported = cjose_jwk_import(text.data(), text.size(), nullptr);
  ERR_clear_error();
  if (!imported) return nullptr;
  std::shared_ptr<cjose_jwk_t> jwk(imported, cjose_jwk_release);
  return is_rsa && cjose_jwk_get_keysize(imported, nullptr) < kMinRsaBits ? nullptr : jwk;
}

json header_of(const std::string& token) {
  uint8_t* bytes = nullptr;
  size_t size = 0;
  if (!has_jwt_form(token) ||
      !cjose_base64url_decode(token.data(), token.find('.'), &bytes, &size, nullptr))
    return {};
  json header = json::parse(text_of({bytes, size}), nullptr, false);
  cjose_get_dealloc()(bytes);
  return header;
}

/// Nothing if this key has not signed it.
std::optional<std::string> verified_payload(const std::string& token, const cjose_jwk_t* key) {
  const std::unique_ptr<cjose_jws_t, decltype(&cjose_jws_release)> jws(
      cjose_jws_import(token.data(), token.size(), nullptr), cjose_jws_release);
  uint8_t* payload = nullptr;
  size_t size = 0;
  const bool is_signed = jws && cjose_jws_verify(jws.get(), key, nullptr) &&
                         cjose_jws_get_plaintext(jws.get(), &payload, &size, nullptr);
  ERR_clear_error();
  return is_signed ? std::optional(std::string(text_of({payload, size}))) : std::nullopt;
}

}  // namespace

Result<KeySet> KeySet::parse(std::string_view text) {
  const json document = json::parse(text, nullptr, false);
  const json& keys = member_of(document, "keys");
  if (!keys.is_array() || keys.size() > kMaxSigningKeys)
    return Error{Code::kInvalidArgument,
                 "expected a JSON object with a list of up to 100 \"keys\""};
  KeySet set;
  for (const json& key : keys) {
    if (key.contains("use") && text_in(key, "use") != "sig") continue;
    if (auto jwk = import_public_key(key))
      set.keys_.push_back(
          {text_in(key, "kid"), text_in(key, "kty"), text_in(key, "alg"), std::move(jwk)});
  }
  if (set.keys_.empty())
    return Error{Code::kNotFound,
                 "it has no signing key of type EC, or RSA with at least 2048 bits"};
  return set;
}

Result<TokenClaims> KeySet::verify(const std::string& token, const TokenRule& rule,
                                   int64_t now_ms) const {
  const json header = header_of(token);
  if (!header.is_object()) return bad_token("is not a JWT");
  const std::string algorithm = text_in(header, "alg"), id = text_in(header, "kid");
  const std::string type = key_type_for(algorithm);
  if (type.empty() || token.ends_with('.')) return bad_token("is not signed with RSA or ECDSA");
  if (header.contains("crit")) return bad_token("needs an extension that the broker lacks");
  size_t tried = 0;
  for (const Key& key : keys_) {
    const bool fits = key.type == type && (id.empty() || key.id == id) &&
                      (key.algorithm.empty() || key.algorithm == algorithm);
    if (!fits || ++tried > kMaxKeysPerToken) continue;
    if (const auto payload =
            verified_payload(token, static_cast<const cjose_jwk_t*>(key.jwk.get())))
      return check_claims(*payload, rule, now_ms);
  }
  return Error{Code::kNotFound, "the token is not signed with one of the issuer's keys"};
}

Result<TokenClaims> check_claims(std::string_view payload, const TokenRule& rule, int64_t now_ms) {
  const json claims = json::parse(payload, nullptr, false);
  if (text_in(claims, "iss") != rule.issuer) return bad_token("is from another issuer");
  const json& audience = member_of(claims, "aud");
  const auto is_ours = [&](const json& one) {
    return one.is_string() && std::ranges::count(rule.audiences, one.get<std::string>()) > 0;
  };
  if (!(audience.is_array() ? std::any_of(audience.begin(), audience.end(), is_ours)
                            : is_ours(audience)))
    return bad_token("is for another audience");
  if (!member_of(claims, "exp").is_number()) return bad_token("has no expiry");
  TokenClaims checked{text_in(claims, rule.user_claim), milliseconds_of(member_of(claims, "exp"))};
  if (checked.expires_ms <= now_ms)
    return bad_token("expired on " + utc_text(checked.expires_ms / 1000));
  const json& begin = member_of(claims, "nbf");
  if (!begin.is_null() &&
      (!begin.is_number() || milliseconds_of(begin) > now_ms + kNotBeforeSkewMs))
    return bad_token("is not valid yet");
  if (const auto valid = security::check_external_name(checked.user); !valid.ok())
    return bad_token("has no user in its claim " + rule.user_claim + ": " + valid.error().text);
  if (checked.user == security::kPlaintextUser) return bad_token("names a reserved user");
  return checked;
}

}  // namespace strandlog::wire
