// KeySet: an identity provider's public keys (JWKS), and the check of its tokens (JWT).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace strandlog::wire {

struct TokenRule {
  std::string issuer;
  std::vector<std::string> audiences;  ///< a token must name one of them
  std::string user_claim = "sub";
};

struct TokenClaims {
  std::string user;
  int64_t expires_ms = 0;
};

/// Immutable, so any thread may use it.
class KeySet {
 public:
  /// Keeps the signing keys of type RSA, from 2048 bits, and EC. kNotFound if there is none.
  static Result<KeySet> parse(std::string_view text);

  /// kNotFound if no key of the set has signed the token. kInvalidArgument for any other flaw.
  Result<TokenClaims> verify(const std::string& token, const TokenRule& rule, int64_t now_ms) const;

 private:
  struct Key {
    std::string id;
    std::string type;
    std::string algorithm;  ///< empty: any of its type
    std::shared_ptr<void> jwk;
  };

  std::vector<Key> keys_;
};

/// Checks the JSON payload of a token whose signature is valid.
Result<TokenClaims> check_claims(std::string_view payload, const TokenRule& rule, int64_t now_ms);

}  // namespace strandlog::wire
