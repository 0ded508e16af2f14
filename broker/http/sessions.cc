#include "broker/http/sessions.h"

#include "base/endian.h"
#include "base/system_env.h"
#include "broker/api/inspector.h"
#include "broker/http/cluster_reader.h"

namespace strandlog::http {
namespace {

// A token is its signature, its ID and its user, in hexadecimal digits.
constexpr size_t kSignatureDigits = 64;
constexpr size_t kSessionIdDigits = 32;

std::string digits_of_time(int64_t ms) {
  std::array<uint8_t, sizeof(uint64_t)> bytes{};
  store_be(bytes.data(), static_cast<uint64_t>(ms));
  return security::to_hex(text_of(bytes));
}

std::string session_token(const std::string& key, const broker::Login& login,
                          const std::string& id) {
  const std::string text = id + security::to_hex(login.user);
  const std::string covered = "session " + text + " " + login.stored_key.value_or("");
  return security::to_hex(security::hmac(security::Hash::kSha256, key, covered)) + text;
}

}  // namespace

Result<std::string> Sessions::open(const broker::Login& login) {
  std::string key = own_key_;
  TRY(gateway_.with_security([&](broker::Security& security) {
    // The administrator must be able to log in while there is no controller.
    if (security.authenticator.knows_all_users())
      key = security.settings.keys->cluster_secrets.front().bytes;
  }));
  return session_token(key, login,
                       digits_of_time(SystemClock().wall_ms() + kLifetime.count()) +
                           security::to_hex(security::secure_random(sizeof(uint64_t))));
}

Result<Sessions::Session> Sessions::verify(const std::string& token) {
  Error ended{Code::kDenied, "the session has ended: log in again"};
  if (token.size() <= kSignatureDigits + kSessionIdDigits) return ended;
  const auto user = security::from_hex(token.substr(kSignatureDigits + kSessionIdDigits));
  if (!user) return ended;
  Session session{{*user, std::nullopt}, token.substr(kSignatureDigits, kSessionIdDigits)};
  std::shared_ptr<const security::KeyFile> keys;
  bool is_current = false;
  TRY(gateway_.with_security([&](broker::Security& security) {
    session.login.stored_key = security.authenticator.password_of(*user, std::nullopt).stored_key;
    keys = security.settings.keys;
    is_current = security.authenticator.knows_all_users();
  }));
  const auto is_signed_with = [&](const std::string& key) {
    return security::equal_secrets(token, session_token(key, session.login, session.id));
  };
  session.is_shared = !is_signed_with(own_key_);
  if (session.is_shared) {
    if (!is_current)
      return Error{Code::kStale, "the broker is starting, and does not know the sessions yet"};
    if (std::ranges::none_of(keys->cluster_secrets, is_signed_with, &security::SecretKey::bytes))
      return ended;
    TRY(gateway_.inspect([&](const broker::Inspector& inspector) {
      session.ended = inspector.catalog().configs().tables().ended_sessions_of(*user);
    }));
  } else {
    const std::lock_guard lock(mutex_);
    session.ended = ended_here_.tables().ended_sessions_of(*user);
  }
  if (session.id < digits_of_time(SystemClock().wall_ms()) || session.ended.contains(session.id))
    return ended;
  return session;
}

Result<broker::Login> Sessions::find(const std::string& token) {
  ASSIGN(const Session session, verify(token));
  return session.login;
}

Result<void> Sessions::close(const std::string& token) {
  const auto session = verify(token);
  if (!session.ok())
    return session.error().code == Code::kDenied ? Result<void>() : session.error();
  wire::ChangeConfigs change = session->ended.plan_end(session->login.user, session->id);
  if (session->is_shared)
    return ClusterReader(gateway_, std::chrono::seconds(2)).change_catalog(std::move(change));
  const std::lock_guard lock(mutex_);
  ended_here_.apply(change);
  return {};
}

}  // namespace strandlog::http
