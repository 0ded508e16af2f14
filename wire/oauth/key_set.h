// KeySet: an identity provider's public keys (JWKS), and the check of its tokens (JWT).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "wire/oauth/claims.h"

namespace strandlog::wire {

/// Immutable, so any thread may use it.
class KeySet {
 public:
  /// Keeps the signing keys of type RSA, from 2048 bits, EC and OKP. kNotFound if there is none.
  static Result<KeySet> parse(std::string_view text);

  /// kNotFound if no key of the set has signed the token. kInvalidArgument for any other flaw.
  Result<TokenClaims> verify(const std::string& token, const TokenRule& rule, int64_t now_ms) const;

 private:
  struct Key {
    std::string id;
    std::string type;
    std::string algorithm;      ///< empty: any of its type
    std::shared_ptr<void> jwk;  ///< OpenSSL's key for OKP, and otherwise cjose's
  };

  std::vector<Key> keys_;
};

}  // namespace strandlog::wire
