#include "broker/kafka/login.h"

#include <algorithm>
#include <utility>

#include "broker/common/counters.h"
#include "broker/security/token_checker.h"

namespace strandlog::broker {
namespace {
constexpr const char* kWrongPassword = "the user name or the password is wrong";
constexpr const char* kBearerMechanism = "OAUTHBEARER";
constexpr int64_t kWaitForKeysMs = 7000;
constexpr int64_t kRecheckTokenMs = 250;
constexpr int64_t kWaitForAttemptMs = 5000;

Error too_many_logins() { return {Code::kBusy, "too many logins have failed or are waiting"}; }
}  // namespace

KafkaLogin::KafkaLogin(Backend& backend, KafkaPort port, const StreamEvent& opened)
    : backend_(backend),
      passwords_(port.passwords),
      tokens_(port.tokens),
      endpoint_(backend.config().kafka.listeners.at(opened.listener)),
      host_(opened.peer_host),
      is_encrypted_(opened.is_encrypted),
      certificate_(opened.certificate),
      deadline_(backend.now().plus_ms(kTimeoutMs)) {
  backend_.set_listener(opened.listener);
  backend_.set_principal(Principal::served(security::kAnonymous, host_));
  if (!backend_.config().security.is_on()) state_ = State::kDone;
}

bool KafkaLogin::admits_anonymous() const {
  return backend_.config().security.admits_anonymous() &&
         (endpoint_.protocol == Protocol::kByMode || endpoint_.protocol == Protocol::kPlaintext);
}

std::optional<Login> KafkaLogin::implied_login() const {
  if (endpoint_.protocol == Protocol::kPlaintext && !admits_anonymous())
    return Login{security::kPlaintextUser, std::nullopt, true};
  if (endpoint_.protocol == Protocol::kSaslSsl || certificate_.user.empty()) return std::nullopt;
  return Login{certificate_.user, std::nullopt};
}

bool KafkaLogin::is_stranger() const {
  if (state_ == State::kDone) return false;
  if (state_ == State::kInSasl) return true;
  const auto login = implied_login();
  return !admits_anonymous() && !(login && backend_.security().authenticator.is_valid(*login));
}

Error KafkaLogin::refuse(const std::string& why) {
  backend_.security().authenticator.report_failure("kafka", host_, claimed_user_, why);
  return *(failure_ = Error{Code::kClosed, why});
}

Result<void> KafkaLogin::check() {
  if (failure_) return *failure_;
  const Authenticator& authenticator = backend_.security().authenticator;
  if (login_ && !authenticator.is_valid(*login_))
    return authenticator.knows_all_users() ? refuse("the credential was revoked")
                                           : Error{Code::kClosed, "the catalog is loading"};
  // A client with a certificate logs in with its first request, and may be idle before.
  if (is_stranger() && backend_.now() >= deadline_)
    return Error{Code::kTimeout, "the client did not log in within 15 s"};
  return {};
}

Result<void> KafkaLogin::admit(int16_t api_key) {
  TRY(check());
  // An idle client may log in again after its token has expired (KIP-368).
  if (state_ == State::kDone && session_ends_ && backend_.now() >= *session_ends_ &&
      api_key != kafka::SaslHandshakeRequest::kApi.key)
    return Error{Code::kDenied, "the token of " + claimed_user_ +
                                    " has expired, and the client has not renewed it"};
  if (state_ == State::kDone) return {};
  if (!is_encrypted_ && endpoint_.offers_tls() && !admits_anonymous())
    return refuse(std::string("the client does not use TLS: set security.protocol=") +
                  (endpoint_.offers_sasl() ? "SASL_SSL" : "SSL"));
  if (state_ == State::kInSasl) {
    if (api_key == kafka::SaslAuthenticateRequest::kApi.key) return {};
    return refuse("the client sent a request during the SASL exchange");
  }
  if (api_key == kafka::ApiVersionsRequest::kApi.key ||
      api_key == kafka::SaslHandshakeRequest::kApi.key)
    return {};
  return admit_without_sasl();
}

Result<void> KafkaLogin::admit_without_sasl() {
  if (const auto login = implied_login()) {
    claimed_user_ = login->user;
    if (backend_.security().authenticator.is_valid(*login)) return accept(*login);
    return refuse("the certificate names " + certificate_.user +
                  ", who is not a user who may log in with a certificate");
  }
  if (endpoint_.protocol != Protocol::kByMode && endpoint_.offers_sasl())
    return refuse("the listener " + endpoint_.name + " requires SASL");
  if (!admits_anonymous())
    return refuse(certificate_.was_sent()
                      ? certificate_.flaw
                      : "the client has neither used SASL nor sent a certificate");
  ++backend_.metrics().counters[counter_name("kafka_anonymous_logins_total")];
  state_ = State::kDone;
  return {};
}

Result<void> KafkaLogin::accept(Login login) {
  const Principal principal = Principal::served(login.user, host_, login.is_external);
  ASSIGN(slot_, backend_.security().quotas.open_connection(principal));
  backend_.set_principal(principal);
  login_ = std::move(login);
  state_ = State::kDone;
  return {};
}

kafka::SaslHandshakeResponse KafkaLogin::handshake(const std::string& mechanism, int16_t version) {
  kafka::SaslHandshakeResponse response;
  const bool renews = state_ == State::kDone && uses_token_ && mechanism == kBearerMechanism;
  if ((state_ != State::kNew && !renews) || !endpoint_.offers_sasl()) {
    response.error = kafka::ErrorCode::kIllegalSaslState;
    return response;
  }
  for (const auto hash : {security::Hash::kSha256, security::Hash::kSha512})
    response.mechanisms.emplace_back(security::mechanism_name(hash));
  const bool may_send_secrets = is_encrypted_ || endpoint_.protocol == Protocol::kSaslPlaintext;
  if (may_send_secrets && passwords_) response.mechanisms.emplace_back("PLAIN");
  if (may_send_secrets && tokens_) response.mechanisms.emplace_back(kBearerMechanism);
  if (std::ranges::count(response.mechanisms, mechanism) == 0) {
    response.error = kafka::ErrorCode::kUnsupportedSaslMechanism;
    refuse("the client's SASL mechanism is not supported");
    return response;
  }
  state_ = State::kInSasl;
  if (renews) deadline_ = backend_.now().plus_ms(kTimeoutMs);
  uses_token_ = mechanism == kBearerMechanism;
  hash_ = security::hash_of_mechanism(mechanism);
  has_bare_tokens_ = version == 0;
  return response;
}

Task<std::optional<kafka::SaslAuthenticateResponse>> KafkaLogin::authenticate(std::string token) {
  kafka::SaslAuthenticateResponse response;
  if (state_ != State::kInSasl) {
    response.error = kafka::ErrorCode::kIllegalSaslState;
    co_return response;
  }
  auto step = uses_token_ ? bearer_step(std::move(token))
              : hash_     ? scram_step(std::move(token))
                          : plain_step(std::move(token));
  const Result<std::string> reply = co_await step;
  if (reply.ok()) {
    response.token = *reply;
    if (session_ends_)
      response.session_lifetime_ms =
          std::max<int64_t>((session_ends_->us - backend_.now().us) / 1000, 1);
  } else if (reply.error().code == Code::kBusy) {
    failure_ = reply.error();
    co_return std::nullopt;
  } else {
    const std::string why =
        reply.error().code == Code::kDenied ? kWrongPassword : reply.error().text;
    // Before the delay, because the client need not wait for it.
    backend_.security().authenticator.report_failure("kafka", host_, claimed_user_, why);
    if (delays_failure_) {
      Scheduler::Pending<bool> delay(backend_.scheduler(),
                                     backend_.now().plus_ms(LoginLimiter::kFailureDelayMs));
      co_await delay;
    }
    failure_ = Error{Code::kClosed, why};
    response.error = kafka::ErrorCode::kSaslAuthenticationFailed;
    response.message = why;
  }
  co_return response;
}

Task<bool> KafkaLogin::wait_for_attempt() {
  const Time deadline = backend_.now().plus_ms(kWaitForAttemptMs);
  while (!backend_.security().logins.try_attempt(backend_.now(), host_, claimed_user_)) {
    delays_failure_ = backend_.security().logins.try_slow_attempt(backend_.now(), host_);
    if (delays_failure_) break;
    const bool may_retry = co_await backend_.pause(deadline);
    if (!may_retry) co_return false;
  }
  co_return true;
}

Result<void> KafkaLogin::accept_password(const security::ScramCredential& credential) {
  const Login login{claimed_user_, credential.stored_key};
  // The same password may have been set again, with a new salt. A refusal would end a Java client.
  if (!backend_.security().authenticator.is_valid(login))
    return Error{Code::kBusy, "the password was set during the login"};
  backend_.security().logins.succeeded(backend_.now(), host_, claimed_user_);
  return accept(login);
}

// The client does the expensive hashing. This side computes three hashes.
Task<Result<std::string>> KafkaLogin::scram_step(std::string token) {
  if (!scram_) {
    auto begun = security::ScramServer::begin(token);
    if (!begun.ok()) co_return begun.error();
    scram_ = std::move(*begun);
    claimed_user_ = scram_->user();
    co_return scram_->challenge(backend_.security().authenticator.password_of(claimed_user_, hash_),
                                backend_.new_id());
  }
  const bool may_try = co_await wait_for_attempt();
  if (!may_try) co_return too_many_logins();
  Result<std::string> reply = scram_->finish(token);
  if (!reply.ok()) co_return reply;
  if (const auto accepted = accept_password(scram_->credential()); !accepted.ok())
    co_return accepted.error();
  co_return reply;
}

Task<Result<std::string>> KafkaLogin::plain_step(std::string token) {
  auto plain = security::parse_plain(token);
  if (!plain.ok()) co_return plain.error();
  claimed_user_ = plain->user;
  const bool may_try = co_await wait_for_attempt();
  if (!may_try) co_return too_many_logins();
  const auto credential =
      backend_.security().authenticator.password_of(claimed_user_, std::nullopt);
  Scheduler::Pending<bool> check(backend_.scheduler(), deadline_);
  if (!passwords_->submit(credential, std::move(plain->password), check.resolver()))
    co_return too_many_logins();
  const std::optional<bool> matches = co_await check;
  if (!matches) co_return too_many_logins();
  if (!*matches) co_return Error{Code::kDenied, kWrongPassword};
  if (const auto accepted = accept_password(credential); !accepted.ok()) co_return accepted.error();
  co_return std::string();
}

Task<Result<std::string>> KafkaLogin::bearer_step(std::string message) {
  const auto bearer = security::parse_bearer(message);
  if (!bearer.ok()) co_return bearer.error();
  const Time arrived = backend_.now();
  auto token = tokens_->check(bearer->token, arrived);
  while (!token.ok() && token.error().code == Code::kBusy &&
         backend_.now() < arrived.plus_ms(kWaitForKeysMs)) {
    Scheduler::Pending<bool> pause(backend_.scheduler(), backend_.now().plus_ms(kRecheckTokenMs));
    co_await pause;
    token = tokens_->check(bearer->token, arrived);
  }
  if (!token.ok()) co_return token.error();
  if ((!bearer->user.empty() && bearer->user != token->user) ||
      (login_ && login_->user != token->user))
    co_return Error{Code::kInvalidArgument, "the token is for another user than the connection"};
  claimed_user_ = token->user;
  const Login login{token->user, std::nullopt, true};
  if (!backend_.security().authenticator.is_valid(login))
    co_return Error{Code::kInvalidArgument, "a token cannot name an administrator of the key file"};
  if (const auto accepted = login_ ? Result<void>() : accept(login); !accepted.ok())
    co_return accepted.error();
  // Clients convert the lifetime to nanoseconds.
  constexpr int64_t kLongestSessionMs = int64_t{365} * 86'400'000;
  session_ends_ = backend_.now().plus_ms(std::min(token->lifetime_ms, kLongestSessionMs));
  state_ = State::kDone;
  co_return std::string();
}

}  // namespace strandlog::broker
