// Logins: who sent an HTTP request, by password, session or OAuth token, or client certificate.
#pragma once

#include <mutex>
#include <set>
#include <string>

#include "broker/http/gateway.h"
#include "broker/http/message.h"
#include "broker/http/sessions.h"
#include "broker/security/token_checker.h"

namespace strandlog::http {

struct Caller {
  broker::Principal principal;
  broker::Login login = {};
  Index access_version = {};  ///< a cached response is valid only for the same one
};

/// Every request checks its credential against the catalog, so a revocation ends sessions at once.
/// Any HTTP worker may call it; passwords are hashed there.
class Logins {
 public:
  Logins(Gateway& gateway, broker::TokenChecker* tokens) : gateway_(gateway), tokens_(tokens) {}

  /// kDenied without a valid credential, and kBusy after too many failures.
  Result<Caller> authenticate(const Request& request);
  /// Returns the token for "Authorization: Bearer".
  Result<std::string> open_session(const broker::Login& login) { return sessions_.open(login); }
  Result<void> close_session(const Request& request);

 private:
  Result<broker::Login> claim_of(const Request& request);
  Result<broker::Login> check_token(const std::string& token, const std::string& host);
  Result<broker::Login> check_password(const std::string& encoded, const std::string& host);

  Gateway& gateway_;
  broker::TokenChecker* tokens_;
  std::mutex waiting_for_keys_;  ///< only one worker may wait
  std::mutex mutex_;
  broker::LoginLimiter limiter_;
  /// Keyed hashes of recent wrong passwords. A repetition is no guess, so it uses no attempt.
  std::set<std::string> wrong_;
  const std::string wrong_key_ = security::secure_random(32);
  Sessions sessions_{gateway_};
};

}  // namespace strandlog::http
