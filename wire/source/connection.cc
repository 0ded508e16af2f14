#include "wire/source/connection.h"

#include "base/endian.h"
#include "base/security/scram.h"
#include "wire/kafka/codec.h"

namespace strandlog::wire {
namespace {

constexpr size_t kMaxSourceResponseBytes = 80u << 20;
constexpr int16_t kLoginVersion = 1;  // of all three requests, since Kafka 2.2
constexpr int64_t kMaxLoginMs = 30 * int64_t{86'400'000};

}  // namespace

template <class Request>
Result<typename Request::Response> SourceConnection::call(const Request& request) {
  TRY(send(kafka::encode_request(request, kLoginVersion, 0, "strandlog-link")));
  ASSIGN(const Bytes frame, receive());
  return kafka::decode_response<Request>(frame, kLoginVersion, 0);
}

// Without a login, a broker that needs one would close the connection at some later request.
Result<void> SourceConnection::open(const SourceProfile& profile, const HostPort& address) {
  TRY(socket_.connect(address, profile.tls));
  if (profile.login) return log_in(*profile.login);
  const auto served =
      call(kafka::MetadataRequest{.topics = std::vector<kafka::MetadataRequest::Topic>()});
  if (served.ok()) return {};
  return Error{Code::kUnreachable, served.error().text + ": check the port and security.protocol"};
}

Result<void> SourceConnection::log_in(const SourceProfile::Login& login) {
  const auto agreed = call(kafka::SaslHandshakeRequest{login.mechanism});
  if (!agreed.ok() || agreed->error != kafka::ErrorCode::kNone)
    return Error{Code::kDenied,
                 (agreed.ok() ? "it does not offer " + login.mechanism : agreed.error().text) +
                     ": check the port, security.protocol and sasl.mechanism"};
  const auto hash = security::hash_of_mechanism(login.mechanism);
  if (!hash) {
    TRY(authenticate('\0' + login.user + '\0' + login.password));
    return {};
  }
  security::ScramClient scram(*hash, login.user,
                              security::to_hex(security::secure_random(security::kSaltBytes)));
  ASSIGN(const std::string challenge, authenticate(scram.first()));
  ASSIGN(const std::string proof, scram.prove(challenge, login.password));
  ASSIGN(const std::string signature, authenticate(proof));
  return scram.finish(signature);
}

// The broker's own message could repeat the token.
Result<std::string> SourceConnection::authenticate(const std::string& token) {
  ASSIGN(auto response, call(kafka::SaslAuthenticateRequest{token}));
  if (response.error != kafka::ErrorCode::kNone)
    return Error{Code::kDenied, "it refuses the user name or the password"};
  if (response.session_lifetime_ms > 0)
    renew_at_ =
        std::chrono::steady_clock::now() +
        std::chrono::milliseconds(std::min(response.session_lifetime_ms, kMaxLoginMs) * 3 / 4);
  return std::move(response.token);
}

Result<void> SourceConnection::send(const std::vector<Bytes>& request) {
  for (const Bytes& piece : request) TRY(socket_.write(piece));
  return {};
}

Result<Bytes> SourceConnection::receive() {
  std::array<uint8_t, sizeof(uint32_t)> size_field{};
  TRY(socket_.read(size_field));
  const size_t size = load_be<uint32_t>(size_field.data());
  if (size > kMaxSourceResponseBytes)
    return Error{Code::kTooLarge, "the response is not Kafka's protocol, or exceeds 80 MiB"};
  const std::shared_ptr<uint8_t[]> buffer(new uint8_t[size]);
  TRY(socket_.read({buffer.get(), size}));
  return Bytes(buffer, {buffer.get(), size});
}

}  // namespace strandlog::wire
