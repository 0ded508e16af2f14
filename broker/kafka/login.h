// KafkaLogin: who is at the other end of a Kafka connection, by SASL or by a client certificate.
#pragma once

#include <optional>
#include <string>

#include "base/stream_server.h"
#include "broker/kafka/backend.h"
#include "broker/kafka/port.h"
#include "broker/security/password_checker.h"
#include "wire/kafka/messages.h"

namespace strandlog::broker {

/// Sets the principal of the connection's Backend. An Error means that the connection must close.
class KafkaLogin {
 public:
  /// Of a request before the login.
  static constexpr uint64_t kMaxRequestBytes = 64u << 10;
  static constexpr int64_t kTimeoutMs = 15'000;

  KafkaLogin(Backend& backend, KafkaPort port, const StreamEvent& opened);

  /// Call it before each request.
  Result<void> admit(int16_t api_key);
  /// An error if the credential was revoked, the login has failed, or it takes too long.
  Result<void> check();
  /// Strangers can send only small requests.
  bool is_stranger() const;
  bool has_failed() const { return failure_.has_value(); }
  bool is_encrypted() const { return is_encrypted_; }
  /// After version 0 of SaslHandshake, tokens come without a request header.
  bool expects_bare_token() const { return state_ == State::kInSasl && has_bare_tokens_; }

  kafka::SaslHandshakeResponse handshake(const std::string& mechanism, int16_t version);
  /// Nothing if the connection should end without a response. Clients retry then, but they take an
  /// error in the response as final.
  Task<std::optional<kafka::SaslAuthenticateResponse>> authenticate(std::string token);

 private:
  enum class State { kNew, kInSasl, kDone };

  using Protocol = KafkaEndpoint::Protocol;

  bool admits_anonymous() const;
  /// Who the client is if it does not use SASL. Nothing if it must.
  std::optional<Login> implied_login() const;
  Result<void> admit_without_sasl();
  Task<Result<std::string>> scram_step(std::string token);
  Task<Result<std::string>> plain_step(std::string token);
  Task<Result<std::string>> bearer_step(std::string message);
  Task<bool> wait_for_attempt();
  Result<void> accept_password(const security::ScramCredential& credential);
  Result<void> accept(Login login);
  Error refuse(const std::string& why);

  Backend& backend_;
  PasswordChecker* passwords_;
  TokenChecker* tokens_;
  const KafkaEndpoint& endpoint_;
  const std::string host_;
  const bool is_encrypted_;
  const ClientCertificate certificate_;
  Time deadline_;                     ///< of the login in progress
  std::optional<Time> session_ends_;  ///< with the token
  bool uses_token_ = false;
  State state_ = State::kNew;
  bool has_bare_tokens_ = false;
  bool delays_failure_ = false;
  std::optional<security::Hash> hash_;  ///< only with SCRAM
  std::optional<security::ScramServer> scram_;
  std::string claimed_user_;
  std::optional<Login> login_;
  std::optional<Error> failure_;
  Quotas::Slot slot_;
};

}  // namespace strandlog::broker
