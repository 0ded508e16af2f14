// TokenKeys: the TokenChecker of a real broker, with keys from a file or a URL.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "broker/security/token_checker.h"
#include "wire/oauth/key_set.h"

namespace strandlog::broker {

struct OAuthSettings {
  std::string location;  ///< a URL or a path; empty: tokens are not accepted
  bool is_url = false;
  std::string authorities;  ///< for the URL; empty: the system's
  std::string token_file;   ///< for the URL; empty: it needs no credential
  int64_t refresh_ms = 0;
  wire::TokenRule rule;
};

/// A thread reads a file every second, and a URL every `refresh_ms`. A token of an unknown key
/// makes it read sooner, but at most once a second. After a failure, the previous keys stay in use.
class TokenKeys : public TokenChecker {
 public:
  explicit TokenKeys(OAuthSettings settings);
  ~TokenKeys() override;

  /// Reads the keys now. For a URL, that takes up to 5 s and 1 MiB.
  Result<void> load();
  void start_refreshing();
  /// If not, every token is refused.
  bool has_keys() const { return has_keys_; }
  struct Freshness {
    int64_t age_ms = 0;   ///< since the last successful read; 0 before the first
    std::string failure;  ///< of the last read; empty if it succeeded
  };
  Freshness freshness();
  Result<BearerToken> check(const std::string& token, Time arrived) override;

 private:
  Result<std::string> download() const;
  void refresh();

  const OAuthSettings settings_;
  std::atomic<bool> has_keys_{false};
  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_stopping_ = false;
  bool is_wanted_ = false;
  std::string failure_;
  Time read_at_;  ///< when the last successful load() began
  std::shared_ptr<const wire::KeySet> keys_ = std::make_shared<const wire::KeySet>();
  std::thread thread_;
};

}  // namespace strandlog::broker
