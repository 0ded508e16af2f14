#include "wire/oauth/key_set.h"

#include <cjose/cjose.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/printable.h"
#include "wire/detail/json_members.h"

namespace strandlog::wire {
namespace {

using nlohmann::json;

constexpr size_t kMaxSigningKeys = 100;
constexpr size_t kMaxKeysPerToken = 4;  // a stranger's token must not cost many signature checks
constexpr size_t kMinRsaBits = 2048;

/// Empty for "none" and for HMAC, with which a public key would serve as the secret.
std::string key_type_for(const std::string& algorithm) {
  if (algorithm == "EdDSA" || algorithm == "Ed25519" || algorithm == "Ed448") return "OKP";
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
std::shared_ptr<void> import_public_key(const json& key) {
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

/// Empty if it is not base64url.
std::string from_base64url(std::string text) {
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  auto bytes = from_base64(text);
  return bytes.ok() ? std::move(*bytes) : "";
}

/// Null if it is unusable. cjose has no EdDSA, so OpenSSL checks these signatures directly.
std::shared_ptr<void> import_edwards_key(const json& key) {
  const std::string curve = text_in(key, "crv"), point = from_base64url(text_in(key, "x"));
  if (curve != "Ed25519" && curve != "Ed448") return nullptr;
  EVP_PKEY* imported =
      EVP_PKEY_new_raw_public_key(curve == "Ed448" ? EVP_PKEY_ED448 : EVP_PKEY_ED25519, nullptr,
                                  view_of(point).data(), point.size());
  ERR_clear_error();
  return std::shared_ptr<EVP_PKEY>(imported, EVP_PKEY_free);
}

bool is_for_signatures(const json& key) {
  const json& operations = member_of(key, "key_ops");
  return (!key.contains("use") || text_in(key, "use") == "sig") &&
         (operations.empty() || std::count(operations.begin(), operations.end(), "verify") > 0);
}

json header_of(const std::string& token) {
  if (!has_jwt_form(token)) return {};
  return json::parse(from_base64url(token.substr(0, token.find('.'))), nullptr, false);
}

/// Nothing if this key has not signed it.
std::optional<std::string> verified_payload(const std::string& token, EVP_PKEY* key) {
  const size_t first = token.find('.'), last = token.rfind('.');
  const std::string signature = from_base64url(token.substr(last + 1));
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                        EVP_MD_CTX_free);
  const bool is_signed = context &&
                         EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, key) == 1 &&
                         EVP_DigestVerify(context.get(), view_of(signature).data(),
                                          signature.size(), view_of(token).data(), last) == 1;
  ERR_clear_error();
  if (!is_signed) return std::nullopt;
  return from_base64url(token.substr(first + 1, last - first - 1));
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
    if (!is_for_signatures(key)) continue;
    if (auto jwk = text_in(key, "kty") == "OKP" ? import_edwards_key(key) : import_public_key(key))
      set.keys_.push_back(
          {text_in(key, "kid"), text_in(key, "kty"), text_in(key, "alg"), std::move(jwk)});
  }
  if (set.keys_.empty())
    return Error{Code::kNotFound,
                 "it has no signing key of type EC or OKP, or RSA with at least 2048 bits"};
  return set;
}

Result<TokenClaims> KeySet::verify(const std::string& token, const TokenRule& rule,
                                   int64_t now_ms) const {
  const json header = header_of(token);
  if (!header.is_object()) return bad_token("is not a JWT");
  const std::string algorithm = text_in(header, "alg"), id = text_in(header, "kid");
  const std::string type = key_type_for(algorithm);
  if (type.empty() || token.ends_with('.'))
    return bad_token("is not signed with RSA, ECDSA or EdDSA");
  if (header.contains("crit")) return bad_token("needs an extension that the broker lacks");
  TRY(check_token_type(text_in(header, "typ")));
  size_t tried = 0;
  for (const Key& key : keys_) {
    const bool fits = key.type == type && (id.empty() || key.id == id) &&
                      (key.algorithm.empty() || key.algorithm == algorithm);
    if (!fits || ++tried > kMaxKeysPerToken) continue;
    const auto payload =
        type == "OKP" ? verified_payload(token, static_cast<EVP_PKEY*>(key.jwk.get()))
                      : verified_payload(token, static_cast<const cjose_jwk_t*>(key.jwk.get()));
    if (payload) return check_claims(*payload, rule, now_ms);
  }
  return Error{Code::kNotFound, "the token is not signed with one of the issuer's keys"};
}

}  // namespace strandlog::wire
