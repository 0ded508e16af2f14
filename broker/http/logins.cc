#include "broker/http/logins.h"

#include <algorithm>
#include <thread>

#include "base/option_types.h"
#include "base/printable.h"
#include "base/system_env.h"

namespace strandlog::http {
namespace {

constexpr size_t kMaxWrongPasswords = 4096;

/// What follows `scheme` in the Authorization header; empty for another scheme.
std::string credentials_in(const Request& request, std::string_view scheme) {
  const size_t blank = request.authorization.find(' ');
  if (blank == std::string::npos || lowercase(request.authorization.substr(0, blank)) != scheme)
    return {};
  return std::string(trimmed(request.authorization.substr(blank)));
}

Error wrong_password() { return {Code::kDenied, "the user name or the password is wrong"}; }
Error still_starting() {
  return {Code::kStale, "the broker is starting, and does not know all users yet"};
}

}  // namespace

Result<broker::Login> Logins::check_password(const std::string& encoded, const std::string& host) {
  const auto decoded = from_base64(encoded);
  const size_t colon = decoded.ok() ? decoded->find(':') : std::string::npos;
  if (colon == std::string::npos) return wrong_password();
  const std::string user = decoded->substr(0, colon);
  security::ScramCredential credential;
  bool is_final = false;
  TRY(gateway_.with_security([&](broker::Security& security) {
    credential = security.authenticator.password_of(user, std::nullopt);
    is_final = security.authenticator.knows_all_users();
  }));
  const std::string attempt =
      security::hmac(security::Hash::kSha256, wrong_key_, credential.stored_key + *decoded);
  bool is_repeated = false;
  {
    const std::lock_guard lock(mutex_);
    is_repeated = wrong_.contains(attempt);
    if (!is_repeated && !limiter_.try_attempt(SystemClock().now(), host, user))
      return Error{Code::kBusy, "too many logins have failed: retry in a few seconds"};
  }
  if (!is_repeated && credential.matches(decoded->substr(colon + 1))) {
    const std::lock_guard lock(mutex_);
    limiter_.succeeded(SystemClock().now(), host, user);
    return broker::Login{user, credential.stored_key};
  }
  if (!is_final) return still_starting();
  TRY(gateway_.with_security([&](broker::Security& security) {
    security.authenticator.report_failure("http", host, user, wrong_password().text);
  }));
  const std::lock_guard lock(mutex_);
  if (wrong_.size() >= kMaxWrongPasswords) wrong_.clear();
  wrong_.insert(attempt);
  return wrong_password();
}

Result<broker::Login> Logins::check_token(const std::string& token, const std::string& host) {
  constexpr int kMaxRechecks = 20;
  const Time arrived = SystemClock().now();
  auto checked = tokens_->check(token, arrived);
  const auto lacks_key = [&] { return !checked.ok() && checked.error().code == Code::kBusy; };
  if (lacks_key()) {
    const std::unique_lock waits(waiting_for_keys_, std::try_to_lock);
    for (int i = 0; waits && lacks_key() && i < kMaxRechecks; ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      checked = tokens_->check(token, arrived);
    }
  }
  if (checked.ok()) return broker::Login{checked->user, std::nullopt, true};
  if (lacks_key()) return Error{Code::kStale, checked.error().text};
  TRY(gateway_.with_security([&](broker::Security& security) {
    security.authenticator.report_failure("http", host, "", checked.error().text);
  }));
  return Error{Code::kDenied, checked.error().text};
}

Result<broker::Login> Logins::claim_of(const Request& request) {
  if (const std::string basic = credentials_in(request, "basic"); !basic.empty())
    return check_password(basic, request.client.address);
  if (const std::string token = credentials_in(request, "bearer"); !token.empty()) {
    if (tokens_ && token.find('.') != std::string::npos)
      return check_token(token, request.client.address);
    return sessions_.find(token);
  }
  const ClientCertificate& certificate = request.client.certificate;
  if (!certificate.flaw.empty()) return Error{Code::kDenied, certificate.flaw};
  if (certificate.was_sent()) return broker::Login{certificate.user, std::nullopt};
  return Error{Code::kDenied, "log in: send a user name and a password, or a client certificate"};
}

Result<Caller> Logins::authenticate(const Request& request) {
  ASSIGN(const broker::Login login, claim_of(request));
  Result<Caller> caller = still_starting();
  TRY(gateway_.with_security([&](broker::Security& security) {
    broker::Authenticator& authenticator = security.authenticator;
    if (authenticator.is_valid(login)) {
      caller =
          Caller{broker::Principal::served(login.user, request.client.address, login.is_external),
                 login, security.authorizer.version()};
    } else if (authenticator.knows_all_users()) {
      caller = Error{Code::kDenied, "this credential was revoked, or belongs to no user"};
      authenticator.report_failure("http", request.client.address, login.user, caller.error().text);
    }
  }));
  return caller;
}

Result<void> Logins::close_session(const Request& request) {
  return sessions_.close(credentials_in(request, "bearer"));
}

}  // namespace strandlog::http
