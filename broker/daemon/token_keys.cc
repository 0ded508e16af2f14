#include "broker/daemon/token_keys.h"

#include <chrono>
#include <utility>

#include "base/background_thread.h"
#include "base/log.h"
#include "base/system_env.h"
#include "base/text_file.h"
#include "store/bucket/web_source.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxKeySetBytes = 1u << 20;
constexpr long kDownloadTimeoutMs = 5000;
constexpr std::chrono::seconds kMinKeyRefresh{1};
constexpr int64_t kKeyRetryMs = 10'000;

}  // namespace

TokenKeys::TokenKeys(OAuthSettings settings) : settings_(std::move(settings)) {}

TokenKeys::~TokenKeys() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

// It follows no redirect, so only the configured server decides about the keys.
Result<std::string> TokenKeys::download() const {
  store::WebSource source({.url = settings_.location,
                           .authorities = settings_.authorities,
                           .token_file = settings_.token_file});
  return source.get("", kDownloadTimeoutMs, kMaxKeySetBytes);
}

Result<void> TokenKeys::load() {
  const Time began = SystemClock().now();
  const auto text = settings_.is_url ? download() : read_text_file(settings_.location, "the file");
  auto keys = text.ok() ? wire::KeySet::parse(*text) : Result<wire::KeySet>(text.error());
  const std::lock_guard lock(mutex_);
  failure_ = keys.ok() ? "" : keys.error().text;
  // A valid list without a usable key withdraws the keys that it had.
  if (keys.ok() || (text.ok() && keys.error().code == Code::kNotFound)) {
    keys_ = std::make_shared<const wire::KeySet>(keys.ok() ? *keys : wire::KeySet());
    read_at_ = began;
    has_keys_ = keys.ok();
  }
  if (!keys.ok())
    return Error{Code::kInvalidArgument,
                 "sasl.oauthbearer.jwks.endpoint.url: " + keys.error().text};
  return {};
}

TokenKeys::Freshness TokenKeys::freshness() {
  const std::lock_guard lock(mutex_);
  return {read_at_ == Time{} ? 0 : (SystemClock().now().us - read_at_.us) / 1000, failure_};
}

void TokenKeys::start_refreshing() {
  thread_ = background_thread("token-keys", [this] { refresh(); });
}

void TokenKeys::refresh() {
  for (bool was_loaded = true;;) {
    const auto loaded = load();
    if (!loaded.ok() && was_loaded)
      LOG(kError, "cannot read the keys for tokens", kv("why", loaded.error().text));
    if (loaded.ok() && !was_loaded) LOG(kInfo, "read the keys for tokens");
    was_loaded = loaded.ok();
    const std::chrono::milliseconds pause(!settings_.is_url ? 0
                                          : was_loaded      ? settings_.refresh_ms
                                                            : kKeyRetryMs);
    std::unique_lock lock(mutex_);
    is_wanted_ = false;
    changed_.wait_for(lock, kMinKeyRefresh, [this] { return is_stopping_; });
    changed_.wait_for(lock, pause - kMinKeyRefresh, [this] { return is_stopping_ || is_wanted_; });
    if (is_stopping_) return;
  }
}

Result<BearerToken> TokenKeys::check(const std::string& token, Time arrived) {
  std::unique_lock lock(mutex_);
  const auto keys = keys_;
  const bool are_current = read_at_ >= arrived;
  lock.unlock();
  const int64_t now_ms = SystemClock().wall_ms();
  const auto claims = keys->verify(token, settings_.rule, now_ms);
  if (claims.ok()) return BearerToken{claims->user, claims->expires_ms - now_ms};
  if (are_current || claims.error().code != Code::kNotFound)
    return Error{Code::kInvalidArgument, claims.error().text};
  lock.lock();
  is_wanted_ = true;
  changed_.notify_all();
  return Error{Code::kBusy,
               "the token's key is unknown, and the issuer's keys could not be read yet: retry"};
}

}  // namespace strandlog::broker
