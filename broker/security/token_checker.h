// TokenChecker: the seam that keeps an identity provider's keys out of the core.
#pragma once

#include <cstdint>
#include <string>

#include "base/env.h"
#include "base/result.h"

namespace strandlog::broker {

struct BearerToken {
  std::string user;
  int64_t lifetime_ms = 0;  ///< what is left of it; at least 1
};

/// Any thread may use it. No call blocks.
class TokenChecker {
 public:
  virtual ~TokenChecker() = default;
  /// kInvalidArgument says why the token is refused, and never repeats it. kBusy if its key is
  /// unknown and the keys have not been read since the token `arrived`: ask again soon.
  virtual Result<BearerToken> check(const std::string& token, Time arrived) = 0;
};

}  // namespace strandlog::broker
