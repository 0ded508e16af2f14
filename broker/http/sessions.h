// Sessions: the tokens that stand for a password login on the HTTP port of any broker.
#pragma once

#include <chrono>
#include <mutex>
#include <string>

#include "broker/http/gateway.h"

namespace strandlog::http {

/// A token names its user and its expiry, and is signed with the cluster key and the password's
/// verifier. So no broker stores it, and a new password ends it. The catalog lists only the
/// sessions that were ended early. Until the broker knows all users, this process signs and
/// lists them alone. Any HTTP worker may call it.
class Sessions {
 public:
  static constexpr std::chrono::milliseconds kLifetime = std::chrono::hours(12);

  explicit Sessions(Gateway& gateway) : gateway_(gateway) {}

  /// Returns the token for "Authorization: Bearer".
  Result<std::string> open(const broker::Login& login);
  /// kDenied unless the session is open.
  Result<broker::Login> find(const std::string& token);
  /// Does nothing for another kind of token. It needs the controller.
  Result<void> close(const std::string& token);

 private:
  struct Session {
    broker::Login login;
    std::string id;  ///< begins with the expiry, so IDs sort by age
    bool is_shared = false;
    broker::EndedSessions ended = {};  ///< of its user
  };

  Result<Session> verify(const std::string& token);

  Gateway& gateway_;
  const std::string own_key_ = security::secure_random(32);
  std::mutex mutex_;
  broker::DynamicConfigs ended_here_;
};

}  // namespace strandlog::http
