// LoginLimiter: limits how fast passwords can be guessed.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "broker/common/token_bucket.h"

namespace strandlog::broker {

/// An attempt counts as a failure until it has succeeded, so parallel attempts gain nothing. The
/// limits are by address, so nobody can lock a user out from elsewhere. Not thread-safe.
class LoginLimiter {
 public:
  static constexpr TokenBucket::Rate kPerUserAndHost{1, 10};
  static constexpr TokenBucket::Rate kPerHost{10, 100};
  /// While more addresses and names have recent failures, new ones wait.
  static constexpr size_t kMaxTracked = 65'536;

  /// False if the password must not be checked now.
  bool try_attempt(Time now, const std::string& host, const std::string& user);
  void succeeded(Time now, const std::string& host, const std::string& user);

 private:
  void forget_old(Time now);

  std::map<std::string, TokenBucket> hosts_;
  std::map<std::pair<std::string, std::string>, TokenBucket> users_;
  Time next_cleanup_;
};

}  // namespace strandlog::broker
