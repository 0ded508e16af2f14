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
  /// Kafka's Java client allows 10 s for a connection's setup.
  static constexpr int64_t kFailureDelayMs = 7000;
  /// While more addresses and names have recent failures, new ones wait.
  static constexpr size_t kMaxTracked = 65'536;

  /// False if the password must not be checked now.
  bool try_attempt(Time now, const std::string& host, const std::string& user);
  /// For an attempt that try_attempt() has refused. If this allows it, a failure must be reported
  /// only after kFailureDelayMs. Clients that retry an old password then slow down, and leave the
  /// address's allowance to those that have the new one.
  bool try_slow_attempt(Time now, const std::string& host);
  void succeeded(Time now, const std::string& host, const std::string& user);

 private:
  void forget_old(Time now);

  std::map<std::string, TokenBucket> hosts_;
  std::map<std::pair<std::string, std::string>, TokenBucket> users_;
  Time next_cleanup_;
};

}  // namespace strandlog::broker
