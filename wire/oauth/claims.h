// What a token must say to log in, apart from its signature.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace strandlog::wire {

struct TokenRule {
  std::string issuer;
  std::vector<std::string> audiences;  ///< a token must name one of them
  std::string user_claim = "sub";
  /// Empty: aud, or client_id in a token that has token_use=access and no aud, as Cognito's do.
  std::string audience_claim = {};
  std::vector<std::string> required_claims = {};  ///< NAME or NAME=VALUE
  int64_t leeway_ms = 0;                          ///< for exp and nbf
};

struct TokenClaims {
  std::string user;
  int64_t expires_ms = 0;  ///< includes the leeway only if the token has needed it
};

inline Error bad_token(const std::string& why) {
  return {Code::kInvalidArgument, "the token " + why};
}

/// Refuses a type that declares another purpose than access (RFC 8725, 3.11).
Result<void> check_token_type(std::string_view type);

/// Checks the JSON payload of a token whose signature is valid.
Result<TokenClaims> check_claims(std::string_view payload, const TokenRule& rule, int64_t now_ms);

}  // namespace strandlog::wire
