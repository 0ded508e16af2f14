#include "broker/security/login_limiter.h"

namespace strandlog::broker {
namespace {
constexpr size_t kTrackedNameBytes = 128;
constexpr int64_t kLimiterCleanupMs = 5000;
}  // namespace

bool LoginLimiter::try_attempt(Time now, const std::string& host, const std::string& user) {
  if (now >= next_cleanup_) forget_old(now);
  const std::pair key(host, user.substr(0, kTrackedNameBytes));
  if (users_.size() >= kMaxTracked && !users_.contains(key)) return false;
  TokenBucket& of_host = hosts_[host];
  if (of_host.level(now, kPerHost) < 1) return false;
  TokenBucket& of_user = users_[key];
  if (of_user.level(now, kPerUserAndHost) < 1) return false;
  of_host.take(now, kPerHost, 1);
  of_user.take(now, kPerUserAndHost, 1);
  return true;
}

bool LoginLimiter::try_slow_attempt(Time now, const std::string& host) {
  const auto of_host = hosts_.find(host);
  if (of_host == hosts_.end() || of_host->second.level(now, kPerHost) < 1) return false;
  of_host->second.take(now, kPerHost, 1);
  return true;
}

void LoginLimiter::succeeded(Time now, const std::string& host, const std::string& user) {
  hosts_[host].take(now, kPerHost, -1);
  users_[{host, user.substr(0, kTrackedNameBytes)}].take(now, kPerUserAndHost, -1);
}

void LoginLimiter::forget_old(Time now) {
  next_cleanup_ = now.plus_ms(kLimiterCleanupMs);
  std::erase_if(hosts_, [now](const auto& entry) {
    return entry.second.level(now, kPerHost) >= kPerHost.burst;
  });
  std::erase_if(users_, [now](const auto& entry) {
    return entry.second.level(now, kPerUserAndHost) >= kPerUserAndHost.burst;
  });
}

}  // namespace strandlog::broker
